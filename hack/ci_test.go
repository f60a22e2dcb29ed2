package hack_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// fakePrograms replace the programs that .ci/run calls. They log their calls in the file calls.
var fakePrograms = map[string]string{
	"bin/chromedriver":          "",
	"bin/docker":                "echo engine >>calls",
	"bin/go":                    "echo sh", // the C compiler
	"bin/micromamba":            "echo helm >>calls",
	"bin/timeout":               `shift; exec "$@"`, // macOS does not have it
	"hack/envtest-assets/build": "touch assets",     // it runs in the background, so its calls have no order
	"bin/make": `shift
echo "$*" | sed 's/ OUT=.*//' >>calls
case $1 in
test*) echo '--- PASS: TestA'; echo '--- SKIP: TestB' ;;
conformance) echo '"outcome": "pass"' >"${3#OUT=}/report.json" ;;
esac
[ "$1" != "$FAILING_TARGET" ]`,
}

// TestCIRun runs a copy of .ci/run with fake programs.
func TestCIRun(t *testing.T) {
	const (
		race    = "test-race TESTFLAGS=-v\n"
		tests   = "helm\ntest SLOW=1 TESTFLAGS=-v -skip=^TestAdmission$$\n"
		fakeAPI = "conformance FLAGS=--strict\n"
		envtest = "conformance TARGET=envtest\n"
		noTests = "0 passed, 0 failed, 0 skipped"
		advice  = ": use one of build, lint, race, test, fakeapi, envtest"
	)
	for name, test := range map[string]struct {
		args          []string
		failingTarget string

		calls, lastLine string
		buildsAssets    bool
		status          int
	}{
		"all": {
			calls: "engine\nbuild\nlint\n" + tests + fakeAPI + envtest, buildsAssets: true,
			lastLine: "3 passed, 0 failed, 1 skipped",
		},
		"build": {args: []string{"build"}, calls: "build\n", lastLine: noTests},
		"lint":  {args: []string{"lint"}, calls: "lint\n", lastLine: noTests},
		"race":  {args: []string{"race"}, calls: race, lastLine: "1 passed, 0 failed, 1 skipped"},
		"test": {
			args: []string{"test"}, calls: "engine\nbuild\n" + tests, buildsAssets: true,
			lastLine: "1 passed, 0 failed, 1 skipped",
		},
		"fakeapi": {args: []string{"fakeapi"}, calls: fakeAPI, lastLine: "1 passed, 0 failed, 0 skipped"},
		"envtest": {
			args: []string{"envtest"}, calls: envtest, buildsAssets: true, lastLine: "1 passed, 0 failed, 0 skipped",
		},
		"another order": {args: []string{"lint", "build", "lint"}, calls: "build\nlint\n", lastLine: noTests},
		"a failure": {
			args: []string{"build", "lint"}, failingTarget: "build",
			calls: "build\nlint\n", lastLine: noTests, status: 1,
		},
		"an unknown name": {args: []string{"lint", "tests"}, lastLine: `unknown stage "tests"` + advice, status: 2},
		"an empty name":   {args: []string{""}, lastLine: `unknown stage ""` + advice, status: 2},
	} {
		t.Run(name, func(t *testing.T) {
			dir := newFakeCheckout(t)
			command := exec.CommandContext(t.Context(), filepath.Join(dir, ".ci/run"), test.args...)
			command.Env = append(os.Environ(), "GATEHOUSE_ENGINE=", "FAILING_TARGET="+test.failingTarget,
				"PATH="+filepath.Join(dir, "bin")+string(filepath.ListSeparator)+os.Getenv("PATH"))
			output, _ := command.CombinedOutput() // the status is checked below
			status := command.ProcessState.ExitCode()
			if status != test.status || !strings.HasSuffix(string(output), test.lastLine+"\n") {
				t.Errorf("got the exit status %d, want %d and the last line %q:\n%s",
					status, test.status, test.lastLine, output)
			}
			calls, _ := os.ReadFile(filepath.Join(dir, "calls")) // without calls, the file does not exist
			if string(calls) != test.calls {
				t.Errorf("got the calls\n%swant\n%s", calls, test.calls)
			}
			_, err := os.Stat(filepath.Join(dir, "assets"))
			if hasAssets := err == nil; hasAssets != test.buildsAssets {
				t.Errorf("built the envtest assets: got %t, want %t", hasAssets, test.buildsAssets)
			}
		})
	}
}

// newFakeCheckout returns a directory with .ci/run and fakePrograms.
func newFakeCheckout(t *testing.T) string {
	dir := t.TempDir()
	if err := os.CopyFS(filepath.Join(dir, ".ci"), os.DirFS("../.ci")); err != nil {
		t.Fatal(err)
	}
	for name, script := range fakePrograms {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte("#!/bin/sh\n"+script+"\n"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}
