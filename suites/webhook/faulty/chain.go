package faulty

import (
	"bytes"
	"encoding/json"
	"net/http"
	"reflect"
	"slices"

	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/exchange"
)

// chainFaults returns webhooks that are correct or not depending on what API servers do before they
// call them: matching, defaulting, validation, and calls to other webhooks.
func chainFaults(isFixed bool) []Webhook {
	return []Webhook{
		finalizerDenier(isFixed), imageRequirer(isFixed), contextReader(isFixed), volumeComparer(isFixed),
		falseRemover(isFixed), creatorChecker(isFixed), nameCopier(isFixed), phaseReader(isFixed),
		lateValidator(isFixed), twinReader(isFixed), modeRemover(isFixed), ownPodDenier(isFixed),
		imageReader(isFixed), statusGuard(isFixed),
	}
}

func podSpecOf(q *request) corev1.PodSpec {
	var pod corev1.Pod
	if err := json.Unmarshal(q.Object.Raw, &pod); err != nil {
		panic(http.ErrAbortHandler)
	}
	return pod.Spec
}

// finalizerDenier is fixed with a match condition.
func finalizerDenier(isFixed bool) Webhook {
	w := Webhook{Rule: "contract.requests.clean-up", Name: "has no match condition for terminating objects",
		Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
			if q.object != nil {
				q.object.DeletionTimestamp = nil
			}
			return correctResponse(q)
		})}
	if isFixed {
		w.Manifests = []Edit{{"request.userInfo.username != 'exempt'",
			"request.operation != 'UPDATE' || !has(object.metadata.deletionTimestamp)"}}
	}
	return w
}

// imageRequirer is fixed with an immutable spec and a rule for gadgets that omits UPDATE.
func imageRequirer(isFixed bool) Webhook {
	w := gadgetWebhook("contract.requests.clean-up", "validates the image in each update", nil,
		func(q *request, spec gadgetSpec) *admissionv1.AdmissionResponse {
			if q.Name == "small" && spec.Image == "" {
				return deny("the image is required")
			}
			return allow()
		})
	if isFixed {
		w.Manifests = append(w.Manifests, Edit{"[CREATE, UPDATE]", "[CREATE]"},
			Edit{"{spec: {type: object,", "{spec: {type: object, x-kubernetes-validations: [rule: self == oldSelf],"})
	}
	return w
}

// contextReader gets the pods in kube-system. API servers set the securityContext of each pod, but
// not that of containers.
func contextReader(isFixed bool) Webhook {
	return Webhook{Rule: "contract.requests.admitted", Name: "needs the securityContext of system containers",
		Manifests: systemPodDenier(false).Manifests,
		Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
			if q.Namespace != "kube-system" {
				return correctResponse(q)
			}
			pod := podSpecOf(q)
			if pod.SecurityContext == nil || !isFixed && pod.Containers[0].SecurityContext == nil {
				panic(http.ErrAbortHandler)
			}
			return allow()
		})}
}

// volumeComparer does not recognize its own volume after the API server has set defaultMode. Its
// validating webhook relies on this default.
func volumeComparer(isFixed bool) Webhook {
	volume := corev1.Volume{Name: "test-key"}
	volume.Secret = &corev1.SecretVolumeSource{SecretName: "key"}
	isPresent := func(v corev1.Volume) bool { return reflect.DeepEqual(v, volume) || isFixed && v.Name == volume.Name }
	lacksMode := func(v corev1.Volume) bool { return v.Secret != nil && v.Secret.DefaultMode == nil }
	return Webhook{Rule: "contract.mutating.idempotent", Name: "compares its volume without the defaults",
		Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
			if q.Kind.Kind != "Pod" || q.object == nil {
				return correctResponse(q)
			}
			switch volumes := podSpecOf(q).Volumes; {
			case slices.ContainsFunc(volumes, lacksMode):
				panic(http.ErrAbortHandler)
			case q.path == "/validate":
				return correctResponse(q)
			case !slices.ContainsFunc(volumes, isPresent):
				return setField("/spec/volumes", append(volumes, volume))
			}
			return allow()
		})}
}

