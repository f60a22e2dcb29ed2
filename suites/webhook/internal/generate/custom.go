package generate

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

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// Word is the placeholder for generated strings and map keys when the schema suggests no better
// value.
const Word = "gatehouse"

// IsWord reports whether name is Word, optionally followed by the number that Additions appends and
// by a plural s, as in gatehouse3s.
func IsWord(name string) bool {
	return strings.TrimRight(strings.TrimSuffix(name, "s"), "0123456789") == Word
}

// IsMadeUp reports whether a name in an edit is a generated one, and not from a schema or a sample.
func IsMadeUp(name string) bool {
	return strings.HasPrefix(name, Word) || strings.HasPrefix(name, copyPrefix)
}

// Custom returns an object in one version of a custom resource. The object has no name. It has all
// fields that the schema requires, with values that fit the types, enumerations, bounds, formats
// and patterns. It may violate CRD validation rules, so objects that the webhook's author provides
// are better.
func Custom(
	crd *apiextensionsv1.CustomResourceDefinition, version apiextensionsv1.CustomResourceDefinitionVersion,
) *unstructured.Unstructured {
	schema := &Schema{}
	if version.Schema != nil && version.Schema.OpenAPIV3Schema != nil {
		schema = version.Schema.OpenAPIV3Schema
	}
	object := objectOf("", schema, 0)
	if spec, ok := schema.Properties["spec"]; ok && object["spec"] == nil {
		object["spec"] = valueOf("spec", &spec, 0)
	}
	delete(object, "status")
	delete(object, "metadata")
	object["apiVersion"], object["kind"] = crd.Spec.Group+"/"+version.Name, crd.Spec.Names.Kind
	return &unstructured.Unstructured{Object: object}
}

// maxDepth is the largest depth of an object. It stops the recursion if a schema requires itself.
const maxDepth = 20

// valueOf returns a value that fits the schema s. name is the name of the field, which selects a
// well-known value for strings such as images.
func valueOf(name string, s *Schema, depth int) any {
	if depth > maxDepth {
		return nil
	}
	for _, raw := range []*apiextensionsv1.JSON{s.Default, s.Example} {
		if v, ok := decode(raw); ok && !edit.IsZero(v) { // the schemas of built-in kinds have zero values as defaults
			return v
		}
	}
	if len(s.Enum) > 0 {
		if v, ok := decode(&s.Enum[0]); ok {
			return v
		}
	}
	if s.XIntOrString || (len(s.OneOf) > 0 && s.OneOf[0].Type != "") { // built-in kinds list both types
		return int64(1)
	}
	switch s.Type {
	case "object", "":
		return objectOf(name, s, depth)
	case "array":
		return arrayOf(s, depth)
	case "boolean":
		return true
	case "integer":
		return int64(numberOf(s))
	case "number":
		return numberOf(s)
	}
	if known := wellKnown(name); known != nil && s.Format == "" && s.Pattern == "" {
		return known[0]
	}
	return stringOf(s)
}

func decode(raw *apiextensionsv1.JSON) (any, bool) {
	if raw == nil || len(raw.Raw) == 0 {
		return nil, false
	}
	var v any
	return v, json.Unmarshal(raw.Raw, &v) == nil && v != nil
}

// objectOf returns the smallest value for the struct or the map in the field parent.
func objectOf(parent string, s *Schema, depth int) Object {
	out, required := Object{}, requiredFields(s)
	for name, field := range s.Properties {
		if slices.Contains(required, name) || isImplied(parent, name) {
			out[name] = valueOf(name, &field, depth+1)
		}
	}
	for _, name := range sortedKeys(s.Properties) {
		if s.MinProperties != nil && int64(len(out)) < *s.MinProperties && out[name] == nil {
			out[name] = valueOf(name, edit.Property(s, name), depth+1)
		}
	}
	if edit.IsMap(s) && s.MinProperties != nil {
		for i, value := range copiesOf(s.AdditionalProperties.Schema, *s.MinProperties, depth+1) {
			out[fmt.Sprintf("key%d", i)] = value
		}
	}
	return out
}

// requiredFields returns the fields that a schema requires, including those of the first
// alternative in oneOf and anyOf.
func requiredFields(s *Schema) []string {
	names := slices.Clone(s.Required)
	for _, alternatives := range [][]Schema{s.OneOf, s.AnyOf} {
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

func arrayOf(s *Schema, depth int) []any {
	if s.MinItems == nil || s.Items == nil || s.Items.Schema == nil {
		return []any{}
	}
	return copiesOf(s.Items.Schema, *s.MinItems, depth+1)
}

// maxValueSize limits the size in bytes of a generated string, list or map. If a schema requires
// more, the generated value violates the schema.
const maxValueSize = 64 << 10

// copiesOf returns number copies of a value that fits the schema, or fewer if they would exceed
// maxValueSize.
func copiesOf(s *Schema, number int64, depth int) []any {
	value := valueOf("", s, depth)
	encoded, _ := json.Marshal(value) // no error for decoded JSON
	copies := []any{}
	for range min(number, maxValueSize/int64(len(encoded)+1)) {
		copies = append(copies, runtime.DeepCopyJSONValue(value))
	}
	return copies
}

func numberOf(s *Schema) float64 {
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

// formats holds two valid values of each format that API servers validate.
var formats = map[string][]any{
	"date":      {"2027-01-31", "2027-02-28"},
	"date-time": {"2027-01-31T12:00:00Z", "2027-02-28T12:00:00Z"},
	"duration":  {"1m", "1h"},
	"email":     {"jane@example.com", "joe@example.org"},
	"hostname":  {"gatehouse.example.com", "example.org"},
	"ipv4":      {"192.0.2.1", "198.51.100.1"},
	"ipv6":      {"2001:db8::1", "2001:db8::2"},
	"cidr":      {"192.0.2.0/24", "198.51.100.0/24"},
	"uri":       {"https://gatehouse.example.com", "https://example.org/path"},
	"uuid":      {"123e4567-e89b-42d3-a456-426614174000", "123e4567-e89b-42d3-a456-426614174001"},
	"byte":      {"Z2F0ZWhvdXNl", "b3RoZXI="},
}

func stringOf(s *Schema) string {
	v := Word
	if values := formats[s.Format]; values != nil {
		v = values[0].(string)
	} else {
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

// alternatives returns the values of a field if its schema lists them, as an enumeration or in a pattern.
func alternatives(s *Schema) []any {
	var values []any
	for i := range s.Enum {
		if value, ok := decode(&s.Enum[i]); ok {
			values = append(values, value)
		}
	}
	if matches := matchesOf(s.Pattern); len(matches) > 1 && values == nil {
		for _, match := range matches {
			values = append(values, match)
		}
	}
	return values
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

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
