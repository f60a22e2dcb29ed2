package readers

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rhysd/actionlint"
)

func newLinter(t *testing.T) *actionlint.Linter {
	t.Helper()
	var options actionlint.LinterOptions
	if path, err := exec.LookPath("shellcheck"); err == nil {
		options.Shellcheck = path
	}
	linter, err := actionlint.NewLinter(io.Discard, &options)
	if err != nil {
		t.Fatal(err)
	}
	return linter
}

// TestGitHubWorkflows checks that actionlint accepts the samples and our own workflow, including their scripts if
// shellcheck is installed.
func TestGitHubWorkflows(t *testing.T) {
	for _, workflow := range []string{
		filepath.Join(conformance, "github-actions.yaml"),
		filepath.Join(webhook, "github-actions.yaml"),
		filepath.Join(webhook, "github-actions-image.yaml"),
		"../../../.github/workflows/ci.yaml",
		"../../../.github/workflows/fuzz.yaml",
		"../../../.github/workflows/govulncheck.yaml",
		"../../../.github/workflows/release.yaml",
		"../../../.github/workflows/versions.yaml",
	} {
		found, err := newLinter(t).LintFile(workflow, nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range found {
			t.Error(e)
		}
	}
}

// TestWorkflowOfPage checks that actionlint accepts the first job on the page about CI.
func TestWorkflowOfPage(t *testing.T) {
	page, err := os.ReadFile("../../../docs/ci.md")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(page), "```yaml\n")
	workflow, _, _ := strings.Cut(rest, "```")
	found, err := newLinter(t).Lint("conformance.yaml", []byte(workflow), nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range found {
		t.Error(e)
	}
}

// TestGitHubWorkflowErrors checks that actionlint finds typical errors, so that TestGitHubWorkflows
// means something.
func TestGitHubWorkflowErrors(t *testing.T) {
	for want, step := range map[string]string{
		`unexpected key "running"`:         "run: \"true\"\n      running: x",
		`property "shards" is not defined`: "run: echo ${{ matrix.shards }}",
		`missing input "path"`:             "uses: actions/upload-artifact@v4",
	} {
		workflow := "on: push\njobs:\n  a:\n    runs-on: ubuntu-latest\n    strategy: {matrix: {shard: [1, 2]}}\n    steps:\n    - " + step + "\n"
		found, err := newLinter(t).Lint("workflow.yaml", []byte(workflow), nil)
		if err != nil {
			t.Fatal(err)
		}
		var all strings.Builder
		for _, e := range found {
			all.WriteString(e.Error() + "\n")
		}
		if !strings.Contains(all.String(), want) {
			t.Errorf("%s: got errors %q, want %q", step, all.String(), want)
		}
	}
}
