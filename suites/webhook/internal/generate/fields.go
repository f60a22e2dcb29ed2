package generate

import (
	"reflect"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// This file derives variations and field names from the fields that other objects have.

// InMutatedFields returns variations in which the user has already set the fields that the mutating
// webhooks add, to test how the webhooks merge. For example, the list already contains another
// item, or the same item with another value, or a struct has only some of its defaults. mutated is
// object after admission.
func InMutatedFields(schema *Schema, object, mutated Object) []edit.Edits {
	v := &variator{}
	addItem := func(list edit.Path, item any) {
		v.add(0, edit.Append, list, renamed(item))
		fields, _ := item.(Object)
		if _, hasValue := fields["value"].(string); hasValue || fields["valueFrom"] != nil {
			// Not just Word, which the webhook's value can contain, as a part of the namespace.
			v.add(0, edit.Append, list, edit.With(edit.Without(fields, "valueFrom"), Word+"-value", "value"))
		}
	}
	for _, change := range edit.Diff(schema, object, mutated) {
		for _, list := range []edit.Path{change.Path, change.Path[:len(change.Path)-1]} {
			if first, hasTexts := list.Child(edit.Index(0)).Get(mutated).(string); hasTexts {
				items, _ := list.Get(mutated).([]any)
				v.add(0, edit.Set, list, append([]any{copyPrefix + first}, items...))
			}
		}
		if change.Old != nil || !isContent(change.Path) {
			continue
		}
		last := len(change.Path) - 1
		if edit.IsIndex(change.Path[last]) {
			addItem(change.Path[:last], change.New)
			continue
		}
		switch added := change.New.(type) {
		case []any:
			for _, item := range added {
				addItem(change.Path, item)
			}
		case Object:
			for _, name := range sortedKeys(added) {
				v.add(0, edit.Set, change.Path, edit.Without(added, name))
			}
		}
	}
	return v.sorted()
}

// ValuesOf returns variations that copy values from other to object: one for each label, annotation
// and field of the spec that differs, and one with all differences.
func ValuesOf(object, other Object) []edit.Edits {
	var all edit.Edits
	add := func(path edit.Path) {
		if value := path.Get(other); value == nil && path.Get(object) != nil {
			all = append(all, edit.Edit{Op: edit.Remove, Path: path})
		} else if !reflect.DeepEqual(value, path.Get(object)) {
			all = append(all, edit.Edit{Op: edit.Set, Path: path, Value: value})
		}
	}
	parents := []edit.Path{{"metadata", "labels"}, {"metadata", "annotations"}}
	for _, name := range sets.List(sets.KeySet(object).Union(sets.KeySet(other))) {
		if name != "status" && isContent(edit.Path{name}) {
			parents = append(parents, edit.Path{name})
		}
	}
	for _, parent := range parents {
		own, _ := parent.Get(object).(Object)
		others, _ := parent.Get(other).(Object)
		if own == nil && others == nil {
			add(parent)
		}
		for _, name := range sets.List(sets.KeySet(own).Union(sets.KeySet(others))) {
			add(parent.Child(name))
		}
	}
	var each []edit.Edits
	for _, e := range all {
		each = append(each, edit.Edits{e})
	}
	if len(all) > 1 {
		each = append(each, all)
	}
	return each
}

// Fields returns the fields of a schema that an object has, or all of them if the object is nil.
func Fields(schema *Schema, object any) []string {
	var found []string
	list, _ := object.([]any)
	for _, item := range list {
		if item != nil {
			found = append(found, Fields(edit.Items(schema), item)...)
		}
	}
	if object == nil && schema.Type == "array" {
		return Fields(edit.Items(schema), nil)
	}
	fields, _ := object.(Object)
	for name, property := range schema.Properties {
		if object == nil || fields[name] != nil {
			found = append(found, name)
			for _, inner := range Fields(&property, fields[name]) {
				found = append(found, name+"."+inner)
			}
		}
	}
	return found
}
