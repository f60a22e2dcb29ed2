package webhook

import (
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/terminal"
)

// Run checks a webhook in a Go test and returns the report. It runs a subtest for each rule. The
// subtest fails if the webhook breaks a required rule, or if Strict is set, a recommended one. It is
// skipped if the rule could not be evaluated.
func Run(t *testing.T, o Options) reports.Report {
	t.Helper()
	if o.Progress == nil {
		o.Progress = func(stage string) { t.Log(terminal.Escape(stage)) }
	}
	report, err := Check(t.Context(), o)
	if err != nil {
		t.Fatal(terminal.Escape(err.Error()))
	}
	if report.Interrupted != "" {
		t.Fatal(terminal.Escape(report.Interrupted))
	}
	for _, note := range report.Webhook.Notes {
		t.Log(terminal.Escape(note))
	}
	// Log warnings here too, because go test hides the output of subtests that pass.
	for _, result := range report.Results {
		if result.Outcome == reports.Warn {
			t.Logf("warning: %s: %s", strings.Join(result.Behaviors, ", "), terminal.Escape(result.Failures[0].Message))
		}
	}
	for _, result := range report.Results {
		t.Run(strings.TrimPrefix(result.ID, Area+"/"), func(t *testing.T) {
			switch {
			case result.Outcome == reports.Pass:
			case result.Outcome == reports.NotRun || result.Outcome == reports.KnownFail:
				t.Skip(terminal.Escape(result.Reason))
			case result.Outcome == reports.Warn && !o.Strict:
				t.Log("warning:\n" + terminal.Describe(result))
			default:
				t.Error(terminal.Describe(result))
			}
		})
	}
	return report
}
