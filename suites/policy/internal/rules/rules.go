// Package rules reads the manifests of admission policies and of CRDs: their
// expressions, and what they match. It evaluates nothing.
package rules

import (
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/undertest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/deploy/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// Spec has the fields of policies and of bindings, both validating and mutating, that say what they apply to.
type Spec struct {
	MatchConstraints admissionregistrationv1.MatchResources `json:"matchConstraints"`
	ParamKind        admissionregistrationv1.ParamKind      `json:"paramKind"`

	PolicyName     string                                 `json:"policyName"`
	MatchResources admissionregistrationv1.MatchResources `json:"matchResources"`
	ParamRef       *admissionregistrationv1.ParamRef      `json:"paramRef"`
}

// SpecOf returns the spec of a policy or a binding. It is incomplete if the API server rejects the manifest.
func SpecOf(m *manifest.Object) Spec {
	var spec Spec
	fields, _ := m.Object["spec"].(edit.Object)
	_ = runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &spec)
	return spec
}

// Params returns the kind of a policy's params, which is empty if it has none.
func (s Spec) Params() schema.GroupVersionKind {
	return schema.FromAPIVersionAndKind(s.ParamKind.APIVersion, s.ParamKind.Kind)
}

// CRDOf returns a CustomResourceDefinition. It is incomplete if the API server rejects the manifest.
func CRDOf(m *manifest.Object) *apiextensionsv1.CustomResourceDefinition {
	crd := &apiextensionsv1.CustomResourceDefinition{}
	_ = runtime.DefaultUnstructuredConverter.FromUnstructured(m.Object, crd)
	return crd
}

// IsBinding reports whether a manifest is the binding of a policy.
func IsBinding(m *manifest.Object) bool {
	return m.IsAdmissionConfiguration() && strings.HasSuffix(m.GetKind(), "Binding")
}

// Binds reports whether a manifest is a binding of a policy.
func Binds(m, policy *manifest.Object) bool {
	return m.GetKind() == policy.GetKind()+"Binding" && SpecOf(m).PolicyName == policy.GetName()
}

// IsOrphan reports whether a manifest is a binding whose policy is not among the others.
func IsOrphan(m *manifest.Object, all []*manifest.Object) bool {
	isBound := func(policy *manifest.Object) bool { return Binds(m, policy) }
	return IsBinding(m) && SpecOf(m).PolicyName != "" && !slices.ContainsFunc(all, isBound)
}

// MayMean reports whether a binding without a policy is probably meant for a policy without a binding: one
// in the same file, or with a similar name.
func MayMean(binding, policy *manifest.Object, all []*manifest.Object) bool {
	binds := func(m *manifest.Object) bool { return Binds(m, policy) }
	if binding.GetKind() != policy.GetKind()+"Binding" || !IsOrphan(binding, all) || slices.ContainsFunc(all, binds) {
		return false
	}
	return binding.File == policy.File || tree.DidYouMean(SpecOf(binding).PolicyName, []string{policy.GetName()}) != ""
}

// Selects reports whether the paramRef of a binding has the name or the labels of an object.
func Selects(binding *manifest.Object, object format.Object) bool {
	ref, u := SpecOf(binding).ParamRef, object.Unstructured()
	return ref != nil && (ref.Name == u.GetName() ||
		ref.Selector != nil && manifests.Selects(ref.Selector, u.GetLabels()))
}

// Needs reports whether a policy has the params of a CRD, or names its resource in a rule.
func Needs(policy *manifest.Object, d *apiextensionsv1.CustomResourceDefinition) bool {
	spec := SpecOf(policy)
	isMatched := func(pattern string) bool { return manifests.MatchesPattern(pattern, d.Spec.Names.Plural) }
	names := func(rule admissionregistrationv1.NamedRuleWithOperations) bool {
		return slices.Contains(rule.APIGroups, d.Spec.Group) && slices.ContainsFunc(rule.Resources, isMatched)
	}
	return spec.Params().GroupKind() == schema.GroupKind{Group: d.Spec.Group, Kind: d.Spec.Names.Kind} ||
		slices.ContainsFunc(spec.MatchConstraints.ResourceRules, names)
}