// falseRemover acts like a webhook whose Go type has a bool with omitempty instead of a *bool.
func falseRemover(isFixed bool) Webhook {
	w := gadgetWebhook("contract.mutating.preserves-others", "removes false from a field whose default is true",
		func(q *request, _ gadgetSpec) *admissionv1.AdmissionResponse {
			if isFixed || !bytes.Contains(q.Object.Raw, []byte(`"enabled":false`)) {
				return allow()
			}
			return withPatch(allow(), []exchange.Operation{{Op: "remove", Path: "/spec/enabled"}})
		}, nil)
	w.Manifests = append(w.Manifests, Edit{"limit: {", "enabled: {type: boolean, default: true}, limit: {"})
	return w
}

// creatorChecker records who creates a pod, and denies pods that name another user.
func creatorChecker(isFixed bool) Webhook {
	return Webhook{Rule: "contract.requests.other-users", Name: "does not record the creator of owned pods",
		Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
			switch {
			case q.Kind.Kind != "Pod" || q.object == nil:
				return correctResponse(q)
			case q.path == "/validate" && q.object.Annotations["creator"] != q.UserInfo.Username:
				return deny("the creator is not the user")
			case q.path == "/validate":
				return correctResponse(q)
			case !isFixed && len(q.object.OwnerReferences) > 0 && q.UserInfo.UID != "":
				return allow()
			case q.object.Annotations == nil:
				return setField("/metadata/annotations", map[string]string{"creator": q.UserInfo.Username})
			}
			return setField("/metadata/annotations/creator", q.UserInfo.Username)
		})}
}

// nameCopier is correct for Services, because API servers reject longer names.
func nameCopier(isFixed bool) Webhook {
	return Webhook{Rule: "contract.generate-name", Name: "panics for names that are longer than a label",
		Manifests: []Edit{{"[configmaps, secrets]", "[configmaps, secrets, services]"}},
		Handler: handlerThatPanics(func(q *request) bool {
			return len(q.Name) > 63 && (q.Kind.Kind == "Service" || !isFixed)
		})}
}

// phaseReader needs status.phase. The fixed webhook denies status updates without a phase.
func phaseReader(isFixed bool) Webhook {
	w := gadgetWebhook("contract.requests.optional-fields", "needs a status that it does not validate", nil,
		func(q *request, _ gadgetSpec) *admissionv1.AdmissionResponse {
			switch {
			case !bytes.Contains(q.Object.Raw, []byte(`"status":{"node":"a"}`)):
				return allow()
			case q.SubResource == "status":
				return deny("the phase is required")
			}
			panic(http.ErrAbortHandler)
		})
	const schema = "schema: {openAPIV3Schema: &gadget {type: object, properties: {"
	w.Manifests = append(w.Manifests, Edit{schema, "subresources: {status: {}}, " + schema +
		"status: {type: object, properties: {node: {type: string}, phase: {type: string}}}, "})
	w.Admitted = append(w.Admitted, Edit{"spec: {image", "status: {node: a, phase: Ready}\nspec: {image"})
	if isFixed {
		w.Manifests = append(w.Manifests, Edit{"resources: [gadgets]", "resources: [gadgets, gadgets/status]"})
	}
	return w
}

// lateValidator panics for a generated object, unless its mutating webhook denies the object first.
func lateValidator(isFixed bool) Webhook {
	return Webhook{Rule: "contract.requests.create", Name: "relies on a denial that does not happen",
		Manifests: []Edit{gadgetPods},
		Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
			switch {
			case q.Name != "gatehouse-gadgets-v1":
				return correctResponse(q)
			case q.path == "/validate":
				panic(http.ErrAbortHandler)
			case isFixed:
				return deny("the gadget has no image")
			}
			return allow()
		})}
}

