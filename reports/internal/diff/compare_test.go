package diff

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/samples"
)

func TestChangeOf(t *testing.T) {
	for _, tc := range []struct {
		before, after reports.BehaviorVerdict
		want          ChangeKind
	}{
		{"", reports.Held, ChangeNew}, {"", reports.Failed, ChangeNew}, {"", reports.Unproven, ChangeNew},
		{reports.Held, reports.Failed, ChangeBroken}, {reports.Unproven, reports.Failed, ChangeBroken},
		{reports.NotApplicable, reports.Failed, ChangeBroken},
		{reports.Failed, reports.Held, ChangeFixed},
		{reports.Held, reports.Unproven, ChangeNotRun}, {reports.Held, reports.NotApplicable, ChangeNotRun},
		{reports.Failed, reports.Unproven, ChangeNotRun},
		{reports.Unproven, reports.Held, ChangeRun}, {reports.NotApplicable, reports.Held, ChangeRun},
		{reports.Held, reports.Held, ""}, {reports.Failed, reports.Failed, ""},
		{reports.Unproven, reports.NotApplicable, ""}, {reports.Unproven, reports.Unproven, ""},
	} {
		if got := changeOf(tc.before, tc.after); got != tc.want {
			t.Errorf("%q to %q: got %q, want %q", tc.before, tc.after, got, tc.want)
		}
	}
}

