package faulty

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"

	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/exchange"
)

// mutatingFaults returns webhooks with a fault in their patches.
func mutatingFaults() []Webhook {
	return []Webhook{
		{Rule: "contract.mutating.patch-with-type", Name: "sends a patch without its type",
			Handler: handlerWithChange(func(_ *request, response *admissionv1.AdmissionResponse) {
				response.PatchType = nil
			})},
		{Rule: "contract.mutating.patch-valid-json-patch", Name: "adds a field to a missing parent",
			Handler: handlerWithChange(func(q *request, response *admissionv1.AdmissionResponse) {
				if q.path == "/mutate" && q.object != nil && q.Kind.Kind == "Pod" {
					withPatch(response, []exchange.Operation{{Op: "add", Path: "/metadata/nowhere/a", Value: "b"}})
				}
			})},
		{Rule: "contract.mutating.patched-object-decodes", Name: "sets a number field to a string",
			Handler: handlerWithPatch(func(q *request) []exchange.Operation {
				return []exchange.Operation{{Op: "add", Path: "/spec/priority", Value: "high"}}
			})},
		{Rule: "contract.mutating.patched-object-decodes", Name: "sets a number field to a string, in updates",
			Manifests: []Edit{{"{operations: [CREATE, DELETE]", "{operations: [CREATE, UPDATE, DELETE]"}},
			Handler: handlerWithPatch(func(q *request) []exchange.Operation {
				if q.Operation != admissionv1.Update {
					return nil
				}
				return []exchange.Operation{{Op: "add", Path: "/spec/priority", Value: "high"}}
			})},
		{Rule: "contract.mutating.patched-object-decodes", Name: "changes containers of existing pods",
			Manifests: []Edit{{"{operations: [CREATE, DELETE]", "{operations: [CREATE, UPDATE, DELETE]"}}},
		{Rule: "contract.mutating.patched-object-decodes", Name: "changes the pods of existing Jobs",
			Manifests: []Edit{{"  - {operations: [CREATE, DELETE]", "  - {operations: [UPDATE], apiGroups: [batch], " +
				"apiVersions: [v1], resources: [jobs]}\n  - {operations: [CREATE, DELETE]"}},
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.Kind.Kind != "Job" || bytes.Contains(q.Object.Raw, []byte(`"priorityClassName"`)) {
					return correctResponse(q)
				}
				return withPatch(allow(), []exchange.Operation{
					{Op: "add", Path: "/spec/template/spec/priorityClassName", Value: "batch"}})
			})},
		{Rule: "contract.mutating.patched-object-decodes", Name: "makes containers run as root",
			Handler: handlerWithPatch(func(q *request) []exchange.Operation {
				if q.object.Spec.Containers[0].SecurityContext != nil {
					return nil
				}
				return []exchange.Operation{{Op: "add", Path: "/spec/containers/0/securityContext",
					Value: map[string]any{"runAsUser": 0}}}
			})},
		{Rule: "contract.mutating.container-resources", Name: "adds a container without resources",
			Handler: handlerWithPatch(func(q *request) []exchange.Operation {
				if strings.Contains(string(q.Object.Raw), "registry.example/agent") {
					return nil
				}
				return []exchange.Operation{{Op: "add", Path: "/spec/containers/-",
					Value: corev1.Container{Name: "agent", Image: "registry.example/agent:v1",
						TerminationMessagePolicy: corev1.TerminationMessageFallbackToLogsOnError}}}
			})},
		{Rule: "contract.mutating.patched-object-decodes", Name: "sets a label that it does not allow",
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				response := correctResponse(q)
				switch {
				case !response.Allowed || q.Kind.Kind != "Pod" || q.object == nil:
				case q.path == "/mutate" && q.object.Labels == nil:
					return withPatch(allow(), []exchange.Operation{{Op: "add", Path: "/metadata/labels",
						Value: map[string]string{appliedLabel: "yes", "app": "none"}}})
				case q.path == "/validate" && q.object.Labels["app"] == "none":
					return deny("the label app is none")
				}
				return response
			})},
		{Rule: "contract.mutating.patched-object-decodes", Name: "uses the name as a label",
			Handler: handlerWithPatch(func(q *request) []exchange.Operation {
				if q.Name == "" || q.object.Labels["test.example.com/name"] != "" {
					return nil
				}
				return []exchange.Operation{{Op: "add", Path: "/metadata/labels/test.example.com~1name", Value: q.Name}}
			})},
		{Rule: "contract.mutating.patched-object-decodes", Name: "sets an empty runtime class",
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.path == "/mutate" && q.Name == "forbidden" && q.Operation == admissionv1.Create {
					return withPatch(allow(), []exchange.Operation{{Op: "add", Path: "/spec/runtimeClassName", Value: ""}})
				}
				return correctResponse(q)
			})},
		{Rule: "contract.mutating.patched-object-decodes", Name: "uses the name of the user as a label",
			Handler: handlerWithPatch(func(q *request) []exchange.Operation {
				if q.object.Labels["test.example.com/user"] != "" {
					return nil
				}
				return []exchange.Operation{
					{Op: "add", Path: "/metadata/labels/test.example.com~1user", Value: q.UserInfo.Username}}
			})},
		{Rule: "contract.mutating.idempotent", Name: "adds an argument each time",
			Handler: handlerWithPatch(func(q *request) []exchange.Operation {
				args := append(q.object.Spec.Containers[0].Args, "--test")
				return []exchange.Operation{{Op: "add", Path: "/spec/containers/0/args", Value: args}}
			})},
		{Rule: "contract.mutating.idempotent", Name: "names a volume after the pod",
			Handler: handlerWithPatch(func(q *request) []exchange.Operation {
				name := fmt.Sprint("data-", len(q.object.Name))
				if bytes.Contains(q.Object.Raw, []byte(name)) {
					return nil
				}
				var pod corev1.Pod
				_ = json.Unmarshal(q.Object.Raw, &pod) // readReview has already decoded it
				return []exchange.Operation{{Op: "add", Path: "/spec/volumes",
					Value: append(pod.Spec.Volumes, corev1.Volume{Name: name})}}
			})},
		{Rule: "contract.mutating.idempotent-anyway",
			Name:      "adds an argument each time, with reinvocationPolicy Never",
			Manifests: []Edit{{"reinvocationPolicy: IfNeeded", "reinvocationPolicy: Never"}},
			Handler: handlerWithPatch(func(q *request) []exchange.Operation {
				args := append(q.object.Spec.Containers[0].Args, "--test")
				return []exchange.Operation{{Op: "add", Path: "/spec/containers/0/args", Value: args}}
			})},
		{Rule: "contract.mutating.idempotent",
			Name:      "adds a volume each time, with reinvocationPolicy Never",
			Manifests: []Edit{{"reinvocationPolicy: IfNeeded", "reinvocationPolicy: Never"}},
			Handler: handlerWithPatch(func(q *request) []exchange.Operation {
				var pod corev1.Pod
				_ = json.Unmarshal(q.Object.Raw, &pod) // readReview has already decoded it
				return []exchange.Operation{{Op: "add", Path: "/spec/volumes",
					Value: append(pod.Spec.Volumes, corev1.Volume{Name: "data"})}}
			})},
		{Rule: "contract.mutating.handles-previously-admitted", Name: "denies objects with its own label",
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.path == "/mutate" && q.object != nil && q.object.Labels[appliedLabel] != "" {
					return deny("the label is reserved")
				}
				return correctResponse(q)
			})},
		{Rule: "contract.mutating.handles-previously-admitted", Name: "panics for kubectl apply --server-side",
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.path == "/validate" && bytes.Contains(q.Options.Raw, []byte(`"fieldManager":"kubectl"`)) {
					return &admissionv1.AdmissionResponse{Result: &metav1.Status{Code: http.StatusInternalServerError,
						Message: "panic: assignment to entry in nil map [recovered]"}}
				}
				return correctResponse(q)
			})},
		{Rule: "contract.mutating.handles-previously-admitted", Name: "denies updates that add its label",
			Manifests: []Edit{
				{"{operations: [CREATE, DELETE]", "{operations: [CREATE, UPDATE, DELETE]"},
				{`{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [pods]}`,
					`{operations: [CREATE, UPDATE], apiGroups: [""], apiVersions: [v1], resources: [pods]}`},
			},
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.path == "/validate" && q.Operation == admissionv1.Update && q.object.Labels[appliedLabel] != "" &&
					!bytes.Contains(q.OldObject.Raw, []byte(appliedLabel)) {
					return deny("the label " + appliedLabel + " cannot change")
				}
				if q.path == "/mutate" && q.Operation == admissionv1.Update && q.object.Labels[appliedLabel] == "" {
					return withPatch(allow(), labelOperations(q.object, "yes"))
				}
				if q.path == "/mutate" && q.Operation == admissionv1.Update {
					return allow()
				}
				return correctResponse(q)
			})},
		{Rule: "contract.mutating.handles-previously-admitted", Name: "sets an immutable field only on CREATE",
			Manifests: []Edit{{`{operations: [CREATE, DELETE], apiGroups: [""], apiVersions: [v1], resources: [pods]}`,
				`{operations: [CREATE, DELETE], apiGroups: [""], apiVersions: [v1], resources: [pods, configmaps]}`}},
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.path == "/mutate" && q.Kind.Kind == "ConfigMap" && q.object != nil && q.Name == "welcome" &&
					!bytes.Contains(q.Object.Raw, []byte("immutable")) {
					return withPatch(allow(), []exchange.Operation{{Op: "add", Path: "/immutable", Value: true}})
				}
				return correctResponse(q)
			})},
		{Rule: "contract.mutating.handles-previously-admitted", Name: "moves a field, and denies objects with both fields",
			Manifests: []Edit{
				{"{openAPIV3Schema: &gadget {type: object, x-kubernetes-preserve-unknown-fields: true}}",
					"{openAPIV3Schema: &gadget {type: object, properties: {spec: {type: object, properties: {" +
						"mode: {type: string}, modes: {type: array, items: {type: string}}}}}}}"},
				{"{operations: [CREATE], apiGroups: [test.example.com], apiVersions: [v1], resources: [gadgets]}",
					"{operations: [CREATE, UPDATE], apiGroups: [test.example.com], apiVersions: [v1], resources: [gadgets]}"},
				{podRule, podRule + "\n  - {operations: [CREATE, UPDATE], apiGroups: [test.example.com], apiVersions: [v1], " +
					"resources: [gadgets]}"},
			},
			Admitted: []Edit{{"data: {color: green}", `data: {color: green}
---
apiVersion: test.example.com/v1
kind: Gadget
metadata: {name: small}
spec: {mode: fast}`}},
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				hasOld, hasNew := bytes.Contains(q.Object.Raw, []byte(`"mode":`)), bytes.Contains(q.Object.Raw, []byte(`"modes":`))
				switch {
				case q.Kind.Kind != "Gadget" || !hasOld || q.object.DeletionTimestamp != nil:
					return correctResponse(q)
				case hasNew:
					return deny("the fields mode and modes cannot both be set")
				}
				return withPatch(allow(), []exchange.Operation{
					{Op: "add", Path: "/spec/modes", Value: []string{}}, {Op: "move", From: "/spec/mode", Path: "/spec/modes/0"}})
			})},
		{Rule: "contract.mutating.deterministic", Name: "adds a counter to pods", Handler: countPods},
		{Rule: "contract.generate-name", Name: "copies a name that does not exist yet",
			Handler: handlerWithPatch(func(q *request) []exchange.Operation {
				name := q.object.Name[:min(len(q.object.Name), 63)]
				if name != "" && q.object.Labels["test.example.com/name"] == name {
					return nil
				}
				return []exchange.Operation{{Op: "add", Path: "/metadata/labels/test.example.com~1name", Value: name}}
			})},
		{Rule: "contract.mutating.patched-object-decodes", Name: "sets a field to null",
			Manifests: []Edit{gadgetPods, {"{openAPIV3Schema: &gadget {type: object, x-kubernetes-preserve-unknown-fields: true}}",
				"{openAPIV3Schema: &gadget {type: object, properties: {items: {type: array, items: {type: string}}}}}"}},
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if isMutatedGadget(q) && !bytes.Contains(q.Object.Raw, []byte(`"items"`)) {
					return withPatch(allow(), []exchange.Operation{{Op: "add", Path: "/items", Value: json.RawMessage("null")}})
				}
				return correctResponse(q)
			})},
		{Rule: "contract.mutating.tolerates-reordering", Name: "adds the number of labels",
			Handler: handlerWithPatch(func(q *request) []exchange.Operation {
				if q.object.Labels["test.example.com/count"] != "" {
					return nil
				}
				count := fmt.Sprint(len(q.object.Labels))
				return []exchange.Operation{{Op: "add", Path: "/metadata/labels/test.example.com~1count",
					Value: count}}
			})},
		{Rule: "contract.mutating.tolerates-reordering",
			Name: "denies its own output after another webhook has changed it",
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.path == "/mutate" && q.object != nil && q.object.Labels[appliedLabel] != "" &&
					q.object.Annotations["peer.gatehouse.example.com/touched"] != "" {
					return deny("another webhook has changed the object")
				}
				return correctResponse(q)
			})},
		{Rule: "contract.mutating.tolerates-reordering", Name: "expects that its init container is the first one",
			Handler: handlerWithPatch(func(q *request) []exchange.Operation {
				var pod corev1.Pod
				_ = json.Unmarshal(q.Object.Raw, &pod) // readReview has already decoded it
				if existing := pod.Spec.InitContainers; len(existing) == 0 || existing[0].Name != "prepare" {
					own := corev1.Container{Name: "prepare", Image: "registry.example/prepare:v1",
						Resources:                smallResources,
						TerminationMessagePolicy: corev1.TerminationMessageFallbackToLogsOnError}
					return []exchange.Operation{{Op: "add", Path: "/spec/initContainers",
						Value: append([]corev1.Container{own}, existing...)}}
				}
				return nil
			})},
		{Rule: "contract.mutating.complete-after-reinvocation", Name: "ignores pods with its own label",
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.path == "/mutate" && q.object != nil && q.object.Labels[appliedLabel] != "" {
					return allow()
				}
				return correctResponse(q)
			})},
		{Rule: "contract.mutating.no-patch-on-delete", Name: "patches deletions",
			Handler: handlerWithChange(func(q *request, response *admissionv1.AdmissionResponse) {
				if q.path == "/mutate" && q.object == nil {
					labels := map[string]string{"a": "b"}
					withPatch(response, []exchange.Operation{{Op: "add", Path: "/metadata/labels", Value: labels}})
				}
			})},
		{Rule: "contract.mutating.no-patch-when-denying", Name: "patches objects that it denies",
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.path == "/mutate" && q.object != nil && q.object.Labels[forbiddenLabel] != "" {
					return withPatch(deny("objects with the label "+forbiddenLabel+" are not allowed"),
						labelOperations(q.object, "yes"))
				}
				return correctResponse(q)
			})},
		{Rule: "contract.mutating.does-not-assume-final-state", Name: "denies only in the mutating webhook",
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.Kind.Kind == "Pod" && q.object != nil && q.object.Labels[forbiddenLabel] != "" {
					if q.path == "/mutate" {
						return deny("objects with the label " + forbiddenLabel + " are not allowed")
					}
					return allow()
				}
				return correctResponse(q)
			})},
		{Rule: "contract.registration.if-needed-where-required",
			Name:      "completes containers, with reinvocationPolicy Never",
			Manifests: []Edit{{"reinvocationPolicy: IfNeeded", "reinvocationPolicy: Never"}}},
		{Rule: "contract.registration.subresources", Name: "checks images, but not those of ephemeral containers",
			Rejected: latestImage,
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.path == "/validate" && bytes.Contains(q.Object.Raw, []byte(`:latest"`)) {
					return deny("images without a version are not allowed")
				}
				return correctResponse(q)
			})},
		{Rule: "contract.mutating.complete-after-reinvocation", Name: "replaces images, but not those of init containers",
			Manifests: []Edit{{"  - {operations: [CREATE, DELETE]", "  - {operations: [UPDATE], apiGroups: [\"\"], " +
				"apiVersions: [v1], resources: [pods/ephemeralcontainers]}\n  - {operations: [CREATE, DELETE]"}},
			Handler: replaceImages("containers")},
		{Rule: "contract.registration.if-needed-where-required", Name: "replaces images, but not those of ephemeral containers",
			Handler: replaceImages("containers", "initContainers")},
		{Rule: "contract.registration.subresources", Name: "requires a field only in new objects",
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.Operation == admissionv1.Create && q.Name == "welcome" && q.object.Data["color"] == nil {
					return deny("the color is missing")
				}
				return correctResponse(q)
			})},
		{Rule: "contract.registration.subresources", Name: "checks the value of a label only in new objects",
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				value, found := "", false
				if q.object != nil {
					value, found = q.object.Labels["test.example.com/welcome"]
				}
				if q.Operation == admissionv1.Create && found && value != "yes" {
					return deny("the value must be yes")
				}
				return correctResponse(q)
			})},
		{Rule: "contract.registration.subresources", Name: "checks only new objects",
			Manifests: []Edit{{"{operations: [CREATE, UPDATE, DELETE]", "{operations: [CREATE, DELETE]"}}},
		{Rule: "contract.registration.subresources", Name: "limits the replicas, but not those that a scale request sets",
			Manifests: []Edit{{"{operations: [UPDATE], apiGroups: [apps], apiVersions: [v1], resources: [deployments/scale]}",
				"{operations: [CREATE, UPDATE], apiGroups: [apps], apiVersions: [v1], resources: [deployments]}"}},
			Rejected: []Edit{{"# Objects that the correct webhook rejects.", `apiVersion: apps/v1
kind: Deployment
metadata: {name: large}
spec:
  replicas: 50
  selector: {matchLabels: {app: large}}
  template: {metadata: {labels: {app: large}}, spec: {containers: [{name: main, image: "registry.example/main:v1"}]}}
---`}},
			Admitted: []Edit{{"# Objects that the correct webhook admits.", `apiVersion: apps/v1
kind: Deployment
metadata: {name: medium}
spec:
  replicas: 5
  selector: {matchLabels: {app: medium}}
  template: {metadata: {labels: {app: medium}}, spec: {containers: [{name: main, image: "registry.example/main:v1"}]}}
---`}},
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.object != nil && q.object.Name == "large" && q.object.Spec.Replicas != 5 &&
					q.object.DeletionTimestamp == nil {
					return deny("replicas other than 5 are not allowed")
				}
				return correctResponse(q)
			})},
		{Rule: "contract.registration.subresources", Name: "allows no replicas, but not in scale requests",
			Manifests: []Edit{{"{operations: [UPDATE], apiGroups: [apps], apiVersions: [v1], resources: [deployments/scale]}",
				"{operations: [CREATE], apiGroups: [apps], apiVersions: [v1], resources: [deployments]}"}},
			Rejected: []Edit{{"# Objects that the correct webhook rejects.", `apiVersion: apps/v1
kind: Deployment
metadata: {name: paused}
spec:
  replicas: 5
  selector: {matchLabels: {app: paused}}
  template: {metadata: {labels: {app: paused}}, spec: {containers: [{name: main, image: "registry.example/main:v1"}]}}
---`}},
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.object != nil && q.object.Spec.Replicas > 0 && q.object.Name == "paused" {
					return deny("deployments with replicas are not allowed")
				}
				return correctResponse(q)
			})},
		{Rule: "contract.validating.no-patch", Name: "patches in the validating webhook",
			Handler: handlerWithChange(func(q *request, response *admissionv1.AdmissionResponse) {
				if q.path == "/validate" && q.Kind.Kind == "ConfigMap" && q.Operation == admissionv1.Update {
					withPatch(response, []exchange.Operation{{Op: "add", Path: "/data", Value: map[string]string{}}})
				}
			})},
	}
}

