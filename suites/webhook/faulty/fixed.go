package faulty

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"

	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/exchange"
)

// Fixed returns faulty webhooks after their fault was fixed. They follow all rules.
func Fixed() []Webhook { return fixableFaults(true) }

// fixableFaults returns webhooks with or without their fault.
func fixableFaults(isFixed bool) []Webhook {
	return append(slices.Concat(chainFaults(isFixed), bundleFaults(isFixed), intentFaults(isFixed)),
		portReplacer(isFixed), sourceReplacer(isFixed), imageDefaulter(isFixed), secretChecker(isFixed),
		quorumChecker(isFixed), limitChecker(isFixed), classReader(isFixed), samplePanicker(isFixed),
		imageOverrider(isFixed), upgradeChecker(isFixed), systemPodDenier(isFixed), sourceReader(isFixed),
		oneOperation("CREATE", isFixed), oneOperation("UPDATE", isFixed),
		scaleIgnorer(isFixed), debugIgnorer(isFixed), policyReader(isFixed),
		unsampledDebugIgnorer(isFixed), etcdComparer(isFixed), hostnameRemover(isFixed), secretDefaulter(isFixed),
	)
}

// gadgetSpec is the spec of a gadget with the schema in gadgetWebhook.
type gadgetSpec struct {
	Image, InitImage, Secret string
	Replicas                 int
	Limit                    int64
	Ports                    []map[string]any
}

// gadgetFunc returns the response to a request for a gadget with a spec.
type gadgetFunc func(*request, gadgetSpec) *admissionv1.AdmissionResponse

const podAndDeploymentRules = `
  - {operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [pods]}
  - {operations: [CONNECT], apiGroups: [""], apiVersions: [v1], resources: [pods/exec]}
  - {operations: [UPDATE], apiGroups: [apps], apiVersions: [v1], resources: [deployments/scale]}`

var withoutRejectedPod = Edit{"---\napiVersion: v1\n" + latestImage[0].Old, ""}

// gadgetWebhook returns a webhook with a schema and a sample for gadgets. Both functions may be nil.
func gadgetWebhook(rule, name string, mutate, validate gadgetFunc) Webhook {
	const schema = "&gadget {type: object, properties: {spec: {type: object, properties: {" +
		"image: {type: string}, initImage: {type: string}, secret: {type: string}, " +
		"replicas: {type: integer}, limit: {type: integer}, " +
		"ports: {type: array, items: {type: object, properties: {name: {type: string}, port: {type: integer}}}}}}}}"
	const gadgets = "apiGroups: [test.example.com], apiVersions: [v1], resources: [gadgets]"
	return Webhook{
		Rule: rule, Name: name,
		Manifests: []Edit{
			// Requests for pods and deployments would take most of the time.
			{podRule,
				"{operations: [CREATE], apiGroups: [test.example.com], apiVersions: [v1], resources: ['gadgets']}"},
			{podAndDeploymentRules, ""},
			{"&gadget {type: object, x-kubernetes-preserve-unknown-fields: true}", schema},
			{"[CREATE], " + gadgets, "[CREATE, UPDATE], " + gadgets},
		},
		Rejected: []Edit{withoutRejectedPod},
		// The webhook cannot decode the limit if the check rounds it.
		Admitted: []Edit{{"data: {color: green}", `data: {color: green}
---
apiVersion: test.example.com/v1
kind: Gadget
metadata: {name: small}
spec: {image: "main:v2", initImage: "init:v2", replicas: 3, limit: 9223372036854775807}`}},
		Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
			decide := validate
			if q.path == "/mutate" {
				decide = mutate
			}
			if decide == nil || q.Resource.Resource != "gadgets" {
				return correctResponse(q)
			}
			var gadget struct{ Spec *gadgetSpec }
			if err := json.Unmarshal(q.Object.Raw, &gadget); err != nil {
				panic(http.ErrAbortHandler)
			}
			if gadget.Spec == nil {
				return allow()
			}
			return decide(q, *gadget.Spec)
		}),
	}
}

func setField(path string, value any) *admissionv1.AdmissionResponse {
	return withPatch(allow(), []exchange.Operation{{Op: "add", Path: path, Value: value}})
}

func internalError(message string) *admissionv1.AdmissionResponse {
	response := deny(message)
	response.Result.Code = http.StatusInternalServerError
	return response
}

