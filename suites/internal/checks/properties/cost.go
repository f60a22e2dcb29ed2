package properties

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/generate"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

func costCheck(loops []check.Loop) *check.Check {
	return &check.Check{
		Rule: reports.Rule{
			ID: "policy.cost", Level: reports.LevelWarning, Source: policyGuide,
			Statement: "Nested loops stay within the cost limit for large objects.",
			Change: "Avoid a loop inside another loop over the same entries. Or limit the number of entries, with " +
				"maxItems or a validation that has a clear message.",
		},
		Scope: check.Once,
		Run: func(p *check.Pass) check.Outcome {
			return check.Each(loops, func(loop check.Loop) check.Outcome { return enlarge(p, loop.Step, loop.Path) })
		},
	}
}

// largeSize is the number of entries in a large list or map. The API allows many more, with which any
// loop exceeds the cost limit, but such objects are rare.
const largeSize = 1000

// enlarge reports the smallest of some sizes of a list or a map that exceeds the cost limit.
func enlarge(p *check.Pass, step check.Step, path edit.Path) check.Outcome {
	small := step.Body
	outcome := check.NotApplicable("no larger object is valid")
	for size := largeSize; size > 1; size /= 2 {
		step.Body, size = generate.Enlarged(small, p.SchemaOf(small), path, size)
		r := p.DoUnobserved(step)
		x, isExceeded := exceedsCost(r, path)
		if !r.IsEvaluated() {
			continue
		}
		if !isExceeded {
			return check.Join(outcome, check.Passed(r))
		}
		outcome = check.Failed(check.Finding{Result: r, Expression: x, Cause: x.Path, Fault: "cost", Expect: "allowed",
			IsCertain: true, Message: fmt.Sprintf("the cost limit is exceeded if %s has %d entries", path, size)})
	}
	return outcome
}

// exceedsCost returns the expression that has exceeded the cost limit because of a field.
func exceedsCost(r *check.Result, path edit.Path) (check.Expression, bool) {
	isAboutCost := func(message string) bool { // API servers have no code for it
		return strings.Contains(message, "cost limit exceeded") || strings.Contains(message, "cost budget")
	}
	for _, step := range r.Decisions {
		for _, failed := range check.Errors(step) {
			if isAboutCost(failed.Message) {
				return failed.Expression, true
			}
		}
		// The record has the results that validation rules have without a limit.
		for _, e := range slices.Backward(step.Evaluations) {
			if x := check.ExpressionOf(step, e); x.IsRule() && isAboutCost(r.Message) &&
				strings.HasPrefix(path.String(), e.Field) {
				return x, true
			}
		}
	}
	return check.Expression{}, false
}
