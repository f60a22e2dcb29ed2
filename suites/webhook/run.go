package webhook

import (
	"slices"
	"strings"
	"testing"

	"github.com/onsi/ginkgo/v2"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
)

// Run checks a webhook in a Go test and returns the report. It runs a subtest for each rule. The
// subtest fails if the webhook breaks a required rule, or if Strict is set, a recommended one. It is
// skipped if the rule could not be evaluated.
func Run(t *testing.T, o Options) reports.Report {
	t.Helper()
	if o.Progress == nil {
		o.Progress = func(text string) { t.Log(output.Escape(text)) }
	}
	report, err := Check(t.Context(), o)
	if err != nil {
		t.Fatal(output.Escape(err.Error()))
	}
	for _, note := range report.Webhook.Notes {
		t.Log(output.Escape(note))
	}
	for _, result := range report.Results {
		if result.Outcome == reports.Warn { // go test hides the output of subtests that pass
			t.Logf("warning: %s: %s", result.Behaviors[0], output.Escape(result.Failures[0].Message))
		}
		t.Run(strings.TrimPrefix(result.ID, Area+"/"), func(t *testing.T) { assert(t, result, o.Strict) })
	}
	return report
}

// Specs adds a container with a spec for each rule to a Ginkgo suite, and one for the cases in the
// fixtures of gatehouse.yaml. The specs have the results that the subtests of Run have, and the label
// must or should. The check runs once, before the first of them. Specs returns true, as Describe does.
func Specs(o Options) bool {
	return ginkgo.Describe(Area, ginkgo.Ordered, ginkgo.ContinueOnFailure, func() {
		var results []reports.Result
		ginkgo.BeforeAll(func(ctx ginkgo.SpecContext) {
			report, err := Check(ctx, o)
			if err != nil {
				ginkgo.Fail(output.Escape(err.Error()))
			}
			results = report.Results
		})
		for _, rule := range Ledger().Behaviors {
			ginkgo.It(rule.ID+": "+rule.Statement, ginkgo.Label(string(rule.Level)), func() {
				i := slices.IndexFunc(results, func(r reports.Result) bool { return r.ID == resultID(rule.ID) })
				if i < 0 {
					ginkgo.Skip("another rule is replayed")
				}
				assert(ginkgo.GinkgoTB(), results[i], o.Strict)
			})
		}
		ginkgo.It("passes the cases in its fixtures", func() {
			for _, r := range results {
				if r.Area != Area && r.Outcome != reports.NotRun {
					assert(ginkgo.GinkgoTB(), r, o.Strict)
				}
			}
		})
	})
}

// assert fails or skips a test according to the result of its rule.
func assert(t testing.TB, result reports.Result, isStrict bool) {
	switch {
	case result.Outcome == reports.Pass:
	case result.Outcome == reports.NotRun || result.Outcome == reports.KnownFail:
		t.Skip(output.Escape(result.NotRunReason()))
	case result.Outcome == reports.Warn && !isStrict:
		t.Log("warning:\n" + output.Describe(result))
	default:
		t.Error(output.Describe(result))
	}
}
