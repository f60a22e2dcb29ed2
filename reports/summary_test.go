package reports_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/samples"
)

func TestSummaryOfWebhookCheck(t *testing.T) {
	const bug, warning, pass = "response.uid-echoed", "registration.timeout-small", "registration.fully-qualified-name"
	skipped := reports.KnownFailure{ID: "webhook-contract/registration/timeout-small", Reason: "slow",
		Expires: "2026-12-31"}
	for name, test := range map[string]struct {
		rules  []string
		change func(*reports.Run)
		want   string
		status int
	}{
		"passed":              {[]string{pass}, nil, "passed", 0},
		"a warning":           {[]string{pass, warning}, nil, "passed, with 1 warning", 0},
		"a bug and a warning": {[]string{pass, bug, warning}, nil, "failed: 1 bug, 1 warning", 1},
		"a strict check with a warning": {[]string{pass, warning}, func(r *reports.Run) { r.Webhook.Strict = true },
			"failed: 1 warning in strict mode", 1},
		"a strict check without warnings": {[]string{pass}, func(r *reports.Run) { r.Webhook.Strict = true },
			"passed", 0},
		"a strict check that skips the warning": {[]string{pass, warning}, func(r *reports.Run) {
			r.Webhook.Strict, r.Known = true, []reports.KnownFailure{skipped}
		}, "passed, with 1 known failure", 0},
		"a skipped rule that does not exist": {[]string{pass, warning}, func(r *reports.Run) {
			r.Known = []reports.KnownFailure{{ID: "x", Expires: "2026-12-31"}}
		}, "failed: the known failure x names a case that does not exist", 1},
		"interrupted": {[]string{pass}, func(r *reports.Run) { r.Interrupted = "signal" },
			"error: the run was interrupted: signal", 3},
	} {
		t.Run(name, func(t *testing.T) {
			run := samples.WebhookRun()
			run.Results = slices.DeleteFunc(run.Results, func(r reports.Result) bool {
				return !slices.Contains(test.rules, strings.TrimPrefix(r.Behaviors[0], "contract."))
			})
			run.Ledger.Behaviors = slices.DeleteFunc(run.Ledger.Behaviors, func(b format.Behavior) bool {
				return !slices.Contains(test.rules, strings.TrimPrefix(b.ID, "contract."))
			})
			if test.change != nil {
				test.change(&run)
			}
			r := reports.New(run)
			got, reasons := r.Summary()
			if got != test.want || len(reasons) > 0 || r.ExitStatus != test.status {
				t.Errorf("got %q and %q with exit status %d, want %q with %d", got, reasons, r.ExitStatus, test.want,
					test.status)
			}
		})
	}
}

// TestOrderOfWebhookCheck checks that the results are in the order of the behaviors, whatever file
// they are about.
func TestOrderOfWebhookCheck(t *testing.T) {
	run := samples.WebhookRun()
	slices.Reverse(run.Results)
	for i, r := range reports.New(run).Results {
		if want := run.Ledger.Behaviors[i].ID; r.Behaviors[0] != want {
			t.Errorf("results[%d] is about %s, want %s", i, r.Behaviors[0], want)
		}
	}
}
