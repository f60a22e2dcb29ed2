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
	return []Webhook{userBlocker(isFixed), deletionBlocker(isFixed), tolerationRemover(isFixed)}
}

// userBlocker protects gadgets without an image from users, but not from the garbage collector. It
// is fixed without the permission to update gadgets: then its own account removes no finalizers.
func userBlocker(isFixed bool) Webhook {
	w := gadgetWebhook("contract.requests.clean-up", "exempts the garbage collector, but not its controller", nil,
		func(q *request, spec gadgetSpec) *admissionv1.AdmissionResponse {
			if spec.Image == "" && !strings.HasSuffix(q.UserInfo.Username, ":generic-garbage-collector") {
				return deny("users cannot write gadgets without an image")
			}
			return allow()
		})
	if !isFixed {
		w.Manifests = append(w.Manifests, Edit{"verbs: [get]}",
			"verbs: [get]}\n- {apiGroups: [test.example.com], resources: [gadgets], verbs: [patch]}"})
	}
	return w
}

// deletionBlocker denies deletions with code 500. Only the code is wrong if users can delete the
// object after a change.
func deletionBlocker(isFixed bool) Webhook {
	return Webhook{Rule: "contract.response.denial-code-sensible", Name: "protects an object with code 500",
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
