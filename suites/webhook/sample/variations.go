package sample

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/client-go/kubernetes/scheme"
)

// Variation is a copy of an object that differs from it in one place.
type Variation struct {
	// Title describes the difference, such as "without spec.replicas".
	Title  string
	Object *unstructured.Unstructured

	depth int // of the place, from the top of the object
}

// Variations returns at most limit variations of an object: without one of its fields, or with one
// item more or less in a list. API servers reject some of them, such as those without a required field.
// If there are too many variations, it returns those near the top of the object.
func Variations(object *unstructured.Unstructured, limit int) []Variation {
	v := &variator{object: object.DeepCopy()}
	metadata, _ := v.object.Object["metadata"].(map[string]any)
	for _, name := range []string{"annotations", "labels"} {
		v.omit(metadata, name, field.NewPath("metadata", name), 1)
	}
	for _, name := range contentFields(object) {
		v.varyField(v.object.Object, name, field.NewPath(name), 0)
	}
	return v.first(limit)
}

// contentFields returns the names of the fields at the top of an object that users set, such as spec.
func contentFields(object *unstructured.Unstructured) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(object.Object)), func(name string) bool {
		return slices.Contains([]string{"apiVersion", "kind", "metadata", "status"}, name)
	})
}

// MetadataValues returns at most limit copies of an object, each with another value of one of its annotations or
// labels. API servers hardly validate these, so users can make mistakes in them.
func MetadataValues(object *unstructured.Unstructured, limit int) []Variation {
	v := &variator{object: object.DeepCopy()}
	for _, name := range []string{"annotations", "labels"} {
		entries, _, _ := unstructured.NestedFieldNoCopy(v.object.Object, "metadata", name)
		values, _ := entries.(map[string]any)
		for _, key := range slices.Sorted(maps.Keys(values)) {
			value := values[key]
			for _, other := range []string{"", "gatehouse", fmt.Sprint(value, ",")} {
				values[key] = other
				v.add(fmt.Sprintf("with the value %q in", other), field.NewPath("metadata", name).Key(key), 1)
			}
			values[key] = value
		}
	}
	return v.first(limit)
}

// StatusVariations is like Variations, but for the status of an object.
func StatusVariations(object *unstructured.Unstructured, limit int) []Variation {
	v := &variator{object: object.DeepCopy()}
	if status, _ := v.object.Object["status"].(map[string]any); status["conditions"] != nil && len(status) > 2 {
		// This status can be valid even if the API server rejects several of the other fields.
		v.object.Object["status"] = map[string]any{"conditions": status["conditions"]}
		v.add("with only", field.NewPath("status", "conditions"), 0)
		v.object.Object["status"] = status
	}
	v.vary(v.object.Object["status"], field.NewPath("status"), 1)
	return v.first(limit)
}

// DeniedValues returns copies of an object that a webhook allows. Each has one value of an object that the webhook
// denies, in a field such as data or spec.replicas.
func DeniedValues(allowed, denied map[string]any) []Variation {
	v := &variator{object: (&unstructured.Unstructured{Object: allowed}).DeepCopy()}
	v.replace(v.object.Object, denied, nil)
	return v.variations
}

// replace adds the object with each value of from that differs in to, a part of the object.
func (v *variator) replace(to, from map[string]any, path *field.Path) {
	for _, name := range slices.Sorted(maps.Keys(from)) {
		old, found := to[name]
		if path == nil && slices.Contains([]string{"apiVersion", "kind", "metadata", "status"}, name) ||
			reflect.DeepEqual(old, from[name]) {
			continue
		}
		fields, isObject := old.(map[string]any)
		if others, ok := from[name].(map[string]any); ok && isObject && path == nil {
			v.replace(fields, others, field.NewPath(name))
			continue
		}
		to[name] = from[name]
		v.add("with the denied value of", path.Child(name), 1)
		if to[name] = old; !found {
			delete(to, name)
		}
	}
}

// variator changes an object, copies it, and reverts the change.
type variator struct {
	object     *unstructured.Unstructured
	variations []Variation
}

// first returns at most limit variations, those near the top of the object.
func (v *variator) first(limit int) []Variation {
	slices.SortStableFunc(v.variations, func(a, b Variation) int { return cmp.Compare(a.depth, b.depth) })
	return v.variations[:min(limit, len(v.variations))]
}

