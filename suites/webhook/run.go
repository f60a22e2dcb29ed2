package webhook

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/onsi/ginkgo/v2"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
)

// Run checks a webhook in a Go test and returns the report. The test fails exactly if gatehouse webhook
// would. It has a subtest for each rule, which is skipped if the rule was not checked, and one for the
// verdict.
func Run(t *testing.T, o Options) reports.Report {
	t.Helper()
	o.Progress = cmp.Or(o.Progress, t.Output())
	report, err := Check(t.Context(), o)
	if err != nil {
		t.Fatal(output.Escape(err.Error()))
	}
	for _, rule := range Rules() {
		t.Run(rule.ID, func(t *testing.T) { assertRule(t, report, rule.ID) })
	}
	t.Run("verdict", func(t *testing.T) { assertVerdict(t, report) })
	t.Log(output.Escape(report.Summary)) // go test hides the output of subtests that pass
	return report
}

// Specs adds a container to a Ginkgo suite, with the specs that Run has as subtests. That of a rule has
// its level as a label: failure or warning. The check runs once, before the first of them. Specs returns
// true, as Describe does.
func Specs(o Options) bool {
	return ginkgo.Describe("webhook", ginkgo.Ordered, ginkgo.ContinueOnFailure, func() {
		var report reports.Report
		ginkgo.BeforeAll(func(ctx ginkgo.SpecContext) {
			var err error
			if report, err = Check(ctx, o); err != nil {
				ginkgo.Fail(output.Escape(err.Error()))
			}
		})
		for _, rule := range Rules() {
			ginkgo.It(rule.ID+": "+rule.Statement, ginkgo.Label(string(rule.Level)), func() {
				assertRule(ginkgo.GinkgoTB(), report, rule.ID)
			})
		}
		ginkgo.It("verdict", ginkgo.Label(string(reports.LevelFailure)), func() {
			assertVerdict(ginkgo.GinkgoTB(), report)
		})
	})
}

// assertRule fails a test if a finding of a rule fails the run, and skips it if the rule was not checked.
func assertRule(t testing.TB, report reports.Report, id string) {
	fails := func(f reports.Finding) bool { return f.Rule == id && report.Fails(f) }
	if text := output.Findings(report, fails); text != "" {
		t.Error(text)
		return
	}
	if text := output.Findings(report, func(f reports.Finding) bool { return f.Rule == id }); text != "" {
		t.Log(text)
	}
	for _, gap := range report.Gaps {
		if slices.Contains(gap.Items, check.RuleItem(id)) {
			t.Skip("not checked: " + output.Escape(gap.Reason))
		}
	}
	if !slices.Contains(report.Checked, check.RuleItem(id)) {
		t.Skip("the rule is not selected, or does not apply to this webhook")
	}
}

// assertVerdict fails a test if the run fails.
func assertVerdict(t testing.TB, report reports.Report) {
	rest := report
	rest.Findings = slices.DeleteFunc(slices.Clone(report.Findings), func(f reports.Finding) bool { return isRule(f.Rule) })
	var text strings.Builder
	_ = output.WriteText(&text, rest, reports.TextOptions{}) // a Builder returns no errors
	if report.ExitStatus != 0 {
		t.Error(text.String())
	} else {
		t.Log(text.String())
	}
}
