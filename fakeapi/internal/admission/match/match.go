// Package match decides whether a webhook or a policy applies to a request, and explains why. In
// this package, a rule is a webhook rule or a resource rule of a policy or binding.
//
// The Kubernetes API defines how the fields rules, matchPolicy, namespaceSelector and
// objectSelector of webhooks work, and MatchResources of policies and bindings:
//
//   - A webhook applies to a request if one of its rules matches and both selectors match. A rule
//     matches if all its parts match: operation, group, version, resource, scope, and for policies
//     also resourceNames.
//   - With matchPolicy Equivalent, a rule also matches if it names another group or version in
//     which the server serves the same objects. The webhook then receives the objects in that
//     version. A rule that matches the request itself takes precedence over equivalent ones.
//   - namespaceSelector selects by the labels of the request's namespace. If the request creates or
//     updates a Namespace, it selects by the labels of the submitted object. It has no effect on
//     other cluster-scoped objects.
//   - objectSelector selects by the labels of the new object and of the old object. One match is
//     enough.
//   - Webhooks are never called for webhook configurations and policies, so that users can always
//     repair a broken one. They are also never called for the authentication and authorization
//     reviews that the server itself depends on.
//
// Callers evaluate matchConditions after all this; see package cel.
package match

import (
	"context"
	"fmt"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/admission"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/lookup"
)

// Criteria are the compiled rules and selectors of a webhook, a policy or a binding. They are
// immutable and safe for concurrent use. Callers cache them together with the stored object that
// they were compiled from.
type Criteria struct {
	rules, excludes   []rule
	equivalent        bool
	namespaceSelector selector
	objectSelector    selector
}

// ForWebhook compiles the criteria of a webhook. A webhook without rules matches no request.
func ForWebhook(rules []admissionregistrationv1.RuleWithOperations, policy *admissionregistrationv1.MatchPolicyType,
	namespaceSelector, objectSelector *metav1.LabelSelector) *Criteria {
	named := make([]admissionregistrationv1.NamedRuleWithOperations, len(rules))
	for i := range rules {
		named[i].RuleWithOperations = rules[i]
	}
	return &Criteria{
		rules:             compileRules("rules", named),
		equivalent:        policy != nil && *policy == admissionregistrationv1.Equivalent,
		namespaceSelector: compileSelector("namespaceSelector", namespaceSelector),
		objectSelector:    compileSelector("objectSelector", objectSelector),
	}
}

// ForPolicy compiles spec.matchConstraints of a policy or spec.matchResources of a binding. Without
// resourceRules, all resources match. If resources is nil, every request matches; bindings use this
// to apply their policy without further limits.
func ForPolicy(resources *admissionregistrationv1.MatchResources) *Criteria {
	if resources == nil {
		resources = &admissionregistrationv1.MatchResources{
			NamespaceSelector: &metav1.LabelSelector{},
			ObjectSelector:    &metav1.LabelSelector{},
		}
	}
	rules := compileRules("resourceRules", resources.ResourceRules)
	if len(rules) == 0 {
		rules = []rule{matchAll}
	}
	return &Criteria{
		rules:             rules,
		excludes:          compileRules("excludeResourceRules", resources.ExcludeResourceRules),
		equivalent:        resources.MatchPolicy != nil && *resources.MatchPolicy != admissionregistrationv1.Exact,
		namespaceSelector: compileSelector("namespaceSelector", resources.NamespaceSelector),
		objectSelector:    compileSelector("objectSelector", resources.ObjectSelector),
	}
}

// Outcome is the result of Criteria.Match.
type Outcome struct {
	// Matched reports whether the webhook, policy or binding applies to the request.
	Matched bool
	// Unreachable means that a webhook matches but is skipped, because the user gave no address for
	// it. See fakeapi.Admission.OnlyServiceAddresses.
	Unreachable bool
	// Rule is the path of the webhook rule or resource rule that decided, such as rules[0]. It is
	// empty if no single rule decided.
	Rule string
	// Resource and Kind identify the version in which the webhook or policy receives the object:
	// that of the request, or an equivalent one.
	Resource schema.GroupVersionResource
	Kind     schema.GroupVersionKind
	// Reason explains the result in one sentence.
	Reason string
}