func portReplacer(isFixed bool) Webhook {
	return gadgetWebhook("contract.mutating.preserves-others", "replaces the ports of a custom resource",
		func(_ *request, spec gadgetSpec) *admissionv1.AdmissionResponse {
			if slices.ContainsFunc(spec.Ports, func(port map[string]any) bool { return port["name"] == "admin" }) {
				return allow()
			}
			if !isFixed {
				spec.Ports = nil
			}
			return setField("/spec/ports", append(spec.Ports, map[string]any{"name": "admin", "port": 8081}))
		}, nil)
}

func sourceReplacer(isFixed bool) Webhook {
	return Webhook{Rule: "contract.mutating.preserves-others", Name: "replaces the envFrom of a container",
		Handler: handlerWithPatch(func(q *request) []exchange.Operation {
			if bytes.Contains(q.Object.Raw, []byte("test-settings")) {
				return nil
			}
			sources := []corev1.EnvFromSource{{ConfigMapRef: &corev1.ConfigMapEnvSource{
				LocalObjectReference: corev1.LocalObjectReference{Name: "test-settings"},
			}}}
			if isFixed {
				sources = append(sources, q.object.Spec.Containers[0].EnvFrom...)
			}
			return []exchange.Operation{{Op: "add", Path: "/spec/containers/0/envFrom", Value: sources}}
		})}
}

func imageDefaulter(isFixed bool) Webhook {
	return gadgetWebhook("contract.mutating.preserves-others", "writes a default to the wrong field",
		func(_ *request, spec gadgetSpec) *admissionv1.AdmissionResponse {
			switch {
			case spec.InitImage != "":
				return allow()
			case isFixed:
				return setField("/spec/initImage", "init:v1")
			}
			return setField("/spec/image", "init:v1")
		}, nil)
}

func secretChecker(isFixed bool) Webhook {
	return gadgetWebhook("contract.requests.clean-up", "needs an optional Secret during a deletion", nil,
		func(q *request, spec gadgetSpec) *admissionv1.AdmissionResponse {
			if spec.Secret == "" || isFixed && q.object.DeletionTimestamp != nil {
				return allow()
			}
			return deny("the Secret " + spec.Secret + " does not exist")
		})
}

func quorumChecker(isFixed bool) Webhook {
	w := gadgetWebhook("contract.registration.subresources", "denies 2 replicas, but not in kubectl scale", nil,
		func(_ *request, spec gadgetSpec) *admissionv1.AdmissionResponse {
			if spec.Replicas == 2 {
				return deny("2 replicas have no quorum")
			}
			return allow()
		})
	const schema = "schema: {openAPIV3Schema: &gadget"
	w.Manifests = append(w.Manifests, Edit{schema,
		"subresources: {scale: {specReplicasPath: .spec.replicas, statusReplicasPath: .status.replicas}}, " + schema})
	if isFixed {
		w.Manifests = append(w.Manifests, Edit{"resources: [gadgets]", "resources: [gadgets, gadgets/scale]"})
	}
	return w
}

func limitChecker(isFixed bool) Webhook {
	return gadgetWebhook("contract.registration.subresources", "validates a value only in a CREATE", nil,
		func(q *request, spec gadgetSpec) *admissionv1.AdmissionResponse {
			if q.Operation == admissionv1.Create && bytes.Contains(q.Object.Raw, []byte(`"replicas":0`)) {
				return deny("a new gadget needs a replica") // correct: users may scale to 0 later
			}
			if spec.Limit < 0 && (isFixed || q.Operation == admissionv1.Create) {
				return deny("the limit is negative")
			}
			return allow()
		})
}

func classReader(isFixed bool) Webhook {
	return Webhook{Rule: "contract.requests.admitted", Name: "looks for a storage class with an empty name",
		Manifests: []Edit{{"[configmaps, secrets]", "[configmaps, secrets, persistentvolumeclaims]"}},
		Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
			if !isFixed && bytes.Contains(q.Object.Raw, []byte(`"storageClassName":""`)) {
				return internalError("resource name may not be empty")
			}
			return correctResponse(q)
		})}
}

func samplePanicker(isFixed bool) Webhook {
	return gadgetWebhook("contract.requests.create", "panics in each request for a sample", nil,
		func(q *request, _ gadgetSpec) *admissionv1.AdmissionResponse {
			if !isFixed && q.Name == "small" {
				return internalError("panic: runtime error: index out of range [0] with length 0 [recovered]")
			}
			return allow()
		})
}