// Owner returns the manifest that has an expression, or nil.
func Owner(manifests []*manifest.Object, x check.Expression) *manifest.Object {
	for _, m := range manifests {
		if m.GetKind() == x.Kind && m.GetName() == x.Name {
			return m
		}
	}
	return nil
}

// Describe returns the policies and the CRDs in tested as something that checks can test. The
// manifests have their bindings, and further CRDs.
func Describe(manifests, tested []*manifest.Object) *undertest.Policies {
	p := &undertest.Policies{}
	for _, m := range manifests {
		if m.IsCRD() {
			p.CRDs = append(p.CRDs, CRDOf(m))
		} else if IsBinding(m) {
			p.Bindings = append(p.Bindings, m.Object)
		}
	}
	for _, m := range tested {
		p.Selected = append(p.Selected, Selections(m, manifests)...)
		p.KnowsOperation = p.KnowsOperation || slices.ContainsFunc(Expressions(m), Expression.KnowsOperation)
	}
	return p
}

// Selections returns what a CRD selects, or a policy with each of its bindings among the manifests.
func Selections(m *manifest.Object, manifests []*manifest.Object) (all []undertest.Selection) {
	if m.IsCRD() {
		return []undertest.Selection{selectionOfCRD(CRDOf(m))}
	}
	for _, binding := range slices.Backward(manifests) { // samples get the labels for the last selection
		if Binds(binding, m) {
			all = append(all, selectionOf(SpecOf(m).MatchConstraints, SpecOf(binding).MatchResources))
		}
	}
	return all
}

// selectionOf returns the rules of a policy, and the selectors of both the policy and its binding.
func selectionOf(policy, binding admissionregistrationv1.MatchResources) undertest.Selection {
	both := func(selectors ...*metav1.LabelSelector) *metav1.LabelSelector {
		merged := &metav1.LabelSelector{}
		for _, s := range slices.DeleteFunc(selectors, func(s *metav1.LabelSelector) bool { return s == nil }) {
			merged.MatchExpressions = append(merged.MatchExpressions, s.MatchExpressions...)
			for _, key := range sets.List(sets.KeySet(s.MatchLabels)) {
				metav1.AddLabelToSelector(merged, key, s.MatchLabels[key])
			}
		}
		return merged
	}
	selection := undertest.Selection{
		NamespaceSelector: both(policy.NamespaceSelector, binding.NamespaceSelector),
		ObjectSelector:    both(policy.ObjectSelector, binding.ObjectSelector),
	}
	for _, rule := range policy.ResourceRules {
		selection.Rules = append(selection.Rules, rule.RuleWithOperations)
	}
	return selection
}

func selectionOfCRD(d *apiextensionsv1.CustomResourceDefinition) undertest.Selection {
	return undertest.Selection{Rules: []admissionregistrationv1.RuleWithOperations{{
		Operations: []admissionregistrationv1.OperationType{"CREATE", "UPDATE"},
		Rule: admissionregistrationv1.Rule{
			APIGroups: []string{d.Spec.Group}, APIVersions: []string{"*"},
			Resources: []string{d.Spec.Names.Plural, d.Spec.Names.Plural + "/status"},
		},
	}}}
}

// Matched returns the resources that a CRD serves, or that the rules of a policy name in their version,
// not only by a subresource.
func Matched(server *undertest.Policies, m *manifest.Object) []*check.Resource {
	selection := selectionOf(SpecOf(m).MatchConstraints, admissionregistrationv1.MatchResources{})
	if m.IsCRD() {
		selection = selectionOfCRD(CRDOf(m))
	}
	selection.IsExact = true
	return slices.DeleteFunc(server.Resources(), func(r *check.Resource) bool { return !selection.Matches(r, "") })
}
