// Package edit reads, changes and compares Kubernetes objects as decoded JSON.
//
// A [Path] names a field, [Edits] make a changed copy of an object, and [Diff] compares two objects by
// their schema. No function changes its arguments.
package edit

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// Object is a Kubernetes object, or an object inside of it, as decoded JSON. Integers are int64.
type Object = map[string]any

// Op is what an edit does to a field.
type Op string

const (
	// Remove removes a field or a list item.
	Remove Op = "remove"
	// Set sets a field, even to null. It creates missing parent objects.
	Set Op = "set"
	// Append adds an item at the end of a list. It adds the list if it is absent.
	Append Op = "append"
	// Prepend is like Append, but adds the item at the beginning.
	Prepend Op = "prepend"
	// Merge is like Set, but merges the value into the old one recursively, so that other fields
	// stay. List items are merged by index.
	Merge Op = "merge"
)

// Edit is one change of an object.
type Edit struct {
	Op    Op   `json:"op"`
	Path  Path `json:"path"`
	Value any  `json:"value,omitempty"`
	// Field, if not nil, is the field at or below Path that the edit is meant to set. The rest of
	// Value only makes its parents valid.
	Field Path `json:"-"`
}

// UnmarshalJSON decodes an edit. Integers in its value become int64, as in objects.
func (e *Edit) UnmarshalJSON(data []byte) error {
	type plain Edit // without this method
	if err := utiljson.Unmarshal(data, (*plain)(e)); err != nil {
		return err
	}
	if !slices.Contains([]Op{Remove, Set, Append, Prepend}, e.Op) || len(e.Path) == 0 {
		return fmt.Errorf("edit %s: want a path, and the op remove, set, append or prepend", data)
	}
	return nil
}

// Subject returns the path of the field that the edit is about.
func (e Edit) Subject() Path {
	if e.Field.HasPrefix(e.Path) {
		return e.Field
	}
	return e.Path
}

// String describes the result of the edit, such as "without spec.replicas".
func (e Edit) String() string {
	switch e.Op {
	case Remove:
		return "without " + e.Path.String()
	case Set, Merge:
		field := e.Subject()
		return fmt.Sprintf("with %s: %s", field, Brief(field[len(e.Path):].Get(e.Value)))
	default:
		return fmt.Sprintf("with %s in %s", Brief(e.Value), e.Path)
	}
}

// briefLimit is the number of characters that a shortened value keeps.
const briefLimit = 67

// Brief returns a value as JSON. It shortens a long one.
func Brief(value any) string { return reports.Shorten(jsonText(value), briefLimit) }

func jsonText(value any) string {
	data, _ := json.Marshal(value) // no error for decoded JSON
	return Unescape(string(data))
}

// Unescape restores the characters <, > and &, which encoding/json escapes, in a text that quotes
// JSON.
func Unescape(text string) string {
	return strings.NewReplacer(`\\`, `\\`, `\u003c`, "<", `\u003e`, ">", `\u0026`, "&").Replace(text)
}

// apply returns value with the edit at path. It may change value.
func (e Edit) apply(value any, path Path) any {
	if len(path) == 0 {
		return e.replace(value)
	}
	if i, isIndex := indexOf(path[0]); isIndex {
		return e.applyToItem(value, i, path[1:])
	}
	return e.applyToField(value, path[0], path[1:])
}

// replace returns the new value of the edited field.
func (e Edit) replace(old any) any {
	list, _ := old.([]any)
	added := runtime.DeepCopyJSONValue(e.Value)
	switch e.Op {
	case Append:
		return append(list, added)
	case Prepend:
		return append([]any{added}, list...)
	case Merge:
		return union(old, added)
	}
	return added
}

// union merges added into old recursively: objects by key, and lists by index. In a conflict, added
// wins. It may change both arguments.
func union(old, added any) any {
	switch added := added.(type) {
	case Object:
		if fields, isObject := old.(Object); isObject {
			for name, value := range added {
				fields[name] = union(fields[name], value)
			}
			return fields
		}
	case []any:
		items, _ := old.([]any)
		if len(added) == 0 && items != nil {
			return items
		}
		for i := range min(len(items), len(added)) {
			added[i] = union(items[i], added[i])
		}
	}
	return added
}

func (e Edit) applyToItem(value any, i int, rest Path) any {
	list, _ := value.([]any)
	if i >= len(list) {
		return value
	}
	if e.Op == Remove && len(rest) == 0 {
		return slices.Delete(list, i, i+1)
	}
	list[i] = e.apply(list[i], rest)
	return list
}

