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
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/properties"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/report"
)

// Run checks a webhook in a Go test and returns the report. The test fails exactly when the command
// "gatehouse webhook" would. It has a subtest for each case, for each rule, and for the verdict.
// The subtest of a case or a rule that was not checked fails, unless the baseline accepts that.
// Each cause fails only the first subtest that meets it, and the later ones are skipped.
//
// If -run selects only cases, nothing else runs, and the report is empty. There is one exception:
// if a case fails and the program has permission to change its webhook configurations, the whole
// check runs, because the case may pass after such a change.
func Run(t *testing.T, o Options) reports.Report {
	t.Helper()
	o.Progress = cmp.Or(o.Progress, t.Output())
	s := newSuite(o, showInTest)
	defer s.close(t)
	for _, test := range s.tests() {
		t.Run(test.name, func(t *testing.T) { s.runTest(t.Context(), t, test) })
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
		s := newSuite(o, showInSpec)
		ginkgo.AfterAll(func() { s.close(ginkgo.GinkgoTB()) })
		for _, test := range s.tests() {
			text := strings.TrimSuffix(test.name+": "+test.title, ": ")
			ginkgo.It(text, test.labels, func(ctx ginkgo.SpecContext) { s.runTest(ctx, ginkgo.GinkgoTB(), test) })
		}
	})
}

func showInTest(t testing.TB, verdict string) { t.Log(verdict) }

// showInSpec makes Ginkgo print the verdict, even without -v.
func showInSpec(_ testing.TB, verdict string) { ginkgo.AddReportEntry("verdict", verdict) }

// suite is the state that subtests or specs share.
type suite struct {
	*job
	// show prints the report if the test for the verdict does not fail with it.
	show     func(testing.TB, string)
	reported reported

	once   sync.Once
	result reports.Report
	err    error
}

func newSuite(o Options, show func(testing.TB, string)) *suite {
	return &suite{job: newJob(o), show: show, reported: reported{}}
}

// test is a subtest or a spec.
type test struct {
	name, title string
	labels      ginkgo.Labels
	// run returns what keeps the test from passing. It may log to the test, or skip it.
	run func(context.Context, testing.TB) []problem
}

// tests returns a test for each case and each rule, and finally one for the verdict.
func (s *suite) tests() (all []test) {
	// The verdict has the label of the rules, because it reports what none of them does, such as a broken sample.
	verdict := test{"verdict", "", ginkgo.Label("rule", string(reports.LevelFailure)), s.testVerdict}
	if s.load() != nil {
		verdict.labels = append(verdict.labels, "case") // so that no filter hides the error
		return []test{verdict}
	}
	baseline, _ := driver.ReadBaseline(s.Baseline, s.WriteBaseline) // the verdict reports the error
	for _, c := range s.cases {
		run := func(ctx context.Context, t testing.TB) []problem { return s.testCase(ctx, t, c, baseline) }
		all = append(all, test{c.ID, c.Title, ginkgo.Label("case"), run})
	}
	for _, c := range slices.SortedStableFunc(slices.Values(s.run.Checks), prerequisitesFirst) {
		run := func(ctx context.Context, t testing.TB) []problem { return s.testRule(ctx, t, c.ID) }
		all = append(all, test{c.ID, c.Statement, ginkgo.Label("rule", string(c.Level)), run})
	}
	return append(all, verdict)
}

// prerequisitesFirst moves rules to the front if their findings can keep other rules from being
// checked. Such a finding then fails the test of its own rule.
func prerequisitesFirst(a, b *check.Check) int {
	rank := func(c *check.Check) int {
		switch {
		case c.ReadsOnlyManifests():
			return 0
		case c.ID == check.StartsRule:
			return 1
		case strings.HasPrefix(c.ID, "contract.endpoint."), c.ID == check.AnswersRule, c.ID == properties.SamplesRule:
			return 2
		}
		return 3
	}
	return cmp.Compare(rank(a), rank(b))
}

// runTest runs a test, and fails it for the problems that no other test has reported. If there are
// only reported ones, it skips the test.
func (s *suite) runTest(ctx context.Context, t testing.TB, test test) {
	s.reported.forget(test.name) // Ginkgo can run a spec again
	switch texts, earlier := s.reported.add(test.name, test.run(ctx, t)); {
	case len(texts) > 0:
		t.Fatal(strings.Join(texts, "\n"))
	case earlier != "":
		t.Skip("did not pass: see the failure of " + output.Escape(earlier))
	}
}

