package rules

import (
	"cmp"
	"fmt"
	"math"
	"math/bits"
	"slices"
	"strings"

	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/validation"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel"
	"k8s.io/apimachinery/pkg/runtime"
	celconfig "k8s.io/apiserver/pkg/apis/cel"
	"k8s.io/apiserver/pkg/cel/environment"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
)

// locatedExpr is an expression with its line in the manifest and, in a CRD, its estimated cost.
type locatedExpr struct {
	Expression
	line int
	cost uint64
}

// ruleList collects the validation rules of a CustomResourceDefinition and their
// messageExpressions.
type ruleList struct {
	manifest *manifest.Object
	rules    []locatedExpr
	// first finds expressions that several versions of the CRD repeat. It maps the path within a
	// version's schema and the text of an expression to the full path of its first occurrence.
	first map[[2]string]string
}

// rulesOf returns the validation rules of a CRD, with the costs that an API server estimates. It
// returns nil if the CRD cannot be decoded: the API server will reject it.
func rulesOf(m *manifest.Object) []locatedExpr {
	l := ruleList{manifest: m, first: map[[2]string]string{}}
	var crd apiextensionsv1.CustomResourceDefinition
	if runtime.DefaultUnstructuredConverter.FromUnstructured(m.Object, &crd) != nil {
		return nil
	}
	for i, version := range crd.Spec.Versions {
		var schema apiextensions.JSONSchemaProps
		if !version.Served || version.Schema == nil || version.Schema.OpenAPIV3Schema == nil ||
			apiextensionsv1.Convert_v1_JSONSchemaProps_To_apiextensions_JSONSchemaProps(version.Schema.OpenAPIV3Schema,
				&schema, nil) != nil {
			continue
		}
		context := validation.RootCELContext(&schema)
		l.add(fmt.Sprintf("spec.versions[%d].schema.openAPIV3Schema", i), &schema, context)
	}
	slices.SortStableFunc(l.rules, func(a, b locatedExpr) int {
		return cmp.Or(a.line-b.line, strings.Compare(a.Path, b.Path))
	})
	return l.rules
}

// add adds the CRD validation rules of a schema and of its nested schemas. context is nil where the
// API server does not estimate costs.
func (l *ruleList) add(path string, schema *apiextensions.JSONSchemaProps, context *validation.CELSchemaContext) {
	costs, messageCosts := ruleCosts(schema, context)
	for i, rule := range schema.XValidations {
		at := fmt.Sprintf("%s.x-kubernetes-validations[%d]", path, i)
		l.addExpression(at+".rule", rule.Rule, costs[i])
		if rule.MessageExpression != "" {
			l.addExpression(at+".messageExpression", rule.MessageExpression, messageCosts[i])
		}
	}
	for name, property := range schema.Properties {
		step := "." + name
		if strings.ContainsAny(name, ".[") {
			step = fmt.Sprintf("[%q]", name)
		}
		l.add(path+".properties"+step, &property, context.ChildPropertyContext(&property, name))
	}
	if schema.Items != nil && schema.Items.Schema != nil {
		l.add(path+".items", schema.Items.Schema, context.ChildItemsContext(schema.Items.Schema))
	}
	if more := schema.AdditionalProperties; more != nil && more.Schema != nil {
		l.add(path+".additionalProperties", more.Schema,
			context.ChildAdditionalPropertiesContext(more.Schema))
	}
	for i := range schema.AllOf {
		l.add(fmt.Sprintf("%s.allOf[%d]", path, i), &schema.AllOf[i], nil)
	}
}

func (l *ruleList) addExpression(path string, text string, cost uint64) {
	x := newExpression(l.manifest, path, text)
	_, inSchema, _ := strings.Cut(path, ".openAPIV3Schema")
	place := [2]string{inSchema, x.Text}
	l.first[place] = cmp.Or(l.first[place], path)
	x.First = l.first[place]
	l.rules = append(l.rules, locatedExpr{x, l.manifest.LocateField(path).Line, cost})
}

// ruleCosts returns the estimated costs of a schema's CRD validation rules and of their
// messageExpressions for the largest possible object, as the API server computes them to accept or
// reject a CRD. Unknown costs are 0.
func ruleCosts(schema *apiextensions.JSONSchemaProps, context *validation.CELSchemaContext) (
	rules, messages []uint64) {
	rules, messages = make([]uint64, len(schema.XValidations)), make([]uint64, len(schema.XValidations))
	info, err := context.TypeInfo()
	if len(rules) == 0 || err != nil || info == nil {
		return rules, messages
	}
	base := environment.MustBaseEnvSet(environment.DefaultCompatibilityVersion())
	compiled, err := cel.Compile(info.Schema, info.DeclType, celconfig.PerCallLimit, base,
		cel.StoredExpressionsEnvLoader())
	if err != nil {
		return rules, messages
	}
	for i, rule := range compiled {
		times := rule.MaxCardinality
		if context.MaxCardinality != nil {
			times = *context.MaxCardinality
		}
		overflow, cost := bits.Mul64(rule.MaxCost, times)
		if overflow > 0 {
			cost = math.MaxUint64
		}
		rules[i], messages[i] = cost, rule.MessageExpressionMaxCost
	}
	return rules, messages
}
