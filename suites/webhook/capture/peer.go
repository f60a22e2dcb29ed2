package capture

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/kubernetes/scheme"
)

// This file changes objects as another webhook or a user might, the peer.

const (
	peerMark      = "peer.gatehouse.example.com/touched" // the key of a label and of an annotation
	peerFinalizer = "peer.gatehouse.example.com/finalizer"
	peerContainer = "gatehouse-sidecar"
	peerInit      = "gatehouse-init"
)

// WithPeerMarks returns a copy of an object with the label and the annotation of the peer.
func WithPeerMarks(object map[string]any) map[string]any {
	object = deepCopy(object)
	addPeerMarks(object)
	return object
}

func addPeerMarks(object map[string]any) {
	metadata := metadataOf(object)
	for _, field := range []string{"labels", "annotations"} {
		values, ok := metadata[field].(map[string]any)
		if !ok {
			values = map[string]any{}
			metadata[field] = values
		}
		values[peerMark] = "yes"
	}
}

// HasPeerMarks reports whether an object has the label and the annotation of the peer.
func HasPeerMarks(object map[string]any) bool {
	metadata, _ := object["metadata"].(map[string]any)
	for _, field := range []string{"labels", "annotations"} {
		values, _ := metadata[field].(map[string]any)
		if values[peerMark] != "yes" {
			return false
		}
	}
	return true
}

// CopiesPeerMarks reports whether an object has the marks of the peer in other places too, such as a
// template or an annotation with a copy of the object.
func CopiesPeerMarks(object map[string]any) bool {
	const originals = 2 // the label and the annotation
	return strings.Count(string(encodeJSON(object)), peerMark) > originals
}

// podItems are what the peer adds to the lists of a pod and of its first container.
var podItems = []struct {
	what        string
	inContainer bool
	list        string
	item        map[string]any
}{
	{"a volume", false, "volumes", map[string]any{"name": "gatehouse-peer", "emptyDir": map[string]any{}}},
	{"a toleration", false, "tolerations",
		map[string]any{"key": "peer.gatehouse.example.com/ready", "operator": "Exists"}},
	{"an image pull secret", false, "imagePullSecrets", map[string]any{"name": "gatehouse-peer"}},
	{"an environment variable", true, "env", map[string]any{"name": "GATEHOUSE_PEER", "value": "yes"}},
	{"a volume mount", true, "volumeMounts",
		map[string]any{"name": "gatehouse-peer", "mountPath": "/gatehouse-peer"}},
}

// addPeerFields adds what other webhooks and users add to objects: a label, an annotation, a finalizer,
// and items in the lists of a pod.
func addPeerFields(object map[string]any) {
	addPeerMarks(object)
	metadata := metadataOf(object)
	finalizers, _ := metadata["finalizers"].([]any)
	metadata["finalizers"] = append(finalizers, peerFinalizer)
	pod := podSpecOf(object)
	containers, _ := pod["containers"].([]any)
	if len(containers) == 0 || !isBuiltin(object) {
		return
	}
	for _, i := range podItems {
		parent := pod
		if i.inContainer {
			parent, _ = containers[0].(map[string]any)
		}
		list, _ := parent[i.list].([]any)
		parent[i.list] = append(list, i.item)
	}
	addPeerContainer(object)
	initContainers, _ := pod["initContainers"].([]any)
	sidecar := newPeerContainer(peerInit)
	sidecar["restartPolicy"] = "Always" // webhooks with an older version of the Kubernetes API do not know this field
	pod["initContainers"] = append(slices.Clone(initContainers), sidecar)
}

// isBuiltin reports whether an object is of a built-in kind. Other webhooks add no containers to custom resources.
func isBuiltin(object map[string]any) bool {
	return scheme.Scheme.Recognizes((&unstructured.Unstructured{Object: object}).GroupVersionKind())
}

// MissingPeerMetadata describes the metadata of addPeerFields that an object no longer has, such as
// "a finalizer".
func MissingPeerMetadata(object map[string]any) []string {
	var missing []string
	if !HasPeerMarks(object) {
		missing = append(missing, "a label or an annotation")
	}
	if !slices.Contains((&unstructured.Unstructured{Object: object}).GetFinalizers(), peerFinalizer) {
		missing = append(missing, "a finalizer")
	}
	return missing
}

