// Package generate makes the objects with which admission is tested, and edits of them.
//
// [Builtin] returns an object of each common built-in kind, and [Custom] makes one from the schema
// of a custom resource. [Variations] returns edits of an object. [Additions] returns values for the
// fields that the object lacks, in batches: groups that can be set in one request. All results are
// deterministic. To try a new kind of input, add it to values.yaml.
package generate

import (
	_ "embed"
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/yaml"
)

//go:embed builtin.yaml
var builtinYAML []byte

// Builtin returns copies of the objects in builtin.yaml. The objects have no names.
func Builtin() []*unstructured.Unstructured {
	var copies []*unstructured.Unstructured
	for _, object := range builtins() {
		copies = append(copies, object.DeepCopy())
	}
	return copies
}

var builtins = sync.OnceValue(func() []*unstructured.Unstructured {
	encoded, err := yaml.YAMLToJSONStrict(builtinYAML)
	if err != nil {
		panic("generate: builtin.yaml: " + err.Error()) // a test reads the file
	}
	var entries []map[string]any
	if err := json.Unmarshal(encoded, &entries); err != nil {
		panic("generate: builtin.yaml: " + err.Error())
	}
	var objects []*unstructured.Unstructured
	for _, entry := range entries {
		objects = append(objects, &unstructured.Unstructured{Object: entry})
	}
	return objects
})
