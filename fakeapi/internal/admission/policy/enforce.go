package policy

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/warning"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/cel"
)

// enforcement evaluates validating policies for one request and collects the results.
type enforcement struct {
	authorizer authorizer.UnconditionalAuthorizer
	traceAll   bool // trace all expressions, not only those that failed
	trail      auditTrail
	denial     *denial // the first denial, which becomes the error of the request
}

// denial is the decision of a policy to reject the request.
type denial struct {
	policy, binding string // binding is empty if the policy itself is misconfigured
	message         string
	reason          metav1.StatusReason
}

func (e *enforcement) deny(d denial) {
	if e.denial == nil {
		e.denial = &d
	}
}

// handleConfigurationError applies failurePolicy to a policy that cannot be evaluated. It ignores
// the binding's validationActions.
func (e *enforcement) handleConfigurationError(c *candidate[*validations]) {
	if c.conversionFailed {
		c.err = fmt.Errorf("failed to convert object version: %w", c.err)
	}
	err := c.configurationError()
	c.step.Outcome, c.step.Reason = decision.Failed, err.Error()
	if c.policy.ignoreFailures {
		c.step.Outcome = decision.FailedOpen
		return
	}
	e.deny(c.denial(err))
}

// evaluate evaluates a policy with each of its params and enforces the binding's validationActions.
func (e *enforcement) evaluate(ctx context.Context, c *candidate[*validations], in *cel.Input) {
	c.step.Outcome = decision.Skipped
	var reasons []string
	for _, param := range c.params {
		in.Params, in.Observe = param, newObserver(ctx, &c.step, param, e.traceAll)
		result := c.policy.program().evaluate(ctx, in)
		if result.skippedBy != "" {
			reasons = append(reasons, withParam(param, "match condition "+strconv.Quote(result.skippedBy)+" is false"))
			continue
		}
		escalate(&c.step, decision.Allowed)
		before := len(reasons)
		for _, f := range result.failures {
			reasons = append(reasons, withParam(param, e.handleFailure(ctx, c, f)))
		}
		for _, a := range result.annotations {
			e.trail.annotate(c.policy.name, a)
		}
		for _, message := range result.failedAnnotations {
			reasons = append(reasons, withParam(param, e.handleAnnotationError(c, message)))
		}
		if len(reasons) == before {
			reasons = append(reasons, withParam(param, "every validation is true"))
		}
	}
	c.step.Reason = strings.Join(reasons, "; ")
}

// handleFailure enforces the binding's validationActions for a failed validation. It returns a
// description for the record.
func (e *enforcement) handleFailure(ctx context.Context, c *candidate[*validations], f failure) string {
	description := "validations[" + strconv.Itoa(f.index) + "] failed: " + f.message
	if f.isError && c.policy.ignoreFailures {
		escalate(&c.step, decision.FailedOpen)
		return description + " (failurePolicy Ignore)"
	}
	if c.binding.hasAction(admissionregistrationv1.Deny) {
		outcome := decision.Denied
		if f.isError {
			outcome = decision.Failed
		}
		escalate(&c.step, outcome)
		e.deny(denial{policy: c.policy.name, binding: c.binding.name, message: f.message, reason: f.reason})
	}
	if c.binding.hasAction(admissionregistrationv1.Audit) {
		e.trail.failures = append(e.trail.failures, auditedFailure{
			Message:           f.message,
			Policy:            c.policy.name,
			Binding:           c.binding.name,
			ExpressionIndex:   f.index,
			ValidationActions: c.binding.actions,
		})
	}
	if c.binding.hasAction(admissionregistrationv1.Warn) {
		text := fmt.Sprintf("Validation failed for ValidatingAdmissionPolicy '%s' with binding '%s': %s",
			c.policy.name, c.binding.name, f.message)
		warning.AddWarning(ctx, "", text)
		c.step.Warnings = append(c.step.Warnings, text)
	}
	return description + " (validationActions " + fmt.Sprint(c.binding.actions) + ")"
}

// handleAnnotationError applies failurePolicy to an audit annotation whose expression failed. It
// ignores the binding's validationActions. It returns a description for the record.
func (e *enforcement) handleAnnotationError(c *candidate[*validations], message string) string {
	description := "auditAnnotations failed: " + message
	if c.policy.ignoreFailures {
		escalate(&c.step, decision.FailedOpen)
		return description + " (failurePolicy Ignore)"
	}
	escalate(&c.step, decision.Failed)
	e.deny(denial{policy: c.policy.name, binding: c.binding.name, message: message})
	return description
}

// outcomes lists the outcomes of a step by increasing severity.
var outcomes = []decision.Outcome{
	decision.Skipped, decision.Allowed, decision.FailedOpen, decision.Failed, decision.Denied,
}

// escalate sets the outcome of a step unless it already has a more severe one.
func escalate(step *decision.Step, outcome decision.Outcome) {
	step.Outcome = outcomes[max(slices.Index(outcomes, step.Outcome), slices.Index(outcomes, outcome))]
}

// withParam prefixes a description with the name of the param, if there is one.
func withParam(param runtime.Object, text string) string {
	if name := paramName(param); name != "" {
		return "param " + name + ": " + text
	}
	return text
}

// error returns the error of the rejected request. As in the API server, the message says
// "forbidden", while the reason and the code are those of the validation.
func (d *denial) error(a admission.Attributes) error {
	message := fmt.Sprintf("ValidatingAdmissionPolicy '%s' denied request: %s", d.policy, d.message)
	if d.binding != "" {
		message = fmt.Sprintf("ValidatingAdmissionPolicy '%s' with binding '%s' denied request: %s",
			d.policy, d.binding, d.message)
	}
	err := admission.NewForbidden(a, errors.New(message))
	var status *apierrors.StatusError
	if !errors.As(err, &status) {
		return err
	}
	status.ErrStatus.Reason = d.reason
	if d.reason == "" {
		status.ErrStatus.Reason = metav1.StatusReasonInvalid
	}
	switch status.ErrStatus.Reason {
	case metav1.StatusReasonForbidden:
		status.ErrStatus.Code = http.StatusForbidden
	case metav1.StatusReasonUnauthorized:
		status.ErrStatus.Code = http.StatusUnauthorized
	case metav1.StatusReasonRequestEntityTooLarge:
		status.ErrStatus.Code = http.StatusRequestEntityTooLarge
	default:
		status.ErrStatus.Code = http.StatusUnprocessableEntity
	}
	status.ErrStatus.Details.Causes = append(status.ErrStatus.Details.Causes, metav1.StatusCause{Message: message})
	return status
}
