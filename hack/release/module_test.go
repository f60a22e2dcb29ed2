// Package release tests what users of a release need.
package release

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
)

// TestModule uses Gatehouse in another module, as after "go get", with this checkout in place of a published version.
func TestModule(t *testing.T) {
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := errors.Join(os.CopyFS(dir, os.DirFS("testdata/module")),
		os.CopyFS(filepath.Join(dir, "policies"), os.DirFS("../../suites/policy/examples/first-test"))); err != nil {
		t.Fatal(err)
	}
	const module = "github.com/gatehouse-dev/gatehouse"
	for _, arguments := range [][]string{
		{"mod", "init", "example.com/operator"},
		{"mod", "edit", "-require=" + module + "@v0.1.0", "-replace=" + module + "=" + root},
		{"mod", "tidy"},
		{"test", "-vet=off", "./..."},
	} {
		command := exec.CommandContext(t.Context(), "go", arguments...)
		command.Dir = dir
		if out, err := command.CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", command.Args, err, out)
		}
	}
}

// TestGinkgoCommand runs the command that the README shows for Ginkgo, with the cases of one file.
func TestGinkgoCommand(t *testing.T) {
	dir := t.TempDir()
	command := exec.CommandContext(t.Context(), "go", "tool", "ginkgo", "-p", "--vet=off", "--output-dir="+dir,
		"--junit-report=out.xml", "--label-filter=must", "--focus=matching-rules/operations/", "./suites/admission")
	command.Dir, command.Env = "../..", append(os.Environ(), "TARGET=fakeapi")
	if out, err := command.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	report, err := os.ReadFile(filepath.Join(dir, "out.xml"))
	passed := regexp.MustCompile(`<testcase name="[^"]*matching-rules/operations/create-validating [^>]*status="passed"`)
	if err != nil || !passed.Match(report) {
		t.Errorf("the JUnit file does not show that a case has passed (%v)", err)
	}
}
