// Package rules analyzes the manifests of admission policies and CRDs: it lists their CEL
// expressions, checks them for bugs, and computes coverage from the API server's decision records.
// It evaluates no expression itself.
//
// A step is a decision.Step: the evaluation of one policy or CRD for one request.
package rules

import (
	"path"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// Spec has the fields of policies and of bindings, both validating and mutating, that say what they apply to.
type Spec struct {
	MatchConstraints admissionregistrationv1.MatchResources `json:"matchConstraints"`
	ParamKind        admissionregistrationv1.ParamKind      `json:"paramKind"`

	PolicyName     string                                 `json:"policyName"`
	MatchResources admissionregistrationv1.MatchResources `json:"matchResources"`
}

// SpecOf decodes the spec of a policy or a binding. It ignores errors, which the API server
// reports, so the result may be incomplete.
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

// matches reports whether the resource rules of a policy match a resource or its subresource in
// exactly this version, as with matchPolicy Exact.
func (s Spec) matches(r client.Resource, subresource string) bool {
	const isExact = true
	var all []admissionregistrationv1.RuleWithOperations
	for _, rule := range s.MatchConstraints.ResourceRules {
		all = append(all, rule.RuleWithOperations)
	}
	return installation.MatchesRules(all, isExact, r.GroupVersion().WithResource(path.Join(r.Resource, subresource)))
}

// CRDOf decodes a manifest as a CustomResourceDefinition. It ignores errors, which the API server
// reports, so the result may be incomplete.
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

// IsOrphan reports whether m is a binding whose policy is not in all.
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

// Owner returns the manifest with the kind and the name of x, or nil.
func Owner(manifests []*manifest.Object, x Place) *manifest.Object {
	for _, m := range manifests {
		if m.GetKind() == x.Kind && m.GetName() == x.Name {
			return m
		}
	}
	return nil
}
