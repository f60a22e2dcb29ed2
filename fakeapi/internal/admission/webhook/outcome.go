package webhook

import (
	"context"
	"errors"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/warning"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/match"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/metrics"
)

// handleResponse adds the webhook's audit annotations and warnings to the request. It returns an
// error if the webhook denied the request.
func (h *webhook) handleResponse(ctx context.Context, a admission.Attributes, response *checkedResponse) error {
	for key, value := range response.auditAnnotations {
		// AddAnnotation drops keys that are not qualified names, and the second value of a key.
		_ = a.AddAnnotation(h.name+"/"+key, value)
	}
	for _, text := range response.warnings {
		warning.AddWarning(ctx, "", text)
	}
	if !response.allowed {
		return h.denial(response.result)
	}
	return nil
}

// applyFailurePolicy converts the error of a webhook call, or nil, to the outcome of the step and
// to the error that rejects the request. A failed call rejects the request only if failurePolicy is
// Fail.
func (h *webhook) applyFailurePolicy(err error) (decision.Outcome, error) {
	var denial *denialError
	var failure *callError
	switch {
	case err == nil:
		return decision.Allowed, nil
	case errors.As(err, &denial):
		return decision.Denied, denial.StatusError
	case errors.As(err, &failure) && h.ignoreFailures:
		return decision.FailedOpen, nil
	case errors.As(err, &failure):
		return decision.Failed, apierrors.NewInternalError(err)
	default:
		return decision.Failed, err
	}
}

// count adds a finished step to the metrics. err is the error of the call, before failurePolicy applies.
func (o *Options) count(h *webhook, a admission.Attributes, step *decision.Step, err error) {
	call := metrics.WebhookCall{
		Name: h.name, Type: h.phase, Operation: a.GetOperation(), Error: metrics.NoError, Canceled: wasCanceled(err),
		Rejected: step.Outcome == decision.Denied || step.Outcome == decision.Failed,
	}
	if step.Call != nil {
		call.Elapsed = step.Call.Duration
	}
	var denial *denialError
	var failure *callError
	switch {
	case err == nil:
		call.Code = http.StatusOK
	case errors.As(err, &denial):
		call.Code = int(denial.ErrStatus.Code)
	case errors.As(err, &failure):
		call.Code, call.Error = failure.code, metrics.CallError
	default:
		call.Error = metrics.InternalError
	}
	o.Metrics.Webhook(call)
}

// newStep returns the decision step for the webhook.
func (h *webhook) newStep(plugin string, outcome decision.Outcome, matched match.Outcome) decision.Step {
	return decision.Step{
		Plugin: plugin, Configuration: h.configuration, Name: h.name, Outcome: outcome, Matched: matched.Rule,
		Reason: matched.Reason, Unreachable: matched.Unreachable,
	}
}

// finish sets the outcome of a step whose webhook matched. If err is not nil, it becomes the
// reason.
func finish(step *decision.Step, outcome decision.Outcome, err error) {
	step.Outcome = outcome
	if err != nil {
		step.Reason = err.Error()
	}
}

// wasCanceled reports whether a call failed because the client of the API request disconnected.
func wasCanceled(err error) bool {
	var failure *callError
	return errors.As(err, &failure) && failure.canceled()
}
