// Package typecheck checks the expressions of a ValidatingAdmissionPolicy against the schemas of
// the kinds that the policy matches. The server stores the result in status.typeChecking.
package typecheck

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/cel/openapi/resolver"
	"k8s.io/kube-openapi/pkg/validation/spec"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/cel"
)

// maxCheckedTypes limits the number of kinds that are checked for one resource rule of a policy. As
// in the API server, once a resource rule reaches the limit, later ones are ignored.
const maxCheckedTypes = 10

// Kinds finds the kinds that the server serves.
type Kinds interface {
	// KindsOf returns the kinds of a resource, given by its plural or singular name. An empty group
	// means all groups.
	KindsOf(resource schema.GroupVersionResource) []schema.GroupVersionKind
	// Types returns the Types that include the kind, or nil if the server does not serve it.
	Types(kind schema.GroupVersionKind) *Types
}

// Types provides the CEL types of kinds. It builds each type on first use. It is safe for
// concurrent use.
type Types struct {
	schema func(schema.GroupVersionKind) (*spec.Schema, error)
	cached sync.Map // maps a typeKey to a func() (cel.Type, error)
}

type typeKey struct {
	kind schema.GroupVersionKind
	name string
}

// NewTypes returns Types that are built from schemas. The function schema returns the schema of a
// kind, without references, or an error if the kind has no schema.
func NewTypes(schema func(schema.GroupVersionKind) (*spec.Schema, error)) *Types {
	return &Types{schema: schema}
}

func (t *Types) get(kind schema.GroupVersionKind, name string) (cel.Type, error) {
	if t == nil {
		return cel.Type{}, resolver.ErrSchemaNotFound
	}
	build, _ := t.cached.LoadOrStore(typeKey{kind, name}, sync.OnceValues(func() (cel.Type, error) {
		s, err := t.schema(kind)
		if err != nil {
			return cel.Type{}, err
		}
		return cel.TypeOf(s, name), nil
	}))
	return build.(func() (cel.Type, error))()
}

// CheckTypes checks the validations of a policy against the types of the objects and params that
// the policy names. It returns the warnings for status.typeChecking.expressionWarnings. These
// warnings never reject a policy.
func CheckTypes(
	policy *admissionregistrationv1.ValidatingAdmissionPolicy, kinds Kinds,
) []admissionregistrationv1.ExpressionWarning {
	checks := typeChecks(policy, kinds)
	var warnings []admissionregistrationv1.ExpressionWarning
	check := func(expression string, path *field.Path) {
		var problems []string
		for _, c := range checks {
			if problem := c.Check(expression); problem != "" {
				problems = append(problems, fmt.Sprintf("%s: %s\n", c.kind, problem))
			}
		}
		if len(problems) > 0 {
			warnings = append(warnings, admissionregistrationv1.ExpressionWarning{
				FieldRef: path.String(), Warning: strings.Join(problems, "\n"),
			})
		}
	}
	for i, v := range policy.Spec.Validations {
		path := field.NewPath("spec", "validations").Index(i)
		check(v.Expression, path.Child("expression"))
		if v.MessageExpression != "" {
			check(v.MessageExpression, path.Child("messageExpression"))
		}
	}
	return warnings
}

// typeCheck checks expressions against the type of one kind.
type typeCheck struct {
	kind schema.GroupVersionKind
	*cel.Checker
}

// typeChecks returns a check for each kind that has a schema. The policy's variables are declared
// in each of them.
func typeChecks(policy *admissionregistrationv1.ValidatingAdmissionPolicy, kinds Kinds) []typeCheck {
	// Different names keep the types of params apart from those of objects. The API server appends
	// a timestamp instead.
	const objects, params = "1", "2"
	var paramType *cel.Type
	if kind := policy.Spec.ParamKind; kind != nil {
		gvk := schema.FromAPIVersionAndKind(kind.APIVersion, kind.Kind)
		// Without a schema, this is the zero Type, which allows all fields.
		typ, _ := kinds.Types(gvk).get(gvk, gvk.Kind+params)
		paramType = &typ
	}
	var checks []typeCheck
	for _, kind := range checkedKinds(policy.Spec.MatchConstraints, kinds) {
		typ, err := kinds.Types(kind).get(kind, kind.Kind+objects)
		if err != nil {
			continue
		}
		checker, err := cel.NewChecker(typ, paramType)
		if err != nil {
			continue
		}
		for _, v := range policy.Spec.Variables {
			checker.Declare(v.Name, v.Expression)
		}
		checks = append(checks, typeCheck{kind, checker})
	}
	return checks
}

// checkedKinds returns the kinds that the resource rules name without wildcards, sorted by group,
// version and kind.
func checkedKinds(constraints *admissionregistrationv1.MatchResources, kinds Kinds) []schema.GroupVersionKind {
	found := sets.New[schema.GroupVersionKind]()
	if constraints != nil {
		for i := range constraints.ResourceRules {
			named := namedKinds(&constraints.ResourceRules[i].Rule, kinds)
			found.Insert(named...)
			if len(named) == maxCheckedTypes {
				break
			}
		}
	}
	return slices.SortedFunc(slices.Values(found.UnsortedList()), func(a, b schema.GroupVersionKind) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Version, b.Version), cmp.Compare(a.Kind, b.Kind))
	})
}

// namedKinds returns at most maxCheckedTypes kinds that a resource rule names, sorted by the names
// in the rule. It returns nil if the group or the version has a wildcard. Subresources and
// wildcards in resources name no kind.
func namedKinds(rule *admissionregistrationv1.Rule, kinds Kinds) []schema.GroupVersionKind {
	hasWildcard := func(name string) bool { return strings.Contains(name, "*") }
	if slices.ContainsFunc(rule.APIGroups, hasWildcard) || slices.ContainsFunc(rule.APIVersions, hasWildcard) {
		return nil
	}
	var named []schema.GroupVersionKind
	for _, group := range slices.Sorted(slices.Values(rule.APIGroups)) {
		for _, version := range slices.Sorted(slices.Values(rule.APIVersions)) {
			for _, resource := range slices.Sorted(slices.Values(rule.Resources)) {
				named = append(named, kinds.KindsOf(
					schema.GroupVersionResource{Group: group, Version: version, Resource: resource},
				)...)
			}
		}
	}
	return named[:min(len(named), maxCheckedTypes)]
}
