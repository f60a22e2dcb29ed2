package policy

import (
	"context"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/admission"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/match"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/versions"
)

// candidate is a policy, or a policy with one of its bindings, and the decision whether it applies
// to a request.
type candidate[P any] struct {
	policy  *policy[P]
	binding *binding // nil if the policy does not match or is misconfigured
	// step is the decision step. Its outcome is Skipped if the candidate does not apply to the
	// request.
	step decision.Step
	// resource and kind identify the version in which the policy receives the object.
	resource schema.GroupVersionResource
	kind     schema.GroupVersionKind
	// params are the params to evaluate the policy with, one after the other. A policy without
	// params has a single nil param.
	params []runtime.Object
	// noParams reports whether the binding matches, but no params exist.
	noParams bool
	// err is the configuration error that prevents an evaluation, or nil.
	err error
	// conversionFailed reports whether err comes from the conversion of the object.
	conversionFailed bool
}

// skipped reports whether the candidate does not apply to the request.
func (c *candidate[P]) skipped() bool { return c.step.Outcome == decision.Skipped }

// candidates matches all policies and their bindings against a request. The result has the order of
// the policies and, within a policy, of its bindings. It may omit policies and bindings that do not
// match, unless the request has a detailed decision record.
func candidates[P any](
	ctx context.Context, plugin string, options *Options, policies *match.Index[*policy[P]],
	a admission.Attributes, o admission.ObjectInterfaces, objects *versions.Objects,
) []candidate[P] {
	var found []candidate[P]
	for _, p := range policies.Candidates(ctx, a, o, options.Namespaces) {
		outcome, err := p.criteria.Match(ctx, a, o, options.Namespaces)
		c := candidate[P]{
			policy: p,
			step: decision.Step{
				Plugin: plugin, Configuration: p.name, Matched: outcome.Rule, Reason: outcome.Reason,
			},
			resource: outcome.Resource,
			kind:     outcome.Kind,
			err:      err,
		}
		if err == nil && !outcome.Matched {
			c.step.Outcome = decision.Skipped
		}
		if err == nil && outcome.Matched {
			c.err = checkParamKind(options, p.paramKind)
		}
		if c.err != nil || c.skipped() {
			found = append(found, c)
			continue
		}
		for _, b := range p.bindings.Candidates(ctx, a, o, options.Namespaces) {
			found = append(found, c.withBinding(ctx, options, b, a, o, objects))
		}
	}
	return found
}

// withBinding returns the candidate for a binding of a policy that matches.
func (c candidate[P]) withBinding(
	ctx context.Context, options *Options, b *binding,
	a admission.Attributes, o admission.ObjectInterfaces, objects *versions.Objects,
) candidate[P] {
	c.binding, c.step.Name = b, b.name
	outcome, err := b.criteria.Match(ctx, a, o, options.Namespaces)
	switch {
	case err != nil:
		c.err = err
		return c
	case !outcome.Matched:
		c.step.Outcome = decision.Skipped
		c.step.Reason = "the binding does not match: " + outcome.Reason
		return c
	}
	if c.params, c.err = findParams(ctx, options, c.policy.paramKind, b.params, a.GetNamespace()); c.err != nil {
		return c
	}
	if len(c.params) == 0 {
		c.noParams = true
		c.step.Outcome = decision.Skipped
		c.step.Reason = "no params were found, and parameterNotFoundAction is Allow"
		return c
	}
	_, c.err = objects.In(c.kind)
	c.conversionFailed = c.err != nil
	return c
}

// configurationError wraps c.err in the message that a kube-apiserver uses.
func (c *candidate[P]) configurationError() error {
	if c.binding == nil {
		return fmt.Errorf("failed to configure policy: %w", c.err)
	}
	return fmt.Errorf("failed to configure binding: %w", c.err)
}

// denial returns the denial of a request because the candidate cannot be evaluated.
func (c *candidate[P]) denial(err error) denial {
	return denial{
		policy: c.policy.name, binding: c.step.Name, message: err.Error(), reason: metav1.StatusReasonInvalid,
	}
}
