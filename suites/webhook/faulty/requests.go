package faulty

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/exchange"
)

// requestFaults returns webhooks that cannot handle some of the requests that their rules match.
func requestFaults() []Webhook {
	return []Webhook{
		{Rule: "contract.requests.create", Name: "reads oldObject on CREATE",
			Handler: handlerThatPanics(func(q *request) bool {
				return q.Operation == admissionv1.Create && q.Resource.Resource == "secrets" &&
					len(q.OldObject.Raw) == 0 && q.Name != "" && !isDryRun(q)
			})},
		{Rule: "contract.requests.create", Name: "recovers from a panic on CREATE",
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.Operation == admissionv1.Create && q.Resource.Resource == "secrets" && !isDryRun(q) {
					return &admissionv1.AdmissionResponse{Result: &metav1.Status{Code: http.StatusInternalServerError,
						Message: "panic: runtime error: invalid memory address or nil pointer dereference [recovered]"}}
				}
				return correctResponse(q)
			})},
		{Rule: "contract.requests.clean-up", Name: "validates objects that are being deleted",
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.object != nil && q.object.Labels[forbiddenLabel] != "" {
					return deny("objects with the label " + forbiddenLabel + " are not allowed")
				}
				return correctResponse(q)
			})},
		{Rule: "contract.requests.clean-up", Name: "does not let go of its own finalizer",
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				const finalizer = "test.example.com/clean-up"
				if q.Operation == admissionv1.Update && bytes.Contains(q.OldObject.Raw, []byte(`["`+finalizer)) &&
					q.object.DeletionTimestamp != nil && !slices.Contains(q.object.Finalizers, finalizer) {
					return deny("the finalizer must stay")
				}
				return correctResponse(q)
			})},
		{Rule: "contract.requests.clean-up", Name: "adds its finalizer to objects that are being deleted",
			Manifests: []Edit{{"{operations: [CREATE, DELETE]", "{operations: [CREATE, UPDATE, DELETE]"}},
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				switch {
				case q.path != "/mutate" || q.Operation != admissionv1.Update:
					return correctResponse(q)
				case q.object.DeletionTimestamp == nil:
					return allow()
				}
				return withPatch(allow(), []exchange.Operation{
					{Op: "add", Path: "/metadata/finalizers", Value: []string{"example.com/cleanup"}}})
			})},
		{Rule: "contract.requests.clean-up", Name: "denies all updates of objects in use",
			Manifests: []Edit{
				{"schema: {openAPIV3Schema: &gadget", "subresources: {status: {}}, schema: {openAPIV3Schema: &gadget"},
				{"{openAPIV3Schema: &gadget {type: object, x-kubernetes-preserve-unknown-fields: true}}",
					"{openAPIV3Schema: &gadget {type: object, properties: {status: {type: object, properties: {user: {type: string}}}}}}"},
				{"{operations: [CREATE], apiGroups: [test.example.com], apiVersions: [v1], resources: [gadgets]}",
					"{operations: [CREATE, UPDATE], apiGroups: [test.example.com], apiVersions: [v1], resources: [gadgets]}"},
			},
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.Kind.Kind == "Gadget" && bytes.Contains(q.Object.Raw, []byte(`"user":`)) {
					return deny("the gadget is in use")
				}
				return correctResponse(q)
			})},
		{Rule: "contract.requests.clean-up", Name: "requires a field of deleted objects",
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				object := q.Object.Raw
				if q.Operation == admissionv1.Delete {
					object = q.OldObject.Raw
				}
				isFinal := q.Operation == admissionv1.Update && q.object.DeletionTimestamp != nil
				if q.Name == "welcome" && !isFinal && !bytes.Contains(object, []byte(`"color"`)) {
					return deny("the color is missing")
				}
				return correctResponse(q)
			})},
		{Rule: "contract.requests.clean-up", Name: "validates the old object on DELETE",
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.Operation == admissionv1.Delete && bytes.Contains(q.OldObject.Raw, []byte(forbiddenLabel)) {
					return deny("objects with the label " + forbiddenLabel + " are not allowed")
				}
				return correctResponse(q)
			})},
		{Rule: "contract.requests.clean-up", Name: "does not let old ReplicaSets scale down",
			Manifests: []Edit{{"  - {operations: [CREATE, UPDATE, DELETE]", "  - {operations: [UPDATE], apiGroups: [apps], " +
				"apiVersions: [v1], resources: [replicasets]}\n  - {operations: [CREATE, UPDATE, DELETE]"}},
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.Kind.Kind == "ReplicaSet" && bytes.Contains(q.Object.Raw, []byte(forbiddenLabel)) {
					return deny("pods with the label " + forbiddenLabel + " are not allowed")
				}
				return correctResponse(q)
			})},
		{Rule: "contract.requests.update", Name: "panics when an invalid object is corrected",
			Handler: handlerThatPanics(func(q *request) bool {
				return q.Operation == admissionv1.Update && q.object.DeletionTimestamp == nil &&
					q.object.Labels[forbiddenLabel] == "" && bytes.Contains(q.OldObject.Raw, []byte(forbiddenLabel))
			})},
		{Rule: "contract.requests.update", Name: "panics on UPDATE",
			Handler: handlerThatPanics(func(q *request) bool {
				return q.Operation == admissionv1.Update && q.SubResource == ""
			})},
		{Rule: "contract.requests.optional-fields", Name: "reads an optional field on CREATE",
			Handler: handlerThatPanics(func(q *request) bool {
				return q.Operation == admissionv1.Create && q.Kind.Kind == "ConfigMap" && q.Name == "welcome" &&
					len(q.object.Data) == 0
			})},
		{Rule: "contract.requests.optional-fields", Name: "reads an optional field on UPDATE",
			Handler: handlerThatPanics(func(q *request) bool {
				return q.Operation == admissionv1.Update && q.Name == "welcome" && q.object.Data["color"] == nil
			})},
		{Rule: "contract.requests.optional-fields", Name: "reads an optional field of the status",
			Manifests: []Edit{{"{operations: [CREATE], apiGroups: [test.example.com], apiVersions: [v1], resources: [gadgets]}",
				"{operations: [UPDATE], apiGroups: [test.example.com], apiVersions: [v1], resources: [gadgets]}"}},
			Admitted: []Edit{{"data: {color: green}", `data: {color: green}
---
apiVersion: test.example.com/v1
kind: Gadget
metadata: {name: ready}
status: {phase: Ready, address: 192.0.2.1}`}},
			Handler: handlerThatPanics(func(q *request) bool {
				return q.Kind.Kind == "Gadget" && bytes.Contains(q.Object.Raw, []byte("phase")) &&
					!bytes.Contains(q.Object.Raw, []byte("address"))
			})},
		{Rule: "contract.requests.optional-fields", Name: "panics if a list in an annotation ends with a comma",
			Admitted: []Edit{{"finalizers:", "annotations: {test.example.com/ports: '80,443'}, finalizers:"}},
			Handler: handlerThatPanics(func(q *request) bool {
				return q.Operation == admissionv1.Create &&
					strings.HasSuffix(q.object.Annotations["test.example.com/ports"], ",")
			})},
		{Rule: "contract.requests.optional-fields", Name: "panics if a list has a null",
			Manifests: []Edit{{"&widget {type: object, x-kubernetes-preserve-unknown-fields: true}", "&widget {type: object, " +
				"properties: {spec: {type: object, properties: {options: {type: object, x-kubernetes-preserve-unknown-fields: true}}}}}"}},
			Admitted: []Edit{{"data: {color: green}", `data: {color: green}
---
apiVersion: test.example.com/v1
kind: Widget
metadata: {name: with-options}
spec: {options: {colors: [green]}}`}},
			Handler: handlerThatPanics(func(q *request) bool {
				return bytes.Contains(q.Object.Raw, []byte(`"colors":["green",null]`))
			})},
		{Rule: "contract.requests.optional-fields", Name: "reads an optional field of the second item in a list",
			Admitted: []Edit{{"data: {color: green}", `data: {color: green}
---
apiVersion: test.example.com/v1
kind: Widget
metadata: {name: two-parts}
spec: {parts: [{name: a, size: 1}, {name: b, size: 2}]}`}},
			Handler: handlerThatPanics(func(q *request) bool {
				return bytes.Contains(q.Object.Raw, []byte(`{"name":"b"}`))
			})},
		{Rule: "contract.requests.delete", Name: "reads object on DELETE",
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.Operation == admissionv1.Delete && q.object == nil {
					return &admissionv1.AdmissionResponse{Result: &metav1.Status{Code: http.StatusBadRequest,
						Message: "there is no content to decode"}}
				}
				return correctResponse(q)
			})},
		{Rule: "contract.requests.delete", Name: "denies deletions without an object",
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.Operation == admissionv1.Delete && q.path == "/validate" && q.object == nil {
					return deny("unexpected end of JSON input")
				}
				return correctResponse(q)
			})},
		{Rule: "contract.requests.delete", Name: "requires the name of the deleted object",
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.Operation == admissionv1.Delete && q.Name == "" {
					return deny("the request has no name")
				}
				return correctResponse(q)
			})},
		{Rule: "contract.connect-and-subresources", Name: "decodes a Scale as a Deployment",
			Handler: handlerThatPanics(func(q *request) bool { return q.SubResource == "scale" })},
		{Rule: "contract.connect-and-subresources", Name: "answers each binding of a pod with an error",
			Manifests: []Edit{{"resources: [pods/exec]}", `resources: [pods/exec]}
  - {operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [pods/binding]}`}},
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.SubResource == "binding" {
					return &admissionv1.AdmissionResponse{Result: &metav1.Status{Code: http.StatusInternalServerError,
						Message: "the node has no zone"}}
				}
				return correctResponse(q)
			})},
		{Rule: "contract.connect-and-subresources", Name: "knows no Scale",
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.SubResource == "scale" {
					return deny(`json: unknown field "replicas"`)
				}
				return correctResponse(q)
			})},
		{Rule: "contract.generate-name", Name: "panics if the name is empty",
			Handler: handlerThatPanics(func(q *request) bool {
				return q.Operation == admissionv1.Create && q.Name == ""
			})},
		{Rule: "contract.requests.cluster-scoped", Name: "panics if the namespace is empty",
			Handler: handlerThatPanics(func(q *request) bool {
				return q.Kind.Kind == "StorageClass" && q.Name != "" && !isDryRun(q)
			})},
		{Rule: "contract.requests.each-version", Name: "supports only v1, although its rules name v1beta1",
			Handler: handlerThatPanics(func(q *request) bool {
				return q.Kind.Kind == "Widget" && q.Kind.Version == "v1beta1"
			})},
		{Rule: "contract.converted-object", Name: "decodes by requestKind",
			Handler: handlerThatPanics(func(q *request) bool {
				return q.RequestKind != nil && *q.RequestKind != q.Kind && q.Kind.Kind == "Gadget"
			})},
		{Rule: "contract.converted-object", Name: "has stricter rules for an old version",
			Manifests: []Edit{{"{operations: [CREATE], apiGroups: [test.example.com], apiVersions: [v1], resources: [gadgets]}",
				"{operations: [CREATE, UPDATE], apiGroups: [test.example.com], apiVersions: [v1], resources: [gadgets]}"},
				{"- name: validate.test.example.com\n", strings.NewReplacer("CREATE", "UPDATE", `""`, "test.example.com",
					"[v1], res", "[v1beta1], res", "secrets", "gadgets").Replace(narrowWebhook) + "- name: validate.test.example.com\n"}},
			Admitted: []Edit{{"data: {color: green}", `data: {color: green}
---
apiVersion: test.example.com/v1
kind: Gadget
metadata: {name: green}
spec: {color: green}`}},
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.Operation == admissionv1.Update && q.Kind.Kind == "Gadget" && q.Kind.Version == "v1beta1" &&
					bytes.Contains(q.Object.Raw, []byte("color")) != bytes.Contains(q.OldObject.Raw, []byte("color")) {
					return deny("the color cannot change")
				}
				return correctResponse(q)
			})},
		{Rule: "contract.requests.other-users", Name: "panics if the user has only one group",
			Handler: handlerThatPanics(func(q *request) bool { return len(q.UserInfo.Groups) == 1 })},
		{Rule: "contract.requests.other-users", Name: "knows only the owners of Kubernetes",
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.Operation == admissionv1.Create && bytes.Contains(q.Object.Raw, []byte(`"kind":"TrainingJob"`)) {
					return deny("the server could not find the replicas of the owner")
				}
				return correctResponse(q)
			})},
		{Rule: "contract.requests.other-users", Name: "denies pods that controllers make",
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.Kind.Kind == "Pod" && q.Operation == admissionv1.Create &&
					strings.HasPrefix(q.UserInfo.Username, "system:serviceaccount:kube-system:") {
					return deny("only administrators may do this")
				}
				return correctResponse(q)
			})},
		{Rule: "contract.requests.clean-up", Name: "allows only administrators to delete objects",
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.Operation == admissionv1.Delete && q.Kind.Kind == "ConfigMap" &&
					strings.HasPrefix(q.UserInfo.Username, "system:serviceaccount:") {
					return deny("only administrators may do this")
				}
				return correctResponse(q)
			})},
		{Rule: "contract.requests.clean-up", Name: "considers every object in use",
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.Operation == admissionv1.Delete && q.Kind.Kind == "ConfigMap" {
					return deny("the object is in use")
				}
				return correctResponse(q)
			})},
		{Rule: "contract.requests.clean-up", Name: "does not let the garbage collector delete owned objects",
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.Operation == admissionv1.Delete && bytes.Contains(q.OldObject.Raw, []byte(`"ownerReferences"`)) {
					return deny("the object belongs to another one")
				}
				return correctResponse(q)
			})},
		{Rule: "contract.registration.subresources", Name: "validates only new objects",
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.Operation == admissionv1.Update {
					return allow()
				}
				return correctResponse(q)
			})},
		{Rule: "contract.registration.subresources", Name: "validates the color only in new objects",
			Rejected: []Edit{{"# Objects that the correct webhook rejects.", `apiVersion: v1
kind: ConfigMap
metadata: {name: red}
data: {color: red, shape: round}
---`}},
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.path != "/validate" || q.Kind.Kind != "ConfigMap" || q.object == nil ||
					q.object.DeletionTimestamp != nil {
					return correctResponse(q)
				}
				old := &object{}
				switch err := json.Unmarshal(q.OldObject.Raw, old); {
				case q.Operation == admissionv1.Create && q.object.Data["color"] == "red":
					return deny("red objects are not allowed")
				case q.Operation == admissionv1.Update && err == nil && q.object.Data["shape"] != old.Data["shape"]:
					return deny("the shape cannot change")
				}
				return correctResponse(q)
			})},
		{Rule: "contract.requests.other-users", Name: "asks for the permissions of the user's name only",
			Manifests: []Edit{{"- {apiGroups: [apps], resources: [deployments], verbs: [get]}",
				"- {apiGroups: [apps], resources: [deployments], verbs: [get]}\n" +
					"- {apiGroups: [authorization.k8s.io], resources: [subjectaccessreviews], verbs: [create]}"}},
			Handler: func(e webhook.Environment) http.Handler {
				return newHandler(func(q *request) *admissionv1.AdmissionResponse {
					if q.path == "/validate" && q.Operation == admissionv1.Create && q.Kind.Kind == "ConfigMap" {
						review := &authorizationv1.SubjectAccessReview{Spec: authorizationv1.SubjectAccessReviewSpec{
							User: q.UserInfo.Username, Groups: q.UserInfo.Groups,
							ResourceAttributes: &authorizationv1.ResourceAttributes{Verb: "get", Resource: "secrets"}}}
						client := kubernetes.NewForConfigOrDie(e.RESTConfig).AuthorizationV1().SubjectAccessReviews()
						_, _ = client.Create(context.Background(), review, metav1.CreateOptions{})
					}
					return correctResponse(q)
				})
			}},
		{Rule: "contract.dry-run.same-decision", Name: "patches only real requests",
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if isDryRun(q) {
					return responseWithoutPatch(q)
				}
				return correctResponse(q)
			})},
		{Rule: "contract.requests.equal-answers", Name: "denies the fifth of several equal requests",
			Handler: denyRepeatedRequests},
		{Rule: "contract.requests.equal-answers", Name: "denies a repeated deletion", Handler: denyRepeatedDeletions},
		{Rule: "contract.requests.equal-answers", Name: "denies some requests under load", Handler: denyUnderLoad},
		{Rule: "contract.unknown-request-fields-tolerated", Name: "rejects unknown fields",
			Handler: intercept(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
				var review map[string]any
				body, complete := readBody(w, r)
				if complete && json.Unmarshal(body, &review) == nil && review["gatehouseUnknown"] != nil {
					http.Error(w, `unknown field "gatehouseUnknown"`, http.StatusBadRequest)
					return
				}
				next.ServeHTTP(w, r)
			})},
		{Rule: "contract.samples.matched", Name: "changes no pod",
			Admitted: []Edit{podInShop}, Handler: handlerWith(responseWithoutPatch)},
		{Rule: "contract.samples.matched", Name: "requires a label that its namespace does not have",
			Manifests: []Edit{
				{"metadata: {name: test-webhook}\n---\napiVersion: v1\nkind: ServiceAccount",
					"metadata: {name: test-webhook}\n---\n" +
						"apiVersion: v1\nkind: Namespace\nmetadata: {name: shop}\n---\napiVersion: v1\nkind: ServiceAccount"},
				{"test-webhook]}]}\n  reinvocationPolicy",
					"test-webhook]}, {key: test.example.com/shop, operator: Exists}]}\n  reinvocationPolicy"},
			},
			Admitted: []Edit{podInShop}, Rejected: []Edit{inShop}},
		{Rule: "contract.samples.valid", Name: "has a sample that the API server rejects",
			Admitted: []Edit{{"color: green", "a color: green"}}},
		{Rule: "contract.samples.admitted", Name: "denies an object that it should admit",
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.Name == "welcome" && q.Operation == admissionv1.Create {
					return deny("this object is not allowed")
				}
				return correctResponse(q)
			})},
		{Rule: "contract.samples.admitted", Name: "denies an object that it should admit, with code 500",
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.Name == "welcome" && q.Operation == admissionv1.Create {
					response := deny("the object does not exist")
					response.Result.Code = http.StatusInternalServerError
					return response
				}
				return correctResponse(q)
			})},
		{Rule: "contract.samples.refused", Name: "checks the images of containers, but not those of init containers",
			Manifests: []Edit{{`{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [pods]}`,
				`{operations: [CREATE, UPDATE], apiGroups: [""], apiVersions: [v1], resources: [pods, pods/ephemeralcontainers]}`}},
			Rejected: latestImage, Handler: denyLatestImages},
		{Rule: "contract.samples.refused", Name: "denies with an unexpected message",
			Handler: handlerWithChange(func(_ *request, response *admissionv1.AdmissionResponse) {
				if !response.Allowed {
					response.Result.Message = "no"
				}
			})},
	}
}

