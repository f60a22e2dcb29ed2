package output

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/samples"
)

// enterProject changes to the directory hooks/guard of a new repository, through a link. It returns the link.
func enterProject(t *testing.T) string {
	t.Helper()
	root, link := t.TempDir(), filepath.Join(t.TempDir(), "link")
	project := filepath.Join(root, "hooks/guard")
	err := errors.Join(os.MkdirAll(project, 0o700), os.Mkdir(filepath.Join(root, ".git"), 0o700),
		os.WriteFile(filepath.Join(project, "main.py"), []byte("\n\n\n"), 0o600), os.Symlink(project, link))
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(link)
	return link
}

func written(t *testing.T, name string, o Options, r reports.Result) string {
	t.Helper()
	var out strings.Builder
	for _, format := range Formats() {
		if format.Name != name {
			continue
		}
		if err := format.Write(&out, o, reports.New(r)); err != nil {
			t.Fatal(err)
		}
	}
	return out.String()
}

func wantParts(t *testing.T, name, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%s lacks %s:\n%s", name, part, text)
		}
	}
}

func TestFilesAreRelativeToTheRepository(t *testing.T) {
	link := enterProject(t)
	if err := os.Symlink(".", "here"); err != nil {
		t.Fatal(err)
	}
	for file, want := range map[string]string{
		"test.yaml": "hooks/guard/test.yaml", "../a.yaml": "hooks/a.yaml", link + "/test.yaml": "hooks/guard/test.yaml",
		"here/test.yaml": "hooks/guard/test.yaml",
	} {
		run := reports.Result{Unit: reports.KindCase}
		run.AddCases([]reports.Case{
			{ID: "test/right", File: file, Line: 2, Outcome: reports.Pass},
			{ID: "test/wrong", File: file, Line: 3, Outcome: reports.Fail, Failures: []reports.Failure{{Line: 4}}},
		})
		wantParts(t, "github", written(t, "junit", Options{JUnitFlavor: "github"}, run),
			`file="`+want+`" line="2"`, `file="`+want+`" line="4"`)
		wantParts(t, "gitlab", written(t, "junit", Options{JUnitFlavor: "gitlab"}, run),
			`name="test/wrong" time="0.000" file="`+want+`"`)
		wantParts(t, "SARIF", written(t, "sarif", Options{}, run), `"uri": "`+want+`"`)
	}
}

func TestEachFormatHasTheLineOfACrash(t *testing.T) {
	enterProject(t)
	crash := model.Position{File: "/app/main.py", Line: 2}
	ofRule, ofCase := samples.WebhookRun(), reports.Result{Unit: reports.KindCase}
	ofRule.Findings[0].Crash = crash
	ofCase.AddCases([]reports.Case{
		{ID: "test/a", File: "test.yaml", Outcome: reports.Fail, Failures: []reports.Failure{{Crash: crash}}},
	})
	for _, run := range []reports.Result{ofRule, ofCase} {
		for name, text := range words(rendered(t, reports.New(run))) {
			if name != "text" || run.Findings[0].Excerpt == nil { // an excerpt has its own line for that
				wantParts(t, name, text, "at /app/main.py:2")
			}
		}
		wantParts(t, "github", written(t, "junit", Options{JUnitFlavor: "github"}, run),
			`file="hooks/guard/main.py" line="2"`)
	}
}

func TestEachFormatHasTheFixOfEachRule(t *testing.T) {
	var run reports.Result
	for _, id := range []string{"first", "second"} {
		rule := reports.Rule{ID: id, Level: reports.LevelFailure, Fix: "Fix the " + id + "."}
		run.Add(rule, reports.Finding{Message: "the " + id + " is wrong", Cause: "one write"})
	}
	for name, text := range words(rendered(t, reports.New(run))) {
		wantParts(t, name, text, "the first is wrong", "Fix the first.", "the second is wrong", "Fix the second.")
	}
}

func TestEachFormatHasEachExceptionOfALine(t *testing.T) {
	var run reports.Result
	for _, exception := range []string{"KeyError", "ZeroDivisionError"} {
		run.Add(reports.ValidRule(), reports.Finding{
			Key: exception[:1], Message: exception, Cause: "a crash", Crash: model.Position{File: "main.py", Line: 2},
		})
	}
	for name, text := range words(rendered(t, reports.New(run))) {
		wantParts(t, name, text, "KeyError", "ZeroDivisionError")
	}
}

func TestEachFileHasTheOutputOfAProgramThatDoesNotStart(t *testing.T) {
	run := reports.Result{Error: "the webhook ended\n  its output:\n    no module named yaml"}
	for _, name := range []string{"html", "markdown", "junit"} {
		wantParts(t, name, written(t, name, Options{}, run), "its output:\n", "  no module named yaml")
	}
}