// imageOverrider sets the image of one container. It does not change the other images.
func imageOverrider(isFixed bool) Webhook {
	return Webhook{Rule: "contract.mutating.patched-object-decodes",
		Name:  "removes an image if its ConfigMap has no image",
		Setup: `{apiVersion: v1, kind: ConfigMap, metadata: {name: images, namespace: default}, data: {game: v2}}`,
		Admitted: []Edit{{"data: {color: green}", `data: {color: green}
---
{apiVersion: v1, kind: Pod, metadata: {name: game}, spec: {containers: [{name: game, image: "game:v1"}]}}`}},
		Handler: func(e webhook.Environment) http.Handler {
			config := *e.RESTConfig
			config.QPS = -1
			configMaps := kubernetes.NewForConfigOrDie(&config).CoreV1().ConfigMaps("default")
			return handlerWithPatch(func(q *request) []exchange.Operation {
				isGame := func(c corev1.Container) bool { return c.Name == "game" }
				i := slices.IndexFunc(q.object.Spec.Containers, isGame)
				images, err := configMaps.Get(context.Background(), "images", metav1.GetOptions{})
				if i < 0 || err != nil || isFixed && images.Data["game"] == "" {
					return nil
				}
				path := fmt.Sprintf("/spec/containers/%d/image", i)
				if images.Data["game"] == "" {
					return []exchange.Operation{{Op: "remove", Path: path}}
				}
				return []exchange.Operation{{Op: "add", Path: path, Value: images.Data["game"]}}
			})(e)
		}}
}

func upgradeChecker(isFixed bool) Webhook {
	return gadgetWebhook("contract.mutating.handles-previously-admitted", "needs one of two defaults in old objects",
		func(_ *request, spec gadgetSpec) *admissionv1.AdmissionResponse {
			if spec.Secret != "" || spec.Ports != nil {
				return allow()
			}
			return withPatch(allow(), []exchange.Operation{
				{Op: "add", Path: "/spec/secret", Value: "default"}, {Op: "add", Path: "/spec/ports", Value: []any{}},
			})
		},
		func(q *request, _ gadgetSpec) *admissionv1.AdmissionResponse {
			had := func(field string) bool { return bytes.Contains(q.OldObject.Raw, []byte(`"`+field+`"`)) }
			if !isFixed && had("image") && !had("secret") && !had("ports") {
				return deny("the old object has neither a secret nor ports")
			}
			return allow()
		})
}

// systemPodDenier is fixed with a match condition, which excludes the pods in kube-system.
func systemPodDenier(isFixed bool) Webhook {
	settings := "IfNeeded\n  failurePolicy: Ignore"
	if isFixed {
		settings += "\n  matchConditions: [{name: not-system, expression: request.namespace != 'kube-system'}]"
	}
	return Webhook{Rule: "contract.requests.admitted", Name: "fails open, but denies the pods in kube-system",
		Manifests: []Edit{
			{"[kube-system, test-webhook]}]}\n  reinvocationPolicy", "[test-webhook]}]}\n  reinvocationPolicy"},
			{"IfNeeded\n  failurePolicy: Fail", settings},
		},
		Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
			if q.Namespace == metav1.NamespaceSystem {
				return deny("the namespace has no tenant")
			}
			return correctResponse(q)
		})}
}

// oneOperation has a sample without a spec, so the check must find the invalid value in the schema.
func oneOperation(operation string, isFixed bool) Webhook {
	w := gadgetWebhook("contract.registration.subresources", "is registered only for "+operation, nil,
		func(_ *request, spec gadgetSpec) *admissionv1.AdmissionResponse {
			if spec.Secret != "" {
				return deny("the secret must be empty")
			}
			return allow()
		})
	w.Admitted = append(w.Admitted, Edit{"spec: {image", "# spec: {image"})
	if !isFixed {
		w.Manifests = append(w.Manifests, Edit{"[CREATE, UPDATE]", "[" + operation + "]"})
	}
	return w
}

func sourceReader(isFixed bool) Webhook {
	return Webhook{Rule: "contract.requests.optional-fields", Name: "panics for a secretRef in a Deployment",
		Manifests: []Edit{{"[deployments/scale]", "[deployments, deployments/scale]"}},
		Handler: handlerThatPanics(func(q *request) bool {
			return !isFixed && q.Kind.Kind == "Deployment" && bytes.Contains(q.Object.Raw, []byte("secretRef"))
		})}
}

func scaleIgnorer(isFixed bool) Webhook {
	w := gadgetWebhook("contract.registration.subresources", "matches kubectl scale, but ignores it", nil,
		func(q *request, spec gadgetSpec) *admissionv1.AdmissionResponse {
			if spec.Replicas == 2 && (isFixed || q.Kind.Kind == "Gadget") {
				return deny("2 replicas have no quorum")
			}
			return allow()
		})
	w.Manifests = quorumChecker(true).Manifests
	return w
}

