package casetext

import (
	"context"
	"reflect"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// Changes returns the value for expect.object in a case: the fields that admission changed between
// before and after, or nil if there are none to expect. pins reports whether the case should expect
// the value at a path of after; isAdded means that before has no value there.
func Changes(before, after object, pins func(path edit.Path, isAdded bool) bool) object {
	expected, _ := pinner(pins).changes(nil, before, after)
	fields, _ := expected.(object)
	return fields
}

type pinner func(path edit.Path, isAdded bool) bool

// changes returns the parts of after that differ from before and that the case should expect. The
// boolean is false if there are none.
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

// items is like changes for a list. An expectation must have an entry for each item of the list, so
// an unchanged item is written with only its name, or as {}.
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

// counterpart returns the element of before that corresponds to an item of the mutated list, or
// nil. It matches by content or by name, and items without a name also by index.
func counterpart(before []any, index int, item object) any {
	for i, old := range before {
		hasSameName := reflect.DeepEqual(edit.Path{"name"}.Get(old), item["name"])
		if reflect.DeepEqual(old, item) || (hasSameName && (item["name"] != nil || i == index)) {
			return old
		}
	}
	return nil
}

// IsDefault reports whether the value at a path of an object is a default of the API server. It
// finds out with a dry run that leaves the field out and skips all webhooks.
func IsDefault(ctx context.Context, server check.UnderTest, o object, path edit.Path) bool {
	step := check.Step{Body: edit.Without(o, path...), Mode: check.DryRun, Without: check.AllWebhooks}
	r := server.Send(ctx, step)
	return r.Allowed() && reflect.DeepEqual(path.Get(workloads.WithoutToken(r.Object)), path.Get(o))
}