func isDryRun(q *request) bool { return q.DryRun != nil && *q.DryRun }

// denyRepeatedRequests returns a handler that denies the fifth of several equal requests in a row.
func denyRepeatedRequests(webhook.Environment) http.Handler {
	var mu sync.Mutex
	last, count := "", 0
	return newHandler(func(q *request) *admissionv1.AdmissionResponse {
		mu.Lock()
		defer mu.Unlock()
		key := fmt.Sprint(q.Operation, q.path, string(q.Object.Raw), string(q.OldObject.Raw), q.UserInfo.Username,
			isDryRun(q))
		if key == last {
			count++
		} else {
			last, count = key, 0
		}
		if count == 4 {
			return deny("too many equal requests")
		}
		return correctResponse(q)
	})
}

// denyRepeatedDeletions returns a handler that denies a deletion that it has allowed before.
func denyRepeatedDeletions(webhook.Environment) http.Handler {
	var mu sync.Mutex
	seen := map[string]bool{}
	return newHandler(func(q *request) *admissionv1.AdmissionResponse {
		if q.Operation != admissionv1.Delete || isDryRun(q) || q.Kind.Kind != "Secret" ||
			q.review.APIVersion != "admission.k8s.io/v1" {
			return correctResponse(q)
		}
		mu.Lock()
		defer mu.Unlock()
		if seen[q.Name] {
			return deny("the object was already deleted")
		}
		seen[q.Name] = true
		return correctResponse(q)
	})
}

// denyUnderLoad returns a handler that denies a request if more than one other request is being
// handled.
func denyUnderLoad(webhook.Environment) http.Handler {
	var under atomic.Int64
	return newHandler(func(q *request) *admissionv1.AdmissionResponse {
		defer under.Add(-1)
		if under.Add(1) > 2 {
			return deny("too many requests")
		}
		time.Sleep(2 * time.Millisecond)
		return correctResponse(q)
	})
}

// podInShop adds a pod in the namespace shop to the admitted samples, and inShop moves the rejected pod there.
var (
	podInShop = Edit{"data: {color: green}", `data: {color: green}
---
apiVersion: v1
kind: Pod
metadata: {name: web, namespace: shop}
spec: {containers: [{name: web, image: "registry.example/web:v1"}]}`}
	inShop = Edit{"kind: Pod\nmetadata: {", "kind: Pod\nmetadata: {namespace: shop, "}
)
