package policy

import (
	"slices"
	"sync"
	"sync/atomic"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"k8s.io/apiserver/pkg/authorization/authorizer"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/lookup"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/match"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/metrics"
)

// Options configure the plugins Mutating and Validating.
type Options struct {
	Namespaces lookup.Namespaces
	Policies   lookup.Policies
	// Objects finds the params of policies.
	Objects lookup.Objects
	// Authorizer implements the variable authorizer. If it is nil, expressions that use the
	// variable fail.
	Authorizer authorizer.UnconditionalAuthorizer
	// TypeConverter returns the converter that merges applyConfiguration mutations into objects of
	// a kind. It returns nil for a kind without a schema; policies cannot mutate objects of such a
	// kind.
	TypeConverter func(schema.GroupVersionKind) managedfields.TypeConverter
	// Metrics counts the evaluations.
	Metrics *metrics.Metrics
	// TraceAll adds the values of all subexpressions to the steps. It evaluates each expression
	// twice. By default, steps have these values only for validations that are false and for
	// errors.
	TraceAll bool
	// Reverse applies mutating policies and their bindings in descending order of their names.
	Reverse bool
}

// policy is a policy of either kind with its bindings. P is the type of its compiled expressions.
type policy[P any] struct {
	name           string
	ignoreFailures bool // whether failurePolicy is Ignore
	paramKind      *admissionregistrationv1.ParamKind
	criteria       *match.Criteria
	reinvocable    bool // whether reinvocationPolicy is IfNeeded; for mutating policies only
	program        func() P
	bindings       *match.Index[*binding]
	source         any // the stored policy
}

// canApply reports whether the policy can have an effect on requests of a type.
func (p *policy[P]) canApply(t match.RequestType) bool {
	if !p.criteria.CanMatch(t) {
		return false
	}
	// Errors such as an unknown paramKind reject a request even if no binding matches it.
	return p.paramKind != nil || p.criteria.CanFail(t) ||
		slices.ContainsFunc(p.bindings.Items(), func(b *binding) bool { return b.canApply(t) })
}

// binding is a binding of either kind of policy.
type binding struct {
	name     string
	policy   string
	params   *admissionregistrationv1.ParamRef
	criteria *match.Criteria
	actions  []admissionregistrationv1.ValidationAction // for validating policies only
	source   any                                        // the stored binding
}

func (b *binding) canApply(t match.RequestType) bool { return b.criteria.CanMatch(t) }

func (b *binding) hasAction(action admissionregistrationv1.ValidationAction) bool {
	return slices.Contains(b.actions, action)
}

func validatingPolicy(p *admissionregistrationv1.ValidatingAdmissionPolicy) *policy[*validations] {
	return &policy[*validations]{
		name:           p.Name,
		ignoreFailures: isIgnore(p.Spec.FailurePolicy),
		paramKind:      p.Spec.ParamKind,
		criteria:       match.ForPolicy(p.Spec.MatchConstraints),
		program:        sync.OnceValue(func() *validations { return compileValidations(&p.Spec) }),
		source:         p,
	}
}

func validatingBinding(b *admissionregistrationv1.ValidatingAdmissionPolicyBinding) *binding {
	return &binding{
		name:     b.Name,
		policy:   b.Spec.PolicyName,
		params:   b.Spec.ParamRef,
		criteria: match.ForPolicy(b.Spec.MatchResources),
		actions:  b.Spec.ValidationActions,
		source:   b,
	}
}

func mutatingPolicy(p *admissionregistrationv1.MutatingAdmissionPolicy) *policy[*mutations] {
	return &policy[*mutations]{
		name:           p.Name,
		ignoreFailures: isIgnore(p.Spec.FailurePolicy),
		paramKind:      p.Spec.ParamKind,
		criteria:       match.ForPolicy(p.Spec.MatchConstraints),
		reinvocable:    p.Spec.ReinvocationPolicy == admissionregistrationv1.IfNeededReinvocationPolicy,
		program:        sync.OnceValue(func() *mutations { return compileMutations(&p.Spec) }),
		source:         p,
	}
}

func mutatingBinding(b *admissionregistrationv1.MutatingAdmissionPolicyBinding) *binding {
	return &binding{
		name:     b.Name,
		policy:   b.Spec.PolicyName,
		params:   b.Spec.ParamRef,
		criteria: match.ForPolicy(b.Spec.MatchResources),
		source:   b,
	}
}

func isIgnore(policy *admissionregistrationv1.FailurePolicyType) bool {
	return policy != nil && *policy == admissionregistrationv1.Ignore
}

// cache caches the compiled policies and bindings, which are built from stored objects of the types
// S and B, until a stored object changes.
type cache[S, B comparable, P any] struct {
	newPolicy  func(S) *policy[P]
	newBinding func(B) *binding
	state      atomic.Pointer[snapshot[S, B, P]]
}

type snapshot[S, B comparable, P any] struct {
	sources  []S
	bindings []B
	policies *match.Index[*policy[P]]
	// compiled holds all policies, including those without a binding, so that a policy need not be
	// compiled again when it gets a binding.
	compiled map[S]*policy[P]
}

// boundPolicies returns the policies that have bindings. It keeps the order of both lists.
func (c *cache[S, B, P]) boundPolicies(sources []S, bindings []B) *match.Index[*policy[P]] {
	old := c.state.Load()
	if old != nil && slices.Equal(old.sources, sources) && slices.Equal(old.bindings, bindings) {
		return old.policies
	}
	var known map[S]*policy[P]
	compiled, knownBindings := map[S]*policy[P]{}, map[any]*binding{}
	if old != nil {
		known = old.compiled
		for _, p := range old.policies.Items() {
			for _, b := range p.bindings.Items() {
				knownBindings[b.source] = b
			}
		}
	}
	byPolicy := map[string][]*binding{}
	for _, source := range bindings {
		b := knownBindings[source]
		if b == nil {
			b = c.newBinding(source)
		}
		byPolicy[b.policy] = append(byPolicy[b.policy], b)
	}
	var bound []*policy[P]
	for _, source := range sources {
		p := known[source]
		if p == nil {
			p = c.newPolicy(source)
		}
		compiled[source] = p
		if len(byPolicy[p.name]) == 0 {
			continue
		}
		// Copy the policy, because requests in progress still use the old bindings.
		rebound := *p
		rebound.bindings = match.NewIndex(byPolicy[p.name], (*binding).canApply)
		bound = append(bound, &rebound)
	}
	state := &snapshot[S, B, P]{sources: slices.Clone(sources), bindings: slices.Clone(bindings), compiled: compiled}
	state.policies = match.NewIndex(bound, (*policy[P]).canApply)
	c.state.Store(state)
	return state.policies
}
