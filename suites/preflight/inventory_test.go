package preflight

import (
	"testing"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

func TestInventoryNamesLimitRanges(t *testing.T) {
	limitRange := func(namespace, name string, line int) manifest.Object {
		o := newObject(coreID("LimitRange", namespace, name), nil)
		o.Position = manifest.Position{File: "f", Line: line}
		return o
	}
	a, b := limitRange("shop", "a", 1), limitRange("shop", "b", 2)
	update, elsewhere := limitRange("shop", "a", 3), limitRange("other", "a", 4)
	type objects = []manifest.Object
	for name, test := range map[string]struct {
		added, removed objects
		want           string
	}{
		"two":               {added: objects{a, b}, want: "LimitRange a (f:1) or LimitRange b (f:2)"},
		"an update":         {added: objects{a, update}, want: "LimitRange a (f:3)"},
		"a deletion":        {added: objects{a, b}, removed: objects{a}, want: "LimitRange b (f:2)"},
		"another namespace": {added: objects{elsewhere}, want: "the admission plugin LimitRanger"},
	} {
		inv := newInventory()
		for _, o := range test.added {
			inv.add(o)
		}
		for _, o := range test.removed {
			inv.remove(o.ID())
		}
		_, got := inv.culpritOf(decision.Step{Plugin: "LimitRanger"}, "shop")
		if got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
