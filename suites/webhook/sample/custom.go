package sample

import (
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/json"
)

// Custom returns an object in one version of a custom resource. The object has no name. It has all
// fields that the schema requires, with values that fit the types, enumerations, bounds, formats
// and patterns. It may violate CEL rules, so objects that the webhook's author provides are better.
func Custom(
	crd *apiextensionsv1.CustomResourceDefinition, version apiextensionsv1.CustomResourceDefinitionVersion,
) *unstructured.Unstructured {
	object := map[string]any{}
	if version.Schema != nil && version.Schema.OpenAPIV3Schema != nil {
		schema := version.Schema.OpenAPIV3Schema
		if fields, ok := valueOf(schema, 0).(map[string]any); ok {
			object = fields
		}
		if spec, ok := schema.Properties["spec"]; ok && object["spec"] == nil {
			object["spec"] = valueOf(&spec, 0)
		}
	}
	delete(object, "status")
	delete(object, "metadata")
	object["apiVersion"] = crd.Spec.Group + "/" + version.Name
	object["kind"] = crd.Spec.Names.Kind
	return &unstructured.Unstructured{Object: object}
}

// Status returns a status that fits the schema of a custom resource and has all optional fields near its top, like that
// of an object that is ready and whose work is complete. It returns nil if the schema has none.
func Status(
	object *unstructured.Unstructured, definitions []*apiextensionsv1.CustomResourceDefinition,
) map[string]any {
	schema := SchemaOf(object, definitions)
	if schema == nil || len(schema.Properties["status"].Properties) == 0 {
		return nil
	}
	statusSchema := schema.Properties["status"]
	status, _ := fullValueOf(&statusSchema, 0).(map[string]any)
	if conditions, _ := status["conditions"].([]any); len(conditions) > 0 {
		if first, ok := conditions[0].(map[string]any); ok {
			var all []any
			for _, name := range conditionTypes(schema) {
				condition := maps.Clone(first)
				condition["type"], condition["status"] = name, "True"
				all = append(all, condition)
			}
			status["conditions"] = all
		}
	}
	return status
}

// comparedType matches the type of a condition in a validation rule.
var comparedType = regexp.MustCompile(`conditions\.\w+\(\w+,\s*\w+\.type\s*==\s*['"](\w+)`)

// conditionTypes returns types of conditions that fit the schema of a custom resource. It prefers
// those of an object that is ready and complete, and those that validation rules name.
func conditionTypes(schema *apiextensionsv1.JSONSchemaProps) []string {
	types := []string{"Ready", "Available", "Complete", "Succeeded"}
	for _, validation := range schema.XValidations {
		if match := comparedType.FindStringSubmatch(validation.Rule); match != nil && !slices.Contains(types, match[1]) {
			types = append(types, match[1])
		}
	}
	list := schema.Properties["status"].Properties["conditions"]
	if field := itemSchema(list).Properties["type"]; len(field.Enum) > 0 {
		listed := alternatives(&field)
		types = slices.DeleteFunc(types, func(name string) bool { return !slices.Contains(listed, name) })
		if len(types) == 0 {
			return listed[:min(1, len(listed))]
		}
	}
	if list.MaxItems != nil && *list.MaxItems < int64(len(types)) {
		return types[:1]
	}
	return types
}

// fullValueOf is like valueOf, but also sets optional fields, and lists have at least one item.
func fullValueOf(s *apiextensionsv1.JSONSchemaProps, depth int) any {
	const maxOptional = 3 // levels with optional fields
	value := valueOf(s, depth)
	if depth > maxOptional {
		return value
	}
	switch value := value.(type) {
	case map[string]any:
		for name, property := range s.Properties {
			value[name] = fullValueOf(&property, depth+1)
		}
	case []any:
		if s.Items != nil && s.Items.Schema != nil {
			return []any{fullValueOf(s.Items.Schema, depth+1)}
		}
	}
	return value
}

// maxDepth is the largest depth of an object. It stops the recursion if a schema requires itself.
const maxDepth = 20

// valueOf returns a value that fits a schema.
func valueOf(s *apiextensionsv1.JSONSchemaProps, depth int) any {
	if depth > maxDepth {
		return nil
	}
	for _, raw := range []*apiextensionsv1.JSON{s.Default, s.Example} {
		if v, ok := decode(raw); ok {
			return v
		}
	}
	if len(s.Enum) > 0 {
		if v, ok := decode(&s.Enum[0]); ok {
			return v
		}
	}
	if s.XIntOrString {
		return int64(1)
	}
	switch s.Type {
	case "object", "":
		return objectOf(s, depth)
	case "array":
		return arrayOf(s, depth)
	case "boolean":
		return true
	case "integer":
		return int64(numberOf(s))
	case "number":
		return numberOf(s)
	default:
		return stringOf(s)
	}
}