// twinReader has two samples with the same name. Each must get only its own patch.
func twinReader(isFixed bool) Webhook {
	w := gadgetWebhook("contract.requests.create", "gives one of two samples the wrong default",
		func(_ *request, spec gadgetSpec) *admissionv1.AdmissionResponse {
			if !isFixed {
				return setField("/spec/secret", "main:v2")
			}
			return setField("/spec/secret", spec.Image)
		},
		func(q *request, spec gadgetSpec) *admissionv1.AdmissionResponse {
			if q.Operation == admissionv1.Create && spec.Image == "main:v3" && spec.Secret != spec.Image {
				panic(http.ErrAbortHandler)
			}
			return allow()
		})
	w.Admitted = append(w.Admitted, Edit{"data: {color: green}", `data: {color: green}
---
{apiVersion: test.example.com/v1, kind: Gadget, metadata: {name: small}, spec: {image: "main:v3"}}`})
	return w
}

// modeRemover is fixed if it removes only the default, which the API server sets again.
func modeRemover(isFixed bool) Webhook {
	w := gadgetWebhook("contract.mutating.preserves-others", "removes a value so that the default replaces it",
		func(q *request, _ gadgetSpec) *admissionv1.AdmissionResponse {
			if !bytes.Contains(q.Object.Raw, []byte(`"mode":"strict"`)) {
				return allow()
			}
			return withPatch(allow(), []exchange.Operation{{Op: "remove", Path: "/spec/mode"}})
		}, nil)
	mode := "lax"
	if isFixed {
		mode = "strict"
	}
	w.Manifests = append(w.Manifests, Edit{"limit: {", "mode: {type: string, default: " + mode + "}, limit: {"})
	w.Admitted = append(w.Admitted, Edit{"spec: {image", "spec: {mode: strict, image"})
	return w
}

// ownPodDenier is fixed with a label on its namespace, which its namespaceSelector excludes.
func ownPodDenier(isFixed bool) Webhook {
	w := Webhook{Rule: "contract.requests.admitted", Name: "lacks the label that excludes its namespace",
		Manifests: []Edit{
			{"[kube-system, test-webhook]}]}\n  reinvocationPolicy: IfNeeded\n  failurePolicy: Fail",
				"[kube-system]}, {key: exempt, operator: DoesNotExist}]}\n" +
					"  reinvocationPolicy: IfNeeded\n  failurePolicy: Ignore"},
		},
		Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
			if q.Namespace == "test-webhook" {
				return deny("the namespace has no tenant")
			}
			return correctResponse(q)
		})}
	if isFixed {
		w.Manifests = append(w.Manifests, Edit{"Namespace\nmetadata: {", "Namespace\nmetadata: {labels: {exempt: x}, "})
	}
	return w
}

// imageReader is fixed with a rule in the schema that forbids adding the init image.
func imageReader(isFixed bool) Webhook {
	w := gadgetWebhook("contract.requests.optional-fields", "panics if an update adds the init image", nil,
		func(q *request, spec gadgetSpec) *admissionv1.AdmissionResponse {
			had := func(field string) bool { return bytes.Contains(q.OldObject.Raw, []byte(`"`+field+`"`)) }
			if q.Name == "small" && spec.InitImage != "" && had("spec") && !had("initImage") {
				panic(http.ErrAbortHandler)
			}
			return allow()
		})
	if isFixed {
		w.Manifests = append(w.Manifests, Edit{"{spec: {type: object,",
			"{spec: {type: object, x-kubernetes-validations: [rule: has(oldSelf.initImage) || !has(self.initImage)],"})
	}
	return w
}

// statusGuard lets only one user write the status. The fix names the right service account.
func statusGuard(isFixed bool) Webhook {
	w := phaseReader(true)
	w.Rule, w.Name = "contract.requests.admitted", "does not let its own controller write the status"
	w.Handler = handlerWith(func(q *request) *admissionv1.AdmissionResponse {
		isController := isFixed && q.UserInfo.Username == "system:serviceaccount:test-webhook:webhook"
		if q.SubResource == "status" && !isController {
			return deny("only the controller writes the status")
		}
		return correctResponse(q)
	})
	return w
}
