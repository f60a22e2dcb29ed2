package undertest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// answersTo describes the calls of a request.
func (w *Runner) answersTo(r *check.Result, auditID string) runner.Answers {
	answers := runner.Answers{IsCalled: map[string]bool{}}
	var lines []string
	for i, h := range w.options.Manifests.AllWebhooks() {
		var texts []string
		for _, c := range r.Calls {
			if c.Webhook == h {
				texts = append(texts, describeCall(r, c))
			}
		}
		if !h.IsConversion {
			answers.IsCalled[h.Name] = answers.IsCalled[h.Name] || r.Called(h)
		}
		text := cmp.Or(strings.Join(slices.Compact(texts), "; called again: "), "not called"+w.whySkipped(i, auditID))
		lines = append(lines, titleOf(h)+": "+text)
	}
	answers.Explanation = strings.Join(lines, "\n")
	for _, c := range r.Calls {
		if r.Denied() && c.Denies() {
			answers.Denials = append(answers.Denials, *cmp.Or(c.Response.Result, &metav1.Status{}))
		}
		answers.Warnings = append(answers.Warnings, c.Response.Warnings...)
		if h := c.Webhook; !h.IsConversion && c.Took > h.Timeout() { // the check has registered a longer one
			answers.Problem = fmt.Sprintf("the webhook %s does not answer within its timeout of %s", h, h.Timeout())
		}
	}
	switch {
	case r.Broken != nil:
		answers.Problem = fmt.Sprintf("the webhook %s gives no valid answer: %s", r.Broken.Webhook, r.Problem)
	case r.FailsInConversion():
		answers.Problem = "a conversion fails: " + r.Reason()
	}
	return answers
}

func titleOf(h *manifests.Webhook) string {
	if h.IsConversion {
		return "conversion webhook of " + h.Configuration
	}
	return fmt.Sprintf("webhook %s (configuration %s)", h.Name, h.Configuration)
}

// describeCall returns the answer of a call, with its changes and its warnings.
func describeCall(r *check.Result, c *check.Call) string {
	var changes []string
	for _, change := range c.Changes() {
		changes = append(changes, change.String())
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
		text = "denied: " + c.Status().Message
	case changes != nil:
		text = "changed: " + strings.Join(changes, ", ")
	}
	for _, warning := range c.Warnings() {
		text += "; warning: " + warning
	}
	return strings.Join(strings.Fields(text), " ")
}

// whySkipped returns a colon and the reason why the API server has not called the webhook with an index, or ""
// if it does not record that.
func (w *Runner) whySkipped(index int, auditID string) string {
	recorder, records := w.api.target.(runner.DecisionRecorder)
	if !records {
		return ""
	}
	for _, record := range recorder.Decisions(auditID) {
		for _, step := range record.Steps {
			if step.Configuration == ownPrefix+forwardedName(index) && step.Outcome == decision.Skipped {
				return ": " + w.redactor.Text(step.Reason)
			}
		}
	}
	return ""
}