// MissingPeerItems describes the items of addPeerFields that a pod no longer has, such as "a
// volume".
func MissingPeerItems(object map[string]any) []string {
	var missing []string
	pod := podSpecOf(object)
	containers, _ := pod["containers"].([]any)
	if len(containers) == 0 || !isBuiltin(object) {
		return nil
	}
	for _, i := range podItems {
		parents := []any{pod}
		if i.inContainer {
			parents = containers // the webhook may have added a container before the first one
		}
		if !slices.ContainsFunc(parents, func(parent any) bool {
			fields, _ := parent.(map[string]any)
			list, _ := fields[i.list].([]any)
			return slices.ContainsFunc(list, func(item any) bool { return equality.Semantic.DeepEqual(item, any(i.item)) })
		}) {
			missing = append(missing, i.what)
		}
	}
	if PeerContainer(object) == nil {
		missing = append(missing, "a container")
	}
	if sidecar := findContainer(pod["initContainers"], peerInit); sidecar == nil {
		missing = append(missing, "an init container")
	} else if sidecar["restartPolicy"] == nil {
		missing = append(missing, "the restartPolicy of an init container")
	}
	return missing
}

// addPeerContainer adds a container to a pod or a pod template, as sidecar injectors do.
func addPeerContainer(object map[string]any) {
	pod := podSpecOf(object)
	list, ok := pod["containers"].([]any)
	if !ok {
		return
	}
	pod["containers"] = append(slices.Clone(list), newPeerContainer(peerContainer))
}

func newPeerContainer(name string) map[string]any {
	return map[string]any{
		"name": name, "image": "registry.example/gatehouse/sidecar:v1",
		"imagePullPolicy":        "IfNotPresent",
		"terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File",
		"resources": map[string]any{},
		"securityContext": map[string]any{
			"allowPrivilegeEscalation": false, "runAsNonRoot": true,
			"capabilities": map[string]any{"drop": []any{"ALL"}},
		},
	}
}

// PeerContainer returns the container of the peer in an object, or nil.
func PeerContainer(object map[string]any) map[string]any {
	return findContainer(podSpecOf(object)["containers"], peerContainer)
}

// InitImage returns the image of the init container that SameInitImage adds.
func InitImage(object map[string]any) any {
	return findContainer(podSpecOf(object)["initContainers"], peerContainer)["image"]
}

func findContainer(list any, name string) map[string]any {
	containers, _ := list.([]any)
	for _, c := range containers {
		if container, ok := c.(map[string]any); ok && container["name"] == name {
			return container
		}
	}
	return nil
}

// userValue is the value of environment variables that a user has set.
const userValue = "set by the user"

// variable identifies an environment variable in a pod.
type variable struct{ container, name string }

// variablesOf returns the values of the environment variables in a pod. A variable has several values if
// it is there several times.
func variablesOf(object map[string]any) map[variable][]any {
	values := map[variable][]any{}
	containers, _ := podSpecOf(object)["containers"].([]any)
	for _, c := range containers {
		container, _ := c.(map[string]any)
		env, _ := container["env"].([]any)
		for _, e := range env {
			entry, _ := e.(map[string]any)
			v := variable{fmt.Sprint(container["name"]), fmt.Sprint(entry["name"])}
			values[v] = append(values[v], entry["value"])
		}
	}
	return values
}

// setAddedVariable sets one of the variables that patched has and object does not have. It returns false
// if there is none.
func setAddedVariable(object, patched map[string]any) bool {
	before := variablesOf(object)
	containers, _ := podSpecOf(object)["containers"].([]any)
	for _, c := range containers {
		container, _ := c.(map[string]any)
		name, _ := container["name"].(string)
		for _, entry := range itemsOf(findContainer(podSpecOf(patched)["containers"], name)["env"]) {
			if v := (variable{name, fmt.Sprint(entry["name"])}); before[v] == nil && entry["value"] != nil {
				env, _ := container["env"].([]any)
				container["env"] = append(env, map[string]any{"name": v.name, "value": userValue})
				return true
			}
		}
	}
	return false
}

// ReplacedVariable returns the name of the variable of setAddedVariable if a patch removes the user's
// value from it, or adds another variable with this name. Otherwise it returns "".
func ReplacedVariable(object, patched map[string]any) string {
	after := variablesOf(patched)
	for v, values := range variablesOf(object) {
		if values[0] == userValue && (len(after[v]) != 1 || !strings.Contains(fmt.Sprint(after[v][0]), userValue)) {
			return v.name
		}
	}
	return ""
}
