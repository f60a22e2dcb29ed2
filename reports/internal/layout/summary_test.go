package layout

import (
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
)

func TestMechanismLineCountsEachBehavior(t *testing.T) {
	var mechanism reports.MechanismCounts
	mechanism.BehaviorCounts = reports.BehaviorCounts{Passed: 108, Failed: 1, KnownFault: 2, Optional: 3, NotChecked: 4}
	result := reports.Result{Conformance: &reports.Conformance{Mechanisms: []reports.MechanismCounts{mechanism}}}
	const want = "108 of 118 behaviors passed, 1 failed, 2 with a known fault, 3 optional and absent, 4 not checked"
	if got := MechanismLines(reports.Report{Result: result})[0].Text; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
