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
