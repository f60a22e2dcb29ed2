package check

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/generate"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// Expression identifies an expression of a policy, or a validation rule of a CRD.
type Expression struct {
	// Kind and Name are those of the policy or the CRD.
	Kind, Name string
	// Path is the path in its manifest, such as spec.validations[0].expression.
	Path string
}

// ExpressionOf returns the expression of an evaluation in a step.
func ExpressionOf(step decision.Step, e decision.Evaluation) Expression {
	return Expression{step.Plugin, step.Configuration, e.Expression}
}

// IsRule reports whether the expression belongs to a CRD.
func (x Expression) IsRule() bool { return x.Kind == reports.CRD }

// IsCEL reports whether the path is that of an expression, and not of another field.
func (x Expression) IsCEL() bool {
	return strings.HasSuffix(x.Path, "xpression") || strings.HasSuffix(x.Path, "].rule")
}

// IsVariable reports whether the expression is that of a variable.
func (x Expression) IsVariable() bool { return strings.HasPrefix(x.Path, "spec.variables[") }

// IsCondition reports whether the expression is a match condition.
func (x Expression) IsCondition() bool { return strings.HasPrefix(x.Path, "spec.matchConditions[") }

// IsMutation reports whether the expression is that of a mutation.
func (x Expression) IsMutation() bool { return strings.HasPrefix(x.Path, "spec.mutations[") }

// IsValidation reports whether an object is denied if the expression is false.
func (x Expression) IsValidation() bool {
	return (x.IsRule() || strings.HasPrefix(x.Path, "spec.validations[")) && !x.IsMessage()
}

// IsMessage reports whether the expression is a messageExpression.
func (x Expression) IsMessage() bool { return strings.HasSuffix(x.Path, ".messageExpression") }

// Violations returns the validations that were false in a step.
func Violations(step decision.Step) []Expression {
	var found []Expression
	for _, e := range step.Evaluations {
		if x := ExpressionOf(step, e); x.IsValidation() && e.Result == decision.False {
			found = append(found, x)
		}
	}
	return found
}

// ExpressionError is an evaluation that ended in an error.
type ExpressionError struct {
	// Expression is the one that failed, or the variable that made it fail.
	Expression
	// Reader is the expression that has read this variable, or else the same.
	Reader  Expression
	Message string
	// Effect says what users see.
	Effect string
	// RejectsAnyway means that a validation reads an absent field, and would be false for its zero value,
	// or that it cannot parse a string, such as a quantity. Then only the message is wrong.
	RejectsAnyway bool
	// Unparsed is the call that cannot parse a string, with that string, or "".
	Unparsed string
}

// errorContext matches what API servers write before an error of CEL.
var errorContext = regexp.MustCompile(`(?s)^.*(' resulted in error|" fails to evaluate): `)

// Errors returns the errors of a step that have an effect. API servers evaluate the messages of
// validations that are true, and all match conditions even if one is false. CEL can ignore the error of
// a variable in && and ||.
func Errors(step decision.Step) []ExpressionError {
	var found []ExpressionError
	var variable *ExpressionError // the last one that failed, unless an expression has ignored that
	for _, e := range step.Evaluations {
		message := errorContext.ReplaceAllString(e.Error, "")
		failed := ExpressionError{Expression: ExpressionOf(step, e), Message: message}
		validation := strings.TrimSuffix(failed.Path, "messageExpression")
		isSent := func(x Expression) bool { return strings.HasPrefix(x.Path, validation) }
		switch {
		case failed.IsVariable():
			if e.Result == decision.Error && variable == nil {
				variable = &failed
			}
			continue
		case e.Result != decision.Error, step.Outcome == decision.Skipped:
		case failed.IsMessage() && !slices.ContainsFunc(Violations(step), isSent):
		default:
			failed.Reader, failed.Effect = failed.Expression, effectOf(step, failed.Expression)
			failed.RejectsAnyway = rejectsAnyway(step) && !hasOtherIntent(step, e)
			if i := slices.IndexFunc(e.Parts, cannotParse); i >= 0 {
				failed.Unparsed = e.Parts[i].Filled
			}
			if variable != nil {
				failed.Expression = variable.Expression
			}
			found = append(found, failed)
		}
		variable = nil
	}
	return found
}

// rejectsAnyway reports whether a validation that has failed is meant to reject the request, and whether its
// error has that effect.
func rejectsAnyway(step decision.Step) bool {
	rejects := func(e decision.Evaluation) bool {
		isUnparsed := e.Result == decision.Error && slices.ContainsFunc(e.Parts, cannotParse)
		return ExpressionOf(step, e).IsValidation() && (e.WithZeros == decision.False || isUnparsed)
	}
	return step.Outcome != decision.FailedOpen && slices.ContainsFunc(step.Evaluations, rejects)
}

