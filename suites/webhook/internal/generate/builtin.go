// Package generate makes the objects with which admission is tested, and edits of them.
//
// [Builtin] returns an object of each common built-in kind, and [Custom] makes one from the schema of
// a custom resource. [Variations] returns edits of an object. [Diff] compares two objects. All
// results are deterministic. To try a new kind of input, add it to values.yaml.
package generate

import (
	_ "embed"
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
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

const tokenVolume = "kube-api-access-x7k2p"

// WithToken returns a pod with what the admission plugin ServiceAccount adds in a cluster: the name
// of the service account, and a volume with its token for each container. API servers for tests run
// without the plugin.
func WithToken(pod Object) Object {
	const path = "/var/run/secrets/kubernetes.io/serviceaccount"
	spec, _ := pod["spec"].(Object)
	var edits edit.Edits
	if spec["serviceAccountName"] == nil {
		edits = append(edits, edit.Edit{Op: edit.Set, Path: edit.Path{"spec", "serviceAccountName"}, Value: "default"})
	}
	has := func(list any, field, value string) bool {
		items, _ := list.([]any)
		return slices.ContainsFunc(items, func(item any) bool { return edit.Path{field}.Get(item) == value })
	}
	if spec["automountServiceAccountToken"] == false {
		return edits.Apply(pod)
	}
	for _, field := range []string{"initContainers", "containers"} {
		containers, _ := spec[field].([]any)
		for i, container := range containers {
			if !has(edit.Path{"volumeMounts"}.Get(container), "mountPath", path) {
				edits = append(edits, edit.Edit{Op: edit.Append, Path: edit.Path{"spec", field, edit.Index(i), "volumeMounts"},
					Value: Object{"name": tokenVolume, "mountPath": path, "readOnly": true}})
			}
		}
	}
	if !has(spec["volumes"], "name", tokenVolume) {
		token := Object{"serviceAccountToken": Object{"expirationSeconds": int64(3607), "path": "token"}}
		edits = append(edits, edit.Edit{Op: edit.Append, Path: edit.Path{"spec", "volumes"},
			Value: Object{"name": tokenVolume, "projected": Object{"sources": []any{token}}}})
	}
	return edits.Apply(pod)
}

// WithoutToken returns an object without the volume of WithToken and its mounts.
func WithoutToken(object Object) Object {
	for _, path := range slices.Backward(edit.Leaves(object)) {
		item := path[:len(path)-1]
		isItem := len(item) > 0 && edit.IsIndex(item[len(item)-1])
		if !isItem || path[len(item)] != "name" || path.Get(object) != tokenVolume {
			continue
		}
		object = edit.Without(object, item...)
		if list := item[:len(item)-1]; edit.IsZero(list.Get(object)) {
			object = edit.Without(object, list...)
		}
	}
	return object
}
