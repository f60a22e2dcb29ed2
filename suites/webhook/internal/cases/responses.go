package cases

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// responsesTo summarizes, for the table runner, how each webhook responded to a request, or why it
// was not called. What the runner only shows is redacted; what it compares is raw.
func (r *Runner) responsesTo(raw *check.Result, auditID string) runner.Responses {
	redactor := r.project.Redactor()
	redaction := check.NewRedaction(redactor)
	result := redaction.Result(raw)
	responses := runner.Responses{IsCalled: map[string]bool{}}
	var lines []string
	record := r.api.Decision(auditID)
	for _, h := range r.project.Manifests.AllWebhooks() {
		var texts []string
		for _, c := range result.Calls {
			if c.Webhook == h {
				changes := redaction.Changes(result.Subject(), c.Changes())
				texts = append(texts, describeCall(result, c, changes))
			}
		}
		if !h.IsConversion {
			responses.IsCalled[h.Name] = responses.IsCalled[h.Name] || result.Called(h)
		}
		skipped := strings.TrimSuffix("not called: "+redactor.Text(r.registration.WhySkipped(h, record)), ": ")
		text := cmp.Or(strings.Join(slices.Compact(texts), "; called again: "), skipped)
		lines = append(lines, titleOf(h)+": "+text)
	}
	responses.Explanation = strings.Join(lines, "\n")
	for _, c := range raw.Calls {
		if raw.Denied() && c.Denies() {
			denial := metav1.Status{Code: c.Status().Code, Message: c.TextForCases()}
			responses.Denials = append(responses.Denials, denial)
		}
		responses.Warnings = append(responses.Warnings, c.Response.Warnings...)
		if h := c.Webhook; !h.IsConversion && c.Took > h.Timeout() { // Gatehouse registers a longer timeout
			responses.Problem = fmt.Sprintf("the webhook %s does not answer within its timeout of %s", h, h.Timeout())
		}
	}
	switch {
	case result.Broken != nil:
		responses.Problem = fmt.Sprintf("the webhook %s gives no valid response: %s",
			result.Broken.Webhook, result.Problem)
	case result.FailsInConversion():
		responses.Problem = "a conversion fails: " + result.Reason()
	}
	return responses
}

func titleOf(h *installation.Webhook) string {
	if h.IsConversion {
		return "conversion webhook of " + h.Configuration
	}
	return fmt.Sprintf("webhook %s (configuration %s)", h.Name, h.Configuration)
}

// describeCall returns one line about the response to a call, with its changes and its warnings.
func describeCall(r *check.Result, c *check.Call, changes []edit.Change) string {
	var descriptions []string
	for _, change := range changes {
		descriptions = append(descriptions, change.String())
	}
	text := "allowed"
	switch {
	case c == r.Broken:
		text = "failed: " + r.Problem
	case c.Problem() != "" || c.Crash != "":
		text = "failed: " + cmp.Or(c.Problem(), c.Crash)
	case c.Webhook.IsConversion && r.FailsInConversion():
		text = "failed"
	case c.Webhook.IsConversion:
		text = "converted"
	case c.Denies():
		text = "denied: " + c.Reason()
	case changes != nil:
		text = "changed: " + strings.Join(descriptions, ", ")
	}
	for _, warning := range c.Response.Warnings {
		text += "; warning: " + warning
	}
	return reports.OneLine(text)
}
