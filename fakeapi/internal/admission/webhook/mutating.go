package webhook

import (
	"context"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/admission"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/match"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/record"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/versions"
)

// Mutating is the admission plugin MutatingAdmissionWebhook. It is safe for concurrent use.
type Mutating struct {
	options        Options
	configurations func() []*admissionregistrationv1.MutatingWebhookConfiguration
	cache          webhookCache[admissionregistrationv1.MutatingWebhookConfiguration]
}

// NewMutating returns the plugin. The plugin calls configurations for each request. It caches the
// compiled webhooks by the returned pointers.
func NewMutating(
	options Options, configurations func() []*admissionregistrationv1.MutatingWebhookConfiguration,
) *Mutating {
	return &Mutating{
		options:        options,
		configurations: configurations,
		cache: webhookCache[admissionregistrationv1.MutatingWebhookConfiguration]{
			compile: compileMutating,
		},
	}
}

// Admit calls the webhooks that match the request, one after the other, and applies their patches
// to the request's object. It reports a step for each webhook, whether it matches or not.
func (s *Mutating) Admit(
	ctx context.Context, a admission.Attributes, o admission.ObjectInterfaces, report func(...decision.Step),
) error {
	webhooks := s.cache.webhooks(s.configurations())
	if len(webhooks.Items()) == 0 {
		return nil
	}
	if reason, excluded := match.ExcludedFromWebhooks(a); excluded {
		webhooks = match.Remaining(a, webhooks, func(h *webhook) string { return h.configuration })
		if len(webhooks.Items()) == 0 {
			report(decision.Step{Plugin: MutatingPlugin, Outcome: decision.Skipped, Reason: reason})
			return nil
		}
	}
	m := &mutation{
		Options:      &s.options,
		attributes:   a,
		interfaces:   o,
		objects:      versions.ForRequest(a, o),
		reinvocation: reinvocationFor(a),
	}
	if record.Wanted(ctx) {
		m.steps = make([]decision.Step, 0, len(webhooks.Items()))
	}
	defer func() { report(m.steps...) }()
	if a.GetReinvocationContext().IsReinvoke() {
		m.round = 1
		m.reinvocation.begin(a.GetObject())
	}
	for i, h := range webhooks.Candidates(ctx, a, o, m.Namespaces) {
		if err := m.consider(ctx, i, h); err != nil {
			return err
		}
	}
	if err := m.objects.WriteBack(); err != nil {
		return err
	}
	m.reinvocation.end(a)
	return nil
}

// mutation is one round of the mutating webhooks for one request.
type mutation struct {
	*Options
	attributes   admission.Attributes
	interfaces   admission.ObjectInterfaces
	objects      *versions.Objects
	reinvocation *reinvocation
	round        int
	// steps collects the steps. Admit reports them all at once, because there may be many webhooks
	// and most do not match. It starts as nil unless the request has a detailed decision record.
	steps []decision.Step
}

func (m *mutation) report(step decision.Step) {
	// A brief decision record does not need skipped webhooks, except unreachable ones.
	if m.steps != nil || step.Outcome != decision.Skipped || step.Unreachable {
		m.steps = append(m.steps, step)
	}
}

// consider calls a webhook if it matches the request. An error rejects the request.
func (m *mutation) consider(ctx context.Context, index int, h *webhook) error {
	outcome, err := m.match(ctx, h, m.objects.Attributes(), m.in, m.interfaces)
	if err == nil && !outcome.Matched {
		if m.round == 0 || m.reinvocation.called[h.id] {
			m.report(h.newStep(MutatingPlugin, decision.Skipped, outcome))
		}
		return nil
	}
	step := h.newStep(MutatingPlugin, decision.Failed, outcome)
	if err != nil {
		m.report(step)
		return err
	}
	if m.round > 0 {
		why, due := m.reinvocation.due[h.id]
		if !due {
			step.Outcome, step.Reason = decision.Skipped, m.reinvocation.skipReason(h)
			m.report(step)
			return nil
		}
		step.Reinvoked = why
	}
	objects, err := m.in(outcome.Kind)
	if err != nil {
		err = apierrors.NewInternalError(err)
		finish(&step, decision.Failed, err)
		m.report(step)
		return err
	}

	changed, err := m.invoke(ctx, h, objects, outcome, keySuffix(m.round, index), &step)
	annotateMutation(m.attributes, h, keySuffix(m.round, index), changed)
	if changed {
		m.reinvocation.objectChanged(
			"webhook " + h.name + " (configuration " + h.configuration +
				") changed the object after the previous call")
		m.attributes.GetReinvocationContext().SetShouldReinvoke()
	}
	m.reinvocation.invoked(h)

	stepOutcome, rejection := h.applyFailurePolicy(err)
	finish(&step, stepOutcome, err)
	m.count(h, m.attributes, &step, err)
	m.report(step)
	if stepOutcome != decision.FailedOpen {
		return rejection
	}
	if !wasCanceled(err) {
		annotateFailedOpen(m.attributes, h, failedOpenMutationAnnotation, keySuffix(m.round, index))
	}
	if ctx.Err() != nil {
		return timedOut() // the deadline of the request has passed, not only the timeout of the webhook
	}
	return nil
}

// in returns the current objects in the version of the kind. Like kube-apiserver, it wraps a
// conversion error in an internal error although the caller wraps it again: the message contains
// "Internal error occurred" twice.
func (m *mutation) in(kind schema.GroupVersionKind) (*versions.Version, error) {
	objects, err := m.objects.In(kind)
	if err != nil {
		return nil, apierrors.NewInternalError(err)
	}
	return objects, nil
}

// invoke calls the webhook and replaces the object with the patched one. It reports whether the two
// differ.
func (m *mutation) invoke(
	ctx context.Context, h *webhook, objects *versions.Version, outcome match.Outcome,
	suffix string, step *decision.Step,
) (changed bool, err error) {
	review, err := m.prepare(h, objects, outcome)
	if err != nil {
		return false, err
	}
	response, call, err := m.send(ctx, h, review, true)
	if call != nil {
		call.Kind = outcome.Kind
		step.Call = call
	}
	if err != nil {
		return false, err
	}
	step.Warnings = response.warnings
	if err := h.handleResponse(ctx, m.attributes, response); err != nil {
		return false, err
	}
	patch, err := h.decodePatch(response)
	if err != nil || len(patch) == 0 {
		return false, err
	}
	object, changed, err := h.applyPatch(objects, patch, response.patchType, m.interfaces)
	if err != nil {
		return false, err
	}
	annotatePatch(m.attributes, h, suffix, patch)
	m.objects.Replace(objects, object)
	if changed {
		step.Changes = describePatch(patch)
	}
	return changed, nil
}