func debugIgnorer(isFixed bool) Webhook {
	return Webhook{Rule: "contract.registration.subresources", Name: "matches kubectl debug, but ignores it",
		Manifests: []Edit{{`[CREATE], apiGroups: [""], apiVersions: [v1], resources: [pods]`,
			`[CREATE, UPDATE], apiGroups: [""], apiVersions: [v1], resources: [pods, pods/ephemeralcontainers]`}},
		Rejected: latestImage,
		Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
			if q.path == "/validate" && bytes.Contains(q.Object.Raw, []byte(`:latest"`)) &&
				q.object.DeletionTimestamp == nil && (isFixed || q.SubResource == "") {
				return deny("images without a version are not allowed")
			}
			return correctResponse(q)
		})}
}

// policyReader sets a default with two fields. Objects from an older version have only one of them.
func policyReader(isFixed bool) Webhook {
	w := gadgetWebhook("contract.requests.optional-fields", "needs each part of its default",
		func(q *request, _ gadgetSpec) *admissionv1.AdmissionResponse {
			if bytes.Contains(q.Object.Raw, []byte(`"policy"`)) {
				return allow()
			}
			return setField("/spec/policy", map[string]string{"borrow": "Never", "lend": "Never"})
		},
		func(q *request, _ gadgetSpec) *admissionv1.AdmissionResponse {
			if !isFixed && bytes.Contains(q.Object.Raw, []byte(`{"lend":"Never"}`)) {
				panic(http.ErrAbortHandler)
			}
			return allow()
		})
	w.Manifests = append(w.Manifests,
		Edit{"limit: {", "policy: {type: object, additionalProperties: {type: string}}, limit: {"})
	return w
}

// unsampledDebugIgnorer has no pod in samples.refused, so the check must find one that it denies.
func unsampledDebugIgnorer(isFixed bool) Webhook {
	w := debugIgnorer(isFixed)
	w.Name, w.Rejected = "ignores kubectl debug, and has no sample of a denied pod", []Edit{withoutRejectedPod}
	return w
}

// etcdComparer reads a field of the old object if the new one has an object deep inside of it.
func etcdComparer(isFixed bool) Webhook {
	w := gadgetWebhook("contract.requests.optional-fields", "panics if an update adds nested objects", nil,
		func(q *request, _ gadgetSpec) *admissionv1.AdmissionResponse {
			addsCluster := q.Operation == admissionv1.Update && !bytes.Contains(q.OldObject.Raw, []byte(`"cluster"`))
			if !isFixed && q.Name == "small" && addsCluster && bytes.Contains(q.Object.Raw, []byte(`"local"`)) {
				panic(http.ErrAbortHandler)
			}
			return allow()
		})
	w.Manifests = append(w.Manifests, Edit{"limit: {", "config: {type: object, properties: {" +
		"cluster: {type: object, properties: {etcd: {type: object, properties: {" +
		"local: {type: object, properties: {path: {type: string}}}}}}}}}, limit: {"})
	w.Admitted = append(w.Admitted, Edit{"replicas: 3", "replicas: 3, config: {cluster: {}}"})
	return w
}

// hostnameRemover acts like a webhook that encodes pods with an older version of k8s.io/api.
func hostnameRemover(isFixed bool) Webhook {
	return Webhook{Rule: "contract.mutating.preserves-others", Name: "removes a recent field of pods",
		Handler: handlerWithPatch(func(q *request) []exchange.Operation {
			if isFixed || !bytes.Contains(q.Object.Raw, []byte(`"hostnameOverride":"`)) {
				return nil
			}
			return []exchange.Operation{{Op: "remove", Path: "/spec/hostnameOverride"}}
		})}
}

// secretDefaulter validates a field with a default only in a CREATE. It is fixed with a rule in the
// schema that makes the field immutable.
func secretDefaulter(isFixed bool) Webhook {
	w := gadgetWebhook("contract.registration.subresources", "does not validate updates of its default",
		func(_ *request, spec gadgetSpec) *admissionv1.AdmissionResponse {
			if spec.Secret != "" {
				return allow()
			}
			return setField("/spec/secret", "default")
		},
		func(q *request, spec gadgetSpec) *admissionv1.AdmissionResponse {
			if q.Operation == admissionv1.Create && spec.Secret != "default" {
				return deny("only the default secret is supported")
			}
			return allow()
		})
	if isFixed {
		w.Manifests = append(w.Manifests,
			Edit{"secret: {type: string", "secret: {x-kubernetes-validations: [{rule: self == oldSelf}], type: string"})
	}
	return w
}