func cannotParse(part decision.Part) bool {
	return part.Failed && part.Filled != "" && generate.Arguments(part.Function) != nil
}

// hasOtherIntent reports whether the author probably wants to allow a request for which an absent field makes
// an expression fail: the field belongs to an item that a filter would skip, or the schema of the same CRD
// makes it optional although no object can omit it.
func hasOtherIntent(step decision.Step, failed decision.Evaluation) bool {
	isFilter := func(part decision.Part) bool { return part.Role == decision.Filter }
	hasFilter := func(e decision.Evaluation) bool {
		isRead := e.Expression == failed.Expression || ExpressionOf(step, e).IsVariable()
		return isRead && slices.ContainsFunc(e.Parts, isFilter)
	}
	isRequired := func(part decision.Part) bool {
		return part.Role == decision.Required && !strings.Contains(part.Expression, "oldSelf")
	}
	if slices.ContainsFunc(failed.Parts, cannotParse) {
		return false
	}
	return slices.ContainsFunc(step.Evaluations, hasFilter) ||
		ExpressionOf(step, failed).IsRule() && slices.ContainsFunc(failed.Parts, isRequired)
}

func effectOf(step decision.Step, failed Expression) string {
	switch {
	case failed.IsMessage():
		return "users do not get its message"
	case step.Outcome == decision.FailedOpen:
		return "the request passes unchecked"
	case step.Outcome == decision.Allowed:
		return "the error is reported as a violation"
	}
	return "the request is rejected with this error"
}

// Violations returns the validations that were false for the request.
func (r *Result) Violations() (all []Expression) {
	for _, step := range r.Decisions {
		all = append(all, Violations(step)...)
	}
	return all
}

// Errors returns the errors of expressions that had an effect on the request.
func (r *Result) Errors() (all []ExpressionError) {
	for _, step := range r.Decisions {
		all = append(all, Errors(step)...)
	}
	return all
}

// IsEvaluated reports whether the request has reached an expression of a policy or a CRD.
func (r *Result) IsEvaluated() bool {
	return slices.ContainsFunc(r.Decisions, func(step decision.Step) bool { return len(step.Evaluations) > 0 })
}

// DecidingExpression returns the validation that has denied the request, or else the mutation that has changed
// it, or else the zero value.
func (r *Result) DecidingExpression() Expression {
	return *cmp.Or(r.Violation, r.Mutation(), &Expression{})
}

// FitsSchema reports whether validation rules are the only reasons for which a custom resource is invalid.
func (r *Result) FitsSchema() bool {
	for _, step := range r.Decisions {
		if step.Plugin == reports.CRD && step.Outcome == decision.Denied {
			return len(r.Causes) <= len(Violations(step))+len(Errors(step))
		}
	}
	return true
}

// IsInvalid reports whether the CRD of a custom resource has rejected the object.
func (r *Result) IsInvalid() bool {
	return slices.ContainsFunc(r.Decisions, func(step decision.Step) bool {
		return step.Plugin == reports.CRD && step.Outcome == decision.Denied
	})
}

// Loop is a list or a map that an expression reads in nested loops.
type Loop struct {
	// Step is allowed, and its Body has an entry at Path.
	Step Step
	Path edit.Path
}

// Satisfies reports whether an expression was true for the request.
func (r *Result) Satisfies(x Expression) bool {
	return slices.ContainsFunc(r.Decisions, func(step decision.Step) bool {
		return slices.ContainsFunc(step.Evaluations, func(e decision.Evaluation) bool {
			return ExpressionOf(step, e) == x && e.Result == decision.True
		})
	})
}

// Mutation returns the first mutation of a policy that changed the object, or nil.
func (r *Result) Mutation() *Expression { return r.mutationOf(nil) }

// mutationOf returns the first mutation that changed a field, something in it or around it, or nil.
func (r *Result) mutationOf(field edit.Path) *Expression {
	overlaps := func(pointer string) bool {
		a, b := pointer+"/", field.Pointer()+"/"
		return strings.HasPrefix(a, b) || strings.HasPrefix(b, a)
	}
	for _, step := range r.Decisions {
		for _, e := range step.Evaluations {
			if slices.ContainsFunc(e.Changed, overlaps) {
				return new(ExpressionOf(step, e))
			}
		}
	}
	return nil
}

// IsChanged reports whether a webhook or a policy has changed the object.
func (r *Result) IsChanged() bool { return r.Patcher() != nil || r.Mutation() != nil }

// AsWritten returns an object without the metadata that an API server has set.
func AsWritten(object Object) Object {
	var edits edit.Edits
	for _, name := range []string{"resourceVersion", "uid", "creationTimestamp", "generation", "managedFields"} {
		edits = append(edits, edit.Edit{Op: edit.Remove, Path: edit.Path{"metadata", name}})
	}
	return edits.Apply(object)
}
