package capture

import (
	"context"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/json"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/exchange"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/manifests"
)

// This file does what API servers do between the calls for one request: they apply patches, set
// defaults, and stop if the object is invalid or a webhook denies it.

// requestKey identifies a request. Titles are not enough, because samples may have the same name.
type requestKey struct {
	sample *Sample
	title  string // "" for the request that creates the sample
}

// origin returns the original call from which c is derived.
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
	isPatched := c.Sample.IsPatched
	c.userObject = c.Object()
	if request["operation"] != "CREATE" && !isPatched {
		for _, field := range []string{"object", "oldObject"} {
			s.applyPatches(request, field, requestKey{sample: c.Sample})
		}
	}
	if c.requestKey().title != "" || !isPatched {
		s.applyPatches(request, "object", c.requestKey())
	}
}

// applyPatches applies the recorded patches to request[field]. It ignores those that do not fit.
func (s *sender) applyPatches(request map[string]any, field string, key requestKey) {
	for _, m := range s.mutations[key] {
		object, _ := request[field].(map[string]any)
		kind := (&unstructured.Unstructured{Object: object}).GroupVersionKind()
		if !m.Allowed() || !m.hasPatch() || !haveSameFields(kind, kindOf(m.Request(), "kind"), s.manifests.CRDs) {
			continue
		}
		if patched, err := m.patch(object); err == nil {
			s.defaulter.Default(patched)
			request[field] = patched
		}
	}
}

// haveSameFields reports whether two kinds are equal, or are versions of a custom resource that has
// no conversion webhook.
func haveSameFields(a, b schema.GroupVersionKind, crds []*apiextensionsv1.CustomResourceDefinition) bool {
	for _, crd := range crds {
		_, isConverted := manifests.ConversionWebhook(crd)
		if crd.Spec.Group == a.Group && crd.Spec.Names.Kind == a.Kind && !isConverted {
			return a.GroupKind() == b.GroupKind()
		}
	}
	return a == b
}

// patch returns a copy of an object with the patch in the answer, but without new defaults.
func (c *Call) patch(object map[string]any) (map[string]any, error) {
	data, err := exchange.Apply(c.Answer.Response.Patch, encodeJSON(object))
	if err != nil {
		return nil, err
	}
	var patched map[string]any
	if err := json.Unmarshal(data, &patched); err != nil {
		return nil, err
	}
	return patched, nil
}

// chainedVariants are the changes to a CREATE for which mutating webhooks may make other patches.
var chainedVariants = []Variant{LongNames, OtherUser, OptionalReferences, ChallengeIngress, OwnPod}

// sendThroughChain is like sendChange for a CREATE and a validating webhook, but it changes the
// user's object and calls the mutating webhooks first. It returns nil if the request ends before
// validation, or if a mutating webhook needs the object in another version.
func (s *sender) sendThroughChain(ctx context.Context, base *Call, change change) *Call {
	edit := change.edit
	change.edit = func(review map[string]any) {
		requestOf(review)["object"] = deepCopy(base.userObject)
		edit(review)
	}
	c, earlier := change.apply(base), s.mutations[base.requestKey()]
	for _, h := range s.manifests.Webhooks {
		if !h.Mutating {
			continue
		}
		if i := slices.IndexFunc(earlier, func(m *Call) bool { return m.Webhook == h }); i >= 0 &&
			kindOf(earlier[i].Request(), "kind") != kindOf(c.Request(), "kind") {
			if earlier[i].hasPatch() {
				return nil
			}
			continue
		}
		review := copyReview(c.Review)
		review["apiVersion"] = "admission.k8s.io/" + h.ReviewVersions()[0]
		m := s.send(ctx, &Call{Webhook: h, Variant: BeforeValidation, Title: c.Title, Base: base, Review: review})
		if !m.Allowed() || m.PatchedObject() == nil {
			return nil
		}
		c.Request()["object"] = m.PatchedObject()
	}
	if !s.isValid(ctx, c) {
		return nil
	}
	return s.send(ctx, c)
}

// isImpossible reports whether the API server rejects a request before it calls validating webhooks.
// It asks only if the request combines valid objects in a new way and could cause a finding.
func (s *sender) isImpossible(ctx context.Context, c *Call) bool {
	isCombined := strings.Contains(c.Title, OldObject) ||
		slices.Contains([]Variant{OtherContainers, OtherImages, InitImages}, c.Variant)
	matters := isCombined && c.hasFailed() || c.Variant == Corrected && !c.Allowed() || c.Variant == OtherReplicas
	if c.Webhook.Mutating || !matters {
		return false
	}
	problem, err := validateCall(ctx, s.env.api, c, c.Object())
	return err == nil && problem != ""
}

// withoutUnstoredStatus removes the OtherStatus calls whose status a webhook denies or changes.
func withoutUnstoredStatus(calls []*Call) []*Call {
	statusOf := func(object map[string]any) string { return string(encodeJSON(object["status"])) }
	isRejected := map[requestKey]bool{}
	for _, c := range calls {
		if c.Variant == StatusWrite && (!c.Allowed() || statusOf(c.PatchedObject()) != statusOf(c.Object())) {
			isRejected[requestKey{c.Sample, ofObject + c.Variation()}] = true
		}
	}
	return slices.DeleteFunc(calls, func(c *Call) bool {
		c = c.origin()
		return c.Variant == OtherStatus && isRejected[requestKey{c.Sample, c.Variation()}]
	})
}
