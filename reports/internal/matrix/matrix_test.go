package matrix

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/samples"
)

func TestNew(t *testing.T) {
	before, after := changedRuns()
	m, err := New(before, after)
	if err != nil {
		t.Fatal(err)
	}
	var titles []string
	for _, c := range m.Columns {
		titles = append(titles, c.Title)
	}
	if diff := cmp.Diff([]string{"envtest v1.37.3", "envtest v1.38.0"}, titles); diff != "" {
		t.Errorf("columns (-want +got):\n%s", diff)
	}
	got := map[string]string{}
	for _, a := range m.Areas {
		for _, b := range a.Behaviors {
			got[b.ID] = cellText(b.Cells[0]) + " | " + cellText(b.Cells[1])
		}
	}
	const failed = "label `first` is <missing> | *gone*"
	want := map[string]string{
		"webhook.breaks": "passed | failed: matching-rules/operations/breaks: " + failed,
		"webhook.worse": "failed: matching-rules/operations/worse: " + failed +
			" | failed: matching-rules/operations/worse: " + failed + "; and 1 other case",
		"webhook.mended":   "failed: matching-rules/operations/mended: " + failed + " | passed",
		"webhook.slow":     "passed | passed",
		"webhook.left":     "passed | not-checked: hooks: the target cannot",
		"webhook.gone":     "passed | not listed",
		"webhook.new":      "not listed | failed: matching-rules/operations/new: " + failed,
		"webhook.taken-up": "not-checked: hooks: the target cannot | passed",
		"webhook.same":     "passed | passed",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("cells (-want +got):\n%s", diff)
	}
	if n := len(m.Differences()); n != 6 {
		t.Errorf("%d differences, want 6", n)
	}
	if _, err := New(); err == nil {
		t.Error("a matrix of nothing")
	}
}

// TestMatrixMoves checks that a behavior whose area differs between the reports appears only once,
// in the first area.
func TestMatrixMoves(t *testing.T) {
	before, _ := changedRuns()
	moved, after := samples.Run(samples.Passing()...), reports.NamedReport{}
	moved.Conformance.Behaviors[0].Area = "invocation-order"
	moved.Conformance.Behaviors[0].ID = before.Report.Conformance.Behaviors[0].ID
	after = reports.NamedReport{Name: "b", Report: reports.New(moved)}
	m, err := New(before, after)
	if err != nil {
		t.Fatal(err)
	}
	count := 0
	for _, a := range m.Areas {
		for _, b := range a.Behaviors {
			if b.ID == before.Report.Conformance.Behaviors[0].ID {
				count++
			}
		}
	}
	if count != 1 {
		t.Errorf("it stands %d times", count)
	}
}

