// Package defaults sets the default values of objects, as an API server does before admission and
// again after each patch of a mutating webhook.
package defaults

import (
	"maps"
	"sync"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	structuralschema "k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/defaulting"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/crdrules"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/registry"
)

// Defaulter sets default values. It is safe for concurrent use. The zero value knows only the
// built-in kinds.
type Defaulter struct {
	schemas map[schema.GroupVersionKind]func() (*structuralschema.Structural, error)
}

// New returns a Defaulter for the built-in kinds and for those of the definitions.
func New(definitions []*apiextensionsv1.CustomResourceDefinition) Defaulter {
	d := Defaulter{schemas: map[schema.GroupVersionKind]func() (*structuralschema.Structural, error){}}
	for _, crd := range definitions {
		for _, version := range crd.Spec.Versions {
			if version.Schema == nil || version.Schema.OpenAPIV3Schema == nil {
				continue
			}
			kind := schema.GroupVersionKind{Group: crd.Spec.Group, Version: version.Name, Kind: crd.Spec.Names.Kind}
			d.schemas[kind] = sync.OnceValues(func() (*structuralschema.Structural, error) {
				return crdrules.Structural(version.Schema.OpenAPIV3Schema)
			})
		}
	}
	return d
}

// Default adds default values to a decoded JSON object. It keeps unknown fields and does not change
// the metadata. It does nothing if the kind is unknown or the object cannot be decoded.
func (d Defaulter) Default(object map[string]any) {
	kind := (&unstructured.Unstructured{Object: object}).GroupVersionKind()
	if load, isCustom := d.schemas[kind]; isCustom {
		if structural, err := load(); err == nil {
			defaulting.Default(object, structural)
		}
		return
	}
	content := maps.Clone(object)
	delete(content, "metadata")
	typed, err := registry.Scheme().New(kind)
	if err != nil || runtime.DefaultUnstructuredConverter.FromUnstructured(content, typed) != nil {
		return
	}
	registry.Scheme().Default(typed)
	if complete, err := runtime.DefaultUnstructuredConverter.ToUnstructured(typed); err == nil {
		delete(complete, "metadata")
		merge(object, complete)
	}
}

// merge copies missing fields from complete to value. It also copies strings, because they may have
// a default for "" or a canonical form, such as 500m for the quantity 0.5.
func merge(value, complete any) {
	switch value := value.(type) {
	case map[string]any:
		fields, _ := complete.(map[string]any)
		for name, field := range fields {
			if _, isString := field.(string); isString || field != nil && value[name] == nil {
				value[name] = field
			} else {
				merge(value[name], field)
			}
		}
	case []any:
		if items, _ := complete.([]any); len(items) == len(value) {
			for i, item := range items {
				merge(value[i], item)
			}
		}
	}
}
