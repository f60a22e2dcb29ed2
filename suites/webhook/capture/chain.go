package capture

import (
	"context"
	"crypto/sha256"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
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
func (s *sender) applyMutations(ctx context.Context, c *Call) {
	request := c.Request()
	isPatched := c.Sample.IsPatched
	c.userObject = c.Object()
	if request["operation"] != "CREATE" && !isPatched {
		unpatched, _ := request["oldObject"].(map[string]any)
		for _, field := range []string{"object", "oldObject"} {
			s.applyPatches(ctx, request, field, requestKey{sample: c.Sample})
		}
		if slices.Contains(variedVariants, c.Variant) && !strings.Contains(c.Title, OldObject) {
			c.changesPatchedField = keepChanges(specOf(unpatched), specOf(c.userObject), specOf(c.Object()))
		}
	}
	if c.requestKey().title != "" || !isPatched {
		s.applyPatches(ctx, request, "object", c.requestKey())
	}
}

// keepChanges restores the values in patched that a user changed from before to after. The patches
// for the CREATE of an object are older than this change. It ignores lists, and reports whether it
// restored a value.
func keepChanges(before, after, patched map[string]any) (isRestored bool) {
	if patched == nil {
		return false
	}
	for name, value := range after {
		switch value := value.(type) {
		case map[string]any:
			oldFields, _ := before[name].(map[string]any)
			patchedFields, _ := patched[name].(map[string]any)
			isRestored = keepChanges(oldFields, value, patchedFields) || isRestored
		case []any:
		default:
			if value != before[name] && value != patched[name] {
				patched[name], isRestored = value, true
			}
		}
	}
	return isRestored
}

// patchKey identifies the result of one patch for one object.
type patchKey struct {
	mutation *Call
	object   [sha256.Size]byte
}

// applyPatches applies the recorded patches to request[field]. It ignores those that do not fit.
func (s *sender) applyPatches(ctx context.Context, request map[string]any, field string, key requestKey) {
	for _, m := range s.mutations[key] {
		object, _ := request[field].(map[string]any)
		if !m.Allowed() || !m.hasPatch() {
			continue
		}
		key := patchKey{m, sha256.Sum256(encodeJSON(object))}
		if _, isKnown := s.patched[key]; !isKnown {
			s.patched[key] = s.patchInVersion(ctx, m, object)
		}
		if s.patched[key] != nil {
			request[field] = deepCopy(s.patched[key])
		}
	}
}

// patchInVersion converts an object to the version that a webhook got, applies the webhook's patch,
// and converts the result back. It returns nil if a step fails.
func (s *sender) patchInVersion(ctx context.Context, m *Call, object map[string]any) map[string]any {
	converted := s.env.convert(ctx, object, kindOf(m.Request(), "kind"))
	if converted == nil {
		return nil
	}
	patched, err := m.patch(converted)
	if err != nil {
		return nil
	}
	s.defaulter.Default(patched)
	return s.env.convert(ctx, patched, objectKind(object))
}

// reinvokeAll adds the second round of mutating webhooks to the requests of the calls.
func (s *sender) reinvokeAll(ctx context.Context, calls []*Call) {
	for _, c := range calls {
		if key := c.requestKey(); slices.Index(s.mutations[key], c) == 0 && !s.isStopped(key) {
			s.mutations[key] = s.reinvoke(ctx, s.mutations[key])
		}
	}
}

// reinvoke calls each webhook with reinvocationPolicy IfNeeded again if another one changed the
// object afterwards. It appends the new calls to those of the first round, except calls that fail
// or make the object invalid: the rules for idempotence report these webhooks.
func (s *sender) reinvoke(ctx context.Context, chain []*Call) []*Call {
	for i, first := range slices.Clone(chain) {
		if !first.Webhook.CanBeReinvoked() || !slices.ContainsFunc(chain[i+1:], (*Call).ChangesObject) {
			continue
		}
		object := s.env.convert(ctx, chain[len(chain)-1].PatchedObject(), kindOf(first.Request(), "kind"))
		if object == nil {
			continue
		}
		second := s.sendChange(ctx, first, change{
			variant: BeforeValidation, title: "reinvocation",
			edit: func(review map[string]any) { requestOf(review)["object"] = object },
		})
		if second.Allowed() && second.ChangesObject() && s.isValid(ctx, second.PatchedObject()) {
			chain = append(chain, second)
		}
	}
	return chain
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
// validation, or if the object cannot be converted for a mutating webhook that changes it.
func (s *sender) sendThroughChain(ctx context.Context, base *Call, change change) *Call {
	edit := change.edit
	change.edit = func(review map[string]any) {
		requestOf(review)["object"] = deepCopy(base.userObject)
		edit(review)
	}
	c, earlier := change.apply(base), s.mutations[base.requestKey()]
	object := c.Object()
	var chain []*Call
	for _, h := range s.manifests.Webhooks {
		if !h.Mutating {
			continue
		}
		m := &Call{Webhook: h, Variant: BeforeValidation, Title: c.Title, Base: base, Review: copyReview(c.Review)}
		m.Review["apiVersion"] = "admission.k8s.io/" + h.ReviewVersions()[0]
		request := m.Request()
		i := slices.IndexFunc(earlier, func(m *Call) bool { return m.Webhook == h })
		if i >= 0 {
			request["kind"], request["resource"] = earlier[i].Request()["kind"], earlier[i].Request()["resource"]
		}
		request["object"] = s.env.convert(ctx, object, kindOf(request, "kind"))
		if m.Object() == nil && i >= 0 && earlier[i].hasPatch() {
			return nil
		}
		if m.Object() == nil || !s.env.wouldSend(ctx, m) {
			continue
		}
		if !s.send(ctx, m).Allowed() || m.PatchedObject() == nil {
			return nil
		}
		object, chain = m.PatchedObject(), append(chain, m)
	}
	if chain = s.reinvoke(ctx, chain); len(chain) > 0 {
		c.Request()["object"] = s.env.convert(ctx, chain[len(chain)-1].PatchedObject(), kindOf(c.Request(), "kind"))
	}
	if c.Object() == nil || !s.isValid(ctx, c.Object()) {
		return nil
	}
	return s.send(ctx, c)
}

// isImpossible reports whether the API server rejects a request before it calls validating webhooks.
// It asks only if the request combines valid objects in a new way and could cause a finding.
func (s *sender) isImpossible(ctx context.Context, c *Call) bool {
	isCombined := strings.Contains(c.Title, OldObject) ||
		slices.Contains([]Variant{OtherContainers, OtherImages, InitImages}, c.Variant)
	matters := isCombined && c.hasFailed() || c.Variant == Corrected && !c.Allowed() || c.Variant == OtherReplicas ||
		c.changesPatchedField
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
