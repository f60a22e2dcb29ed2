package policy

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/compare"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
)

// decided returns the decisions of the policies in a step of a case, with the positions of the expressions
// that caused them.
func decided(c *format.LoadedCase, at string, record decision.Record) []reports.Decided {
	var all []reports.Decided
	for _, step := range record.Steps {
		isInvalid := step.Plugin == reports.CRD && step.Outcome == decision.Denied
		if !isInvalid && !compare.IsPolicy(step) {
			continue
		}
		d := reports.Decided{Step: at, Policy: step.Configuration, Binding: step.Name, Reason: step.Reason}
		d.Ruling, d.Expressions = ruling(step)
		if m := rules.Owner(c.Manifests, rules.Place{Kind: step.Plugin, Name: step.Configuration}); m != nil {
			where := m.Position
			if len(d.Expressions) > 0 {
				where = m.LocateField(d.Expressions[0])
			}
			d.File, d.Line = where.File, where.Line
		}
		all = append(all, d)
	}
	return all
}

// explain describes admission decisions in words. It shows only the most important admission steps:
// those that rejected or changed the request or found a violation. If there are none, it shows the
// steps that allowed the request, and failing that, the remaining steps.
func explain(records []decision.Record) string {
	const maxSteps = 3
	var lines []string
	for _, record := range records {
		all, most := record.Steps, 0
		for _, step := range all {
			most = max(most, importance(step))
		}
		record.Steps = slices.DeleteFunc(slices.Clone(all), func(s decision.Step) bool { return importance(s) < most })
		alike := len(record.Steps)
		record.Steps = record.Steps[:min(alike, maxSteps)]
		for i, step := range record.Steps {
			if step.Outcome == decision.Denied { // the validations that are true do not matter
				isSatisfied := func(e decision.Evaluation) bool {
					return e.Result == decision.True && rules.PlaceOf(step, e).IsValidation()
				}
				record.Steps[i].Evaluations = slices.DeleteFunc(slices.Clone(step.Evaluations), isSatisfied)
			}
		}
		if slices.ContainsFunc(record.Steps, func(s decision.Step) bool { return s.Outcome == decision.Denied }) {
			record.Error = "" // it repeats the policy and the reason
		}
		lines = append(lines, decision.Explain(record))
		if omitted := alike - len(record.Steps); omitted > 0 {
			lines = append(lines, fmt.Sprintf("  not shown: %d more like these", omitted))
		}
	}
	return strings.Join(lines, "\n")
}

// importance ranks an admission step for explain. It returns 0 if the step was skipped or is a
// built-in plugin that allowed the request, 1 if a policy or a webhook allowed the request
// unchanged, and 2 otherwise.
func importance(step decision.Step) int {
	if step.Configuration == "" && step.Outcome == decision.Allowed {
		return 0
	}
	switch what, _ := ruling(step); what {
	case reports.RulingSkipped:
		return 0
	case reports.RulingAllowed:
		return 1
	}
	return 2
}

// ruling returns the result of a policy and the expressions that caused it.
func ruling(step decision.Step) (reports.Ruling, []string) {
	if step.Plugin == reports.CRD && step.Outcome == decision.Denied {
		return reports.RulingInvalid, expressionsWith(step, "spec.versions[", decision.False, decision.Error)
	}
	switch step.Outcome {
	case decision.Denied:
		return reports.RulingDenied, expressionsWith(step, "spec.validations[", decision.False, decision.Error)
	case decision.Failed:
		return reports.RulingFailed, expressionsWith(step, "spec.", decision.Error)
	case decision.FailedOpen:
		return reports.RulingFailedOpen, expressionsWith(step, "spec.", decision.Error)
	case decision.Skipped:
		return reports.RulingSkipped, expressionsWith(step, "spec.matchConditions[", decision.False)
	}
	if len(step.Changes) > 0 {
		hasNoChange := func(e decision.Evaluation) bool { return e.Changed == nil }
		step.Evaluations = slices.DeleteFunc(slices.Clone(step.Evaluations), hasNoChange)
		return reports.RulingChanged, expressionsWith(step, "spec.mutations[", decision.Value)
	}
	if failed := expressionsWith(step, "spec.validations[", decision.False); len(failed) > 0 {
		if len(step.Warnings) > 0 {
			return reports.RulingWarned, failed
		}
		return reports.RulingAudited, failed
	}
	return reports.RulingAllowed, nil
}

// expressionsWith returns the paths of the expressions that start with prefix and had one of the
// results, without duplicates. Variables come last, since other expressions use them.
func expressionsWith(step decision.Step, prefix string, results ...decision.Result) []string {
	var found, variables []string
	seen := map[string]bool{}
	for _, e := range step.Evaluations {
		if seen[e.Expression] || !strings.HasPrefix(e.Expression, prefix) ||
			strings.HasSuffix(e.Expression, ".messageExpression") {
			continue
		}
		for _, r := range results {
			if e.Result != r {
				continue
			}
			seen[e.Expression] = true
			if rules.PlaceOf(step, e).IsVariable() {
				variables = append(variables, e.Expression)
			} else {
				found = append(found, e.Expression)
			}
		}
	}
	return append(found, variables...)
}
