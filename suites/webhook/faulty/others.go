package faulty

import (
	"bytes"
	"context"
	"net/http"
	"strings"

	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/exchange"
)

// matchingIngresses lets the correct webhook see ingresses.
var matchingIngresses = Edit{"  - {operations: [CREATE], apiGroups: [storage.k8s.io]",
	"  - {operations: [CREATE, UPDATE], apiGroups: [networking.k8s.io], apiVersions: [v1], resources: [ingresses]}\n" +
		"  - {operations: [CREATE], apiGroups: [storage.k8s.io]"}

// readingClasses lets the correct webhook read the ingress classes, as ingress controllers do.
var readingClasses = Edit{"- {apiGroups: [apps], resources: [deployments], verbs: [get]}",
	"- {apiGroups: [apps], resources: [deployments], verbs: [get]}\n" +
		"- {apiGroups: [networking.k8s.io], resources: [ingressclasses], verbs: [get]}"}

// otherFaults are mistakes that only show with objects which the webhook's author did not have in mind.
func otherFaults() []Webhook {
	return []Webhook{
		{Rule: "contract.requests.admitted", Name: "allows no dot in the paths of ingresses",
			Manifests: []Edit{matchingIngresses},
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.Kind.Kind == "Ingress" && bytes.Contains(q.Object.Raw, []byte(`"path":"/.`)) {
					return deny("the path has an invalid character")
				}
				return correctResponse(q)
			})},
		{Rule: "contract.requests.admitted", Name: "compares an Ingress with those of other controllers",
			Manifests: []Edit{matchingIngresses, readingClasses},
			Admitted: []Edit{{"data: {color: green}", `data: {color: green}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: shop}
spec: {ingressClassName: test, rules: [{host: shop.example.com}]}`}},
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.Kind.Kind == "Ingress" && q.Operation == admissionv1.Create && q.Name != "shop" &&
					bytes.Contains(q.Object.Raw, []byte("shop.example.com")) {
					return deny("the Ingress shop already has this host")
				}
				return correctResponse(q)
			})},
		{Rule: "contract.requests.admitted", Name: "validates the ingresses of other controllers",
			Manifests: []Edit{matchingIngresses, readingClasses},
			Rejected: []Edit{{"# Objects that the correct webhook rejects.", `apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: shop, annotations: {test.example.com/rewrite: "yes"}}
spec: {ingressClassName: test, defaultBackend: {service: {name: shop, port: {number: 80}}}}
---`}},
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.Kind.Kind == "Ingress" && q.object != nil && q.object.DeletionTimestamp == nil &&
					q.object.Annotations["test.example.com/rewrite"] != "" {
					return deny("rewrites are not allowed")
				}
				return correctResponse(q)
			})},
		{Rule: "contract.mutating.patched-object-decodes", Name: "adds a volume that the project's own pods have",
			Manifests: []Edit{{"apiVersion: apiextensions.k8s.io/v1\nkind: CustomResourceDefinition\nmetadata: {name: widgets.",
				`apiVersion: apps/v1
kind: DaemonSet
metadata: {name: agent, namespace: test-agent}
spec:
  selector: {matchLabels: {app: agent}}
  template:
    metadata: {labels: {app: agent}}
    spec: {containers: [{name: agent, image: "registry.example/agent:v1"}], volumes: [{name: socket, hostPath: {path: /run/agent}}]}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.`}},
			Handler: handlerWithChange(func(q *request, response *admissionv1.AdmissionResponse) {
				if q.path == "/mutate" && q.Operation == admissionv1.Create && q.object.Labels["app"] == "agent" {
					withPatch(response, []exchange.Operation{{Op: "add", Path: "/spec/volumes/-",
						Value: map[string]any{"name": "socket", "emptyDir": map[string]any{}}}})
				}
			})},
		{Rule: "contract.mutating.patched-object-decodes", Name: "changes the network of nodes",
			Handler: handlerWithChange(func(q *request, response *admissionv1.AdmissionResponse) {
				if q.path == "/mutate" && q.Operation == admissionv1.Create &&
					bytes.Contains(q.Object.Raw, []byte(`"hostNetwork":true`)) {
					added := corev1.Container{Name: "rules", Image: "registry.example/rules:v1",
						SecurityContext: &corev1.SecurityContext{
							Capabilities: &corev1.Capabilities{Add: []corev1.Capability{"NET_ADMIN"}}}}
					withPatch(response, []exchange.Operation{
						{Op: "add", Path: "/spec/initContainers", Value: []corev1.Container{added}}})
				}
			})},
		{Rule: "contract.requests.clean-up", Name: "denies all requests for copies",
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.Kind.Kind == "ConfigMap" && strings.HasSuffix(q.Name, "-copy") {
					return deny("there is already such an object")
				}
				return correctResponse(q)
			})},
		{Rule: "contract.requests.clean-up", Name: "requires a field also while an object is being deleted",
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				hasColor := bytes.Contains(q.Object.Raw, []byte(`"color"`))
				if q.path == "/validate" && q.Kind.Kind == "ConfigMap" && q.Operation != admissionv1.Delete &&
					q.object.Labels["test.example.com/welcome"] != "" && !hasColor {
					return deny("the color is missing")
				}
				return correctResponse(q)
			})},
		{Rule: "contract.requests.clean-up", Name: "validates the name of deleted objects",
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.Kind.Kind == "ConfigMap" && q.Operation != admissionv1.Update && strings.Contains(q.Name, ".") {
					return deny("the name has a dot")
				}
				return correctResponse(q)
			})},
		{Rule: "contract.requests.admitted", Name: "needs the claims of workloads that have no pods yet",
			Manifests: []Edit{{"- {apiGroups: [apps], resources: [deployments], verbs: [get]}",
				"- {apiGroups: [\"\"], resources: [persistentvolumeclaims], verbs: [get]}\n" +
					"- {apiGroups: [apps], resources: [deployments], verbs: [get]}"},
				{"  - {operations: [CREATE], apiGroups: [storage.k8s.io]",
					"  - {operations: [CREATE, UPDATE], apiGroups: [apps], apiVersions: [v1], resources: [deployments]}\n" +
						"  - {operations: [CREATE], apiGroups: [storage.k8s.io]"}},
			Setup: `apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: store, namespace: default}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
`,
			Admitted: []Edit{{"data: {color: green}", `data: {color: green}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: store, namespace: default}
spec:
  selector: {matchLabels: {app: store}}
  template:
    metadata: {labels: {app: store}}
    spec:
      containers: [{name: store, image: "registry.example/store:v1"}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: store}}]`}},
			Handler: func(e webhook.Environment) http.Handler {
				claims := kubernetes.NewForConfigOrDie(e.RESTConfig).CoreV1().PersistentVolumeClaims("default")
				return newHandler(func(q *request) *admissionv1.AdmissionResponse {
					if q.Operation == admissionv1.Create && bytes.Contains(q.Object.Raw, []byte(`"claimName":"store"`)) {
						if _, err := claims.Get(context.Background(), "store", metav1.GetOptions{}); err != nil {
							return deny(err.Error())
						}
					}
					return correctResponse(q)
				})
			}},
		{Rule: "contract.requests.clean-up", Name: "validates objects that are being deleted, and denies with code 400",
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.object != nil && q.object.Labels[forbiddenLabel] != "" {
					return &admissionv1.AdmissionResponse{Result: &metav1.Status{Code: http.StatusBadRequest,
						Message: "objects with the label " + forbiddenLabel + " are not allowed"}}
				}
				return correctResponse(q)
			})},
		{Rule: "contract.requests.optional-fields", Name: "reads the certificate of a Secret that has none yet",
			Handler: handlerThatPanics(func(q *request) bool {
				return q.Operation == admissionv1.Create && q.object.Data["tls.crt"] == ""
			})},
		{Rule: "contract.requests.clean-up", Name: "does not let go of completed objects",
			Manifests: []Edit{
				{"{openAPIV3Schema: &gadget {type: object, x-kubernetes-preserve-unknown-fields: true}}",
					"{openAPIV3Schema: &gadget {type: object, properties: {status: {type: object, properties: {conditions: " +
						"{type: array, items: {type: object, properties: {type: {type: string}, status: {type: string}}}}}}}}}"},
				{"{operations: [CREATE], apiGroups: [test.example.com], apiVersions: [v1], resources: [gadgets]}",
					"{operations: [CREATE, UPDATE], apiGroups: [test.example.com], apiVersions: [v1], resources: [gadgets]}"},
			},
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.Kind.Kind == "Gadget" && q.object.DeletionTimestamp != nil &&
					bytes.Contains(q.Object.Raw, []byte(`"type":"Complete"`)) {
					return deny("a completed gadget cannot change")
				}
				return correctResponse(q)
			})},
		{Rule: "contract.requests.optional-fields", Name: "panics if it cannot parse a version",
			Admitted: []Edit{{"data: {color: green}", `data: {color: green}
---
apiVersion: test.example.com/v1
kind: Widget
metadata: {name: versioned}
spec: {version: 1.2.3}`}},
			Handler: handlerThatPanics(func(q *request) bool {
				_, version, found := bytes.Cut(q.Object.Raw, []byte(`"version":"`))
				return found && q.Kind.Kind == "Widget" && !bytes.HasPrefix(version, []byte("1."))
			})},
		{Rule: "contract.requests.clean-up", Name: "skips the validation only for the last finalizer",
			Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
				if q.object != nil && len(q.object.Finalizers) > 0 {
					q.object.DeletionTimestamp = nil
				}
				return correctResponse(q)
			})},
		{Rule: "contract.connect-and-subresources", Name: "cannot scale a custom resource without replicas",
			Manifests: []Edit{
				{"schema: {openAPIV3Schema: &gadget", "subresources: {scale: {specReplicasPath: .spec.replicas, " +
					"statusReplicasPath: .status.replicas}}, schema: {openAPIV3Schema: &gadget"},
				{"[apps], apiVersions: [v1], resources: [deployments/scale]",
					"[test.example.com], apiVersions: [v1], resources: [gadgets/scale]"},
			},
			Handler: handlerThatPanics(func(q *request) bool { return q.SubResource == "scale" })},
		{Rule: "contract.response.within-timeout", Name: "asks the API server for the owner of each pod",
			Manifests: []Edit{{"  reinvocationPolicy: IfNeeded\n  failurePolicy: Fail\n  sideEffects: None\n  timeoutSeconds: 10",
				"  reinvocationPolicy: IfNeeded\n  failurePolicy: Fail\n  sideEffects: None\n  timeoutSeconds: 2"}},
			Handler: func(e webhook.Environment) http.Handler {
				config := rest.CopyConfig(e.RESTConfig)
				config.QPS = 0 // the default of client-go
				client := kubernetes.NewForConfigOrDie(config)
				return newHandler(func(q *request) *admissionv1.AdmissionResponse {
					if q.path == "/mutate" && q.object != nil && len(q.object.OwnerReferences) > 0 &&
						strings.HasPrefix(q.object.OwnerReferences[0].Name, "gatehouse-owner") {
						deployments := client.AppsV1().Deployments(q.Namespace)
						_, _ = deployments.Get(context.Background(), "gatehouse-owner", metav1.GetOptions{})
					}
					return correctResponse(q)
				})
			}},
	}
}
