package webhook

import (
	"context"
	"sync"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apiserver/pkg/admission"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/match"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/versions"
)

// Validating is the admission plugin ValidatingAdmissionWebhook. It is safe for concurrent use.
type Validating struct {
	options        Options
	configurations func() []*admissionregistrationv1.ValidatingWebhookConfiguration
	cache          webhookCache[admissionregistrationv1.ValidatingWebhookConfiguration]
}

// NewValidating returns the plugin. The plugin calls configurations for each request. It caches the
// compiled webhooks by the returned pointers.
func NewValidating(
	options Options, configurations func() []*admissionregistrationv1.ValidatingWebhookConfiguration,
) *Validating {
	return &Validating{
		options:        options,
		configurations: configurations,
		cache: webhookCache[admissionregistrationv1.ValidatingWebhookConfiguration]{
			compile: compileValidating,
		},
	}
}

// invocation is the call of one matching webhook, and its result.
type invocation struct {
	webhook *webhook
	outcome match.Outcome
	objects *versions.Version
	// step is the index of the webhook's step.
	step int

	review   review
	response *checkedResponse
	call     *decision.Call
	err      error
}

// Validate calls all webhooks that match the request in parallel and waits for all of them. If
// several reject the request, it returns the error of the first one in order. It reports a step for
// each webhook, whether it matches or not.
func (s *Validating) Validate(
	ctx context.Context, a admission.Attributes, o admission.ObjectInterfaces, report func(...decision.Step),
) error {
	webhooks := s.cache.webhooks(s.configurations())
	if len(webhooks.Items()) == 0 {
		return nil
	}
	if reason, excluded := match.ExcludedFromWebhooks(a); excluded {
		webhooks = match.Remaining(a, webhooks, func(h *webhook) string { return h.configuration })
		if len(webhooks.Items()) == 0 {
			report(decision.Step{Plugin: ValidatingPlugin, Outcome: decision.Skipped, Reason: reason})
			return nil
		}
	}
	steps, invocations, err := s.consider(ctx, webhooks, a, o)
	switch {
	case err != nil:
		markNotCalled(steps, invocations, "the request was rejected before any webhook was called")
	case ctx.Err() != nil:
		err = timedOut()
		markNotCalled(steps, invocations, "the deadline of the request passed before any webhook was called")
	default:
		s.call(ctx, invocations)
		err = s.collectResults(ctx, a, steps, invocations)
	}
	report(steps...)
	return err
}

// consider decides which webhooks to call. If it returns an error, none may be called.
func (s *Validating) consider(
	ctx context.Context, webhooks *match.Index[*webhook], a admission.Attributes, o admission.ObjectInterfaces,
) ([]decision.Step, []*invocation, error) {
	objects := versions.ForRequest(a, o)
	var steps []decision.Step
	var invocations []*invocation
	for _, h := range webhooks.Candidates(ctx, a, o, s.options.Namespaces) {
		outcome, err := s.options.match(ctx, h, a, objects.In, o)
		step := h.newStep(ValidatingPlugin, decision.Skipped, outcome)
		if err == nil && outcome.Matched {
			i := &invocation{webhook: h, outcome: outcome, step: len(steps)}
			if i.objects, err = objects.In(outcome.Kind); err != nil {
				err = apierrors.NewInternalError(err)
				step.Reason = err.Error()
			} else {
				invocations = append(invocations, i)
			}
		}
		if err != nil {
			step.Outcome = decision.Failed
			return append(steps, step), invocations, err
		}
		steps = append(steps, step)
	}
	return steps, invocations, nil
}

// markNotCalled adds to the steps of matching webhooks why they were not called.
func markNotCalled(steps []decision.Step, invocations []*invocation, why string) {
	for _, i := range invocations {
		step := &steps[i.step]
		step.Reason += ", but " + why
	}
}

// call calls the webhooks in parallel and waits for all of them.
func (s *Validating) call(ctx context.Context, invocations []*invocation) {
	for _, i := range invocations {
		i.review, i.err = s.options.prepare(i.webhook, i.objects, i.outcome)
	}
	var calls sync.WaitGroup
	for _, i := range invocations {
		if i.err != nil {
			continue
		}
		calls.Go(func() {
			defer utilruntime.HandleCrash()
			i.response, i.call, i.err = s.options.send(ctx, i.webhook, i.review, false)
		})
	}
	calls.Wait()
}

// collectResults handles the responses in the order of the webhooks, so that warnings, annotations
// and the returned error do not depend on which webhook answered first.
func (s *Validating) collectResults(
	ctx context.Context, a admission.Attributes, steps []decision.Step, invocations []*invocation,
) error {
	var rejection error
	for index, i := range invocations {
		step := &steps[i.step]
		if i.call != nil {
			i.call.Kind = i.outcome.Kind
			step.Call = i.call
		}
		if i.response != nil {
			step.Warnings = i.response.warnings
			i.err = i.webhook.handleResponse(ctx, a, i.response)
		}
		stepOutcome, err := i.webhook.applyFailurePolicy(i.err)
		finish(step, stepOutcome, i.err)
		s.options.count(i.webhook, a, step, i.err)
		if stepOutcome == decision.FailedOpen && !wasCanceled(i.err) {
			annotateFailedOpen(a, i.webhook, failedOpenValidatingAnnotation, keySuffix(0, index))
		}
		if rejection == nil {
			rejection = err
		}
	}
	if rejection == nil && ctx.Err() != nil {
		return timedOut() // later steps of the request would fail anyway
	}
	return rejection
}
