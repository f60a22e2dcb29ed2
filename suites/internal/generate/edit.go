package generate

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
	utiljson "k8s.io/apimachinery/pkg/util/json"
)

// Object is a Kubernetes object, or an object inside of it, as decoded JSON. Integers are int64.
type Object = map[string]any

// Path names a field. The index of a list item is a decimal number.
type Path []string

// Child returns the path of a field inside of p.
func (p Path) Child(names ...string) Path { return slices.Concat(p, names) }

// HasPrefix reports whether p is the same field as prefix, or a field inside of it.
func (p Path) HasPrefix(prefix Path) bool {
	return len(p) >= len(prefix) && slices.Equal(p[:len(prefix)], prefix)
}

// Field returns the path without the indexes of list items.
func (p Path) Field() Path { return slices.DeleteFunc(slices.Clone(p), isIndex) }

// OutsideLists returns the part of the path before its first index.
func (p Path) OutsideLists() Path {
	if i := slices.IndexFunc(p, isIndex); i >= 0 {
		return p[:i]
	}
	return p
}

// String returns the path as API servers write it, such as spec.containers[0].image.
func (p Path) String() string {
	var text strings.Builder
	for _, name := range p {
		if isIndex(name) || strings.ContainsAny(name, "./") {
			fmt.Fprintf(&text, "[%s]", name)
		} else {
			text.WriteString("." + name)
		}
	}
	return strings.TrimPrefix(text.String(), ".")
}

func isIndex(name string) bool {
	_, err := strconv.ParseUint(name, 10, 31)
	return err == nil
}

// Get returns the value of the field, or nil if it is absent.
func (p Path) Get(value any) any {
	for _, name := range p {
		list, _ := value.([]any)
		fields, _ := value.(Object)
		value = fields[name]
		if isIndex(name) {
			if i, _ := strconv.Atoi(name); i < len(list) {
				value = list[i]
			}
		}
	}
	return value
}

// Op is what an edit does to a field.
type Op string

const (
	// Remove removes a field or a list item.
	Remove Op = "remove"
	// Set sets a field, also to null. It adds the objects that contain the field.
	Set Op = "set"
	// Append adds an item at the end of a list. It adds the list if it is absent.
	Append Op = "append"
	// Prepend is like Append, but adds the item at the beginning.
	Prepend Op = "prepend"
)

// Edit is one change of an object.
type Edit struct {
	Op    Op   `json:"op"`
	Path  Path `json:"path"`
	Value any  `json:"value,omitempty"`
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

// String describes the result of the edit, such as "without spec.replicas".
func (e Edit) String() string {
	switch e.Op {
	case Remove:
		return "without " + e.Path.String()
	case Set:
		return fmt.Sprintf("with %s: %s", e.Path, Brief(e.Value))
	default:
		return fmt.Sprintf("with %s in %s", Brief(e.Value), e.Path)
	}
}

// Brief returns a value as JSON. It shortens a long one.
func Brief(value any) string {
	const limit = 70
	data, _ := json.Marshal(value) // no error for decoded JSON
	if text := []rune(string(data)); len(text) > limit {
		return string(text[:limit-3]) + "..."
	}
	return string(data)
}

// apply returns value with the edit at path. It changes value.
func (e Edit) apply(value any, path Path) any {
	list, isList := value.([]any)
	if len(path) == 0 {
		added := runtime.DeepCopyJSONValue(e.Value)
		switch e.Op {
		case Append:
			return append(list, added)
		case Prepend:
			return append([]any{added}, list...)
		}
		return added
	}
	name, isRemoved := path[0], e.Op == Remove && len(path) == 1
	fields, _ := value.(Object)
	switch i, _ := strconv.Atoi(name); {
	case fields == nil && isIndex(name) && i >= len(list), isList && !isIndex(name):
		return value
	case isList && isRemoved:
		return slices.Delete(list, i, i+1)
	case isList:
		list[i] = e.apply(list[i], path[1:])
		return list
	case e.Op == Remove && (isRemoved || fields[name] == nil):
		delete(fields, name)
		return value
	case fields == nil:
		fields = Object{}
	}
	fields[name] = e.apply(fields[name], path[1:])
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

// Paths returns the fields that the edits change, without values. One that is removed has a minus sign.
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
	return Edits{{Set, path, value}}.Apply(object)
}

// Without returns a copy of an object that lacks a field.
func Without(object Object, path ...string) Object {
	return Edits{{Op: Remove, Path: path}}.Apply(object)
}

// Shrink returns an object without the fields and the list items that it does not need. It keeps those that
// identify the object. accept gets each smaller object with the path of what it lacks, outer fields first.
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
				if isRemoved(path.Child(strconv.Itoa(i))) {
					length--
				}
			}
			for i := range length {
				queue = append(queue, path.Child(strconv.Itoa(i)))
			}
		case Object:
			for _, name := range sortedKeys(value) {
				if !isRemoved(path.Child(name)) {
					queue = append(queue, path.Child(name))
				}
			}
		}
	}
	return object
}

// Inside returns the same edits for an object that is a field of another one.
func (edits Edits) Inside(path ...string) Edits {
	edits = slices.Clone(edits)
	for i := range edits {
		edits[i].Path = Path(path).Child(edits[i].Path...)
	}
	return edits
}
