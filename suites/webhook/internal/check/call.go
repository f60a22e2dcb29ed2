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

	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy"
)

// Call is a call of a webhook.
type Call struct {
	Webhook *manifests.Webhook
	// Review is the body of the request, and Request is its content.
	Review  []byte
	Request *admissionv1.AdmissionRequest
	deploy.Answer
	// Response is the content of the answer. It is empty if the webhook has not answered with a review.
	Response admissionv1.AdmissionResponse
	// Hider knows the values of Secrets.
	Hider secrets.Hider
}

// Safe returns a review, an answer or a patch of the call without the values of Secrets.
func (c *Call) Safe(body []byte) string {
	safe := c.Hider.Body(string(body), c.Request != nil && c.Request.Kind.Kind == "Secret")
	return c.Hider.Hide(safe) // an earlier webhook may have copied a value anywhere
}

// Status returns the status in the answer, which may be empty. Its message has no values of Secrets.
func (c *Call) Status() metav1.Status {
	if c.Response.Result == nil {
		return metav1.Status{}
	}
	status := *c.Response.Result
	status.Message = c.Hider.Hide(status.Message)
	return status
}

// Problem returns why the call has no answer with a successful status code, or "".
func (c *Call) Problem() string {
	switch {
	case c.Err != nil:
		return c.Err.Error()
	case c.Code >= http.StatusMultipleChoices:
		return fmt.Sprintf("the status is %d, not 200: %s", c.Code, edit.Brief(strings.TrimSpace(c.Safe(c.Body))))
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
	patch, err := jsonpatch.DecodePatch(c.Response.Patch)
	if err != nil || !c.Webhook.Mutating || !c.Response.Allowed {
		return nil
	}
	patched, err := patch.Apply(c.Request.Object.Raw)
	if err != nil {
		return nil
	}
	return changesBetween(c.Request.Object.Raw, patched)
}

// changesBetween compares two encoded objects. It ignores the empty objects that a webhook adds when it
// encodes its own types.
func changesBetween(before, after []byte) []edit.Change {
	var from, to Object
	_ = utiljson.Unmarshal(before, &from) // the API server has encoded it
	_ = utiljson.Unmarshal(after, &to)    // anything else has no fields
	return slices.DeleteFunc(edit.Diff(nil, from, to), func(c edit.Change) bool {
		return !hasValues(c.Old) && !hasValues(c.New)
	})
}

func hasValues(value any) bool {
	if fields, isObject := value.(Object); isObject {
		return slices.ContainsFunc(slices.Collect(maps.Values(fields)), hasValues)
	}
	return value != nil
}