func (e Edit) applyToField(value any, key string, rest Path) any {
	if _, isList := value.([]any); isList {
		return value
	}
	fields, _ := value.(Object)
	if e.Op == Remove && len(rest) == 0 {
		delete(fields, key)
		return value
	}
	canAddParent := e.Op != Remove && !slices.ContainsFunc(rest, IsIndex)
	if fields[key] == nil && !canAddParent {
		return value
	}
	if fields == nil {
		fields = Object{}
	}
	fields[key] = e.apply(fields[key], rest)
	return fields
}

// Edits are changes that belong together.
type Edits []Edit

// Apply returns a changed copy of an object. Edits of list items that do not exist have no effect.
func (edits Edits) Apply(object Object) Object {
	object = runtime.DeepCopyJSON(object)
	for _, e := range edits {
		object, _ = e.apply(object, e.Path).(Object)
	}
	return object
}

// String describes the result of the edits.
func (edits Edits) String() string {
	texts := make([]string, len(edits))
	for i, e := range edits {
		texts[i] = e.String()
	}
	return strings.Join(texts, ", ")
}

// Paths lists the fields that the edits change, with a minus sign before removed ones, such as
// "spec.image,-spec.replicas".
func (edits Edits) Paths() string {
	texts := make([]string, len(edits))
	for i, e := range edits {
		texts[i] = e.Path.String()
		if e.Op == Remove {
			texts[i] = "-" + texts[i]
		}
	}
	return strings.Join(texts, ",")
}

// Touch reports whether one of the edits changes a field, or something inside of it.
func (edits Edits) Touch(path ...string) bool {
	return slices.ContainsFunc(edits, func(e Edit) bool { return e.Path.HasPrefix(path) })
}

// With returns a copy of an object in which a field has a value.
func With(object Object, value any, path ...string) Object {
	return Edits{{Op: Set, Path: path, Value: value}}.Apply(object)
}

// Without returns a copy of an object that lacks a field.
func Without(object Object, path ...string) Object {
	return Edits{{Op: Remove, Path: path}}.Apply(object)
}

// Shrink minimizes an object. It tries to remove each field and list item, outer fields first, and
// keeps a removal if accept returns true for the smaller object. It never removes apiVersion, kind,
// the name, the namespace, or the only item of a list.
func Shrink(object Object, accept func(smaller Object, removed Path) bool) Object {
	identity := []string{"apiVersion", "kind", "metadata", "metadata.name", "metadata.generateName",
		"metadata.namespace"}
	isRemoved := func(path Path) bool {
		smaller := Without(object, path...)
		if slices.Contains(identity, path.String()) || !accept(smaller, path) {
			return false
		}
		object = smaller
		return true
	}
	for queue := []Path{nil}; len(queue) > 0; queue = queue[1:] {
		switch path := queue[0]; value := path.Get(object).(type) {
		case []any:
			length := len(value)
			for i := length - 1; i >= 0 && length > 1; i-- {
				if isRemoved(path.Child(Index(i))) {
					length--
				}
			}
			for i := range length {
				queue = append(queue, path.Child(Index(i)))
			}
		case Object:
			for _, name := range slices.Sorted(maps.Keys(value)) {
				if !isRemoved(path.Child(name)) {
					queue = append(queue, path.Child(name))
				}
			}
		}
	}
	return object
}

// Inside returns the edits with a prefix before each path. For example, Inside("spec") turns edits
// of a pod's spec into edits of the pod.
func (edits Edits) Inside(path ...string) Edits {
	edits = slices.Clone(edits)
	for i := range edits {
		edits[i].Path = Path(path).Child(edits[i].Path...)
	}
	return edits
}

// ReplaceTexts returns an object in which each key of newByOld is replaced by its value, wherever
// it occurs. It works on the encoded JSON, so the texts must not contain characters that JSON
// escapes.
func ReplaceTexts(object Object, newByOld map[string]string) Object {
	if len(newByOld) == 0 {
		return object
	}
	data, _ := json.Marshal(object) // no error for decoded JSON
	for old, replacement := range newByOld {
		data = bytes.ReplaceAll(data, []byte(old), []byte(replacement))
	}
	var replaced Object
	_ = utiljson.Unmarshal(data, &replaced) // it is still JSON
	return replaced
}
