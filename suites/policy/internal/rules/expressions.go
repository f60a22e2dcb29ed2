package rules

import (
	"fmt"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// Expression is an expression of a policy, or a validation rule of a CRD or its messageExpression.
type Expression struct {
	Place
	Text string
	// Variable is the name of the variable that the expression defines, or "".
	Variable string
	// First is the path of the first copy of a CRD validation rule that several versions of the CRD
	// repeat, so that coverage counts it once. For all other expressions, it equals Path.
	First string
}

// IsBoolean reports whether the expression must be true or false.
func (x Expression) IsBoolean() bool { return x.IsValidation() || x.IsCondition() }

// policyFields says where the spec of a policy contains expressions: each list, and the fields of
// its items. The lists are in the order of evaluation.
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

// Expressions returns the expressions of a policy.
func Expressions(m *manifest.Object) (all []Expression) {
	for _, fields := range policyFields {
		items, _ := edit.Path{"spec", fields.list}.Get(m.Object).([]any)
		for i, item := range items {
			for _, name := range fields.expressions {
				text, _ := edit.Path(strings.Split(name, ".")).Get(item).(string)
				x := newExpression(m, fmt.Sprintf("spec.%s[%d].%s", fields.list, i, name), text)
				if x.IsVariable() {
					x.Variable, _ = edit.Path{"name"}.Get(item).(string)
				}
				if text != "" {
					all = append(all, x)
				}
			}
		}
	}
	return all
}

func newExpression(m *manifest.Object, path, text string) Expression {
	id := Place{Kind: m.GetKind(), Name: m.GetName(), Path: path}
	return Expression{Place: id, Text: strings.TrimSpace(text), First: path}
}

// Text returns the text at a path in a manifest, or "" if the field is not a string.
func Text(m *manifest.Object, path string) string {
	text, _ := edit.ParseField(m.Object, path).Get(m.Object).(string)
	return strings.TrimSpace(text)
}
