package faulty

import (
	"bytes"
	"encoding/json"
	"maps"
	"strings"

	admissionv1 "k8s.io/api/admission/v1"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/exchange"
)

// intentFaults returns webhooks that still deny requests or remove fields after their fix, but on
// purpose.
func intentFaults(isFixed bool) []Webhook {
	return []Webhook{
		userBlocker(isFixed), controllerBlocker(isFixed), rollbackChecker(isFixed), deletionBlocker(isFixed),
		tolerationRemover(isFixed),
	}
}

// userBlocker lets no user write gadgets. It is fixed with an exception for the garbage collector.
func userBlocker(isFixed bool) Webhook {
	w := gadgetWebhook("contract.requests.clean-up", "protects objects even from the garbage collector", nil, nil)
	w.Admitted = nil
	w.Handler = handlerWith(func(q *request) *admissionv1.AdmissionResponse {
		isExempt := isFixed && strings.HasSuffix(q.UserInfo.Username, ":generic-garbage-collector")
		if q.path == "/validate" && q.Resource.Resource == "gadgets" && !isExempt {
			return deny("users cannot write gadgets")
		}
		return correctResponse(q)
	})
	return w
}

// controllerBlocker validates gadgets during their deletion too. It is fixed with a match condition
// that excludes all service accounts, not only those in kube-system.
func controllerBlocker(isFixed bool) Webhook {
	w := gadgetWebhook("contract.requests.clean-up", "exempts only the controllers in kube-system", nil,
		func(_ *request, spec gadgetSpec) *admissionv1.AdmissionResponse {
			if spec.Image == "" {
				return deny("the image is missing")
			}
			return allow()
		})
	group := "system:serviceaccounts:kube-system"
	if isFixed {
		group = "system:serviceaccounts"
	}
	w.Manifests = append(w.Manifests,
		Edit{"request.userInfo.username != 'exempt'", "!('" + group + "' in request.userInfo.groups)"})
	return w
}

// rollbackChecker denies a field only in a CREATE. It is fixed with a message that says so.
func rollbackChecker(isFixed bool) Webhook {
	message := "the secret is not supported"
	if isFixed {
		message = "set the secret after you create the gadget"
	}
	return gadgetWebhook("contract.registration.subresources", "denies an optional field only in a CREATE", nil,
		func(q *request, spec gadgetSpec) *admissionv1.AdmissionResponse {
			if q.Operation == admissionv1.Create && spec.Secret != "" {
				return deny(message)
			}
			return allow()
		})
}

// deletionBlocker denies a deletion with code 500, which means an error. It is fixed with code 403.
func deletionBlocker(isFixed bool) Webhook {
	return Webhook{Rule: "contract.requests.delete", Name: "protects an object with code 500",
		Handler: handlerWith(func(q *request) *admissionv1.AdmissionResponse {
			if q.Operation != admissionv1.Delete || !bytes.Contains(q.OldObject.Raw, []byte(`"color":"green"`)) {
				return correctResponse(q)
			}
			const message = "remove the color before you delete the object"
			if isFixed {
				return deny(message)
			}
			return internalError(message)
		})}
}

// tolerationRemover is fixed with an annotation that has the original pod.
func tolerationRemover(isFixed bool) Webhook {
	return Webhook{Rule: "contract.mutating.preserves-others", Name: "removes tolerations without saving them",
		Handler: handlerWithPatch(func(q *request) []exchange.Operation {
			var pod struct {
				Spec map[string]any `json:"spec"`
			}
			if json.Unmarshal(q.Object.Raw, &pod) != nil || pod.Spec["tolerations"] == nil {
				return nil
			}
			operations := []exchange.Operation{{Op: "remove", Path: "/spec/tolerations"}}
			if !isFixed {
				return operations
			}
			original, _ := json.Marshal(pod) // it comes from JSON
			annotations := map[string]string{"test.example.com/original": string(original)}
			maps.Copy(annotations, q.object.Annotations)
			return append(operations, exchange.Operation{Op: "add", Path: "/metadata/annotations", Value: annotations})
		})}
}
