package policy

import (
	"context"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apiserver/pkg/admission"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/cel"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/match"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/versions"
)

// ValidatingPlugin is the name of the admission plugin.
const ValidatingPlugin = "ValidatingAdmissionPolicy"

// Validating is the admission plugin ValidatingAdmissionPolicy. It is safe for concurrent use.
type Validating struct {
	options Options
	cache   cache[
		*admissionregistrationv1.ValidatingAdmissionPolicy,
		*admissionregistrationv1.ValidatingAdmissionPolicyBinding,
		*validations,
	]
}

// NewValidating returns the plugin.
func NewValidating(options Options) *Validating {
	v := &Validating{options: options}
	v.cache.newPolicy, v.cache.newBinding = validatingPolicy, validatingBinding
	return v
}

// Validate evaluates all policies that match the request and sends their warnings and audit
// annotations. It returns a status error if a policy rejects the request. It reports a step for
// each policy and binding, whether it matches or not.
func (v *Validating) Validate(
	ctx context.Context, a admission.Attributes, o admission.ObjectInterfaces, report func(...decision.Step),
) error {
	policies := v.cache.boundPolicies(
		v.options.Policies.ValidatingPolicies(), v.options.Policies.ValidatingPolicyBindings(),
	)
	if len(policies.Items()) == 0 {
		return nil
	}
	if reason, excluded := match.ExcludedFromPolicies(a); excluded {
		policies = match.Remaining(a, policies, func(p *policy[*validations]) string { return p.name })
		if len(policies.Items()) == 0 {
			report(decision.Step{Plugin: ValidatingPlugin, Outcome: decision.Skipped, Reason: reason})
			return nil
		}
	}
	objects := versions.ForRequest(a, o)
	run := &enforcement{
		authorizer: cel.CacheDecisions(v.options.Authorizer), traceAll: v.options.TraceAll, metrics: v.options.Metrics,
	}
	considered := candidates(ctx, ValidatingPlugin, &v.options, policies, a, o, objects)
	steps := make([]decision.Step, 0, len(considered))
	defer func() { report(steps...) }()
	for i := range considered {
		c := &considered[i]
		var err error
		switch {
		case c.err != nil:
			run.handleConfigurationError(c)
		case c.noParams:
			_, err = requestNamespace(ctx, &v.options, a) // the request fails even if nothing needs the namespace
		case !c.skipped():
			var in *cel.Input
			if in, err = run.inputFor(ctx, &v.options, objects, c); err == nil {
				run.evaluate(ctx, c, in)
			}
		}
		if err != nil {
			c.step.Outcome, c.step.Reason = decision.Failed, err.Error()
		}
		steps = append(steps, c.step)
		if err != nil {
			return err
		}
	}
	if err := run.trail.publish(a); err != nil {
		return apierrors.NewInternalError(err)
	}
	if run.denial == nil {
		return nil
	}
	return run.denial.error(a)
}
