package check

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	jsonpatch "github.com/evanphx/json-patch/v5"
	admissionv1 "k8s.io/api/admission/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy"
)

// Call is a call of a webhook. Its fields are for decisions. Its methods are for messages: they redact the values
// of Secrets.
type Call struct {
	Webhook *manifests.Webhook
	// Review is the body of the request, and Request is its content.
	Review  []byte
	Request *admissionv1.AdmissionRequest
	deploy.Answer
	// Response is the content of the answer. It is empty if the webhook has not answered with a review.
	Response admissionv1.AdmissionResponse
	// Redactor knows the values of Secrets.
	Redactor secrets.Redactor
}

// Evidence returns the review and the answer.
func (c *Call) Evidence() reports.Call {
	redact := func(body []byte) string {
		text := c.Redactor.Body(string(body), c.Request != nil && c.Request.Kind.Kind == "Secret")
		return c.Redactor.Text(text) // an earlier webhook may have copied a value anywhere
	}
	return reports.Call{Hook: c.Webhook.Name, Review: redact(c.Review), Answer: redact(c.Body)}
}

// Warnings returns the warnings in the answer.
func (c *Call) Warnings() []string { return c.Redactor.Texts(c.Response.Warnings) }

// Status returns the status in the answer, which may be empty.
func (c *Call) Status() metav1.Status {
	if c.Response.Result == nil {
		return metav1.Status{}
	}
	status := *c.Response.Result
	status.Message = c.Redactor.Text(status.Message)
	return status
}

// Problem returns why the call has no answer with a successful status code, or "".
func (c *Call) Problem() string {
	switch {
	case c.Err != nil:
		return c.Err.Error()
	case c.Code >= http.StatusMultipleChoices:
		return fmt.Sprintf("the status is %d, not 200: %s", c.Code, edit.Brief(strings.TrimSpace(c.Evidence().Answer)))
	}
	return ""
}

// Denies reports whether the answer is a deliberate denial.
func (c *Call) Denies() bool {
	return !c.Webhook.IsConversion && c.Problem() == "" && c.Panic() == "" && !c.Response.Allowed
}

// Panic returns the text of a panic from which a framework has recovered, or "".
func (c *Call) Panic() string {
	status := c.Status()
	text, found := strings.CutPrefix(status.Message, "panic: ")
	if found && status.Code >= http.StatusInternalServerError {
		return text
	}
	return ""
}

// Changes returns what the patch changes in the object of the review. It is empty if the patch does not apply.
func (c *Call) Changes() []edit.Change {
	if !c.Webhook.Mutating || c.Response.Patch == nil {
		return nil
	}
	return c.changesBetween(c.Request.Object.Raw, c.applyPatch())
}

// Patched returns the object of the review after the patch. It is not redacted.
func (c *Call) Patched() (patched Object) {
	_ = utiljson.Unmarshal(c.applyPatch(), &patched) // a deletion has no object
	return patched
}

// applyPatch returns the encoded object of the review, with the patch if that applies.
func (c *Call) applyPatch() []byte {
	if patch, err := jsonpatch.DecodePatch(c.Response.Patch); err == nil && c.Response.Allowed {
		if patched, err := patch.Apply(c.Request.Object.Raw); err == nil {
			return patched
		}
	}
	return c.Request.Object.Raw
}

// changesBetween compares two encoded objects. It ignores the empty objects that a webhook adds when it
// encodes its own types.
func (c *Call) changesBetween(before, after []byte) []edit.Change {
	var from, to Object
	_ = utiljson.Unmarshal(before, &from) // the API server has encoded it
	_ = utiljson.Unmarshal(after, &to)    // anything else has no fields
	return slices.DeleteFunc(c.Redactor.Diff(nil, from, to), func(change edit.Change) bool {
		return !hasValues(change.Old) && !hasValues(change.New)
	})
}

func hasValues(value any) bool {
	if fields, isObject := value.(Object); isObject {
		return slices.ContainsFunc(slices.Collect(maps.Values(fields)), hasValues)
	}
	return value != nil
}