func TestSlower(t *testing.T) {
	of := func(o reports.Outcome, d time.Duration) reports.Case {
		return reports.Case{Outcome: o, Duration: d}
	}
	for name, tc := range map[string]struct {
		before, after map[string]reports.Case
		want          ChangeKind
	}{
		"more than twice": {map[string]reports.Case{"a": of(reports.Pass, time.Second)},
			map[string]reports.Case{"a": of(reports.Pass, 2*time.Second+1)}, ChangeSlower},
		"twice": {map[string]reports.Case{"a": of(reports.Pass, time.Second)},
			map[string]reports.Case{"a": of(reports.Pass, 2*time.Second)}, ""},
		"a little more": {map[string]reports.Case{"a": of(reports.Pass, time.Millisecond)},
			map[string]reports.Case{"a": of(reports.Pass, 100*time.Millisecond)}, ""},
		"no longer a little": {map[string]reports.Case{"a": of(reports.Pass, time.Millisecond)},
			map[string]reports.Case{"a": of(reports.Pass, 101*time.Millisecond)}, ChangeSlower},
		"in the sum": {map[string]reports.Case{"a": of(reports.Pass, time.Second),
			"b": of(reports.Pass, time.Second)},
			map[string]reports.Case{"a": of(reports.Pass, 4*time.Second), "b": of(reports.Pass, time.Millisecond)},
			ChangeSlower},
		"a case was not run": {map[string]reports.Case{"a": of(reports.NotRun, 0)},
			map[string]reports.Case{"a": of(reports.Pass, time.Minute)}, ""},
		"a case is not there": {nil, map[string]reports.Case{"a": of(reports.Pass, time.Minute)}, ""},
		"a case failed quickly": {map[string]reports.Case{"a": of(reports.Fail, 1)},
			map[string]reports.Case{"a": of(reports.Pass, time.Minute)}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			if got, _ := slower([]string{"a", "b"}, tc.before, tc.after); got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

// changedRuns returns two runs between which behaviors change in every possible way.
func changedRuns() (before, after reports.NamedReport) {
	ledger := func(ids ...string) *format.Ledger {
		l := &format.Ledger{Areas: samples.Ledger().Areas[:2]}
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
	early = withLedger(early, ledger("webhook.worse", "webhook.same", "webhook.breaks", "webhook.mended", "webhook.slow",
		"webhook.left", "webhook.gone", "webhook.taken-up"))
	late := samples.Run(result("worse", reports.Fail, 1), alike(reports.Fail), result("breaks", reports.Fail, 1),
		result("mended", reports.Pass, 1),
		result("slow", reports.Pass, 3), result("left", reports.NotRun, 0), result("new", reports.Fail, 1),
		result("taken-up", reports.Pass, 1),
		result("same", reports.Pass, 2))
	late = withLedger(late, ledger("webhook.worse", "webhook.new", "webhook.same", "webhook.breaks", "webhook.mended",
		"webhook.slow", "webhook.left", "webhook.taken-up"))
	late.Target.Version = "v1.38.0"
	return reports.NamedReport{Name: "out/a/report.json", Report: reports.New(early)},
		reports.NamedReport{Name: "out/b/report.json", Report: reports.New(late)}
}

func TestCompare(t *testing.T) {
	before, after := changedRuns()
	c := Compare(before, after)
	got := map[string]string{}
	for _, change := range c.Changes {
		got[change.ID] = string(change.Kind) + ": " + strings.Join(change.Notes, "; ")
	}
	want := map[string]string{
		"webhook.breaks":   "broken: matching-rules/operations/breaks: label `first` is <missing> | *gone*",
		"webhook.worse":    "worse: matching-rules/operations/alike: label `first` is <missing> | *gone*",
		"webhook.mended":   "fixed: ",
		"webhook.slow":     "slower: took 1s before and 3s now",
		"webhook.left":     "no longer run: hooks: the target cannot",
		"webhook.gone":     "removed: ",
		"webhook.new":      "new: matching-rules/operations/new: label `first` is <missing> | *gone*",
		"webhook.taken-up": "newly run: ",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if c.Same != 1 || !c.HasRegressions() {
		t.Errorf("%d are the same, broke %t", c.Same, c.HasRegressions())
	}
	if same := Compare(before, before); len(same.Changes) > 0 || same.HasRegressions() {
		t.Errorf("a report and itself: %+v", same.Changes)
	}
}

func TestComparisonGolden(t *testing.T) {
	before, after := changedRuns()
	for name, c := range map[string]Comparison{"diff": Compare(before, after), "diff-same": Compare(after, after)} {
		var text, md bytes.Buffer
		if err := WriteText(&text, c, reports.TextOptions{}); err != nil {
			t.Fatal(err)
		}
		if err := WriteMarkdown(&md, c); err != nil {
			t.Fatal(err)
		}
		samples.Golden(t, name+".txt", text.Bytes())
		samples.Golden(t, name+".md", md.Bytes())
	}
}

// manyRuns returns two runs with 1000 behaviors. All hold in the first run and fail in the second,
// with long messages.
func manyRuns(n int) (before, after reports.NamedReport) {
	ledger := &format.Ledger{Areas: []format.Area{{ID: "area", Title: "Area", Description: "All."}}}
	early, late := samples.Run(), samples.Run()
	for i := range n {
		id := "webhook." + strings.Repeat("x", i%50) + "." + string(rune('a'+i%26)) + strings.Repeat("y", i/26)
		ledger.Behaviors = append(ledger.Behaviors, format.Behavior{ID: id, Area: "area",
			Statement: strings.Repeat("It is so. ", 100), Level: format.Must, Kind: format.Documented})
		r := reports.Case{ID: "area/file/" + id, Area: "area", Behaviors: []string{id}, Outcome: reports.Pass}
		early.Cases = append(early.Cases, r)
		r.Outcome, r.Failures = reports.Fail, []reports.Failure{{Message: strings.Repeat("wrong ", 1000)}}
		late.Cases = append(late.Cases, r)
	}
	early, late = withLedger(early, ledger), withLedger(late, ledger)
	return reports.NamedReport{Name: "a", Report: reports.New(early)},
		reports.NamedReport{Name: "b", Report: reports.New(late)}
}

// TestMarkdownIsShort checks that the Markdown fits into a comment on a GitHub pull request (65,536
// characters).
func TestMarkdownIsShort(t *testing.T) {
	before, after := manyRuns(1000)
	m, err := NewMatrix(before, after)
	if err != nil {
		t.Fatal(err)
	}
	var diff, matrix bytes.Buffer
	if err := WriteMarkdown(&diff, Compare(before, after)); err != nil {
		t.Fatal(err)
	}
	if err := WriteMatrixMarkdown(&matrix, m); err != nil {
		t.Fatal(err)
	}
	for name, out := range map[string]*bytes.Buffer{"diff": &diff, "matrix": &matrix} {
		if out.Len() > 60_000 || out.Len() < 10_000 {
			t.Errorf("%s: %d bytes", name, out.Len())
		}
		shown, more := strings.Count(out.String(), "`webhook."), 0
		if at := strings.LastIndex(out.String(), "and "); at >= 0 {
			fmt.Sscanf(out.String()[at:], "and %d more", &more)
		}
		if shown+more != 1000 {
			t.Errorf("%s: shows %d and counts %d of 1000", name, shown, more)
		}
	}
}

// withLedger returns a run with the same cases and another ledger.
func withLedger(run reports.Result, ledger *format.Ledger) reports.Result {
	other := reports.Result{Name: run.Name, Unit: run.Unit, Target: run.Target}
	other.AddCases(run.Cases)
	other.AddLedger(ledger)
	return other
}

func TestCompareFindings(t *testing.T) {
	before, after := samples.WebhookRun(), samples.WebhookRun()
	after.Findings[0].Key, after.Gaps[0].Key = "contract.answers other", "gap webhook other"
	c := Compare(reports.NamedReport{Report: reports.New(before)}, reports.NamedReport{Report: reports.New(after)})
	var got []string
	for _, change := range c.Changes {
		got = append(got, string(change.Kind)+": "+change.ID)
	}
	want := []string{
		"broken: contract.answers other", "no longer run: gap webhook other", "newly run: gap webhook a.example.com",
		"fixed: contract.answers create",
	}
	if !slices.Equal(got, want) || c.Same != 4 || !c.HasRegressions() {
		t.Errorf("got %q and %d unchanged, want %q and 4", got, c.Same, want)
	}
}
