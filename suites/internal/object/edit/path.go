package edit

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

// Path names a field. Each step is the key of a map or the result of [Index], so the key "80" is
// not the index 80. In JSON, keys are strings and indexes are numbers.
type Path []string

// indexMark is the prefix that marks a step of a Path as a list index. It is not valid UTF-8, so no
// JSON key can begin with it.
const indexMark = "\xff"

// Index returns the step of a path for a list item.
func Index(i int) string { return indexMark + strconv.Itoa(i) }

// IsIndex reports whether a step of a path is for a list item.
func IsIndex(step string) bool { return strings.HasPrefix(step, indexMark) }

// indexOf is the inverse of Index. It returns false if the step is the key of a map.
func indexOf(step string) (int, bool) {
	digits, isIndex := strings.CutPrefix(step, indexMark)
	if !isIndex {
		return 0, false
	}
	i, err := strconv.Atoi(digits)
	return i, err == nil
}

// Child returns the path of a field inside of p.
func (p Path) Child(names ...string) Path { return slices.Concat(p, names) }

// HasPrefix reports whether p is the same field as prefix, or a field inside of it.
func (p Path) HasPrefix(prefix Path) bool {
	return len(p) >= len(prefix) && slices.Equal(p[:len(prefix)], prefix)
}

// IsLabelOrAnnotation reports whether p names one of the object's own labels or annotations.
func (p Path) IsLabelOrAnnotation() bool {
	return len(p) == 3 && p[0] == "metadata" && (p[1] == "labels" || p[1] == "annotations")
}

// Field returns the path without the indexes of list items.
func (p Path) Field() Path { return slices.DeleteFunc(slices.Clone(p), IsIndex) }

// OutsideLists returns the part of the path before its first index.
func (p Path) OutsideLists() Path {
	if i := slices.IndexFunc(p, IsIndex); i >= 0 {
		return p[:i]
	}
	return p
}

// Get returns the value of the field, or nil if it is absent.
func (p Path) Get(value any) any {
	for _, step := range p {
		list, _ := value.([]any)
		fields, _ := value.(Object)
		if i, isIndex := indexOf(step); isIndex && i < len(list) {
			value = list[i]
		} else {
			value = fields[step]
		}
	}
	return value
}

// String returns the path as API servers write it, such as spec.containers[0].image.
func (p Path) String() string {
	var text strings.Builder
	for _, step := range p {
		if IsIndex(step) || strings.ContainsAny(step, "./") {
			fmt.Fprintf(&text, "[%s]", strings.TrimPrefix(step, indexMark))
		} else {
			text.WriteString("." + step)
		}
	}
	return strings.TrimPrefix(text.String(), ".")
}

// Pointer returns the path as in a JSON patch, such as /spec/containers/0/image.
func (p Path) Pointer() (pointer string) {
	escapes := strings.NewReplacer("~", "~0", "/", "~1", indexMark, "")
	for _, step := range p {
		pointer += "/" + escapes.Replace(step)
	}
	return pointer
}

// MarshalJSON encodes the path as a list of strings and numbers.
func (p Path) MarshalJSON() ([]byte, error) {
	steps := make([]any, len(p))
	for n, step := range p {
		steps[n] = step
		if i, isIndex := indexOf(step); isIndex {
			steps[n] = i
		}
	}
	return json.Marshal(steps)
}

// UnmarshalJSON decodes a list of strings and numbers.
func (p *Path) UnmarshalJSON(data []byte) error {
	var steps []intstr.IntOrString
	if err := json.Unmarshal(data, &steps); err != nil {
		return fmt.Errorf("path %s: want a list of keys and indexes: %w", data, err)
	}
	*p = nil
	for _, step := range steps {
		switch {
		case step.Type == intstr.String:
			*p = append(*p, step.StrVal)
		case step.IntVal < 0:
			return fmt.Errorf("path %s: got the index %d, want 0 or more", data, step.IntVal)
		default:
			*p = append(*p, Index(step.IntValue()))
		}
	}
	return nil
}

// Leaves returns the sorted paths of all leaves in an object or a list. A leaf is a scalar, or an
// empty object or list.
func Leaves(value any) (paths []Path) {
	add := func(step string, inner any) {
		below := Leaves(inner)
		if below == nil {
			paths = append(paths, Path{step})
		}
		for _, path := range below {
			paths = append(paths, Path{step}.Child(path...))
		}
	}
	items, _ := value.([]any)
	for i, item := range items {
		add(Index(i), item)
	}
	fields, _ := value.(Object)
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		add(name, fields[name])
	}
	return paths
}

// ParseField parses a field path from an API server's error about an object, such as
// spec.ports[0].name. In that notation, [0] can be a list index or a map key, so ParseField looks
// at the object to decide.
func ParseField(object any, field string) (path Path) {
	for _, step := range manifest.SplitField(field) {
		_, isInMap := path.Get(object).(Object)
		if i, err := strconv.ParseUint(step, 10, 31); err == nil && !isInMap {
			step = Index(int(i))
		}
		path = append(path, step)
	}
	return path
}

// Leaves is like the function [Leaves] for a value that is located at p: each path begins with p.
// If the value is itself a leaf, such as a string, the only path is p.
func (p Path) Leaves(value any) (paths []Path) {
	for _, below := range Leaves(value) {
		paths = append(paths, p.Child(below...))
	}
	if paths == nil {
		return []Path{p}
	}
	return paths
}

// InAllItems expands each index in p to all items of that list in value. For a pod with two
// containers, spec.containers[0].image yields itself and spec.containers[1].image.
func (p Path) InAllItems(value any) (paths []Path) {
	list := p.OutsideLists()
	if len(list) == len(p) {
		return []Path{p}
	}
	items, _ := list.Get(value).([]any)
	for i, item := range items {
		for _, inner := range p[len(list)+1:].InAllItems(item) {
			paths = append(paths, list.Child(Index(i)).Child(inner...))
		}
	}
	return paths
}
