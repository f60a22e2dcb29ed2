package search

import (
	"cmp"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// attempt is a request that was sent.
type attempt struct {
	*check.Result
	request object
	// base is the last allowed creation from which the request was made, or nil.
	base object
	// obstacles are the expressions that are false or have failed.
	obstacles []obstacle
	// invalid is the number of other reasons for which the API server has rejected the request.
	invalid int
	// applies means that the tested policy or CRD has applied to the request.
	applies bool
}

// obstacle is an evaluation that keeps a request from being allowed by a policy or a CRD.
type obstacle struct {
	*target
	decision.Evaluation
}

// newAttempt reads the decisions on a request.
func (s *search) newAttempt(request object, r *check.Result) *attempt {
	a := &attempt{Result: r, request: request, applies: s.tested.IsCRD() && r.Code != 0}
	isDenied, ruleCount := false, 0
	for _, step := range r.Decisions {
		a.applies = a.applies || s.isTested(step) && step.Outcome != decision.Skipped
		isRule := step.Plugin == reports.CRD
		isDenied = isDenied || !isRule && (step.Outcome == decision.Denied || step.Outcome == decision.Failed)
		for _, e := range step.Evaluations {
			t := s.targets[check.ExpressionOf(step, e)]
			isFalse := t != nil && t.IsBoolean() && e.Result == decision.False
			hasFailed := t != nil && e.Result == decision.Error && step.Outcome != decision.Skipped
			if !isFalse && !hasFailed || isRule && step.Outcome != decision.Denied {
				continue
			}
			a.obstacles = append(a.obstacles, obstacle{t, e})
			if isRule {
				ruleCount++
			}
		}
	}
	if a.applies { // a condition can still be false in a reinvocation, or for other params
		a.obstacles = slices.DeleteFunc(a.obstacles, func(o obstacle) bool {
			return o.IsCondition() && o.Result == decision.False
		})
	}
	switch {
	case r.Allowed() || isDenied:
	case len(r.Causes) == 0:
		a.invalid = unknownCauses
	case r.IsInvalid() && !r.IsEvaluated(): // the errors keep the API server from evaluating rules
		a.invalid = len(r.Causes) + 1
	default:
		a.invalid = max(len(r.Causes)-ruleCount, 0)
	}
	return a
}

// unknownCauses is the number of causes of an error that names none.
const unknownCauses = 1000

func (s *search) isTested(step decision.Step) bool {
	return step.Plugin == s.tested.GetKind() && step.Configuration == s.tested.GetName()
}

// distance counts what objects to a request, in the order in which the API server finds it.
type distance struct{ invalid, rules, conditions, validations int }

func (d distance) compare(other distance) int {
	return cmp.Or(d.compareValidity(other), d.conditions-other.conditions, d.validations-other.validations)
}

// compareValidity compares only what keeps a request from reaching the validating policies.
func (d distance) compareValidity(other distance) int {
	return cmp.Or(d.invalid-other.invalid, d.rules-other.rules)
}

// distance returns how far a request is from one to which only an expression objects. That may be nil.
func (a *attempt) distance(x *target) distance {
	d := distance{invalid: a.invalid}
	for _, o := range a.obstacles {
		switch {
		case o.target == x:
		case o.IsRule():
			d.rules++
		case o.IsCondition():
			d.conditions++
		default:
			d.validations++
		}
	}
	return d
}

// trueParts returns the number of conditions that are true in the obstacles besides an expression.
func (a *attempt) trueParts(x *target) (count int) {
	for _, o := range a.obstacles {
		for _, part := range o.Parts {
			if o.target != x && part.Value == "true" {
				count++
			}
		}
	}
	return count
}

// isClean reports whether nothing but an expression objects to a request. The expression may be nil.
func (a *attempt) isClean(x *target) bool { return a.distance(x) == distance{} }

// outcome is what a request has made of an expression.
type outcome struct {
	// key has the results of the expression, of its parts and of variables. It is "" if the request has not
	// reached the expression.
	key string
	// depth is the number of parts that were evaluated.
	depth                      int
	isTrue, isFalse, hasFailed bool
	// field is one for which a rule was evaluated.
	field edit.Path
}

// outcomes returns the outcome of each expression of the tested manifest that a request has reached.
func (s *search) outcomes(a *attempt) map[*target]outcome {
	all := map[*target]outcome{}
	for _, step := range a.Decisions {
		variables := "" // each one comes before the first expression that reads it
		for _, e := range step.Evaluations {
			x := check.ExpressionOf(step, e)
			t, key := s.targets[x], keyOf(e)
			if x.IsVariable() {
				variables += key
			}
			if x.IsMessage() {
				t = s.validationOf(x)
			}
			if t == nil || !s.isTested(step) {
				continue
			}
			o := all[t]
			if t.readsVariables() {
				key += variables
			}
			if t.IsMutation() {
				key += strings.Join(e.Changed, " ")
			}
			if !strings.Contains(o.key, key) {
				o.key += key
			}
			if e.Result != decision.True || o.field == nil {
				o.field = a.parseField(e.Field)
			}
			o.depth = max(o.depth, len(e.Parts))
			o.isTrue = o.isTrue || e.Result == decision.True
			o.isFalse = o.isFalse || e.Result == decision.False
			o.hasFailed = o.hasFailed || e.Result == decision.Error
			all[t] = o
		}
	}
	return all
}

// validationOf returns the validation that has a messageExpression.
func (s *search) validationOf(message check.Expression) *target {
	name := "expression"
	if message.IsRule() {
		name = "rule"
	}
	message.Path = strings.TrimSuffix(message.Path, "messageExpression") + name
	return s.targets[message]
}

// keyOf returns the result of an evaluation and those of its conditions.
func keyOf(e decision.Evaluation) string {
	key := []string{string(e.Result), string(e.WithZeros)}
	for _, part := range e.Parts {
		switch {
		case part.Failed:
			key = append(key, part.Expression+" fails")
		case part.Value == "true", part.Value == "false":
			key = append(key, part.Expression+" "+part.Value)
		}
	}
	return strings.Join(key, ";") + "\n"
}

// parseField returns the path in the request for a field of its new object.
func (a *attempt) parseField(field string) edit.Path {
	return edit.Path{newObject}.Child(edit.ParseField(a.request[newObject], field)...)
}