// podRule is the rule of the mutating webhook.
const podRule = `{operations: [CREATE, DELETE], apiGroups: [""], apiVersions: [v1], resources: [pods]}`

// gadgetPods lets the mutating webhook match gadgets too.
var gadgetPods = Edit{podRule,
	`{operations: [CREATE], apiGroups: ["", test.example.com], apiVersions: [v1], resources: [pods, gadgets]}`}

func isMutatedGadget(q *request) bool {
	return q.path == "/mutate" && q.Kind.Kind == "Gadget" && q.object != nil
}

// latestImage replaces the pod that must be rejected by one with another reason.
var latestImage = []Edit{{`kind: Pod
metadata: {name: forbidden, labels: {test.example.com/forbidden: "yes"}}
spec: {containers: [{name: main, image: "registry.example/main:v1"}]}`, `kind: Pod
metadata: {name: forbidden}
spec: {containers: [{name: main, image: "registry.example/main:latest"}]}`}}

// denyLatestImages returns a handler that denies the tag latest, but only in the first container and
// in ephemeral containers.
func denyLatestImages(e webhook.Environment) http.Handler {
	return handlerWith(func(q *request) *admissionv1.AdmissionResponse {
		isDebug := q.SubResource == "ephemeralcontainers" && bytes.Contains(q.Object.Raw, []byte(`:latest"`))
		if isDebug || q.path == "/validate" && q.object != nil && q.object.DeletionTimestamp == nil &&
			len(q.object.Spec.Containers) > 0 && strings.HasSuffix(q.object.Spec.Containers[0].Image, ":latest") {
			return deny("images without a version are not allowed")
		}
		return correctResponse(q)
	})(e)
}

