package edit

import (
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
)

// Schema is the schema of an object or of a field.
type Schema = apiextensionsv1.JSONSchemaProps

// IsMap reports whether a schema is that of an object with any keys, whose values have one type.
func IsMap(schema *Schema) bool {
	return schema.AdditionalProperties != nil && schema.AdditionalProperties.Schema != nil
}

// SchemaAt returns the schema of a field, or an empty schema.
func SchemaAt(schema *Schema, path Path) *Schema {
	for _, name := range path {
		if schema.Type == "array" {
			schema = Items(schema)
		} else {
			schema = Property(schema, name)
		}
	}
	return schema
}

// Property returns the schema of a field of an object, or an empty schema.
func Property(s *Schema, name string) *Schema {
	if IsMap(s) {
		return s.AdditionalProperties.Schema
	}
	return new(s.Properties[name])
}

// Items returns the schema of the items of a list, or an empty schema.
func Items(s *Schema) *Schema {
	if s.Items == nil || s.Items.Schema == nil {
		return &Schema{}
	}
	return s.Items.Schema
}

// IsUntyped reports whether a schema allows any value.
func IsUntyped(schema *Schema) bool {
	return schema.Type == "" && !schema.XIntOrString && len(schema.OneOf) == 0
}

// Allows reports whether an object with a schema can have a field.
func Allows(schema *Schema, name string) bool {
	_, isDeclared := schema.Properties[name]
	return isDeclared || IsMap(schema) || IsUntyped(schema) ||
		(schema.XPreserveUnknownFields != nil && *schema.XPreserveUnknownFields)
}

// HasField reports whether an object with a schema can have a field at a path.
func HasField(schema *Schema, path Path) bool {
	for i, name := range path {
		if !IsIndex(name) && !Allows(SchemaAt(schema, path[:i]), name) {
			return false
		}
	}
	return true
}
