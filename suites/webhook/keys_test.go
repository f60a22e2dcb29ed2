package webhook_test

import (
	"cmp"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// This file tests that an entry of a baseline accepts one bug, and holds for as long as it can.

func TestEntryAcceptsOnlyItsKey(t *testing.T) {
	parallelAndSlow(t)
	s := storeRun{rule: "answers", inputs: 30, samples: []string{store("a", "size: 1, copies: 1")}}
	isEmpty := func(r storeReview) bool { return r.object != nil && r.spec("size") == nil && r.spec("copies") == nil }
	s.validate = func(r storeReview) string { return panicIf(isEmpty(r), "no amount") }
	s = s.accepted(t) // the key ends in -spec
	s.want(t)

	newBug := s
	newBug.validate = func(r storeReview) string { return panicIf(r.object != nil && r.spec("size") == nil, "no amount") }
	newBug.want(t, "Store -spec.size")

	s.samples = append(s.samples, store("b", "size: 1, owner: eve")) // the run cannot tell this from the new bug
	s.want(t, "Store -spec.size")
}

// forLabelsAndAnnotations runs a test for both maps. with returns a store that has some entries in that map.
func forLabelsAndAnnotations(t *testing.T, test func(t *testing.T, field string, with func(entries string) string)) {
	parallelAndSlow(t)
	for _, field := range []string{"labels", "annotations"} {
		t.Run(field, func(t *testing.T) {
			t.Parallel()
			test(t, field, func(entries string) string { return store(fmt.Sprintf("a, %s: {%s}", field, entries), "") })
		})
	}
}

func TestKeyOfACrashWithoutLabels(t *testing.T) {
	forLabelsAndAnnotations(t, func(t *testing.T, field string, with func(string) string) {
		lacks := func(r storeReview, path ...string) bool {
			return r.old == nil && edit.Get(r.object["metadata"], path...) == nil
		}
		s := storeRun{rule: "answers", inputs: 20, samples: []string{with("team: a")}}
		s.validate = func(r storeReview) string { return panicIf(lacks(r, field), "nil") }
		s = s.accepted(t)
		s.samples = append(s.samples, with("tier: b"), with("team: a, tier: b"))
		s.want(t)

		s.samples = s.samples[2:]
		s.validate = func(r storeReview) string { return panicIf(lacks(r, field, "team"), "nil") }
		s.want(t, "Store -metadata."+field+".team")
	})
}

func TestKeyOfLostLabels(t *testing.T) {
	forLabelsAndAnnotations(t, func(t *testing.T, field string, with func(string) string) {
		// dropping returns a webhook that drops some entries, and adds its own unless the object has it.
		dropping := func(isDropped func(key string, all edit.Object) bool) func(edit.Object) edit.Object {
			return func(o edit.Object) edit.Object {
				all, _ := edit.Get(o, "metadata", field).(edit.Object)
				if all["seen"] != nil {
					return o
				}
				kept := maps.Clone(all)
				maps.DeleteFunc(kept, func(key string, _ any) bool { return isDropped(key, all) })
				return edit.With(edit.With(o, kept, "metadata", field), "yes", "metadata", field, "seen")
			}
		}
		every := dropping(func(string, edit.Object) bool { return true })
		s := storeRun{rule: "preserves", inputs: 20, samples: []string{with("team: a")}, mutate: every}
		s = s.accepted(t)
		s.samples = append(s.samples, with("tier: b, zone: c"))
		s.want(t)

		s.baseline, s.mutate = "", dropping(func(key string, _ edit.Object) bool { return key == "team" })
		s = s.accepted(t)
		s.mutate = dropping(func(key string, _ edit.Object) bool { return key == "team" || key == "tier" })
		s.want(t, "Store metadata."+field+".tier")
		s.mutate = every
		s.want(t, "Store metadata."+field)

		// This webhook sets its own entry only as a default, so it keeps that of the user.
		s.samples, s.baseline = []string{with("team: a, seen: never")}, ""
		s.mutate = func(o edit.Object) edit.Object {
			seen := cmp.Or[any](edit.Get(o, "metadata", field, "seen"), "yes")
			return edit.With(o, edit.Object{"seen": seen}, "metadata", field)
		}
		s = s.accepted(t)
		s.mutate = func(o edit.Object) edit.Object { return edit.Without(o, "metadata", field) }
		s.want(t, "Store metadata."+field)

		// Each entry is lost in some input, but no patch loses all of them.
		s.inputs, s.samples = 1, []string{with("team: a, tier: b"), with("tier: b, zone: c"), with("zone: c, team: a")}
		next := map[string]string{"team": "tier", "tier": "zone", "zone": "team"}
		s.mutate = dropping(func(key string, all edit.Object) bool { return all[next[key]] != nil })
		s.want(t, "Store metadata."+field+".tier", "Store metadata."+field+".zone")
	})
}

func TestKeyOfABypassHasNoUnrelatedField(t *testing.T) {
	parallelAndSlow(t)
	denying := func(specs ...string) (cases []string) {
		for i, spec := range specs {
			cases = append(cases, fmt.Sprintf("{name: case-%d, create: %s, expect: denied}", i, store("a", spec)))
		}
		return cases
	}
	for name, operations := range map[string]string{"allowed": "CREATE, UPDATE", "not called": "CREATE"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := storeRun{rule: "no-bypass", inputs: 10, operations: operations}
			s.samples = []string{store("a", "copies: 1, owner: bob, size: 1")}
			s.cases = denying("size: 99")
			s.validate = func(r storeReview) string {
				isTooSmall := r.spec("size") == 2.0 && r.spec("tier") == "replicated"
				denial := denyIf(r.spec("size") == 99.0, "too large") + denyIf(isTooSmall, "too small for replicas")
				return denyIf(r.old == nil, denial)
			}
			s = s.accepted(t)
			s.samples = []string{store("a", "copies: 1, isShared: true, owner: bob, size: 1")}
			s.want(t)

			s.cases = denying("size: 99", "size: 2, tier: replicated")
			s.want(t, "Store spec.size,spec.tier")
		})
	}
}

// TestReportedBugHasNoWarningForItsCalls has one bug that breaks the patch without spec and without
// spec.placement. The rule reports only the second.
func TestReportedBugHasNoWarningForItsCalls(t *testing.T) {
	parallelAndSlow(t)
	s := storeRun{rule: "valid-result", inputs: 30, samples: []string{store("a", "size: 1, placement: {zone: a}")}}
	s.patch = `[{"op": "add", "path": "/spec/placement/rack", "value": "top"}]`
	if report := s.want(t, "Store -spec.placement"); strings.Contains(allText(report), "no selected rule") {
		t.Errorf("got a finding for the dropped duplicate:\n%s", allText(report))
	}
}

func TestKeyOfABypassIgnoresOtherLabels(t *testing.T) {
	forLabelsAndAnnotations(t, func(t *testing.T, field string, with func(string) string) {
		s := storeRun{rule: "no-bypass", inputs: 10, samples: []string{with("team: a")}}
		s.cases = []string{"{name: without, expect: denied, create: " + store("a", "") + "}"}
		s.validate = func(r storeReview) string {
			return denyIf(r.old == nil && edit.Get(r.object["metadata"], field, "team") == nil, "name a team")
		}
		s.want(t, "Store -metadata."+field+".team")

		s.samples = append(s.samples, with("team: b, tier: c"))
		s.want(t, "Store -metadata."+field+".team")
	})
}
