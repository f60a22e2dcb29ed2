package properties_test

import (
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
	. "github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

// TestNoRuleGivesUpSilently has an object of the user that a rule cannot check, and one that it can.
func TestNoRuleGivesUpSilently(t *testing.T) {
	t.Parallel()
	red := With(Widget, "{metadata: {name: red}, spec: {color: red}}")
	isRed := func(r *Review) bool { return r.Get("spec", "color") == "red" }
	denyRed := func(r *Review) {
		r.DenyIf(isRed(r), "not red")
		if !isRed(r) {
			r.Set("yes", "metadata", "annotations", "seen")
		}
	}
	for _, f := range []Bug{
		{Rule: "idempotent", Setup: red, Mutate: denyRed, Want: "Widget red: the rule needs an allowed object"},
		{Rule: "preserves", Setup: red, Mutate: denyRed, Want: "Widget red: the rule needs an allowed object"},
		{Rule: "own-requests", Setup: red, Mutate: denyRed, Want: "Widget red: the rule needs an allowed object"},
		{Rule: "no-bypass", Denied: red, Want: "does not get the expected result"},
		{Rule: "harmless-update", Cases: "{name: red, create: " + red + "}", Mutate: denyRed,
			Want: "red: when a rule sends the object of a case"},
	} {
		t.Run(f.Rule, func(t *testing.T) {
			t.Parallel()
			if got := f.Run(t, Options{}).Gap().Reason; !strings.Contains(got, f.Want) {
				t.Errorf("got the gap %q, want one with %q", got, f.Want)
			}
		})
	}
}

// TestLimitOfAProbeIsANote has a webhook that denies the labels of the simulated one, but only for one object.
func TestLimitOfAProbeIsANote(t *testing.T) {
	t.Parallel()
	summary := Bug{
		Rule: "order", Setup: With(Widget, "{metadata: {name: red}, spec: {color: red}}"),
		Validate: func(r *Review) {
			r.DenyIf(r.Get("spec", "color") == "red" && r.Get("metadata", "labels") != nil, "no labels")
		},
	}.Run(t, Options{})
	var result reports.Result
	summary.List(&reports.Checklist{}, &result)
	const want = "the request fails after a simulated webhook adds metadata"
	if summary.Gap().Reason != "" || len(result.Findings) == 0 || !strings.Contains(result.Findings[0].Message, want) {
		t.Errorf("got the gap %q and the notes %+v", summary.Gap().Reason, result.Findings)
	}
}
