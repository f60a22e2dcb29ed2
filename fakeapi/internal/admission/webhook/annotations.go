package webhook

import (
	"encoding/json"
	"fmt"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	admissionv1 "k8s.io/api/admission/v1"
	"k8s.io/apiserver/pkg/admission"
	auditinternal "k8s.io/apiserver/pkg/apis/audit"
)

// Prefixes of the audit annotations that the API server adds for webhooks.
const (
	mutationAnnotation             = "mutation.webhook.admission.k8s.io/"
	patchAnnotation                = "patch.webhook.admission.k8s.io/"
	failedOpenMutationAnnotation   = "failed-open.mutation.webhook.admission.k8s.io/"
	failedOpenValidatingAnnotation = "failed-open.validating.webhook.admission.k8s.io/"
)

// keySuffix returns the end of an annotation's key. For mutating webhooks, index counts all
// webhooks, including those that are not called. For validating webhooks, it counts only those that
// are called.
func keySuffix(round, index int) string {
	return fmt.Sprintf("round_%d_index_%d", round, index)
}

// annotateMutation records that a mutating webhook was called and whether it changed the object.
func annotateMutation(a admission.Attributes, h *webhook, suffix string, mutated bool) {
	annotate(a, mutationAnnotation+suffix, auditinternal.LevelMetadata, struct {
		Configuration string `json:"configuration"`
		Webhook       string `json:"webhook"`
		Mutated       bool   `json:"mutated"`
	}{h.configuration, h.name, mutated})
}

// annotatePatch records an applied patch. It appears only in audit events that also contain the
// request's object.
func annotatePatch(a admission.Attributes, h *webhook, suffix string, patch jsonpatch.Patch) {
	annotate(a, patchAnnotation+suffix, auditinternal.LevelRequest, struct {
		Configuration string                `json:"configuration"`
		Webhook       string                `json:"webhook"`
		Patch         jsonpatch.Patch       `json:"patch,omitempty"`
		PatchType     admissionv1.PatchType `json:"patchType,omitempty"`
	}{h.configuration, h.name, patch, admissionv1.PatchTypeJSONPatch})
}

// annotateFailedOpen records that a webhook failed and that the failure was ignored.
func annotateFailedOpen(a admission.Attributes, h *webhook, prefix, suffix string) {
	_ = a.AddAnnotation(prefix+suffix, h.name) // cannot fail: each key is used once
}

func annotate(a admission.Attributes, key string, level auditinternal.Level, value any) {
	encoded, err := json.Marshal(value)
	if err != nil {
		return // cannot happen: the patch was decoded from JSON
	}
	_ = a.AddAnnotationWithLevel(key, string(encoded), level) // cannot fail: each key is used once
}
