package policy

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	apiservercel "k8s.io/apiserver/pkg/cel"
	"k8s.io/apiserver/pkg/warning"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/cel"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/versions"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/metrics"
)

// enforcement evaluates validating policies for one request and collects the results.
type enforcement struct {
	authorizer authorizer.UnconditionalAuthorizer
	traceAll   bool // trace all expressions, not only those that failed
	metrics    *metrics.Metrics
	trail      auditTrail
	denial     *denial // the first denial, which becomes the error of the request
	// input caches the CEL input of the previous policy. The next policy can nearly always reuse
	// it, because it needs the objects in the same API version.
	input *cel.Input
}

// inputFor returns the input for the expressions of a candidate.
func (e *enforcement) inputFor(
	ctx context.Context, options *Options, objects *versions.Objects, c *candidate[*validations],
) (*cel.Input, error) {
	if e.input != nil && e.input.Resource == c.resource && e.input.Attributes.VersionedKind == c.kind {
		return e.input, nil
	}
	in, err := newInput(ctx, options, objects, c.kind, c.resource)
	if err != nil {
		return nil, err
	}
	in.Authorizer = e.authorizer
	in.Share()
	e.input = in
	return in, nil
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
	in.Unmatched = e.metrics.PolicyConditions(c.policy.name)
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
		for _, failed := range result.failedAnnotations {
			reasons = append(reasons, withParam(param, e.handleAnnotationError(c, failed)))
		}
		if len(reasons) == before {
			reasons = append(reasons, withParam(param, "every validation is true"))
		}
	}
	c.step.Reason = strings.Join(reasons, "; ")
}

// handleFailure enforces the binding's validationActions for a failed validation. It returns a
// description for the decision record.
func (e *enforcement) handleFailure(ctx context.Context, c *candidate[*validations], f failure) string {
	description := "validations[" + strconv.Itoa(f.index) + "] failed: " + f.message
	if f.err != nil && c.policy.ignoreFailures {
		escalate(&c.step, decision.FailedOpen)
		if !f.inConditions { // for the API server, the policy then does not match
			e.count(c, "allow", f.err, f.elapsed)
		}
		return description + " (failurePolicy Ignore)"
	}
	for _, action := range c.binding.actions {
		e.count(c, strings.ToLower(string(action)), f.err, f.elapsed)
	}
	if c.binding.hasAction(admissionregistrationv1.Deny) {
		outcome := decision.Denied
		if f.err != nil {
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
// ignores the binding's validationActions. It returns a description for the decision record.
func (e *enforcement) handleAnnotationError(c *candidate[*validations], failed cel.Result) string {
	message := failed.Err.Error()
	description := "auditAnnotations failed: " + message
	if c.policy.ignoreFailures {
		escalate(&c.step, decision.FailedOpen)
		return description + " (failurePolicy Ignore)"
	}
	escalate(&c.step, decision.Failed)
	e.deny(denial{policy: c.policy.name, binding: c.binding.name, message: message})
	e.count(c, "deny", failed.Err, failed.Elapsed)
	return description
}

// count adds a failure to the metrics. err is nil for a validation that is false.
func (e *enforcement) count(c *candidate[*validations], action string, err error, elapsed time.Duration) {
	e.metrics.Validation(c.policy.name, c.binding.name, action, errorType(err), elapsed)
}

// errorType classifies a failure for the metrics. As in the API server, a validation that is false
// has the same type as most errors.
func errorType(err error) metrics.ErrorType {
	switch {
	case errors.Is(err, apiservercel.ErrCompilation):
		return metrics.CompileError
	case errors.Is(err, apiservercel.ErrOutOfBudget):
		return metrics.OutOfBudget
	default:
		return metrics.InvalidError
	}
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