func TestMatrixTitles(t *testing.T) {
	before, _ := changedRuns()
	again := before
	again.Name = "out/c/report.json"
	m, err := New(before, again)
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{"envtest v1.37.3 (out/a/report.json)", "envtest v1.37.3 (out/c/report.json)"} {
		if got := m.Columns[i].Title; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestMatrixGolden(t *testing.T) {
	before, after := changedRuns()
	m, err := New(before, after)
	if err != nil {
		t.Fatal(err)
	}
	var text, md, html bytes.Buffer
	if err := WriteText(&text, m, reports.TextOptions{}); err != nil {
		t.Fatal(err)
	}
	if err := WriteMarkdown(&md, m); err != nil {
		t.Fatal(err)
	}
	if err := WriteHTML(&html, m); err != nil {
		t.Fatal(err)
	}
	samples.Golden(t, "matrix.txt", text.Bytes())
	samples.Golden(t, "matrix.md", md.Bytes())
	samples.Golden(t, "matrix.html", html.Bytes())
}

// TestMatrixHTMLIsSelfContained checks that the page loads nothing, has no scripts, and escapes the
// texts of servers.
func TestMatrixHTMLIsSelfContained(t *testing.T) {
	hostile := samples.HostileRun()
	hostile.Cases[1].Failures[0].Message = `<script>alert(1)</script> <img src=x onerror=y>`
	m, err := New(reports.NamedReport{Name: "<b>", Report: reports.New(hostile)},
		reports.NamedReport{Name: "b", Report: reports.New(hostile)})
	if err != nil {
		t.Fatal(err)
	}
	var html bytes.Buffer
	if err := WriteHTML(&html, m); err != nil {
		t.Fatal(err)
	}
	for _, bad := range []string{"<script", "<img", "<b>", "http://", "https://", "url(", "@import", "\x00",
		"ZgotmplZ"} {
		if strings.Contains(html.String(), bad) {
			t.Errorf("the page has %q", bad)
		}
	}
	for _, want := range []string{"&lt;script&gt;alert(1)", `lang="en"`, `name="viewport"`,
		"prefers-color-scheme: dark", "<caption>", `scope="row"`, `scope="col"`} {
		if !strings.Contains(html.String(), want) {
			t.Errorf("the page has no %q", want)
		}
	}
}

func TestMatrixOfReleases(t *testing.T) {
	later := samples.Run(append(samples.Passing(), samples.Result("later", 1, reports.Pass, "webhook.match.later"))...)
	later.Target.Version = "v1.40.0"
	m, err := New(reports.NamedReport{Name: "a", Report: reports.New(samples.FaultyRun())},
		reports.NamedReport{Name: "b", Report: reports.New(later)})
	if err != nil {
		t.Fatal(err)
	}
	var page bytes.Buffer
	if err := WriteMarkdown(&page, m); err != nil {
		t.Fatal(err)
	}
	samples.Golden(t, "releases.md", page.Bytes())
}

// withBehaviors returns a run with the same cases and another list of behaviors.
func withBehaviors(run reports.Result, listed *format.BehaviorList) reports.Result {
	other := reports.Result{Name: run.Name, Unit: run.Unit, Target: run.Target}
	other.AddCases(run.Cases)
	other.AddConformance(listed)
	return other
}

// changedRuns returns two runs between which behaviors change in every possible way.
func changedRuns() (before, after reports.NamedReport) {
	listed := func(ids ...string) *format.BehaviorList {
		l := &format.BehaviorList{Areas: samples.BehaviorList().Areas[:2]}
		for _, id := range ids {
			l.Behaviors = append(l.Behaviors, format.Behavior{
				ID: id, Area: "matching-rules", Statement: "It is so: a | b <c>.", Level: format.Must,
				Kind: format.Documented, Sources: []string{"x"}, API: []string{"v1"},
			})
		}
		return l
	}
	result := func(name string, o reports.Outcome, seconds int) reports.Case {
		r := samples.Result(name, 10, o, "webhook."+name)
		r.Duration = time.Duration(seconds) * time.Second
		if o == reports.NotRun {
			r.Cause, r.Reason, r.Duration = reports.CauseTarget, "hooks: the target cannot", 0
		}
		if o == reports.Fail {
			r.Failures = []reports.Failure{{Message: "label `first` is <missing> | *gone*"}}
		}
		return r
	}
	alike := func(o reports.Outcome) reports.Case { // also covers webhook.worse
		r := result("alike", o, 1)
		r.Behaviors = []string{"webhook.worse"}
		return r
	}
	early := samples.Run(result("worse", reports.Fail, 1), alike(reports.Pass), result("breaks", reports.Pass, 1),
		result("mended", reports.Fail, 1),
		result("slow", reports.Pass, 1), result("left", reports.Pass, 1), result("gone", reports.Pass, 1),
		result("taken-up", reports.NotRun, 0),
		result("same", reports.Pass, 1))
	early = withBehaviors(early, listed("webhook.worse", "webhook.same", "webhook.breaks", "webhook.mended", "webhook.slow",
		"webhook.left", "webhook.gone", "webhook.taken-up"))
	late := samples.Run(result("worse", reports.Fail, 1), alike(reports.Fail), result("breaks", reports.Fail, 1),
		result("mended", reports.Pass, 1),
		result("slow", reports.Pass, 3), result("left", reports.NotRun, 0), result("new", reports.Fail, 1),
		result("taken-up", reports.Pass, 1),
		result("same", reports.Pass, 2))
	late = withBehaviors(late, listed("webhook.worse", "webhook.new", "webhook.same", "webhook.breaks", "webhook.mended",
		"webhook.slow", "webhook.left", "webhook.taken-up"))
	late.Target.Version = "v1.38.0"
	return reports.NamedReport{Name: "out/a/report.json", Report: reports.New(early)},
		reports.NamedReport{Name: "out/b/report.json", Report: reports.New(late)}
}
