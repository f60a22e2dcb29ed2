package release

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// fakeRepository is a script that creates a repository with the real script run. Fakes replace the
// programs that it calls. The fake of try exits with TRY_STATUS.
const fakeRepository = `
mkdir -p docs bin hack/ci/action hack/release out/release
cp "$RUN" hack/release/run
fake() { printf '#!/bin/sh\n%s\n' "$2" >"$1"; chmod +x "$1"; }
fake hack/go ''
fake hack/release/licenses ''
fake hack/release/try 'echo try "$@" $GITHUB_TOKEN $PACKAGES_TOKEN >>out/calls; exit ${TRY_STATUS:-0}'
fake bin/goreleaser 'case $* in *--snapshot* | *--skip=publish*) echo build ;; *) echo upload ;; esac >>out/calls'
touch out/calls out/release/a.tar.gz out/release/a.zip
echo /out >.gitignore
echo '## v1.2.3' >docs/changelog.md
echo '## v1.2.2' >>docs/changelog.md
echo '    default: v1.2.3' >hack/ci/action/action.yaml
git init
git config user.name test
git config user.email test@example.com
git add .
git commit -m test
`

// TestReleaseSteps checks that only --publish uploads files, and only after it has tried them.
func TestReleaseSteps(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: it builds a module of its own")
	}
	script, err := filepath.Abs("run")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ name, command, calls string }{
		{"snapshot", "run", "build\ntry\n"},
		{"version", "run v1.2.3 && git describe", "build\ntry\n"},
		{"broken version", "! TRY_STATUS=1 run v1.2.3 && ! git describe", "build\ntry\n"},
		{"rehearsal of a tag", "git tag v1.2.3 && run --rehearse", "build\ntry --image\n"},
		{"publish", "git tag v1.2.3 && publish", "build\ntry --image\nupload\n"},
		{"broken files", "git tag v1.2.3 && ! TRY_STATUS=1 publish", "build\ntry --image\n"},
		{"no tag", "! publish", ""},
		{"no section in the changelog", "git tag v1.2.4 && ! publish", ""},
		{"the action installs another release", "git tag v1.2.2 && ! publish", ""},
		{"no token", "git tag v1.2.3 && ! GITHUB_TOKEN=a run --publish", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			const functions = `run() { hack/release/run "$@"; }
				publish() { GITHUB_TOKEN=a PACKAGES_TOKEN=b run --publish; }; `
			shell := exec.CommandContext(t.Context(), "bash", "-ec", fakeRepository+functions+c.command)
			shell.Dir = t.TempDir()
			shell.Env = []string{"PATH=" + os.Getenv("PATH"), "RUN=" + script}
			if output, err := shell.CombinedOutput(); err != nil {
				t.Fatalf("%s: %v\n%s", c.command, err, output)
			}
			if got := readFile(t, filepath.Join(shell.Dir, "out/calls")); got != c.calls {
				t.Errorf("got calls %q, want %q", got, c.calls)
			}
		})
	}
}

// TestReleaseGoVersion checks that the workflow names the Go version of go.mod, without a patch.
func TestReleaseGoVersion(t *testing.T) {
	version := regexp.MustCompile(`(?m)^go (\d+\.\d+)`).FindStringSubmatch(readFile(t, "../../go.mod"))[1]
	workflow := readFile(t, "../../.github/workflows/release.yaml")
	for _, want := range []string{`go-version: "` + version + `"`, "check-latest: true"} {
		if !strings.Contains(workflow, want) {
			t.Errorf("release.yaml does not contain %s", want)
		}
	}
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}
