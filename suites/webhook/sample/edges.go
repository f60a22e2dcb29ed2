package sample

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// EdgeCases returns all Variations and Extensions of a custom resource, and copies with one value
// that its webhook may not expect: text in no known format, a number that is not positive, or an
// empty object or list. The most useful ones come first. It returns nil for other kinds.
func EdgeCases(
	object *unstructured.Unstructured, definitions []*apiextensionsv1.CustomResourceDefinition,
) []Variation {
	schema := SchemaOf(object, definitions)
	if schema == nil {
		return nil
	}
	if object.Object["spec"] == nil && schema.Properties["spec"].Type == "object" {
		object = object.DeepCopy()
		object.Object["spec"] = map[string]any{}
	}
	v := &variator{object: object.DeepCopy()}
	for _, name := range contentFields(object) {
		v.addEdgeCases(v.object.Object[name], schema.Properties[name], field.NewPath(name), 1)
	}
	if spec, _ := v.object.Object["spec"].(map[string]any); spec != nil {
		v.addNestedObjects(spec, schema.Properties["spec"])
	}
	v.variations = append(v.variations, Extensions(object, definitions, math.MaxInt)...)
	return append(Variations(object, math.MaxInt), v.first(math.MaxInt)...)
}

// Scaled returns copies of a custom resource with different replica counts. It returns nil if the
// resource has no scale subresource.
func Scaled(object *unstructured.Unstructured, definitions []*apiextensionsv1.CustomResourceDefinition) []Variation {
	path := ReplicasPath(object, definitions)
	if path == "" {
		return nil
	}
	v := &variator{object: object.DeepCopy()}
	for _, replicas := range []int64{0, 1, 2, 100} { // webhooks may require a minimum, an odd number or a maximum
		if unstructured.SetNestedField(v.object.Object, replicas, strings.Split(path, ".")...) == nil {
			v.add(fmt.Sprintf("with the value %d in", replicas), field.NewPath(path), 0)
		}
	}
	return v.variations
}

// ReplicasPath returns the field that kubectl scale sets in a custom resource, or "".
func ReplicasPath(object *unstructured.Unstructured, definitions []*apiextensionsv1.CustomResourceDefinition) string {
	subresources := versionOf(object, definitions).Subresources
	if subresources == nil || subresources.Scale == nil {
		return ""
	}
	return strings.TrimPrefix(subresources.Scale.SpecReplicasPath, ".")
}

// addEdgeCases adds the edge cases of the fields in a value.
func (v *variator) addEdgeCases(value any, schema apiextensionsv1.JSONSchemaProps, path *field.Path, depth int) {
	if list, _ := value.([]any); len(list) > 0 {
		v.addEdgeCases(list[0], itemSchema(schema), path.Index(0), depth)
	}
	fields, _ := value.(map[string]any)
	if fields == nil {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		original := fields[name]
		for _, other := range edgeValues(original, schema.Properties[name]) {
			fields[name] = other
			text, _ := json.Marshal(other) // cannot fail for these types
			v.add(fmt.Sprintf("with the value %s in", text), path.Child(name), depth)
		}
		fields[name] = original
		v.addEdgeCases(original, schema.Properties[name], path.Child(name), depth+1)
	}
	const levels = 2 // more would make thousands of copies for a pod template
	v.addEmptyObjects(fields, schema, path, depth, levels)
}

// edgeValues returns other values of the same type.
func edgeValues(value any, schema apiextensionsv1.JSONSchemaProps) []any {
	if len(schema.Enum) > 0 {
		return nil
	}
	switch value.(type) {
	case string:
		return []any{"gatehouse"}
	case int64:
		return []any{int64(0), int64(-1)}
	case []any:
		return []any{[]any{}}
	case map[string]any:
		return []any{map[string]any{}}
	}
	return nil
}

// addEmptyObjects adds a copy for each absent object or list of objects. The new object has only
// the required fields. If levels is more than 1, it does the same inside the new object.
func (v *variator) addEmptyObjects(
	fields map[string]any, schema apiextensionsv1.JSONSchemaProps, path *field.Path, depth, levels int,
) {
	if levels == 0 {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(schema.Properties)) {
		property, path := schema.Properties[name], path.Child(name)
		isList := property.Type == "array"
		if isList {
			property, path = itemSchema(property), path.Index(0)
		}
		if _, isSet := fields[name]; isSet || len(property.Properties) == 0 {
			continue
		}
		added := objectOf(&property, 0)
		fields[name] = added
		if isList {
			fields[name] = []any{added}
		}
		v.add("with no optional fields in", path, depth)
		v.addInstead(fields, name, schema.Required, path, depth)
		v.addEmptyObjects(added, property, path, depth+1, levels-1)
		delete(fields, name)
	}
}

// AllObjects precedes the path of a field in the title of an edge case that has all optional
// objects in this field.
const AllObjects = "with all optional objects in"

// addNestedObjects adds a copy for each field of a spec that can have objects inside of objects. It
// reaches deeper than addEmptyObjects, because one copy has all of them.
func (v *variator) addNestedObjects(spec map[string]any, schema apiextensionsv1.JSONSchemaProps) {
	const levels = 4
	for _, name := range slices.Sorted(maps.Keys(schema.Properties)) {
		original, isSet := spec[name]
		var added int
		if spec[name], added = withAllObjects(original, schema.Properties[name], levels); added > 1 {
			v.add(AllObjects, field.NewPath("spec", name), 1)
		}
		if spec[name] = original; !isSet {
			delete(spec, name)
		}
	}
}

// withAllObjects returns a copy of a value with all optional objects in some levels, and the number
// of new objects. These have only their required fields. The value may be nil.
func withAllObjects(value any, schema apiextensionsv1.JSONSchemaProps, levels int) (_ any, added int) {
	if list, _ := value.([]any); len(list) > 0 {
		first, added := withAllObjects(list[0], itemSchema(schema), levels)
		return append([]any{first}, list[1:]...), added
	}
	if levels == 0 || len(schema.Properties) == 0 {
		return value, 0
	}
	fields, _ := value.(map[string]any)
	if fields = maps.Clone(fields); fields == nil {
		fields, added = objectOf(&schema, 0), 1
	}
	for name, property := range schema.Properties {
		if inner, n := withAllObjects(fields[name], property, levels-1); n > 0 {
			fields[name], added = inner, added+n
		}
	}
	return fields, added
}

// addInstead adds copies in which a new field replaces another one. Small objects often allow only
// one of their fields, such as url or service.
func (v *variator) addInstead(fields map[string]any, added string, required []string, path *field.Path, depth int) {
	const maxFields = 3
	if len(fields) > maxFields {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if value := fields[name]; name != added && !slices.Contains(required, name) {
			delete(fields, name)
			v.add("without "+name+", but with", path, depth+1)
			fields[name] = value
		}
	}
}

// itemSchema returns the schema of the items of a list, or an empty schema.
func itemSchema(list apiextensionsv1.JSONSchemaProps) apiextensionsv1.JSONSchemaProps {
	if list.Items == nil || list.Items.Schema == nil {
		return apiextensionsv1.JSONSchemaProps{}
	}
	return *list.Items.Schema
}
