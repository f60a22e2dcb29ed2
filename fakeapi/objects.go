package fakeapi

import (
	"errors"
	"fmt"
	"reflect"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

// initialObject is one of Options.Objects.
type initialObject struct {
	manifest.Object
	// status is empty if the user has set none.
	status map[string]any
}

// convertObjects converts Options.Objects. types may be nil.
func convertObjects(objects []runtime.Object, types *runtime.Scheme) ([]initialObject, error) {
	converted := make([]initialObject, len(objects))
	for i, object := range objects {
		content, err := toUnstructured(object, types)
		if err != nil {
			return nil, fmt.Errorf("options: Objects[%d]: %w", i, err)
		}
		converted[i] = initialObject{
			Object: manifest.Object{Unstructured: content, Position: manifest.Position{File: "Objects", Line: i}},
			status: statusOf(object, content),
		}
	}
	return converted, nil
}

func toUnstructured(object runtime.Object, types *runtime.Scheme) (*unstructured.Unstructured, error) {
	if object == nil {
		return nil, errors.New("the object is nil")
	}
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(object)
	if err != nil {
		return nil, fmt.Errorf("encode a %T: %w", object, err)
	}
	converted := &unstructured.Unstructured{Object: content}
	if converted.GetKind() != "" && converted.GetAPIVersion() != "" {
		return converted, nil
	}
	kind, ok := kindOf(object, types)
	if !ok {
		return nil, fmt.Errorf("the kind of a %T is unknown: set its apiVersion and kind, or add its type to "+
			"Options.Scheme", object)
	}
	converted.SetGroupVersionKind(kind)
	return converted, nil
}

// kindOf returns the kind of a Go type. types may be nil.
func kindOf(object runtime.Object, types *runtime.Scheme) (_ schema.GroupVersionKind, ok bool) {
	if _, ok := object.(*apiextensionsv1.CustomResourceDefinition); ok { // it is not in the scheme of client-go
		return apiextensionsv1.SchemeGroupVersion.WithKind("CustomResourceDefinition"), true
	}
	for _, known := range []*runtime.Scheme{types, scheme.Scheme} {
		if known == nil {
			continue
		}
		if kinds, _, err := known.ObjectKinds(object); err == nil {
			return kinds[0], true
		}
	}
	return schema.GroupVersionKind{}, false
}

// statusOf returns the status that the user has set in an object, whose encoding is content.
func statusOf(object runtime.Object, content *unstructured.Unstructured) map[string]any {
	status, _ := content.Object["status"].(map[string]any)
	if content.GroupVersionKind().GroupKind() == apiextensionsv1.Kind("CustomResourceDefinition") {
		// The server derives the other fields, and generated CRDs often have invalid blanks in them.
		if versions, _ := status["storedVersions"].([]any); len(versions) > 0 {
			return map[string]any{"storedVersions": versions}
		}
		return nil
	}
	if _, isUnstructured := object.(runtime.Unstructured); isUnstructured {
		return status
	}
	// A struct always has a status. Its zero value may be invalid, and must not replace the server's.
	zero := reflect.New(reflect.TypeOf(object).Elem()).Interface()
	blank, _ := runtime.DefaultUnstructuredConverter.ToUnstructured(zero) // it has encoded this type before
	if reflect.DeepEqual(blank["status"], status) {
		return nil
	}
	return status
}