func (v *variator) add(difference string, path *field.Path, depth int) {
	v.variations = append(v.variations, Variation{difference + " " + path.String(), v.object.DeepCopy(), depth})
}

// omit adds the object without a field of parent.
func (v *variator) omit(parent map[string]any, name string, path *field.Path, depth int) {
	if value, found := parent[name]; found {
		delete(parent, name)
		v.add("without", path, depth)
		parent[name] = value
	}
}

// otherValues are values of fields in built-in kinds that most objects do not have.
var otherValues = map[string]string{
	"concurrencyPolicy": "Forbid", "externalTrafficPolicy": "Local", "imagePullPolicy": "Never", "pathType": "Exact",
	"podManagementPolicy": "Parallel", "protocol": "UDP", "restartPolicy": "Never", "volumeMode": "Block",
}

// vary adds the variations of the fields and lists in a value.
func (v *variator) vary(value any, path *field.Path, depth int) {
	fields, _ := value.(map[string]any)
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		v.varyField(fields, name, path.Child(name), depth)
	}
}

// varyField adds the variations of one field.
func (v *variator) varyField(fields map[string]any, name string, path *field.Path, depth int) {
	value := fields[name]
	v.omit(fields, name, path, depth)
	if other := otherValues[name]; other != "" && value != other {
		fields[name] = other
		v.add(fmt.Sprintf("with the value %q in", other), path, depth)
		fields[name] = value
	}
	if list, ok := value.([]any); ok && len(list) > 0 {
		fields[name] = append(slices.Clone(list), anotherItem(list))
		v.add("with one more item in", path, depth)
		if len(list) > 1 {
			fields[name] = list[:len(list)-1]
			v.add("with one item less in", path, depth)
		}
		fields[name] = list
		v.vary(list[0], path.Index(0), depth+1)
		if last := len(list) - 1; last > 0 {
			v.vary(list[last], path.Index(last), depth+1)
		}
	}
	v.vary(value, path, depth+1)
}

// anotherItem returns a copy of the last item of a list, with another name.
func anotherItem(list []any) any {
	item := runtime.DeepCopyJSONValue(list[len(list)-1])
	if fields, ok := item.(map[string]any); ok && fields["name"] != nil {
		fields["name"] = fmt.Sprint(fields["name"], "-2")
	}
	return item
}

// Zeros returns at most limit copies of an object, each with one value of the spec that a Go program could mistake
// for an absent one: false instead of true, or 0 instead of another number of replicas.
func Zeros(object *unstructured.Unstructured, limit int) []Variation {
	v := &variator{object: object.DeepCopy()}
	v.clear(v.object.Object["spec"], field.NewPath("spec"), 1)
	return v.first(limit)
}

func (v *variator) clear(value any, path *field.Path, depth int) {
	fields, _ := value.(map[string]any)
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		path, value := path.Child(name), fields[name]
		var zero any = false
		if isReplicas(name) {
			zero = int64(0)
		} else if value != true {
			v.clear(value, path, depth+1)
			continue
		}
		if !IsZero(name, value) {
			fields[name] = zero
			v.add(fmt.Sprintf("with the value %v in", zero), path, depth)
			fields[name] = value
		}
	}
}

// IsZero reports whether the value of a field is false, or 0 if the field is a number of replicas.
func IsZero(name string, value any) bool {
	return value == false || isReplicas(name) && fmt.Sprint(value) == "0"
}

func isReplicas(name string) bool { return strings.HasSuffix(strings.ToLower(name), "replicas") }

// quantity matches quantities with a binary unit.
var quantity = regexp.MustCompile(`^([0-9]+)([KMGT]i)$`)

// RewriteQuantities returns a copy of an object with quantities such as 64.0Mi instead of 64Mi, which is the same
// value. It returns nil if the spec has none.
func RewriteQuantities(object *unstructured.Unstructured) *unstructured.Unstructured {
	isChanged := false
	var rewrite func(value any) any
	rewrite = func(value any) any {
		switch value := value.(type) {
		case map[string]any:
			for name, field := range value {
				value[name] = rewrite(field)
			}
		case []any:
			for i, item := range value {
				value[i] = rewrite(item)
			}
		case string:
			if quantity.MatchString(value) {
				isChanged = true
				return quantity.ReplaceAllString(value, "$1.0$2")
			}
		}
		return value
	}
	rewritten := object.DeepCopy()
	rewrite(rewritten.Object["spec"])
	if !isChanged {
		return nil
	}
	return rewritten
}

