package capture

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/json"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/exchange"
)

// This file does what API servers do between the calls for one request: they apply patches, set
// defaults, and stop if the object is invalid or a webhook denies it.

// requestKey identifies a request. Titles are not enough, because samples may have the same name.
type requestKey struct {
	sample *Sample
	title  string // "" for the request that creates the sample
}

// origin returns the call for the review of the API server from which a call is derived.
func (c *Call) origin() *Call {
	for c.Sample == nil && c.Base != nil {
		c = c.Base
	}
	return c
}

func (c *Call) requestKey() requestKey {
	key := requestKey{c.origin().Sample, c.Title}
	if c.Request()["operation"] == "CREATE" && c.Variant != Subresource && c.IsFromAPIServer() {
		key.title = ""
	}
	return key
}

// recordMutation remembers the answer of a mutating webhook for the webhooks that follow.
func (s *sender) recordMutation(c *Call) {
	if c.Webhook.Mutating {
		s.mutations[c.requestKey()] = append(s.mutations[c.requestKey()], c)
	}
}

// isMutated reports whether a mutating webhook patched the object of a request.
func (s *sender) isMutated(key requestKey) bool {
	return slices.ContainsFunc(s.mutations[key], func(c *Call) bool { return c.Allowed() && c.hasPatch() })
}

// isStopped reports whether a mutating webhook did not allow a request.
func (s *sender) isStopped(key requestKey) bool {
	return slices.ContainsFunc(s.mutations[key], func(c *Call) bool { return !c.Allowed() })
}

// applyMutations changes the objects in a review as the earlier mutating webhooks did: when the
// sample was created, and in this request.
func (s *sender) applyMutations(c *Call) {
	request := c.Request()
	isPatched := c.Sample != nil && c.Sample.IsPatched
	c.userObject = c.Object()
	if c.Variant != OlderObject && request["operation"] != "CREATE" && !isPatched {
		for _, field := range []string{"object", "oldObject"} {
			s.applyPatches(request, field, requestKey{sample: c.Sample})
		}
	}
	if c.Variant != Create || !isPatched {
		s.applyPatches(request, "object", c.requestKey())
	}
}

// applyPatches replaces an object in a request. It ignores patches that cannot be applied.
func (s *sender) applyPatches(request map[string]any, field string, key requestKey) {
	for _, m := range s.mutations[key] {
		object, _ := request[field].(map[string]any)
		kind := (&unstructured.Unstructured{Object: object}).GroupVersionKind()
		if !m.Allowed() || !m.hasPatch() || kind != kindOf(m.Request(), "kind") {
			continue
		}
		if patched, err := m.patch(object); err == nil {
			request[field] = patched
		}
	}
}

// patch returns a copy of an object with the patch in the answer and with defaults for new fields.
func (c *Call) patch(object map[string]any) (map[string]any, error) {
	data, err := exchange.Apply(c.Answer.Response.Patch, encodeJSON(object))
	if err != nil {
		return nil, err
	}
	var patched map[string]any
	if err := json.Unmarshal(data, &patched); err != nil {
		return nil, err
	}
	c.origin().defaulter.Default(patched)
	return patched, nil
}

// chainedVariants are the changes to a CREATE for which mutating webhooks may make other patches.
var chainedVariants = []Variant{LongNames, OtherUser, OptionalReferences, ChallengeIngress, OwnPod}

// sendThroughChain is like sendChange for a CREATE and a validating webhook, but it changes the
// user's object and calls the mutating webhooks first.
func (s *sender) sendThroughChain(ctx context.Context, base *Call, change change) {
	edit := change.edit
	change.edit = func(review map[string]any) {
		requestOf(review)["object"] = deepCopy(base.userObject)
		edit(review)
	}
	c := change.apply(base)
	for _, m := range s.mutations[base.requestKey()] {
		namespace := namespaceOf(c.Review)
		if kindOf(m.Request(), "kind") != kindOf(c.Request(), "kind") ||
			namespace != namespaceOf(m.Review) && !selectsNamespace(m.Webhook, namespace, nil) {
			continue
		}
		review := copyReview(c.Review)
		review["apiVersion"] = m.Review["apiVersion"]
		mutation := s.send(ctx,
			&Call{Webhook: m.Webhook, Variant: BeforeValidation, Title: c.Title, Base: m, Review: review})
		if !mutation.Allowed() || mutation.PatchedObject() == nil {
			return
		}
		c.Request()["object"] = mutation.PatchedObject()
	}
	if s.isValid(ctx, c) {
		s.send(ctx, c)
	}
}

// withoutUnstoredStatus removes the calls for objects with a status that no object can have,
// because a webhook does not allow the request that writes it.
func withoutUnstoredStatus(calls []*Call) []*Call {
	isRejected := map[requestKey]bool{}
	for _, c := range calls {
		if c.Variant == StatusWrite && !c.Allowed() {
			isRejected[requestKey{c.Sample, ofObject + c.Variation()}] = true
		}
	}
	return slices.DeleteFunc(calls, func(c *Call) bool {
		c = c.origin()
		return c.Variant == OtherStatus && isRejected[requestKey{c.Sample, c.Variation()}]
	})
}
