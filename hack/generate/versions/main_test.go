package main

import (
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
)

func TestChanges(t *testing.T) {
	run := func(version string, old, added reports.BehaviorVerdict) (r reports.Report) {
		r.Target = reports.TargetInfo{Name: "envtest", Version: version}
		r.Conformance = &reports.Conformance{Behaviors: []reports.Behavior{
			{Behavior: model.Behavior{ID: "same"}, Verdict: reports.Passed},
			{Behavior: model.Behavior{ID: "old", Statement: "Old."}, Verdict: old},
			{Behavior: model.Behavior{ID: "new", Statement: "* matches."}, Verdict: added},
		}}
		return r
	}
	got := changes([]reports.Report{
		run("v1.30.0", reports.Passed, reports.NotApplicable), run("v1.31.0", reports.NotApplicable, reports.Passed),
	})
	const want = "envtest v1.31.0: 2 changes</summary>\n\n- No longer true: Old. (`old`)\n- \\* matches. (`new`)\n"
	if !strings.Contains(got, want) {
		t.Errorf("got\n%s\nwant in it\n%s", got, want)
	}
}
