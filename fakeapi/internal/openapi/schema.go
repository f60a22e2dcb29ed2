package openapi

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/cel/openapi/resolver"
	"k8s.io/kube-openapi/pkg/validation/spec"
)

// Schema returns the schema of a built-in kind, with the schemas that it refers to. If there is no
// schema, the error is resolver.ErrSchemaNotFound. Callers must not change the schema.
func Schema(kind schema.GroupVersionKind) (*spec.Schema, error) {
	components, ok := recordedComponents()[DocumentName(kind.GroupVersion())]
	if !ok {
		return nil, notFound(kind)
	}
	schemas, err := components()
	if err != nil {
		return nil, err
	}
	return schemas.resolve(kind)
}

// Schema returns the schema of a served version of the custom resource, like the function Schema.
func (c *Custom) Schema(version string) (*spec.Schema, error) {
	kind := schema.GroupVersionKind{
		Group: c.crd.Spec.Group, Version: version, Kind: c.crd.Status.AcceptedNames.Kind,
	}
	build, ok := c.v3[version]
	if !ok {
		return nil, notFound(kind)
	}
	document, err := build()
	if err != nil {
		return nil, err
	}
	for name, s := range document.Components.Schemas {
		if !isOf(s, kind) {
			continue
		}
		return resolver.PopulateRefs(func(ref string) (*spec.Schema, bool) {
			found, ok := document.Components.Schemas[strings.TrimPrefix(ref, refPrefix)]
			return found, ok
		}, name)
	}
	return nil, notFound(kind)
}

const refPrefix = "#/components/schemas/"

// DocumentName returns the name of the OpenAPI 3.0 document of a group version.
func DocumentName(gv schema.GroupVersion) string {
	if gv.Group == "" {
		return "api/" + gv.Version
	}
	return "apis/" + gv.String()
}

// components are the encoded schemas of a document by name.
type components map[string]json.RawMessage

// recordedComponents returns a function for each recorded document that reads its schemas once.
var recordedComponents = sync.OnceValue(func() map[string]func() (components, error) {
	documents, err := V3()
	if err != nil {
		return nil // other callers of V3 return the error
	}
	all := map[string]func() (components, error){}
	for name, document := range documents {
		all[name] = sync.OnceValues(func() (components, error) {
			data, err := document.JSON()
			if err != nil {
				return nil, err
			}
			var parsed struct {
				Components struct {
					Schemas components `json:"schemas"`
				} `json:"components"`
			}
			if err := json.Unmarshal(data, &parsed); err != nil {
				return nil, fmt.Errorf("OpenAPI document %s: %w", name, err)
			}
			return parsed.Components.Schemas, nil
		})
	}
	return all
})

func (c components) resolve(kind schema.GroupVersionKind) (*spec.Schema, error) {
	for name := range c {
		// The name ends with the kind. Skip the others, because decoding is slow.
		if !strings.HasSuffix(name, "."+kind.Kind) {
			continue
		}
		if s, ok := c.schema(name); ok && isOf(s, kind) {
			return resolver.PopulateRefs(c.schema, name)
		}
	}
	return nil, notFound(kind)
}

// schema decodes a schema. ref is its name, or a reference to it.
func (c components) schema(ref string) (*spec.Schema, bool) {
	data, ok := c[strings.TrimPrefix(ref, refPrefix)]
	if !ok {
		return nil, false
	}
	var s spec.Schema
	if err := s.UnmarshalJSON(data); err != nil {
		return nil, false
	}
	return &s, true
}

// isOf reports whether a schema describes a kind, according to its extension
// x-kubernetes-group-version-kind.
func isOf(s *spec.Schema, kind schema.GroupVersionKind) bool {
	var kinds []schema.GroupVersionKind
	if err := s.Extensions.GetObject("x-kubernetes-group-version-kind", &kinds); err != nil {
		return false
	}
	return slices.Contains(kinds, kind)
}

func notFound(kind schema.GroupVersionKind) error {
	return fmt.Errorf("%s: %w", kind, resolver.ErrSchemaNotFound)
}
