package webhook

import (
	apiequality "k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/admission"
)

// reinvocation decides which webhooks the second round of the mutating phase calls again. It is
// created in the first round and stored in the request's attributes.
//
// A webhook is called again if its reinvocationPolicy is IfNeeded, the first round called it, and
// the object changed after that call. The webhook's own change does not count.
type reinvocation struct {
	// called has the ids of all webhooks called so far.
	called map[string]bool
	// waiting has the ids of the IfNeeded webhooks that were called and whose object did not change
	// after the call.
	waiting map[string]bool
	// due has the ids of the IfNeeded webhooks to call again, with the reason.
	due map[string]string
	// output is a copy of the object at the end of the first round. The second round uses it to
	// detect changes by other plugins. It is nil if no webhook is waiting or no second round was
	// requested.
	output runtime.Object
}

// reinvocationFor returns the reinvocation of a request. It creates it in the first round.
func reinvocationFor(a admission.Attributes) *reinvocation {
	context := a.GetReinvocationContext()
	if r, ok := context.Value(MutatingPlugin).(*reinvocation); ok {
		return r
	}
	r := &reinvocation{called: map[string]bool{}, waiting: map[string]bool{}, due: map[string]string{}}
	context.SetValue(MutatingPlugin, r)
	return r
}

// begin starts the second round. object includes the changes that earlier stages made in this
// round.
func (r *reinvocation) begin(object runtime.Object) {
	if len(r.waiting) > 0 && !apiequality.Semantic.DeepEqual(r.output, object) {
		r.objectChanged("a built-in plugin or a policy changed the object in the second round")
	}
}

// end ends a round. The attributes have the object with the changes of all webhooks.
func (r *reinvocation) end(a admission.Attributes) {
	if len(r.waiting) > 0 && a.GetReinvocationContext().ShouldReinvoke() && a.GetObject() != nil {
		r.output = a.GetObject().DeepCopyObject()
	}
}

// objectChanged marks the IfNeeded webhooks that were called before a change of the object for
// reinvocation. why is the reason for the decision record.
func (r *reinvocation) objectChanged(why string) {
	for id := range r.waiting {
		r.due[id] = why
	}
	clear(r.waiting)
}

// invoked records a call of the webhook. If the webhook changed the object, objectChanged must be
// called first.
func (r *reinvocation) invoked(h *webhook) {
	r.called[h.id] = true
	if h.reinvocable {
		r.waiting[h.id] = true
	}
}

// skipReason explains why the second round does not call a webhook although it matches.
func (r *reinvocation) skipReason(h *webhook) string {
	switch {
	case !r.called[h.id]:
		return "it was not called in the first round"
	case !h.reinvocable:
		return "it was called in the first round, and its reinvocationPolicy is Never"
	default:
		return "it was called in the first round, and nothing changed the object after that"
	}
}
