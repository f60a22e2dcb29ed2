package terminal

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/samples"
)

func write(t *testing.T, r reports.Report, o reports.TextOptions) string {
	t.Helper()
	var out bytes.Buffer
	if err := Write(&out, r, o); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestTextGolden(t *testing.T) {
	for name, tc := range map[string]struct {
		run     reports.Result
		options reports.TextOptions
	}{
		"text-not-conformant.txt": {samples.BadRun(), reports.TextOptions{}},
		"text-narrow.txt":         {samples.BadRun(), reports.TextOptions{Width: 60}},
		"text-color.txt":          {samples.BadRun(), reports.TextOptions{Color: true}},
		"text-conformant.txt":     {samples.Run(samples.Passing()...), reports.TextOptions{}},
		"text-faults.txt":         {samples.FaultyRun(), reports.TextOptions{}},
		"text-nothing.txt":        {samples.Run(), reports.TextOptions{}},
		"text-policies.txt":       {samples.PolicyRun(), reports.TextOptions{}},
		"text-definitions.txt":    {samples.CRDRun(), reports.TextOptions{All: true}},
		"text-policies-all.txt":   {samples.PolicyRun(), reports.TextOptions{All: true}},
		"text-webhook.txt":        {samples.WebhookRun(), reports.TextOptions{Out: "out"}},
		"text-webhook-all.txt":    {samples.WebhookRun(), reports.TextOptions{All: true}},
	} {
		t.Run(name, func(t *testing.T) {
			samples.Golden(t, name, []byte(write(t, reports.New(tc.run), tc.options)))
		})
	}
}

// TestTextNoColor checks that the text has no escape sequences without colors, and is the same with
// colors.
func TestTextNoColor(t *testing.T) {
	r := reports.New(samples.HostileRun())
	without := write(t, r, reports.TextOptions{})
	if strings.Contains(without, "\x1b") {
		t.Error("an escape sequence without colors")
	}
	with := write(t, r, reports.TextOptions{Color: true})
	for _, code := range []string{"1;31", "1;33", "1;32", "1", "2", "31", "32", "33", "0"} {
		with = strings.ReplaceAll(with, "\x1b["+code+"m", "")
	}
	if with != without {
		t.Errorf("colors change the text:\n%q\n%q", with, without)
	}
}

func TestCleanRunIsShort(t *testing.T) {
	run := samples.FaultyRun()
	cases := slices.DeleteFunc(run.Cases, func(c reports.Case) bool { return c.Outcome == reports.Optional })
	for i := range cases {
		cases[i].Mechanisms = model.Mechanisms()
	}
	listed := samples.BehaviorList()
	listed.Faults = []model.Fault{{ID: "shown"}, {ID: "race"}}
	run = reports.Result{Unit: reports.KindBehavior, Target: reports.TargetInfo{Version: "v1.37.4+gatehouse"}}
	run.AddCases(cases)
	run.AddConformance(listed)
	const maxLines = 9 // make adds an empty line after Ginkgo's
	got := write(t, reports.New(run), reports.TextOptions{Out: "out"})
	if strings.Count(got, "\n") > maxLines || !strings.Contains(got, "\n2 known faults of Kubernetes, seen in 1 behavior") {
		t.Errorf("want at most %d lines, with the known faults:\n%s", maxLines, got)
	}
	all := write(t, reports.New(run), reports.TextOptions{All: true})
	for _, want := range []string{
		"\nmatching-rules ", "\nNOTE fault.shown ", "\nobserved, should    0 of 1 behavior passed, 1 with a known fault\n",
	} {
		if !strings.Contains(all, want) {
			t.Errorf("--all lacks %q:\n%s", want, all)
		}
	}
}

func TestOneFailedCaseShowsItsDenialOnce(t *testing.T) {
	const denial = `admission webhook "a" denied the request: it is red`
	failed := samples.Result("update", 24, reports.Fail, "webhook.match.wildcard")
	failed.Failures = []reports.Failure{{
		Step: "steps[0]", Path: "expect", Message: "the request failed with code 403: " + denial,
		Symptom: "denied, but must be allowed",
	}}
	failed.Transcript = []reports.Step{{
		Step: "steps[0]", Response: fmt.Sprintf(`{"kind": "Status", "message": %q}`, denial),
		Decision: "rejected: " + denial + "\n  webhook a: " + denial,
	}}
	r := reports.New(samples.Run(append(samples.Passing(), failed)...))
	for omitsSteps, want := range map[bool]int{false: 1, true: 0} { // Ginkgo has shown it
		got := write(t, r, reports.TextOptions{OmitsSteps: omitsSteps})
		if strings.Count(got, denial) != want || strings.Contains(got, "CASES") || strings.Contains(got, "area") {
			t.Errorf("want the denial %d times, and no table:\n%s", want, got)
		}
	}
}

func TestNotesAboutTheRunMayExplainAnError(t *testing.T) {
	for problem, want := range map[string]string{"": "1 note about the run", "it ended": "NOTE input.unused a Secret"} {
		run := samples.PolicyRun()
		run.Error = problem
		run.Add(reports.UnusedRule(), reports.Finding{Message: "a Secret", AboutRun: true})
		if got := write(t, reports.New(run), reports.TextOptions{}); !strings.Contains(got, want) {
			t.Errorf("want %q in:\n%s", want, got)
		}
	}
}

// TestTextManyFailures checks that only some of many failures are described in detail, but all are
// named.
func TestTextManyFailures(t *testing.T) {
	var cases []reports.Case
	for i := range 500 {
		r := samples.Result(fmt.Sprintf("table-%03d/a", i), 10+i, reports.Fail, "webhook.match.operations.create")
		r.Failures = []reports.Failure{{Step: "steps[0]", Path: "expect.code", Message: "code differs", Expected: "200",
			Actual: "500"}}
		cases = append(cases, r)
	}
	out := write(t, reports.New(samples.Run(cases...)), reports.TextOptions{})
	if got := strings.Count(out, "expected: 200"); got != maxProofs {
		t.Errorf("%d cases at length, want %d", got, maxProofs)
	}
	if got := strings.Count(out, "got 500, want 200"); got != 500-maxProofs {
		t.Errorf("%d of the other cases have their values, want all", got)
	}
	if got := strings.Count(out, "FAIL "); got != 500 {
		t.Errorf("%d cases named, want 500", got)
	}
	if !strings.HasSuffix(out, "\nnot conformant: 500 failures, 1 gap; checked 1 of 6 behaviors\n") {
		t.Error("the verdict is not the last line")
	}
}

func TestTextHugeValues(t *testing.T) {
	run := samples.Run(samples.Result("create", 12, reports.Fail, "webhook.match.operations.create"))
	run.Cases[0].Failures = []reports.Failure{{Message: "differs", Expected: strings.Repeat("a\n", 100000),
		Actual: strings.Repeat("b\n", 100000)}}
	if out := write(t, reports.New(run), reports.TextOptions{}); strings.Count(out, "\n") > 1500 ||
		!strings.Contains(out, "... 99500 more lines") {
		t.Errorf("%d lines", strings.Count(out, "\n"))
	}
}

func TestWriteTextError(t *testing.T) {
	if err := Write(brokenWriter{}, reports.New(samples.BadRun()), reports.TextOptions{}); err == nil {
		t.Error("a writer's error is lost")
	}
}

// TestDescribe checks the description that Ginkgo shows for a failed case.
func TestDescribe(t *testing.T) {
	r := samples.BadRun().Cases[1]
	samples.Golden(t, "describe.txt", []byte(Describe(r)))
}

type brokenWriter struct{}

func (brokenWriter) Write([]byte) (int, error) { return 0, syscall.ENOSPC }

// TestTextSelectedCases checks that the text does not list the cases that --focus leaves out.
func TestTextSelectedCases(t *testing.T) {
	run := samples.PolicyRun()
	run.Selection.Focus = "owned"
	for i := range run.Cases[1:] {
		run.Cases[i+1].Outcome, run.Cases[i+1].Cause = reports.NotRun, reports.CauseDeselected
	}
	text := write(t, reports.New(run), reports.TextOptions{All: true})
	if !strings.Contains(text, "owned") || strings.Contains(text, "no-owner") {
		t.Errorf("want only the case owned:\n%s", text)
	}
}

func TestTextIsAListOfWork(t *testing.T) {
	listed := &model.BehaviorList{Behaviors: []model.Behavior{
		{ID: "seen", Kind: model.Observed}, {ID: "promised", Kind: model.Documented},
	}}
	const area = "an-area-with-a-name-that-is-long"
	var run reports.Result
	for _, c := range []struct{ id, behavior, cause string }{
		{"last", "seen", ""}, {"second", "promised", "rare"}, {"merged", "seen", "common"}, {"first", "promised", "common"},
	} {
		run.AddCases([]reports.Case{{
			ID: c.id + "/a", Area: area, Behaviors: []string{c.behavior}, Outcome: reports.Fail,
			Failures: []reports.Failure{{Cause: c.cause}},
		}})
	}
	run.AddConformance(listed)
	want := regexp.MustCompile(
		`(?s)FAIL case first.*\(documented\).*1 more case.*case second.*case last.*\(undocumented\).*` + area)
	for _, options := range []reports.TextOptions{{Width: 40}, {OmitsSteps: true}} {
		if got := write(t, reports.New(run), options); !want.MatchString(got) {
			t.Errorf("with %+v, want a match for %s:\n%s", options, want, got)
		}
	}
}

func TestSummaryOfAFailedRun(t *testing.T) {
	listed := &model.BehaviorList{Behaviors: []model.Behavior{
		{ID: "rare", Statement: "It is rare."}, {ID: "common", Statement: "It is common."},
	}}
	run := reports.Result{Unit: reports.KindBehavior}
	add := func(outcome reports.Outcome, behavior, cause string, ids ...string) {
		for _, id := range ids {
			failure := reports.Failure{Step: "steps[0]", Path: "expect", Message: "mismatch of " + id, Cause: cause}
			failure.Symptom = "allowed"
			run.AddCases([]reports.Case{{
				ID: id, Area: "a", Behaviors: []string{behavior}, Outcome: outcome,
				Failures: []reports.Failure{failure},
			}})
		}
	}
	add(reports.Fail, "rare", "an expression fails: "+strings.Repeat("very ", 9)+"late reason", "a/one/1", "a/two/1")
	add(reports.Fail, "rare", "only here", "a/one/2")
	add(reports.Fail, "common", "", "a/one/3", "a/one/4", "a/three/1")
	add(reports.Fail, "rare", "a request gets 503", "a/one/6")
	run.Case("a/one/6").Transcript = []reports.Step{{Step: "steps[0]", Code: 503}}
	add(reports.Fail, "rare", "a mechanism is missing", "a/one/7")
	run.Case("a/one/7").Failures[0].Path = ""
	add(reports.Error, "rare", "the server is too slow", "a/one/5", "a/two/2")
	add(reports.Error, "rare", reports.Interrupted, "a/two/3")
	run.AddCases([]reports.Case{{ID: "a/two/4", Outcome: reports.NotRun, Cause: reports.CauseInterrupted}})
	run.AddConformance(listed)
	got := write(t, reports.New(run), reports.TextOptions{Width: 80})
	for _, want := range []string{`
CASES  WHERE          WHAT HAPPENED
    3  a/one          allowed (in 2 cases); this breaks: It is common.
    2  2 tables of a  an expression fails: very very very very very very very
                        very very late reason
    1  a/three        allowed; this breaks: It is common.
    1  a/one          a request gets 503
    1  a/one          a mechanism is missing
2 errors: the server is too slow
2 cases were interrupted
not conformant: 8 failures, 2 errors;`, "mismatch of a/one/2", "mismatch of a/one/3", "mismatch of a/one/4"} {
		if !strings.Contains(got, want) {
			t.Errorf("the text lacks %s:\n%s", want, got)
		}
	}
}

// TestQuotedLinesAreIndented checks that no text of a webhook can pass for the verdict.
func TestQuotedLinesAreIndented(t *testing.T) {
	const forged = "x\npassed: says the webhook\r\npassed: again"
	run := samples.WebhookRun()
	run.Error, run.Statistics = forged, []string{forged}
	run.Explanations = []reports.Evidence{{Title: forged, Text: forged}}
	for i := range run.Findings {
		run.Findings[i].Message, run.Findings[i].Evidence = forged, []reports.Evidence{{Title: "output", Text: forged}}
	}
	for i := range run.Gaps {
		run.Gaps[i].Reason, run.Gaps[i].Fix = forged, forged
	}
	for _, o := range []reports.TextOptions{{}, {All: true, Width: 20}} {
		if out := write(t, reports.New(run), o); strings.Contains(out, "\npassed:") {
			t.Errorf("got a line that begins like a verdict:\n%s", out)
		}
	}
}

func TestRecapHasTheSimplestExampleOfEachCause(t *testing.T) {
	var run reports.Result
	rule, long := reports.Rule{ID: "a", Level: reports.LevelFailure}, strings.Repeat("x", 600)
	for _, f := range []reports.Finding{
		{Message: "far", Cause: "crash", Rank: 2}, {Message: "near", Cause: "crash", Rank: 1},
		{Message: "mild", Cause: "crash", Level: reports.LevelWarning},
		{Message: "second"}, {Message: "the reason", Item: reports.Item{Name: long}},
	} {
		run.Add(rule, f)
	}
	if got := write(t, reports.New(run), reports.TextOptions{}); strings.Contains(got, "In short") {
		t.Errorf("got a list for three causes:\n%s", got)
	}
	run.Add(rule, reports.Finding{Message: "fourth", Level: reports.LevelWarning})
	want := "In short:\n  fail a: near\n  fail a: second\n  fail a " + long + ": the reason\n  warn a: fourth\nfailed: "
	if got := write(t, reports.New(run), reports.TextOptions{}); !strings.Contains(got, want) {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestGapKeepsItsReasonIfItsFindingIsHidden(t *testing.T) {
	for _, accepted := range []string{"", "later"} {
		run := reports.Result{Gaps: []reports.Gap{{Reason: "no response", FromFinding: true}}}
		run.Add(reports.ValidRule(), reports.Finding{Message: "unrelated"})
		run.Add(reports.ValidRule(), reports.Finding{Message: "a crash", Accepted: accepted})
		got := write(t, reports.New(run), reports.TextOptions{})
		if strings.Contains(got, "no response") != (accepted != "") {
			t.Errorf("accepted %q: got\n%s", accepted, got)
		}
	}
}

func TestRecapHasTheGapsAndNoEqualLines(t *testing.T) {
	item := func(name string) []reports.Item { return []reports.Item{{Kind: reports.KindWebhook, Name: name}} }
	run := reports.Result{Gaps: []reports.Gap{
		{Items: item("a"), Reason: "no request", Fix: "Add a case."},
		{Items: item("b"), Reason: "no request", Fix: "Add a case."},
		{Items: item("c"), Reason: "no response", FromFinding: true},
		{Items: item("d"), Reason: "a stub", Accepted: "later"},
	}}
	for i, message := range []string{"nil map", "other", "nil map", "last"} {
		run.Add(reports.Rule{ID: "a", Level: reports.LevelFailure}, reports.Finding{Key: fmt.Sprint(i), Message: message})
	}
	const want = `In short:
  fail a: nil map [a 0]
  fail a: other
  fail a: nil map [a 2]
  fail a: last
  gap 1 webhook, because of the findings above: fix those first
  gap 2 webhooks: a, b: no request; fix: Add a case.
failed: `
	if got := write(t, reports.New(run), reports.TextOptions{}); !strings.Contains(got, want) {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