// Match decides whether the criteria match a request. It reads the labels of the objects in the
// attributes. For mutating webhooks, these objects must include the changes of earlier webhooks.
//
// Match returns an error if it cannot decide: the namespace of the request does not exist
// (apierrors.IsNotFound), a selector is invalid (apierrors.IsInternalError), or the server does not
// know the kind of an equivalent resource. It returns no error if another part of the criteria
// already rules out a match.
func (c *Criteria) Match(
	ctx context.Context, a admission.Attributes, o admission.ObjectInterfaces, namespaces lookup.Namespaces,
) (Outcome, error) {
	outcome, ruleErr := c.matchRules(a, o)
	if ruleErr == nil && !outcome.Matched {
		return outcome, nil
	}
	selected, reason, namespaceErr := c.namespaceSelector.selectsNamespace(ctx, a, namespaces)
	if namespaceErr == nil && !selected {
		return Outcome{Rule: outcome.Rule, Reason: reason}, nil
	}
	selected, reason, objectErr := c.objectSelector.selectsObject(a)
	if objectErr == nil && !selected {
		return Outcome{Rule: outcome.Rule, Reason: reason}, nil
	}
	for _, err := range []error{ruleErr, namespaceErr, objectErr} {
		if err != nil {
			return Outcome{Rule: outcome.Rule, Reason: err.Error()}, err
		}
	}
	return outcome, nil
}

// matchRules evaluates the rules without the selectors.
func (c *Criteria) matchRules(a admission.Attributes, o admission.ObjectInterfaces) (Outcome, error) {
	r := newRequest(a)
	equivalents := &equivalents{attributes: a, interfaces: o}
	if excluded, err := c.firstMatch(c.excludes, r, equivalents); err != nil || excluded.Matched {
		if err != nil {
			return Outcome{}, err
		}
		return Outcome{Rule: excluded.Rule, Reason: excluded.Rule + " excludes the request"}, nil
	}
	outcome, err := c.firstMatch(c.rules, r, equivalents)
	if err != nil || outcome.Matched {
		return outcome, err
	}
	outcome.Reason = c.mismatch(r, equivalents)
	return outcome, nil
}

// firstMatch returns the first rule that matches the request itself, or else the first that matches
// an equivalent resource.
func (c *Criteria) firstMatch(rules []rule, r request, equivalents *equivalents) (Outcome, error) {
	for i := range rules {
		if rules[i].matches(r) {
			return Outcome{
				Matched: true, Rule: rules[i].path, Resource: r.resource, Kind: r.kind, Reason: rules[i].matchReason,
			}, nil
		}
	}
	if !c.equivalent || len(rules) == 0 {
		return Outcome{}, nil
	}
	for i := range rules {
		for _, resource := range equivalents.resources() {
			if resource == r.resource || !rules[i].matchesExceptName(r, resource) {
				continue
			}
			kind := equivalents.kind(resource)
			if kind.Empty() {
				return Outcome{Rule: rules[i].path}, fmt.Errorf("unable to convert to %v: unknown kind", resource)
			}
			if !rules[i].matchesName(r) {
				continue
			}
			return Outcome{
				Matched: true, Rule: rules[i].path, Resource: resource, Kind: kind,
				Reason: rules[i].path + " matches " + resourceName(resource, r.subresource) +
					", which is equivalent to the requested " + resourceName(r.resource, r.subresource) +
					" (matchPolicy Equivalent)",
			}, nil
		}
	}
	return Outcome{}, nil
}

// equivalents finds the resources in which the server serves the same objects as the request's
// resource. It asks the mapper at most once.
type equivalents struct {
	attributes admission.Attributes
	interfaces admission.ObjectInterfaces
	asked      bool
	found      []schema.GroupVersionResource
}

func (e *equivalents) resources() []schema.GroupVersionResource {
	if !e.asked {
		e.asked = true
		if mapper := e.interfaces.GetEquivalentResourceMapper(); mapper != nil {
			e.found = mapper.EquivalentResourcesFor(e.attributes.GetResource(), e.attributes.GetSubresource())
		}
	}
	return e.found
}

func (e *equivalents) kind(resource schema.GroupVersionResource) schema.GroupVersionKind {
	return e.interfaces.GetEquivalentResourceMapper().KindFor(resource, e.attributes.GetSubresource())
}
