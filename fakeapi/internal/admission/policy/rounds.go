package policy

import (
	apiequality "k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/admission"
)

// invocationKey identifies an evaluation of a policy across both rounds.
type invocationKey struct{ policy, binding, namespace, param string }

func newInvocationKey(c *candidate[*mutations], param runtime.Object) invocationKey {
	key := invocationKey{policy: c.policy.name, binding: c.binding.name}
	if accessor, err := meta.Accessor(param); err == nil {
		key.namespace, key.param = accessor.GetNamespace(), accessor.GetName()
	}
	return key
}

// rounds decides which policies the second round of the mutating phase evaluates again. It is
// created in the first round and stored in the request's attributes.
//
// A policy is evaluated again if its reinvocationPolicy is IfNeeded, it ran in the first round, and
// the object changed. As in the API server, the change can also come from the policy itself.
type rounds struct {
	second bool
	// ran holds the invocations of the first round whose policy has reinvocationPolicy IfNeeded.
	// due holds the invocations that the second round must repeat.
	ran, due map[invocationKey]bool
	// output is a copy of the object after the policies of the first round. The second round uses
	// it to detect changes by other plugins. It is nil before that, and if such changes cannot
	// affect which policies run again.
	output runtime.Object
}

// roundsFor returns the rounds of a request. It creates them in the first round.
func roundsFor(a admission.Attributes) *rounds {
	context := a.GetReinvocationContext()
	r, ok := context.Value(MutatingPlugin).(*rounds)
	if !ok {
		r = &rounds{ran: map[invocationKey]bool{}, due: map[invocationKey]bool{}}
		context.SetValue(MutatingPlugin, r)
	}
	r.second = context.IsReinvoke()
	if r.output != nil && !apiequality.Semantic.DeepEqual(r.output, a.GetObject()) {
		r.due = r.ran
	}
	return r
}

// skipReason explains why the current round skips an invocation. It returns an empty string if the
// round must make it.
func (r *rounds) skipReason(key invocationKey, reinvocable bool) string {
	switch {
	case !r.second || r.due[key]:
		return ""
	case !reinvocable:
		return "this is the second round, and its reinvocationPolicy is Never"
	default:
		return "this is the second round, and the policy did not run in the first one " +
			"or nothing changed the object after that"
	}
}

func (r *rounds) invoked(key invocationKey, reinvocable bool) {
	if reinvocable && !r.second {
		r.ran[key] = true
	}
}

// end ends a round. object includes the changes of all policies.
func (r *rounds) end(object runtime.Object, mutated bool) {
	switch {
	case mutated:
		r.due = r.ran
	case object != nil && len(r.ran) > 0:
		r.output = object.DeepCopyObject()
	}
}
