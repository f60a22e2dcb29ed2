// Command fixtures-schema writes the JSON Schemas of fixture files, and of users' tables, for
// editors. It reads the Go types of the format and their comments. `go generate` runs it in the
// directory fixtures/format.
package main

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/invopop/jsonschema"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/hack/generate/internal/schema"
)

// The files with the schemas, relative to the directory fixtures/format.
const (
	fixturesFile = "../schema.json"
	tablesFile   = "../../suites/policy/schema.json"
)

func main() {
	schema.Write("fixtures-schema", fixturesFile, func() ([]byte, error) { return generate(false) })
	schema.Write("fixtures-schema", tablesFile, func() ([]byte, error) { return generate(true) })
}

// generate returns the schema of fixture files, or, if tables is true, the schema of users'
// tables. It reads the comments of package format in the working directory.
func generate(tables bool) ([]byte, error) {
	r := &jsonschema.Reflector{Anonymous: true, ExpandedStruct: true, Mapper: customSchema}
	if err := r.AddGoComments("github.com/gatehouse-dev/gatehouse/fixtures/format", "./",
		jsonschema.WithFullComment()); err != nil {
		return nil, fmt.Errorf("read the comments of package format: %w", err)
	}
	document := r.ReflectFromType(reflect.TypeFor[format.File]())
	// The schema of Calls is written by hand and refers to Call, so add Call.
	call := (&jsonschema.Reflector{Anonymous: true, Mapper: customSchema, CommentMap: r.CommentMap}).ReflectFromType(
		reflect.TypeFor[format.Call]())
	document.Definitions["Call"] = call.Definitions["Call"]

	document.Title = "Gatehouse fixture"
	allowReferences(document)
	for _, definition := range document.Definitions {
		allowReferences(definition)
	}
	document.Definitions["reference"] = &jsonschema.Schema{
		Type:        "string",
		Pattern:     `^\$\{[^}]+\}$`,
		Description: "A reference to a variable, which is replaced by its value: from the set of the case, or known when the case runs.",
	}
	if tables {
		addShortForms(document)
		describeTables(document)
	}
	return schema.Encode(document)
}

// customSchema returns the schemas of types whose YAML form differs from their Go type, or nil.
func customSchema(t reflect.Type) *jsonschema.Schema {
	switch t {
	case reflect.TypeFor[format.Object]():
		return &jsonschema.Schema{Type: "object"}
	case reflect.TypeFor[format.AuditValues]():
		return &jsonschema.Schema{AnyOf: []*jsonschema.Schema{
			{Type: "string"},
			{Type: "array", Items: &jsonschema.Schema{Type: "string"}},
			{Type: "null"},
		}}
	case reflect.TypeFor[format.Calls]():
		call := []*jsonschema.Schema{{Type: "string"}, {Ref: "#/$defs/Call"}}
		group := &jsonschema.Schema{
			Type:        "array",
			Description: "Calls that may happen in any order.",
			Items:       &jsonschema.Schema{AnyOf: call},
		}
		return &jsonschema.Schema{
			Type:  "array",
			Items: &jsonschema.Schema{AnyOf: append(slices.Clone(call), group)},
		}
	}
	return schema.Words(t)
}

// noReference are the fields that cannot be a ${name} reference, because the loader reads them
// before it replaces references.
var noReference = []string{"cases", "set"}

// allowReferences allows a ${name} reference in place of every value in a schema, except strings,
// which allow it anyway.
func allowReferences(s *jsonschema.Schema) {
	if s.Properties != nil {
		for pair := s.Properties.Oldest(); pair != nil; pair = pair.Next() {
			allowReferences(pair.Value)
			if !slices.Contains(noReference, pair.Key) {
				pair.Value = orReference(pair.Value)
			}
		}
	}
	if s.Items != nil {
		allowReferences(s.Items)
		s.Items = orReference(s.Items)
	}
	if s.AdditionalProperties != nil && s.AdditionalProperties != jsonschema.FalseSchema &&
		s.AdditionalProperties != jsonschema.TrueSchema {
		allowReferences(s.AdditionalProperties)
		s.AdditionalProperties = orReference(s.AdditionalProperties)
	}
	for _, alternative := range s.AnyOf {
		allowReferences(alternative)
	}
}

func orReference(s *jsonschema.Schema) *jsonschema.Schema {
	value := *s
	value.Description = ""
	if (s.Type == "string" && s.Enum == nil) || reflect.DeepEqual(value, jsonschema.Schema{}) {
		return s
	}
	reference := &jsonschema.Schema{Ref: "#/$defs/reference"}
	if s.AnyOf != nil {
		out := *s
		out.AnyOf = append(slices.Clone(s.AnyOf), reference)
		return &out
	}
	return &jsonschema.Schema{Description: s.Description, AnyOf: []*jsonschema.Schema{&value, reference}}
}