// UnknownField is a field that no schema has.
const UnknownField = "gatehouseUnknown"

// podFields are fields that sidecar injectors often forget.
var podFields = map[string]any{
	"automountServiceAccountToken":  false,
	"hostNetwork":                   true,
	"hostnameOverride":              "gatehouse", // k8s.io/api has this field only since v0.34
	"initContainers":                []any{map[string]any{"name": "gatehouse-first", "image": "registry.example/first:v1"}},
	"nodeName":                      "gatehouse-node",
	"restartPolicy":                 "Never",
	"securityContext":               map[string]any{"runAsNonRoot": true, "runAsUser": int64(1000)},
	"terminationGracePeriodSeconds": int64(0),
}

// Extensions returns at most limit copies of an object with one more optional field: pods get podFields, a custom
// resource the fields in its schema, and an unknown field if the schema allows that. If the schema lists the values of
// a field, there is a copy with each of them. The API server may reject some of the copies.
func Extensions(
	object *unstructured.Unstructured, definitions []*apiextensionsv1.CustomResourceDefinition, limit int,
) []Variation {
	v := &variator{object: object.DeepCopy()}
	path := []string{"spec"}
	if object.GetKind() != "Pod" {
		path = []string{"spec", "template", "spec"}
	}
	found, _, _ := unstructured.NestedFieldNoCopy(v.object.Object, path...)
	if spec, _ := found.(map[string]any); spec["containers"] != nil && scheme.Scheme.Recognizes(object.GroupVersionKind()) {
		for _, name := range slices.Sorted(maps.Keys(podFields)) {
			before := spec[name]
			spec[name] = podFields[name]
			v.add("with", field.NewPath(path[0], path[1:]...).Child(name), 1)
			if spec[name] = before; before == nil {
				delete(spec, name)
			}
		}
	}
	if schema := SchemaOf(object, definitions); schema != nil {
		for _, name := range contentFields(object) {
			if property, isKnown := schema.Properties[name]; isKnown {
				v.extend(v.object.Object[name], &property, field.NewPath(name), 1)
			} else {
				v.addNulls(v.object.Object[name], field.NewPath(name), 1)
			}
		}
	}
	return v.first(limit)
}

// SchemaOf returns the schema of a custom resource, or nil if no definition has its kind and version.
func SchemaOf(
	object *unstructured.Unstructured, definitions []*apiextensionsv1.CustomResourceDefinition,
) *apiextensionsv1.JSONSchemaProps {
	if schema := versionOf(object, definitions).Schema; schema != nil {
		return schema.OpenAPIV3Schema
	}
	return nil
}

// versionOf returns the definition of a custom resource's version, or the zero value.
func versionOf(
	object *unstructured.Unstructured, definitions []*apiextensionsv1.CustomResourceDefinition,
) apiextensionsv1.CustomResourceDefinitionVersion {
	gvk := object.GroupVersionKind()
	for _, definition := range definitions {
		if definition.Spec.Group != gvk.Group || definition.Spec.Names.Kind != gvk.Kind {
			continue
		}
		for _, version := range definition.Spec.Versions {
			if version.Name == gvk.Version {
				return version
			}
		}
	}
	return apiextensionsv1.CustomResourceDefinitionVersion{}
}