func decode(raw *apiextensionsv1.JSON) (any, bool) {
	if raw == nil || len(raw.Raw) == 0 {
		return nil, false
	}
	var v any
	return v, json.Unmarshal(raw.Raw, &v) == nil && v != nil
}

func objectOf(s *apiextensionsv1.JSONSchemaProps, depth int) map[string]any {
	out := map[string]any{}
	for _, name := range requiredFields(s) {
		if property, ok := s.Properties[name]; ok {
			out[name] = valueOf(&property, depth+1)
		}
	}
	if s.AdditionalProperties != nil && s.AdditionalProperties.Schema != nil && s.MinProperties != nil {
		for i, value := range copiesOf(s.AdditionalProperties.Schema, *s.MinProperties, depth+1) {
			out[fmt.Sprintf("key%d", i)] = value
		}
	}
	return out
}

// requiredFields returns the fields that a schema requires, including those of the first
// alternative in oneOf and anyOf.
func requiredFields(s *apiextensionsv1.JSONSchemaProps) []string {
	names := slices.Clone(s.Required)
	for _, alternatives := range [][]apiextensionsv1.JSONSchemaProps{s.OneOf, s.AnyOf} {
		if len(alternatives) > 0 {
			names = append(names, alternatives[0].Required...)
		}
	}
	for i := range s.AllOf {
		names = append(names, s.AllOf[i].Required...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func arrayOf(s *apiextensionsv1.JSONSchemaProps, depth int) []any {
	if s.MinItems == nil || s.Items == nil || s.Items.Schema == nil {
		return []any{}
	}
	return copiesOf(s.Items.Schema, *s.MinItems, depth+1)
}

// maxValueSize is the limit in bytes for a string, a list or a map. If a schema requires more, the
// value does not fit it.
const maxValueSize = 64 << 10

// copiesOf returns a number of values that fit a schema.
func copiesOf(s *apiextensionsv1.JSONSchemaProps, number int64, depth int) []any {
	value := valueOf(s, depth)
	encoded, _ := json.Marshal(value) // no error for decoded JSON
	copies := []any{}
	for range min(number, maxValueSize/int64(len(encoded)+1)) {
		copies = append(copies, runtime.DeepCopyJSONValue(value))
	}
	return copies
}

func numberOf(s *apiextensionsv1.JSONSchemaProps) float64 {
	v := 1.0
	if s.Minimum != nil {
		v = *s.Minimum
		if s.ExclusiveMinimum {
			v++
		}
	}
	if s.Maximum != nil && v > *s.Maximum {
		v = *s.Maximum
	}
	if s.MultipleOf != nil && *s.MultipleOf > 0 {
		v = math.Ceil(v / *s.MultipleOf) * *s.MultipleOf
	}
	return v
}

// formats are valid values of the formats that API servers validate.
var formats = map[string]string{
	"date": "2027-01-31", "date-time": "2027-01-31T12:00:00Z", "duration": "1m", "email": "jane@example.com",
	"hostname": "gatehouse.example.com", "ipv4": "192.0.2.1", "ipv6": "2001:db8::1", "cidr": "192.0.2.0/24",
	"uri": "https://gatehouse.example.com", "uuid": "123e4567-e89b-42d3-a456-426614174000", "byte": "Z2F0ZWhvdXNl",
}

func stringOf(s *apiextensionsv1.JSONSchemaProps) string {
	v, ok := formats[s.Format]
	if !ok {
		v = "gatehouse"
		if matched, err := regexp.MatchString(s.Pattern, v); !matched && err == nil {
			v = append(matchesOf(s.Pattern), v)[0]
		}
	}
	if s.MinLength != nil && int64(len(v)) < *s.MinLength {
		v += strings.Repeat("x", int(min(*s.MinLength-int64(len(v)), maxValueSize)))
	}
	if s.MaxLength != nil && int64(len(v)) > *s.MaxLength {
		v = v[:max(*s.MaxLength, 0)]
	}
	return v
}

// ServedVersions returns the served versions of a custom resource, sorted by name.
func ServedVersions(
	crd *apiextensionsv1.CustomResourceDefinition,
) []apiextensionsv1.CustomResourceDefinitionVersion {
	var versions []apiextensionsv1.CustomResourceDefinitionVersion
	for _, version := range crd.Spec.Versions {
		if version.Served {
			versions = append(versions, version)
		}
	}
	slices.SortFunc(versions, func(a, b apiextensionsv1.CustomResourceDefinitionVersion) int {
		return strings.Compare(a.Name, b.Name)
	})
	return versions
}
