package runner

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
)

func TestAllResults(t *testing.T) {
	cases := []*format.LoadedCase{{ID: "rules/a/1"}, {ID: "rules/a/2"}, {ID: "order/b/3"}}
	ran := map[string]reports.Case{"rules/a/1": {ID: "rules/a/1", Outcome: reports.Pass}}
	got := map[string]string{}
	for _, r := range AllResults(cases, cases[:2], ran, reports.Selection{Focus: "rules"}, "why it ended\nat length") {
		got[r.ID] = string(r.Outcome) + " " + string(r.Cause) + " " + r.Reason
	}
	want := map[string]string{
		"rules/a/1": "pass  ",
		"rules/a/2": "not-run interrupted why it ended",
		"order/b/3": "not-run deselected not selected by --focus rules",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("results (-want +got):\n%s", diff)
	}
}
