// Package rules reads the manifests of admission policies and of definitions of custom resources: their
// expressions, the words in these, and what they match. It evaluates nothing.
package rules

import (
	"fmt"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/suites/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/deploy/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/generate"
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
func SpecOf(m *format.Manifest) Spec {
	var spec Spec
	fields, _ := m.Object["spec"].(generate.Object)
	_ = runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &spec)
	return spec
}

// Params returns the kind of a policy's params, which is empty if it has none.
func (s Spec) Params() schema.GroupVersionKind {
	return schema.FromAPIVersionAndKind(s.ParamKind.APIVersion, s.ParamKind.Kind)
}

// DefinitionOf returns a CustomResourceDefinition. It is incomplete if the API server rejects the manifest.
func DefinitionOf(m *format.Manifest) *apiextensionsv1.CustomResourceDefinition {
	definition := &apiextensionsv1.CustomResourceDefinition{}
	_ = runtime.DefaultUnstructuredConverter.FromUnstructured(m.Object, definition)
	return definition
}

// IsBinding reports whether a manifest is the binding of a policy.
func IsBinding(m *format.Manifest) bool {
	return m.IsAdmissionConfiguration() && strings.HasSuffix(m.Kind().Kind, "Binding")
}

// Binds reports whether a manifest is a binding of a policy.
func Binds(m, policy *format.Manifest) bool {
	return m.Kind().Kind == policy.Kind().Kind+"Binding" && SpecOf(m).PolicyName == policy.Name()
}

// Selects reports whether the paramRef of a binding has the name or the labels of an object.
func Selects(binding *format.Manifest, object format.Object) bool {
	ref, u := SpecOf(binding).ParamRef, object.Unstructured()
	return ref != nil && (ref.Name == u.GetName() ||
		ref.Selector != nil && manifests.Selects(ref.Selector, u.GetLabels()))
}

// Needs reports whether a policy has the params of a definition, or names its resource in a rule.
func Needs(policy *format.Manifest, d *apiextensionsv1.CustomResourceDefinition) bool {
	spec := SpecOf(policy)
	isMatched := func(pattern string) bool { return manifests.MatchesPattern(pattern, d.Spec.Names.Plural) }
	names := func(rule admissionregistrationv1.NamedRuleWithOperations) bool {
		return slices.Contains(rule.APIGroups, d.Spec.Group) && slices.ContainsFunc(rule.Resources, isMatched)
	}
	return spec.Params().GroupKind() == schema.GroupKind{Group: d.Spec.Group, Kind: d.Spec.Names.Kind} ||
		slices.ContainsFunc(spec.MatchConstraints.ResourceRules, names)
}

// Validation is the expression of a validation, or a validation rule.
type Validation struct{ Path, Text string }

// Validations returns the validations of a policy or a definition.
func Validations(m *format.Manifest) []Validation {
	var all []Validation
	for _, e := range expressionsIn(m) {
		if (check.Expression{Kind: m.Kind().Kind, Path: e.path}).IsValidation() {
			all = append(all, Validation{e.path, e.text})
		}
	}
	return all
}

// Owner returns the manifest that has an expression, or nil.
func Owner(manifests []*format.Manifest, x check.Expression) *format.Manifest {
	for _, m := range manifests {
		if m.Kind().Kind == x.Kind && m.Name() == x.Name {
			return m
		}
	}
	return nil
}

// Message returns the message of the validation with an expression, or "" if it is computed or absent.
func Message(m *format.Manifest, expression string) string {
	steps, _ := tree.ParsePath(expression) // expressionsIn has written it
	var path generate.Path
	for _, step := range steps[:len(steps)-1] {
		path = append(path, fmt.Sprint(step))
	}
	if path.Child("messageExpression").Get(generate.Object(m.Object)) != nil {
		return ""
	}
	message, _ := path.Child("message").Get(generate.Object(m.Object)).(string)
	return strings.TrimSpace(message)
}

// Describe returns what checks must know about the manifests. The rules of the policies and the
// definitions in tested are under test. Any of the objects may be a param.
func Describe(manifests, tested []*format.Manifest, objects []generate.Object) *check.Policies {
	words := WordsOf(tested)
	p := &check.Policies{Hints: words.Hints(objects), KnowsOperation: words.Uses("oldObject", "oldSelf", "request")}
	for _, m := range manifests {
		if m.IsDefinition() {
			p.Definitions = append(p.Definitions, DefinitionOf(m))
		} else if IsBinding(m) {
			p.Bindings = append(p.Bindings, m.Object)
		}
	}
	for _, m := range tested {
		if m.IsDefinition() {
			p.Matches = append(p.Matches, matchOfDefinition(DefinitionOf(m)))
		}
		for _, binding := range slices.Backward(manifests) { // samples get the labels for the last match
			if Binds(binding, m) {
				p.Matches = append(p.Matches, matchOf(SpecOf(m).MatchConstraints, SpecOf(binding).MatchResources))
			}
		}
	}
	return p
}

// matchOf returns the rules of a policy, and the selectors of both the policy and its binding.
func matchOf(policy, binding admissionregistrationv1.MatchResources) admissionregistrationv1.MutatingWebhook {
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
	match := admissionregistrationv1.MutatingWebhook{
		MatchPolicy:       new(admissionregistrationv1.Equivalent),
		NamespaceSelector: both(policy.NamespaceSelector, binding.NamespaceSelector),
		ObjectSelector:    both(policy.ObjectSelector, binding.ObjectSelector),
	}
	for _, rule := range policy.ResourceRules {
		match.Rules = append(match.Rules, rule.RuleWithOperations)
	}
	return match
}

func matchOfDefinition(d *apiextensionsv1.CustomResourceDefinition) admissionregistrationv1.MutatingWebhook {
	return admissionregistrationv1.MutatingWebhook{Rules: []admissionregistrationv1.RuleWithOperations{{
		Operations: []admissionregistrationv1.OperationType{"CREATE", "UPDATE"},
		Rule: admissionregistrationv1.Rule{
			APIGroups: []string{d.Spec.Group}, APIVersions: []string{"*"}, Resources: []string{d.Spec.Names.Plural},
		},
	}}}
}

// expression is an expression in a manifest.
type expression struct {
	path, text string
	isBoolean  bool
	field      generate.Path // of a custom resource, which a validation rule is for
}

// policyFields are the lists of a policy and the fields of their items that have expressions, in the
// order of evaluation.
var policyFields = []struct {
	list        string
	expressions []string
}{
	{"variables", []string{"expression"}},
	{"matchConditions", []string{"expression"}},
	{"validations", []string{"expression", "messageExpression"}},
	{"auditAnnotations", []string{"valueExpression"}},
	{"mutations", []string{"applyConfiguration.expression", "jsonPatch.expression"}},
}

// expressionsIn returns the expressions of a policy or a definition.
func expressionsIn(m *format.Manifest) []expression {
	var found []expression
	if m.IsDefinition() {
		for _, rule := range rulesOf(m, false).rules {
			found = append(found, expression{path: rule.Path, text: rule.Expression, field: rule.field})
		}
		return found
	}
	for _, fields := range policyFields {
		items, _ := generate.Path{"spec", fields.list}.Get(generate.Object(m.Object)).([]any)
		for i, item := range items {
			for _, name := range fields.expressions {
				if text, _ := generate.Path(strings.Split(name, ".")).Get(item).(string); text != "" {
					found = append(found, expression{
						path: fmt.Sprintf("spec.%s[%d].%s", fields.list, i, name), text: strings.TrimSpace(text),
						isBoolean: name == "expression" && fields.list != "variables",
					})
				}
			}
		}
	}
	return found
}
