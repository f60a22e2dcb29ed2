package casetext

import (
	"context"
	"reflect"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// Changes returns the field object of an expectation: what admission has changed from one object to
// another. It is nil if nothing is left. pins reports whether to expect the value at a path of the second
// object; isAdded means that the first one has no value there.
func Changes(before, after object, pins func(path edit.Path, isAdded bool) bool) object {
	expected, _ := pinner(pins).changes(nil, before, after)
	fields, _ := expected.(object)
	return fields
}

type pinner func(path edit.Path, isAdded bool) bool

// changes returns what to expect of a value, and whether there is anything.
func (pins pinner) changes(path edit.Path, before, after any) (any, bool) {
	if reflect.DeepEqual(before, after) {
		return nil, false
	}
	switch after := after.(type) {
	case object:
		old, _ := before.(object)
		fields := object{}
		for name := range sets.KeySet(old).Union(sets.KeySet(after)) {
			if expected, isPinned := pins.changes(path.Child(name), old[name], after[name]); isPinned {
				fields[name] = expected
			}
		}
		if len(fields) > 0 || (len(after) == 0 && pins(path, before == nil)) {
			return fields, true
		}
		return nil, false
	case []any:
		old, _ := before.([]any)
		return pins.items(path, old, after)
	}
	return after, pins(path, before == nil)
}

// items is like changes for a list. A case must have all of its items, but needs none of their fields.
func (pins pinner) items(path edit.Path, before, after []any) (any, bool) {
	const isAdded = false
	items, isPinned := []any{}, len(before) != len(after)
	for i, item := range after {
		at := path.Child(edit.Index(i))
		fields, isObject := item.(object)
		if !isObject {
			return after, pins(path, isAdded)
		}
		changed, hasChanges := pins.changes(at, counterpart(before, i, fields), fields)
		expected := object{}
		if hasChanges {
			expected, isPinned = changed.(object), true
		}
		if fields["name"] != nil && pins(at.Child("name"), isAdded) {
			expected["name"] = fields["name"]
		}
		items = append(items, expected)
	}
	return items, isPinned
}

// counterpart returns the old form of the item at an index, or nil.
func counterpart(before []any, index int, item object) any {
	for i, old := range before {
		hasSameName := reflect.DeepEqual(edit.Path{"name"}.Get(old), item["name"])
		if reflect.DeepEqual(old, item) || (hasSameName && (item["name"] != nil || i == index)) {
			return old
		}
	}
	return nil
}

// IsDefault reports whether the API server gives an object the same value at a path if that is left out.
func IsDefault(ctx context.Context, server check.UnderTest, o object, path edit.Path) bool {
	step := check.Step{Body: edit.Without(o, path...), Mode: check.DryRun, Without: check.AllWebhooks}
	r := server.Send(ctx, step)
	return r.Allowed() && reflect.DeepEqual(path.Get(workloads.WithoutToken(r.Object)), path.Get(o))
}