// smallResources are those of added containers.
var smallResources = corev1.ResourceRequirements{Requests: corev1.ResourceList{"cpu": resource.MustParse("10m")}}

// handlerWithPatch returns a handler that adds operations to the patch of the correct webhook.
func handlerWithPatch(more func(*request) []exchange.Operation) func(webhook.Environment) http.Handler {
	return handlerWithChange(func(q *request, response *admissionv1.AdmissionResponse) {
		if q.path != "/mutate" || q.object == nil || len(q.object.Spec.Containers) == 0 {
			return
		}
		var operations []exchange.Operation
		if len(response.Patch) > 0 {
			operations, _ = exchange.Operations(response.Patch) // always valid, because withPatch made it
		}
		withPatch(response, append(operations, more(q)...))
	})
}

// replaceImages returns a handler that replaces the images in some fields of pods.
func replaceImages(fields ...string) func(webhook.Environment) http.Handler {
	return handlerWithPatch(func(q *request) []exchange.Operation {
		const mirror = "mirror.example/"
		var operations []exchange.Operation
		for _, field := range fields {
			containers := q.object.Spec.Containers
			if field == "initContainers" {
				containers = q.object.Spec.InitContainers
			}
			for i, container := range containers {
				if !strings.HasPrefix(container.Image, mirror) {
					operations = append(operations, exchange.Operation{Op: "replace",
						Path: fmt.Sprintf("/spec/%s/%d/image", field, i), Value: mirror + container.Image})
				}
			}
		}
		return operations
	})
}

// responseWithoutPatch returns the response of the correct webhook, but without a patch.
func responseWithoutPatch(q *request) *admissionv1.AdmissionResponse {
	if q.path == "/mutate" {
		return allow()
	}
	return correctResponse(q)
}

// countPods returns a handler that labels each pod with a different number.
func countPods(webhook.Environment) http.Handler {
	var mu sync.Mutex
	count := 0
	return newHandler(func(q *request) *admissionv1.AdmissionResponse {
		response := responseWithoutPatch(q)
		if q.path != "/mutate" || q.object == nil || q.object.Labels[appliedLabel] != "" || q.Kind.Kind != "Pod" {
			return response
		}
		mu.Lock()
		defer mu.Unlock()
		count++
		return withPatch(response, labelOperations(q.object, fmt.Sprint(count)))
	})
}
