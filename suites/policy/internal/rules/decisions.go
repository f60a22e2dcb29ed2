package rules

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// Place identifies an expression or another field in a policy, a binding or a CRD.
type Place struct {
	// Kind and Name identify the policy, the binding or the CRD.
	Kind, Name string
	// Path is the path in its manifest, such as spec.validations[0].expression.
	Path string
}

// PlaceOf returns the place of an expression that an admission step evaluated.
func PlaceOf(step decision.Step, e decision.Evaluation) Place {
	return Place{step.Plugin, step.Configuration, e.Expression}
}

// IsInCRD reports whether the expression belongs to a CRD.
func (x Place) IsInCRD() bool { return x.Kind == reports.CRD }

// IsCEL reports whether the field at the path holds a CEL expression.
func (x Place) IsCEL() bool {
	return strings.HasSuffix(x.Path, "xpression") || strings.HasSuffix(x.Path, "].rule")
}

// IsVariable reports whether the expression defines a variable.
func (x Place) IsVariable() bool { return strings.HasPrefix(x.Path, "spec.variables[") }

// IsCondition reports whether the expression is a match condition.
func (x Place) IsCondition() bool { return strings.HasPrefix(x.Path, "spec.matchConditions[") }

// IsMutation reports whether the expression defines a mutation.
func (x Place) IsMutation() bool { return strings.HasPrefix(x.Path, "spec.mutations[") }

// IsValidation reports whether an object is denied if the expression is false.
func (x Place) IsValidation() bool {
	return (x.IsInCRD() || strings.HasPrefix(x.Path, "spec.validations[")) && !x.IsMessage()
}

// IsMessage reports whether the expression is a messageExpression.
func (x Place) IsMessage() bool { return strings.HasSuffix(x.Path, ".messageExpression") }

// violationsIn returns the validations that were false in a step.
func violationsIn(step decision.Step) []Place {
	var found []Place
	for _, e := range step.Evaluations {
		if x := PlaceOf(step, e); x.IsValidation() && e.Result == decision.False {
			found = append(found, x)
		}
	}
	return found
}

// expressionError is an evaluation that ended in an error.
type expressionError struct {
	// Place is the expression that failed, or the variable that made it fail.
	Place
	// Reader is the expression that read the variable, if Place is a variable. Otherwise it equals
	// Place.
	Reader  Place
	Message string
	// Effect describes the consequence for the request, such as "the request passes unchecked".
	Effect string
}

// errorContext matches the prefix that API servers put before a CEL error.
var errorContext = regexp.MustCompile(`(?s)^.*(' resulted in error|" fails to evaluate): `)

// errorsIn returns the evaluation errors in a step that affect the request. It leaves out errors in
// the messageExpression of a validation that was not false, in a match condition if another one was
// false, and in a variable whose error && or || ignored.
func errorsIn(step decision.Step) []expressionError {
	var found []expressionError
	var variable *expressionError // the first variable that failed since the last other expression
	for _, e := range step.Evaluations {
		message := errorContext.ReplaceAllString(e.Error, "")
		failed := expressionError{Place: PlaceOf(step, e), Message: message}
		validation := strings.TrimSuffix(failed.Path, "messageExpression")
		isSent := func(x Place) bool { return strings.HasPrefix(x.Path, validation) }
		switch {
		case failed.IsVariable():
			if e.Result == decision.Error && variable == nil {
				variable = &failed
			}
			continue
		case e.Result != decision.Error, step.Outcome == decision.Skipped:
		case failed.IsMessage() && !slices.ContainsFunc(violationsIn(step), isSent):
		default:
			failed.Reader, failed.Effect = failed.Place, effectOf(step, failed.Place)
			if variable != nil {
				failed.Place = variable.Place
			}
			found = append(found, failed)
		}
		variable = nil
	}
	return found
}

func effectOf(step decision.Step, failed Place) string {
	switch {
	case failed.IsMessage():
		return "users do not see the custom message"
	case step.Outcome == decision.FailedOpen:
		return "the request passes unchecked"
	case step.Outcome == decision.Allowed:
		return "the error is reported as a violation"
	}
	return "the request is rejected with this error"
}

// ErrorRule returns the rule of the findings of Errors.
func ErrorRule() reports.Rule {
	return reports.Rule{
		ID: "policy.error", Level: reports.LevelWarning, Source: guide,
		Statement: "No expression ends in an error for the request of a case, and each patch applies.",
		Fix: "Test optional fields with has(), or read them as in object.?spec.?replicas.orValue(1). " +
			"oldObject is null for CREATE, and object is null for DELETE.",
	}
}

// Errors returns a finding for each expression that ended in an error in an admission step. If a
// validation was false in the same step, the request is a violation anyway, so only errors in a
// messageExpression are reported.
func Errors(step decision.Step, caseName string) (findings []Finding) {
	for _, failed := range errorsIn(step) {
		if failed.Reader.IsMessage() || len(violationsIn(step)) == 0 {
			findings = append(findings, failed.finding(caseName))
		}
	}
	return findings
}

// unusableValue matches the errors that the known faults value-after-condition and
// value-of-other-input cause in a JSON patch. It does not match those for values without a JSON
// form, such as a quantity, which fail on each release.
var unusableValue = regexp.MustCompile(
	`could not marshal to JSON: (type conversion error from ('list\(|'map\(|struct )|unsupported conversion to ref\.Val)`)

// unusableItem is the error that value-after-condition causes in an ApplyConfiguration. An item that
// really is not an object causes it too.
const unusableItem = "associative list with keys may not have non-map elements"

func (e expressionError) finding(caseName string) Finding {
	f := Finding{
		Rule: ErrorRule(), Place: e.Place, Key: e.Path, CausePart: e.Message,
		Message: fmt.Sprintf("the expression fails in the case %s, so %s: %s", caseName, e.Effect, e.Message),
	}
	switch {
	case e.IsInCRD():
		f.Fix = "Test optional fields with has(), as in !has(self.size) || self.size < 10, including fields of " +
			"oldSelf. Or make the field required."
	case e.IsMutation() && unusableValue.MatchString(e.Message):
		f.Fix = "Kubernetes 1.37 has two known faults that older releases do not have. After a match condition, a " +
			"JSON patch cannot use a list, map or struct of a built-in object (value-after-condition). It can never " +
			"use those in namespaceObject, request or built-in params (value-of-other-input). Build each level of " +
			"the value again: a list with args.map(a, a), a map or a struct with labels.transformMap(k, v, v). " +
			"For a part of the object, the operation copy also works."
	case e.IsMutation() && strings.Contains(e.Message, unusableItem):
		f.Fix = "Each item of this list must be an object. If the items come from the request's object, this is " +
			"the known fault value-after-condition of Kubernetes 1.37. Then list only the items that you add " +
			"or change: an ApplyConfiguration keeps the others."
	case e.IsMutation():
		f.Fix = "Test optional fields with has(). A JSON patch must add a parent such as /metadata/labels " +
			"before its fields; an ApplyConfiguration does that itself."
	}
	if e.Reader.IsMessage() { // only the message is lost; the decision is still correct
		f.Level, f.Key = reports.LevelNote, f.Key+" message"
	}
	return f
}