// extend adds the variations of a value that have one more field of its schema.
func (v *variator) extend(value any, schema *apiextensionsv1.JSONSchemaProps, path *field.Path, depth int) {
	if list, _ := value.([]any); len(list) > 0 {
		v.extend(list[0], new(itemSchema(*schema)), path.Index(0), depth)
	}
	fields, _ := value.(map[string]any)
	if fields == nil {
		return
	}
	if schema.XPreserveUnknownFields != nil && *schema.XPreserveUnknownFields {
		fields[UnknownField] = "a field of a later version"
		v.add("with", path.Child(UnknownField), depth)
		delete(fields, UnknownField)
		v.addNulls(fields, path, depth)
	}
	v.nameTemplate(fields, path, depth)
	for _, name := range slices.Sorted(maps.Keys(schema.Properties)) {
		property := schema.Properties[name]
		value, isSet := fields[name]
		for _, other := range alternatives(&property) {
			if other != value {
				fields[name] = other
				v.add(fmt.Sprintf("with the value %q in", other), path.Child(name), depth)
			}
		}
		if fields[name] = value; value != nil {
			v.extend(value, &property, path.Child(name), depth+1)
			continue
		}
		if added := nonEmptyValueOf(&property); added != nil && len(alternatives(&property)) == 0 {
			fields[name] = added
			v.add("with", path.Child(name), depth)
		}
		for _, flag := range slices.Sorted(maps.Keys(property.Properties)) {
			if property.Properties[flag].Type == "boolean" && len(property.Required) == 0 {
				fields[name] = map[string]any{flag: true}
				v.add("with only", path.Child(name, flag), depth+1)
			}
		}
		if fields[name] = value; !isSet {
			delete(fields, name)
		}
	}
}

// nameTemplate adds the object with a name in a template, if fields has a template of an object.
func (v *variator) nameTemplate(fields map[string]any, path *field.Path, depth int) {
	template, _ := fields["template"].(map[string]any)
	metadata, hasMetadata := template["metadata"].(map[string]any)
	if template["spec"] == nil || metadata["name"] != nil {
		return
	}
	named := maps.Clone(metadata)
	if named == nil {
		named = map[string]any{}
	}
	named["name"] = v.object.GetName() + "-template"
	template["metadata"] = named
	v.add("with", path.Child("template", "metadata", "name"), depth)
	if template["metadata"] = metadata; !hasMetadata {
		delete(template, "metadata")
	}
}

// addNulls adds the variations of a value with a null in one of its lists, or instead of a mapping. API servers accept
// it if the value has no schema.
func (v *variator) addNulls(value any, path *field.Path, depth int) {
	switch value := value.(type) {
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(value)) {
			if list, _ := value[name].([]any); len(list) > 0 {
				value[name] = append(slices.Clone(list), nil)
				v.add("with a null in", path.Child(name), depth)
				value[name] = list
			}
			if fields, _ := value[name].(map[string]any); fields != nil {
				value[name] = nil
				v.add("with null in", path.Child(name), depth)
				value[name] = fields
			}
			v.addNulls(value[name], path.Child(name), depth+1)
		}
	case []any:
		if len(value) > 0 {
			v.addNulls(value[0], path.Index(0), depth+1)
		}
	}
}

// alternatives returns the values of a string field if its schema lists them, as an enumeration or in a pattern.
func alternatives(schema *apiextensionsv1.JSONSchemaProps) []string {
	var values []string
	for i := range schema.Enum {
		value, _ := decode(&schema.Enum[i])
		if text, isText := value.(string); isText {
			values = append(values, text)
		}
	}
	if matches := matchesOf(schema.Pattern); schema.Pattern != "" && len(matches) > 1 {
		values = append(values, matches...)
	}
	return values[:min(len(values), maxMatches)]
}

// nonEmptyValueOf returns a value that fits a schema. If nothing is required, it has all optional fields that are
// no objects, or one item. It returns nil if there is no such value.
func nonEmptyValueOf(schema *apiextensionsv1.JSONSchemaProps) any {
	switch value := valueOf(schema, 0).(type) {
	case map[string]any:
		if schema.XPreserveUnknownFields != nil && *schema.XPreserveUnknownFields && len(schema.Properties) == 0 {
			return map[string]any{UnknownField: "a field of any kind"}
		}
		for name, property := range schema.Properties {
			if value[name] == nil && property.Type != "object" && property.Type != "array" {
				value[name] = valueOf(&property, 0)
			}
		}
		if len(value) > 0 {
			return value
		}
		if entries := schema.AdditionalProperties; entries != nil && entries.Schema != nil {
			return map[string]any{"gatehouse": valueOf(entries.Schema, 0)}
		}
		for _, name := range slices.Sorted(maps.Keys(schema.Properties)) {
			property := schema.Properties[name]
			if inner := nonEmptyValueOf(&property); inner != nil {
				return map[string]any{name: inner}
			}
		}
		return nil
	case []any:
		if len(value) == 0 && schema.Items != nil && schema.Items.Schema != nil {
			return []any{valueOf(schema.Items.Schema, 0)}
		}
		return value
	default:
		return value
	}
}
