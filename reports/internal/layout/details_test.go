package layout

import (
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
)

func TestSummary(t *testing.T) {
	ids := []string{"webhook.first", "webhook.second"}
	label, refused := reports.Failure{Message: "a label\nis  missing"}, reports.Failure{Message: "connection refused"}
	for name, tc := range map[string]struct {
		result reports.Result
		want   string
	}{
		"a failure": {reports.Result{Behaviors: ids, Outcome: reports.Fail,
			Failures: []reports.Failure{label, refused}},
			"webhook.first: a label is missing"},
		"a failure without one": {reports.Result{Behaviors: ids, Outcome: reports.Fail}, "webhook.first: fail"},
		"an expired known failure": {reports.Result{Behaviors: ids, Outcome: reports.Fail, Reason: "expired",
			Failures: []reports.Failure{label}}, "webhook.first: a label is missing"},
		"an error": {reports.Result{Behaviors: ids, Outcome: reports.Error, Failures: []reports.Failure{refused}},
			"webhook.first: connection refused"},
		"an error after a failure": {reports.Result{Behaviors: ids, Outcome: reports.Error,
			Failures: []reports.Failure{label, refused}},
			"webhook.first: connection refused"},
		"an error that has a reason": {reports.Result{Behaviors: ids, Outcome: reports.Error, Reason: "shard died"},
			"webhook.first: shard died"},
		"a known failure": {reports.Result{Behaviors: ids, Outcome: reports.KnownFail, Reason: "issue 7",
			Failures: []reports.Failure{label}}, "webhook.first: known failure: issue 7"},
		"a case not run": {reports.Result{Behaviors: ids, Outcome: reports.NotRun, Cause: reports.CauseTarget,
			Reason: "target cannot: audit"}, "webhook.first: not run: target cannot: audit"},
		"a case not run, no reason": {reports.Result{Behaviors: ids, Outcome: reports.NotRun,
			Cause: reports.CauseDeselected},
			"webhook.first: not run: deselected"},
		"a case without behaviors": {reports.Result{Outcome: reports.Fail, Failures: []reports.Failure{label}},
			"a label is missing"},
		"a message of a terminal": {reports.Result{Behaviors: ids, Outcome: reports.Fail,
			Failures: []reports.Failure{{Message: "\x1b[2J"}}},
			"webhook.first: ␛[2J"},
	} {
		if got := Summary(tc.result); got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}
