package check_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// TestRepeatedEffectGetsOnlyTheFirstRequest has three samples that differ in their zones. Only the last needs
// its speed.
func TestRepeatedEffectGetsOnlyTheFirstRequest(t *testing.T) {
	var samples []*check.Sample
	for _, zone := range []string{"north", "south", "east"} {
		s := sample()
		s.Object = edit.With(s.Object, zone, "spec", "zone")
		samples = append(samples, s)
	}
	var created, checked []any // the zones of the objects without a speed
	note := func(zones *[]any, object check.Object) {
		spec, _ := object["spec"].(check.Object)
		if len(spec) == 2 && spec["speed"] == nil && !slices.Contains(*zones, spec["zone"]) {
			*zones = append(*zones, spec["zone"])
		}
	}
	tested := &fake{denies: func(object check.Object) bool {
		note(&created, object)
		return edit.Get(object, "spec", "zone") == "east" && edit.Get(object, "spec", "speed") == nil
	}}
	look := &check.Check{Scope: check.Inputs, Run: func(p *check.Pass) check.Outcome {
		note(&checked, p.Object())
		return check.Passed(p.Created())
	}}
	_, statistics, err := check.Run(t.Context(), tested, check.Options{
		Checks: []*check.Check{look}, Samples: samples, Inputs: 100,
	})
	if err != nil || len(created) != len(samples) || !slices.Equal(checked, []any{"north", "east"}) {
		t.Errorf("got creations for %v, checks for %v, and the error %v", created, checked, err)
	}
	if !strings.Contains(strings.Join(statistics, "\n"), "the same change had the same result") {
		t.Errorf("the statistics do not count the shortened variations: %q", statistics)
	}
}
