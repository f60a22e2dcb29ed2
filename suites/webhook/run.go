package webhook

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/onsi/ginkgo/v2"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/report"
)

// Run checks a webhook in a Go test and returns the report. The test fails exactly when the command
// "gatehouse webhook" would. It has a subtest for each case, for each rule, and for the verdict.
// The subtest of a case or a rule that was not checked fails, unless the baseline accepts that.
//
// If -run selects only cases, nothing else runs, and the report is empty. There is one exception:
// if a case fails and the program has permission to change its webhook configurations, the whole
// check runs, because the case may pass after such a change.
func Run(t *testing.T, o Options) reports.Report {
	t.Helper()
	o.Progress = cmp.Or(o.Progress, t.Output())
	s := &suite{job: newJob(o)}
	defer s.close(t)
	for _, test := range s.tests(assertVerdict) {
		t.Run(test.name, func(t *testing.T) { test.run(t.Context(), t) })
	}
	t.Log(output.Escape(s.result.Summary)) // go test hides the output of subtests that pass
	return s.result
}

// Specs adds a container to a Ginkgo suite, with a spec for each subtest of [Run]. The spec of a
// case has the label "case". The spec of a rule has the label "rule", and its level: "failure",
// "warning" or "note". A case runs in its own spec. The whole check runs in the first spec for a
// rule or for the verdict. The suite also fails if it runs no spec at all. Call Specs at the top
// level; it returns true, as Describe does.
func Specs(o Options) bool {
	return driver.Describe("webhook", o.Reports, func() {
		s := &suite{job: newJob(o)}
		ginkgo.AfterAll(func() { s.close(ginkgo.GinkgoTB()) })
		assert := func(_ testing.TB, report reports.Report) { driver.AssertVerdict(report) }
		for _, test := range s.tests(assert) {
			text := strings.TrimSuffix(test.name+": "+test.title, ": ")
			ginkgo.It(text, test.labels, func(ctx ginkgo.SpecContext) { test.run(ctx, ginkgo.GinkgoTB()) })
		}
	})
}

// suite is the state that subtests or specs share.
type suite struct {
	*job
	once   sync.Once
	result reports.Report
	err    error
	// failedCases are the ids of the cases whose own subtests failed. Other cases can still fail
	// when they run again after the program changed its webhooks; the verdict test reports those.
	failedCases []string
}

// test is a subtest or a spec.
type test struct {
	name, title string
	labels      ginkgo.Labels
	run         func(context.Context, testing.TB)
}

// tests returns a test for each case and each rule, and finally one for the verdict. The verdict
// test calls assert with the report, minus the failures that the other tests already report.
func (s *suite) tests(assert func(testing.TB, reports.Report)) (all []test) {
	verdict := test{"verdict", "", ginkgo.Label(string(reports.LevelFailure)), func(ctx context.Context, t testing.TB) {
		report := s.finish(ctx, t)
		failsOwnTest := func(f reports.Finding) bool {
			return report.Fails(f) && (isRule(f.Rule) || slices.Contains(s.failedCases, f.Case))
		}
		report.Findings = slices.DeleteFunc(slices.Clone(report.Findings), failsOwnTest)
		assert(t, report)
	}}
	if s.load() != nil {
		verdict.labels = append(verdict.labels, "case", "rule") // so that no filter hides the error
		return []test{verdict}
	}
	baseline, _ := driver.ReadBaseline(s.Baseline, s.WriteBaseline) // the verdict reports the error
	for _, c := range s.cases {
		run := func(ctx context.Context, t testing.TB) { s.assertCase(ctx, t, c, baseline) }
		all = append(all, test{c.ID, c.Title, ginkgo.Label("case"), run})
	}
	for _, c := range s.run.Checks {
		run := func(ctx context.Context, t testing.TB) { assertRule(t, s.finish(ctx, t), c.ID) }
		all = append(all, test{c.ID, c.Statement, ginkgo.Label("rule", string(c.Level)), run})
	}
	return append(all, verdict)
}

// finish runs the whole check on its first call, and returns the report. If the check returns an
// error, the first calling test fails and later ones are skipped.
func (s *suite) finish(ctx context.Context, t testing.TB) reports.Report {
	if s.err != nil {
		t.Skip(report.EndedEarly)
	}
	s.once.Do(func() { s.result, s.err = s.report(ctx) })
	if s.err != nil {
		t.Fatal(output.Escape(s.err.Error()))
	}
	return s.result
}

func (s *suite) close(t testing.TB) {
	if err := s.stop(); err != nil {
		t.Error(output.Escape(err.Error()))
	}
}

// assertCase runs a case, and fails t unless the case passes. It skips t if the baseline accepts its
// failure or its gap.
func (s *suite) assertCase(ctx context.Context, t testing.TB, c *format.LoadedCase, baseline *driver.Baseline) {
	if err := s.launch(ctx); err != nil {
		t.Fatal(output.Escape(err.Error()))
	}
	s.webhook.Cases.Plan(s.cases)
	if first := s.webhook.Cases.Run(ctx, c); s.result.Verdict == "" && s.webhook.Cases.MayWithdraw(ctx, first) {
		s.finish(ctx, t)
	}
	ran := s.webhook.Cases.ResultOf(c.ID).CaseResult
	switch result, gap := report.CaseOf(ran), report.GapOf(c, ran); {
	case result.Outcome == reports.NotRun || gap.Reason != "":
		key := reports.GapRule().ID + " " + result.Item().String()
		endUnchecked(t, cmp.Or(gap.Reason, result.NotRunReason()), gap.IsNote || baseline.Accepts(key))
	case result.Outcome == reports.Fail && baseline.Accepts(result.Key()):
		t.Skip("the baseline accepts the failure")
	case result.Outcome != reports.Pass:
		s.failedCases = append(s.failedCases, c.ID)
		t.Error(output.Describe(result))
	}
}

// endUnchecked ends the test of a case or a rule that was not checked.
func endUnchecked(t testing.TB, reason string, isAccepted bool) {
	if isAccepted {
		t.Skip("not checked: " + output.Escape(reason))
	}
	t.Fatal("not checked: " + output.Escape(reason))
}

// assertRule fails a test if a finding or a gap of a rule fails the run.
func assertRule(t testing.TB, report reports.Report, id string) {
	fails := func(f reports.Finding) bool { return f.Rule == id && report.Fails(f) }
	if text := output.Findings(report, fails); text != "" {
		t.Error(text)
		return
	}
	if text := output.Findings(report, func(f reports.Finding) bool { return f.Rule == id }); text != "" {
		t.Log(text)
	}
	isOfOther := func(gap reports.Gap) bool { return !slices.Contains(gap.Items, check.RuleItem(id)) }
	if gaps := slices.DeleteFunc(slices.Clone(report.Gaps), isOfOther); len(gaps) > 0 {
		open := slices.IndexFunc(gaps, report.FailsFor)
		endUnchecked(t, gaps[max(open, 0)].Reason, open < 0)
	}
	if !slices.Contains(report.Checked, check.RuleItem(id)) {
		t.Skip("the rule does not apply to this webhook, or a note says why it was left out")
	}
}

// assertVerdict fails a test if the run fails.
func assertVerdict(t testing.TB, report reports.Report) {
	if report.ExitStatus != 0 {
		t.Error(driver.Text(report))
	} else {
		t.Log(driver.Text(report))
	}
}