// finish runs the whole check on its first call, and returns its report or its error.
func (s *suite) finish(ctx context.Context) (reports.Report, error) {
	s.once.Do(func() { s.result, s.err = s.report(ctx) })
	return s.result, s.err
}

func (s *suite) close(t testing.TB) {
	if err := s.stop(); err != nil {
		t.Error(output.Escape(err.Error()))
	}
}

// testCase runs a case. It skips t if the baseline accepts its failure or its gap.
func (s *suite) testCase(ctx context.Context, t testing.TB, c *format.LoadedCase, baseline *driver.Baseline) []problem {
	if err := s.launch(ctx); err != nil {
		return []problem{errorProblem(err)}
	}
	s.webhook.Cases.Plan(s.cases)
	if first := s.webhook.Cases.Run(ctx, c); s.result.Verdict == "" && s.webhook.Cases.MayWithdraw(ctx, first) {
		if _, err := s.finish(ctx); err != nil {
			return []problem{errorProblem(err)}
		}
	}
	ran := s.webhook.Cases.ResultOf(c.ID).CaseResult
	result, gap := report.CaseOf(ran), report.GapOf(c, ran)
	gap.Key = reports.GapRule().ID + " " + result.Item().String()
	switch {
	case result.Outcome == reports.NotRun || gap.Reason != "":
		gap.Reason = cmp.Or(gap.Reason, result.NotRunReason())
		if gap.IsNote || baseline.Accepts(gap.Key) {
			t.Skip(describeGap(gap))
		}
		return []problem{gapProblem(gap)}
	case result.Outcome == reports.Fail && baseline.Accepts(result.Key()):
		t.Skip("the baseline accepts the failure")
	case result.Outcome != reports.Pass:
		causes := []string{result.Key(), gap.Key, result.Finding().Cause}
		return []problem{{causes: causes, text: output.Describe(result)}}
	}
	return nil
}

// testRule returns the findings and the gaps of a rule that fail the run. It skips t if the rule was not
// checked for another reason.
func (s *suite) testRule(ctx context.Context, t testing.TB, id string) []problem {
	whole, err := s.finish(ctx)
	if err != nil {
		return []problem{errorProblem(err)}
	}
	own := partOfRule(whole, id)
	problems := problemsOf(own)
	if len(problems) > 0 && len(s.reported) == 0 && !slices.ContainsFunc(problems, problem.isCause) {
		return append(problems, problemsOf(whole)...) // no other test has shown what these follow from
	}
	if len(problems) > 0 {
		return problems
	}
	if text := output.Findings(own, func(reports.Finding) bool { return true }); text != "" {
		t.Log(text)
	}
	if len(own.Gaps) > 0 {
		t.Skip(describeGap(own.Gaps[0]))
	}
	if !slices.Contains(whole.Checked, check.RuleItem(id)) {
		t.Skip("the rule does not apply to this webhook, or a note says why it was left out")
	}
	return nil
}

// partOfRule returns a report with only the findings and the gaps of a rule.
func partOfRule(r reports.Report, id string) reports.Report {
	isRule := func(item reports.Item) bool { return item.WithoutCount() == check.RuleItem(id) }
	r.Findings = slices.DeleteFunc(slices.Clone(r.Findings), func(f reports.Finding) bool { return f.Rule != id })
	r.Gaps = slices.DeleteFunc(slices.Clone(r.Gaps), func(gap reports.Gap) bool {
		return !slices.ContainsFunc(gap.Items, isRule)
	})
	return r
}

// testVerdict shows the report, without the failures and the gaps that other tests have reported. It
// has a problem if the run fails.
func (s *suite) testVerdict(ctx context.Context, t testing.TB) []problem {
	whole, err := s.finish(ctx)
	if err != nil {
		return []problem{errorProblem(err)}
	}
	rest := s.reported.without(whole)
	if whole.ExitStatus != 0 && (len(problemsOf(rest)) > 0 || len(s.reported) == 0) {
		return []problem{{text: driver.Text(rest)}}
	}
	s.show(t, driver.Text(rest))
	if whole.ExitStatus != 0 {
		t.Skip("did not pass: see the earlier failures")
	}
	return nil
}
