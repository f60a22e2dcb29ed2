package source

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

// origin is the source file of an object in the output of kustomize.
type origin struct {
	*build
	file string
}

// build holds the files that one kustomize build read, so that Locate can search them.
type build struct {
	sandbox       *Sandbox
	kustomization string
	files         []string
	objects       []manifest.Object // nil until they are needed
}

func (b *build) File() string { return b.kustomization }

func (b *build) read() []manifest.Object {
	if b.objects == nil {
		b.objects = []manifest.Object{}
		for _, file := range b.files {
			data, _ := b.sandbox.ReadFile(file)      // the build has read it
			objects, _ := manifest.Parse(file, data) // not each file has objects
			b.objects = append(b.objects, objects...)
		}
	}
	return b.objects
}

// Kustomization returns the path of the kustomization file that produced an object, or "".
func Kustomization(o manifest.Object) string {
	if from, isBuilt := o.Origin.(origin); isBuilt {
		return from.kustomization
	}
	return ""
}

// Locate returns the position of a field, like o.Locate. But for the output of a kustomization, the
// position is in the files that people edit: in the patch or the kustomization that set the field,
// or else in the object's source file. It is not safe for concurrent use.
func Locate(o manifest.Object, path ...string) manifest.Position {
	from, isBuilt := o.Origin.(origin)
	if !isBuilt {
		return o.Locate(path...)
	}
	var written, patches []manifest.Object
	for _, candidate := range from.read() {
		switch {
		case candidate.GetKind() != o.GetKind():
		case candidate.File == from.file:
			written = append(written, candidate)
		case strings.Contains(o.GetName(), candidate.GetName()): // kustomize may add a prefix or a suffix
			patches = append(patches, candidate)
		}
	}
	if len(written) == 0 { // such as the output of a generator
		return manifest.Position{File: from.file}
	}
	likeness := func(other manifest.Object) int {
		if !strings.Contains(o.GetName(), other.GetName()) {
			return 0
		}
		return len(other.GetName())
	}
	source := slices.MaxFunc(written, func(a, b manifest.Object) int { return likeness(a) - likeness(b) })
	hasValue := func(other manifest.Object) bool {
		value := valueAt(other.Object, pathIn(other.Object, o.Object, path))
		return other.GetName() == source.GetName() && value != nil && reflect.DeepEqual(value, valueAt(o.Object, path))
	}
	if i := slices.IndexFunc(patches, hasValue); i >= 0 && !hasValue(source) {
		source = patches[i]
	}
	inSource := pathIn(source.Object, o.Object, path)
	if isReplaced(valueAt(source.Object, inSource), valueAt(o.Object, path)) {
		return manifest.Position{File: from.kustomization}
	}
	return source.Locate(inSource...)
}

// isReplaced reports whether kustomize replaced a scalar value of a source file. A string that it
// only extended, such as with namePrefix, does not count.
func isReplaced(written, built any) bool {
	switch built.(type) {
	case nil, map[string]any, []any:
		return false
	}
	before, after := fmt.Sprint(written), fmt.Sprint(built)
	_, isText := built.(string)
	return before != after && !(isText && strings.Contains(after, before))
}

// pathIn translates a field path in kustomize's output (built) to the path in the source object
// (written). Patches can move list items, so items are matched by their names.
func pathIn(written, built any, path []string) (adapted []string) {
	for _, step := range path {
		built = valueAt(built, []string{step})
		items, isList := written.([]any)
		if name := valueAt(built, []string{"name"}); isList && name != nil {
			i := slices.IndexFunc(items, func(item any) bool {
				return reflect.DeepEqual(valueAt(item, []string{"name"}), name)
			})
			if i < 0 {
				i = len(items) // it lacks the item
			}
			step = strconv.Itoa(i)
		}
		written, adapted = valueAt(written, []string{step}), append(adapted, step)
	}
	return adapted
}

func valueAt(value any, path []string) any {
	for _, step := range path {
		fields, _ := value.(map[string]any)
		items, _ := value.([]any)
		value = fields[step]
		if i, err := strconv.Atoi(step); err == nil && i >= 0 && i < len(items) {
			value = items[i]
		}
	}
	return value
}
