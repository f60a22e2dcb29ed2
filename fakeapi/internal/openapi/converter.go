package openapi

import (
	"fmt"
	"maps"
	"sync"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/controller/openapi/builder"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"k8s.io/kube-openapi/pkg/validation/spec"
)

// TypeConverter returns the converter for the kinds in the OpenAPI document of a group version, or
// nil if there is no document. The converter returns an error for other kinds. Kinds of
// subresources, such as Scale, are in the document of their parent, not in that of their own group
// version.
func TypeConverter(gv schema.GroupVersion) (managedfields.TypeConverter, error) {
	convert, ok := recordedConverters()[DocumentName(gv)]
	if !ok {
		return nil, nil
	}
	return convert()
}

// recordedConverters returns a function for each recorded document that creates its converter once.
var recordedConverters = sync.OnceValue(func() map[string]func() (managedfields.TypeConverter, error) {
	all := map[string]func() (managedfields.TypeConverter, error){}
	for name, components := range recordedComponents() {
		all[name] = sync.OnceValues(func() (managedfields.TypeConverter, error) {
			encoded, err := components()
			if err != nil {
				return nil, err
			}
			schemas := make(map[string]*spec.Schema, len(encoded))
			for schemaName, data := range encoded {
				var s spec.Schema
				if err := s.UnmarshalJSON(data); err != nil {
					return nil, fmt.Errorf("OpenAPI document %s: schema %s: %w", name, schemaName, err)
				}
				schemas[schemaName] = &s
			}
			converter, err := managedfields.NewTypeConverter(schemas, false)
			if err != nil {
				return nil, fmt.Errorf("OpenAPI document %s: %w", name, err)
			}
			return converter, nil
		})
	}
	return all
})

// CustomTypeConverter returns the converter for all versions of a CustomResourceDefinition.
func CustomTypeConverter(crd *apiextensionsv1.CustomResourceDefinition) managedfields.TypeConverter {
	models := map[string]*spec.Schema{}
	for _, version := range crd.Spec.Versions {
		document, err := builder.BuildOpenAPIV3(crd, version.Name, builder.Options{})
		if err != nil {
			return managedfields.NewDeducedTypeConverter()
		}
		maps.Copy(models, document.Components.Schemas)
	}
	converter, err := managedfields.NewTypeConverter(models, crd.Spec.PreserveUnknownFields)
	if err != nil {
		return managedfields.NewDeducedTypeConverter()
	}
	return converter
}
