// Package crdrules evaluates the x-kubernetes-validations rules of custom resources again, for
// decision records. In this package, a rule is always such a CRD validation rule.
//
// Kubernetes' own code validates custom resources, but it reports only the rules that are false.
// This package gets the result of every rule from the same code: it adds the negation of each rule,
// so that either the rule or its negation is reported.
package crdrules

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"

	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel/model"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/cel/common"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
)

// Rules are the validation rules of one version of a custom resource.
type Rules struct {
	// schema is the schema without the added negations.
	schema    *schema.Structural
	validator *cel.Validator                            // nil if there are no rules
	rules     map[string]apiextensionsv1.ValidationRule // by path
	// traced caches the expressions that were compiled for tracing. It maps the path of an
	// expression to a function that compiles it on the first call.
	traced sync.Map
}

// addNegations sets the message of each rule to its path followed by isFalse, and the message of
// the negation to the path followed by isTrue. So each validation error names a rule and its
// result.
const (
	isFalse = " is false"
	isTrue  = " is true"
)

// New compiles the rules of a version.
func New(crd *apiextensionsv1.CustomResourceDefinition, version string) (*Rules, error) {
	r := &Rules{rules: map[string]apiextensionsv1.ValidationRule{}}
	versions := crd.Spec.Versions
	i := slices.IndexFunc(versions, func(v apiextensionsv1.CustomResourceDefinitionVersion) bool {
		return v.Name == version
	})
	if i < 0 || versions[i].Schema == nil || versions[i].Schema.OpenAPIV3Schema == nil {
		return r, nil
	}
	props := versions[i].Schema.OpenAPIV3Schema.DeepCopy()
	var err error
	if r.schema, err = Structural(props); err != nil {
		return nil, err
	}
	r.addNegations(props, fmt.Sprintf("spec.versions[%d].schema.openAPIV3Schema", i))
	doubled, err := Structural(props)
	if err != nil {
		return nil, err
	}
	r.validator = cel.NewValidator(doubled, true, math.MaxInt64)
	return r, nil
}

// Structural returns the form of a schema that validation and defaulting need.
func Structural(props *apiextensionsv1.JSONSchemaProps) (*schema.Structural, error) {
	var internal apiextensions.JSONSchemaProps
	err := apiextensionsv1.Convert_v1_JSONSchemaProps_To_apiextensions_JSONSchemaProps(props, &internal, nil)
	if err != nil {
		return nil, err
	}
	return schema.NewStructural(&internal)
}

// addNegations adds the negation of each CRD validation rule to a schema and its nested schemas, so
// that Kubernetes reports an error for true rules too. It replaces the messages with ones that
// parse understands.
func (r *Rules) addNegations(props *apiextensionsv1.JSONSchemaProps, path string) {
	var doubled apiextensionsv1.ValidationRules
	for i, rule := range props.XValidations {
		at := fmt.Sprintf("%s.x-kubernetes-validations[%d]", path, i)
		r.rules[at] = rule
		negation := "!(\n" + rule.Rule + "\n)" // the rule can end with a comment
		doubled = append(doubled,
			apiextensionsv1.ValidationRule{Rule: rule.Rule, OptionalOldSelf: rule.OptionalOldSelf, Message: at + isFalse},
			apiextensionsv1.ValidationRule{Rule: negation, OptionalOldSelf: rule.OptionalOldSelf, Message: at + isTrue})
	}
	props.XValidations = doubled
	for name, property := range props.Properties {
		r.addNegations(&property, path+".properties"+step(name))
		props.Properties[name] = property
	}
	if props.Items != nil && props.Items.Schema != nil {
		r.addNegations(props.Items.Schema, path+".items")
	}
	if props.AdditionalProperties != nil && props.AdditionalProperties.Schema != nil {
		r.addNegations(props.AdditionalProperties.Schema, path+".additionalProperties")
	}
	for i := range props.AllOf {
		r.addNegations(&props.AllOf[i], fmt.Sprintf("%s.allOf[%d]", path, i))
	}
}

// step returns the path element for a field name, such as .replicas, or ["a.b"] if the name
// contains . or [.
func step(name string) string {
	if strings.ContainsAny(name, ".[") {
		return fmt.Sprintf("[%q]", name)
	}
	return "." + name
}

// Evaluate returns the results of the rules for an object. old is nil unless the object is updated.
// The result has one evaluation for each field that a rule was evaluated for. Rules that are
// false also have an evaluation of their messageExpression.
func (r *Rules) Evaluate(ctx context.Context, object, old map[string]any) []decision.Evaluation {
	if r.validator == nil {
		return nil
	}
	root := node{schema: r.schema, value: object}
	var before any
	if old != nil {
		before = old
		root.old = common.NewCorrelatedObject(object, before, &model.Structural{Structural: r.schema})
	}
	found, _ := r.validator.Validate(ctx, nil, nil, object, before, math.MaxInt64)
	var evaluations []decision.Evaluation
	for _, e := range found {
		path, evaluation := parse(e)
		if path == "" {
			continue
		}
		evaluation.Expression = path + ".rule"
		rule := r.rules[path]
		_ = r.trace(ctx, root, rule, rule.Rule, &evaluation) // without parts, the record is still useful
		evaluations = append(evaluations, evaluation)
		if rule.MessageExpression == "" || evaluation.Result != decision.False {
			continue
		}
		message := decision.Evaluation{Expression: path + ".messageExpression", Field: evaluation.Field,
			Result: decision.Value}
		if err := r.trace(ctx, root, rule, rule.MessageExpression, &message); err == nil {
			message.Parts = nil
		} else {
			message.Result, message.Error = decision.Error, err.Error()
		}
		evaluations = append(evaluations, message)
	}
	slices.SortStableFunc(evaluations, func(a, b decision.Evaluation) int {
		return cmp.Or(cmp.Compare(a.Field, b.Field), cmp.Compare(a.Expression, b.Expression))
	})
	return evaluations
}

// parse returns the path of the rule that an error is about, and the result of the rule. The path
// is empty for the negation of a rule that could not be evaluated.
func parse(e *field.Error) (path string, evaluation decision.Evaluation) {
	evaluation.Field = strings.TrimPrefix(e.Field, "<nil>")
	if at, ok := strings.CutSuffix(e.Detail, isTrue); ok && strings.HasPrefix(at, "spec.") {
		evaluation.Result = decision.True
		return at, evaluation
	}
	at, ok := strings.CutSuffix(e.Detail, isFalse)
	if !ok {
		return "", evaluation
	}
	evaluation.Result = decision.False
	if i := strings.LastIndex(at, ": spec.versions["); i >= 0 {
		evaluation.Result, evaluation.Error = decision.Error, strings.TrimSuffix(at[:i], " evaluating rule")
		at = at[i+2:]
	}
	return at, evaluation
}
