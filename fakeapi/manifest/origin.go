package manifest

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// origin is the file in which a kustomization has found an object.
type origin struct {
	file   string
	inputs *inputs
}

// inputs are the files that one build has read.
type inputs struct {
	sandbox *Sandbox
	files   []string
	objects []Object // nil until they are needed
}

func (in *inputs) read() []Object {
	if in.objects == nil {
		in.objects = []Object{}
		for _, file := range in.files {
			data, _ := in.sandbox.ReadFile(file) // the build has read it
			in.objects = append(in.objects, parser{mayBeForeign: true}.parse(file, data).objects...)
		}
	}
	return in.objects
}

// Origin is like Locate, but for the output of a kustomization, it returns a position in the files that people
// edit: in the patch or the kustomization that has set the field, or else in the file with the
// object. It is not safe for concurrent use.
func (o Object) Origin(path ...any) Position {
	if o.origin == nil {
		return o.Locate(path...)
	}
	var written, patches []Object
	for _, candidate := range o.origin.inputs.read() {
		switch {
		case candidate.GetKind() != o.GetKind():
		case candidate.File == o.origin.file:
			written = append(written, candidate)
		case strings.Contains(o.GetName(), candidate.GetName()): // it may have got a prefix or a suffix
			patches = append(patches, candidate)
		}
	}
	if len(written) == 0 { // such as the output of a generator
		return Position{File: o.origin.file}
	}
	likeness := func(other Object) int {
		if !strings.Contains(o.GetName(), other.GetName()) {
			return 0
		}
		return len(other.GetName())
	}
	source := slices.MaxFunc(written, func(a, b Object) int { return likeness(a) - likeness(b) })
	hasValue := func(other Object) bool {
		value := valueAt(other.Object, pathIn(other.Object, o.Object, path))
		return other.GetName() == source.GetName() && value != nil && reflect.DeepEqual(value, valueAt(o.Object, path))
	}
	if i := slices.IndexFunc(patches, hasValue); i >= 0 && !hasValue(source) {
		source = patches[i]
	}
	inSource := pathIn(source.Object, o.Object, path)
	if isReplaced(valueAt(source.Object, inSource), valueAt(o.Object, path)) {
		return Position{File: o.Kustomization}
	}
	return source.Locate(inSource...)
}

// isReplaced reports whether a kustomization has set a simple value, and not only added to it or filled it in.
func isReplaced(written, built any) bool {
	switch built.(type) {
	case nil, map[string]any, []any:
		return false
	}
	before, after := fmt.Sprint(written), fmt.Sprint(built)
	_, isText := built.(string)
	return before != after && !strings.Contains(before, "${") && !(isText && strings.Contains(after, before))
}

// pathIn returns a path in a built object for a written one, in which items with names may have other indexes.
func pathIn(written, built any, path []any) (adapted []any) {
	for _, step := range path {
		built = valueAt(built, []any{step})
		items, isList := written.([]any)
		if name := valueAt(built, []any{"name"}); isList && name != nil {
			i := slices.IndexFunc(items, func(item any) bool {
				return reflect.DeepEqual(valueAt(item, []any{"name"}), name)
			})
			if i < 0 {
				i = len(items) // it lacks the item
			}
			step = i
		}
		written, adapted = valueAt(written, []any{step}), append(adapted, step)
	}
	return adapted
}

func valueAt(value any, path []any) any {
	for _, step := range path {
		fields, _ := value.(map[string]any)
		items, _ := value.([]any)
		value = nil
		if name, isField := step.(string); isField {
			value = fields[name]
		} else if i := step.(int); i < len(items) {
			value = items[i]
		}
	}
	return value
}
