// Package sample makes objects with which webhooks are tested: [Builtin] returns one object of each
// common built-in kind, [Forms] returns other forms of it, and [Custom] makes an object that fits
// the schema of a custom resource.
package sample

import (
	"slices"
	"strings"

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
		panic("sample: builtin.yaml: " + err.Error()) // a test reads the file
	}
	var entries []map[string]any
	if err := json.Unmarshal(encoded, &entries); err != nil {
		panic("sample: builtin.yaml: " + err.Error())
	}
	var objects []*unstructured.Unstructured
	for _, entry := range entries {
		objects = append(objects, &unstructured.Unstructured{Object: entry})
	}
	return objects
})

// AddServiceAccount adds what the admission plugin ServiceAccount adds to pods: the name of the service account, and a
// volume with its token for each container. Some API servers for tests run without the plugin. If the pod wants no
// token, AddServiceAccount removes the volume instead: the pod may be a variation of one that has it.
func AddServiceAccount(pod *unstructured.Unstructured) {
	const volume, path = tokenVolume + "x7k2p", "/var/run/secrets/kubernetes.io/serviceaccount"
	spec, _ := pod.Object["spec"].(map[string]any)
	if spec == nil {
		return
	}
	if spec["serviceAccountName"] == nil {
		spec["serviceAccountName"] = "default"
	}
	if spec["automountServiceAccountToken"] == false {
		removeNamed(spec, "volumes", tokenVolume)
		for _, field := range []string{"initContainers", "containers"} {
			containers, _ := spec[field].([]any)
			for _, c := range containers {
				if container, _ := c.(map[string]any); container != nil {
					removeNamed(container, "volumeMounts", tokenVolume)
				}
			}
		}
		return
	}
	isUsed := false
	for _, field := range []string{"initContainers", "containers"} {
		containers, _ := spec[field].([]any)
		for _, c := range containers {
			container, _ := c.(map[string]any)
			mounts, _ := container["volumeMounts"].([]any)
			hasMount := slices.ContainsFunc(mounts, func(m any) bool {
				mount, _ := m.(map[string]any)
				return mount["mountPath"] == path
			})
			if container != nil && !hasMount {
				container["volumeMounts"] = append(mounts,
					map[string]any{"name": volume, "mountPath": path, "readOnly": true})
				isUsed = true
			}
		}
	}
	if isUsed {
		volumes, _ := spec["volumes"].([]any)
		spec["volumes"] = append(volumes, map[string]any{"name": volume, "projected": map[string]any{"sources": []any{
			map[string]any{"serviceAccountToken": map[string]any{"expirationSeconds": int64(3607), "path": "token"}},
			map[string]any{"configMap": map[string]any{"name": "kube-root-ca.crt",
				"items": []any{map[string]any{"key": "ca.crt", "path": "ca.crt"}}}},
		}}})
	}
}

// tokenVolume is the beginning of the name of the volume with the token of a service account.
const tokenVolume = "kube-api-access-"

// removeNamed removes the items whose name begins with prefix from a list, and the list if it is empty then.
func removeNamed(parent map[string]any, list, prefix string) {
	items, _ := parent[list].([]any)
	items = slices.DeleteFunc(items, func(item any) bool {
		fields, _ := item.(map[string]any)
		name, _ := fields["name"].(string)
		return strings.HasPrefix(name, prefix)
	})
	if parent[list] = items; len(items) == 0 {
		delete(parent, list)
	}
}
