package hack_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// fakeGo can download only the release 1.33.0 of envtest. It compiles nothing, but prints the name
// of the program that it is asked to compile. Its setup-envtest obeys ENVTEST_USE_ENV.
const fakeGo = `#!/usr/bin/env bash
if [[ $* == *setup-envtest* && $* != *--use-env=false* && -n ${ENVTEST_USE_ENV:-} ]]; then
  echo "$KUBEBUILDER_ASSETS" && exit
fi
case " $* " in
*'{{.Version}}'*) echo v1.37.4 ;;
*'{{.GoMod}}'*) echo /dev/null ;;
*' setup-envtest use 1.33.0 '*) : >"$HOME/kube-apiserver" && chmod +x "$HOME/kube-apiserver" && echo "$HOME" ;;
*' setup-envtest '*) exit 1 ;;
*' build '*)
  echo "compiled ${!#}"
  while [ "$1" != -o ]; do shift; done
  : >"$2" && chmod +x "$2" ;;
esac
`

// fakeMicromamba can download only the release 1.33.4.
const fakeMicromamba = `#!/usr/bin/env bash
[ "${!#}" = kubernetes-server==1.33.4 ] || exit 1
while [ "$1" != -p ]; do shift; done
mkdir -p "$2/bin"
for name in kube-apiserver kube-controller-manager; do : >"$2/bin/$name" && chmod +x "$2/bin/$name"; done
`

// TestOlderAssets checks what envtest-assets/build compiles for a version that is not the pinned
// one, and what it says before that.
func TestOlderAssets(t *testing.T) {
	const (
		etcd      = "go.etcd.io/etcd/server/v3"
		apiServer = "k8s.io/kubernetes/cmd/kube-apiserver"
		manager   = "k8s.io/kubernetes/cmd/kube-controller-manager"
	)
	all := []string{"etcd", "kube-apiserver", "kube-controller-manager"}
	for name, test := range map[string]struct {
		version, build string // build is the value of GATEHOUSE_ASSETS_BUILD
		hasMicromamba  bool

		compiled, programs []string
		advice             string // how the advice begins; "" if there must be none
		status             int
	}{
		"no download": {
			version: "1.33", compiled: []string{apiServer, manager, etcd}, programs: all, advice: "install micromamba",
		},
		"envtest": {
			version: "1.33.0", compiled: []string{manager, etcd}, programs: all, advice: "install micromamba",
		},
		"micromamba": {version: "1.33", hasMicromamba: true, compiled: []string{etcd}, programs: all},
		"micromamba without the release": {
			version: "1.33.0", hasMicromamba: true,
			compiled: []string{manager, etcd}, programs: all, advice: "set GATEHOUSE_ASSETS_BUILD=0",
		},
		"envtest and no build": {
			version: "1.33.0", build: "0", compiled: []string{etcd}, programs: []string{"etcd", "kube-apiserver"},
		},
		"no download and no build": {version: "1.33", build: "0", status: 1},
	} {
		t.Run(name, func(t *testing.T) {
			fakes := map[string]string{"go": fakeGo}
			if test.hasMicromamba {
				fakes["micromamba"] = fakeMicromamba
			}
			var stdout, stderr strings.Builder
			command := exec.CommandContext(t.Context(), "envtest-assets/build", test.version)
			command.Env = []string{
				"PATH=" + newPath(t, fakes), "HOME=" + t.TempDir(), "GATEHOUSE_ASSETS_BUILD=" + test.build,
				// After gatehouse assets --env, the fake API server must not get into the cache.
				"ENVTEST_USE_ENV=true", "KUBEBUILDER_ASSETS=" + newPath(t, map[string]string{"kube-apiserver": ""}),
			}
			command.Stdout, command.Stderr = &stdout, &stderr
			err := command.Run()
			log := stderr.String()
			if command.ProcessState.ExitCode() != test.status {
				t.Fatalf("got %v, want exit status %d\n%s", err, test.status, log)
			}
			var compiled []string
			for line := range strings.Lines(log) {
				if program, isCompiled := strings.CutPrefix(line, "compiled "); isCompiled {
					compiled = append(compiled, strings.TrimSpace(program))
				}
			}
			if !slices.Equal(compiled, test.compiled) {
				t.Errorf("compiled %q, want %q", compiled, test.compiled)
			}
			if programs := programsIn(strings.TrimSpace(stdout.String())); !slices.Equal(programs, test.programs) {
				t.Errorf("the directory has %q, want %q", programs, test.programs)
			}
			beforeBuilds, _, _ := strings.Cut(log, "\ncompiled ")
			_, advice, hasAdvice := strings.Cut(beforeBuilds, "To avoid that, ")
			if hasAdvice != (test.advice != "") || !strings.HasPrefix(advice, test.advice) {
				t.Errorf("want the advice %q before the first build, got\n%s", test.advice, log)
			}
		})
	}
}

// newPath returns a directory with the fake programs and the tools that the script needs. As the
// whole PATH, it hides a micromamba that is installed.
func newPath(t *testing.T, fakes map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for tool := range strings.FieldsSeq("awk bash chmod cp cut dirname ln mkdir mktemp mv rm sed sort tail") {
		path, err := exec.LookPath(tool)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.Symlink(path, filepath.Join(dir, tool)); err != nil {
			t.Fatal(err)
		}
	}
	for name, script := range fakes {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(script), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// programsIn returns the programs for envtest that a directory has.
func programsIn(dir string) (names []string) {
	for _, name := range []string{"etcd", "kube-apiserver", "kube-controller-manager"} {
		if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
			names = append(names, name)
		}
	}
	return names
}
