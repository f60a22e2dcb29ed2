package compare

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/rules"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/search"
)

// This file finds out whether the requests have tried what is new in an expression.

// observation is one evaluation of an expression.
type observation struct {
	// conditions has the parts that were true or false, by their texts.
	conditions map[string]string
	// result is that of the expression. If that is no boolean, it is what its policy has done.
	result string
}

// observe keeps the new observations of a request.
func (s *Side) observe(r *check.Result) {
	for _, step := range r.Decisions {
		for _, e := range step.Evaluations {
			o := observation{conditions: map[string]string{}, result: string(e.Result)}
			if e.Result == decision.Value {
				o.result = fmt.Sprint(step.Outcome, check.Violations(step), step.Changes)
			}
			for _, part := range e.Parts {
				if part.Value == "true" || part.Value == "false" {
					o.conditions[part.Expression] = part.Value
				}
			}
			x := check.ExpressionOf(step, e)
			x.Path = s.Coverage.First(rules.Owner(s.tested, x), x.Path)
			isSame := func(other observation) bool {
				return o.result == other.result && maps.Equal(o.conditions, other.conditions)
			}
			if r.FitsSchema() && !slices.ContainsFunc(s.observed[x], isSame) {
				s.observed[x] = append(s.observed[x], o)
			}
		}
	}
}

// hasDecided reports whether a condition alone has changed the result of an expression. Conditions that it
// contains, that contain it, or that only one of the requests has reached may differ too.
func hasDecided(condition string, all []observation) bool {
	differOnlyThere := func(a, b observation) bool {
		for text, value := range a.conditions {
			isRelated := strings.Contains(text, condition) || strings.Contains(condition, text)
			if other, isInBoth := b.conditions[text]; isInBoth && other != value && !isRelated {
				return false
			}
		}
		return a.conditions[condition] == "true" && b.conditions[condition] == "false"
	}
	for _, a := range all {
		if slices.ContainsFunc(all, func(b observation) bool { return a.result != b.result && differOnlyThere(a, b) }) {
			return true
		}
	}
	return false
}

// gapOf returns why the requests do not show that the other side can replace an expression, or the zero value.
func (s *Side) gapOf(x rules.Expression, counts reports.ExpressionCoverage, other *Side) reports.Gap {
	const maxLength = 80
	gap := func(format string, args ...any) reports.Gap {
		return reports.Gap{
			Reason: "it differs between the sides and has shown no difference, but " + fmt.Sprintf(format, args...),
			Remedy: "Add samples or cases whose result depends on it. Only --target fakeapi records that.",
		}
	}
	switch {
	case strings.Contains(x.Text, "authorizer"):
		return reports.Gap{
			Reason: "it differs between the sides and asks the authorizer, whose answers are not varied",
			Remedy: "Test it with cases whose users have other permissions, and accept the gap in a baseline.",
		}
	case counts.Boolean && (counts.True == 0 || counts.False == 0):
		return gap("it was not both true and false")
	case !counts.Boolean && counts.Values == 0:
		return gap("it has never had an effect")
	case !x.IsBoolean() && !x.IsVariable() && !x.IsMutation(): // it decides no request
		return reports.Gap{}
	}
	conditions, fields := other.partsLike(x)
	own := slices.DeleteFunc(x.Conditions(), conditions.Has)
	if len(own) == 0 { // they are only combined in another way
		own = x.Conditions()
	}
	for _, condition := range own {
		if !hasDecided(condition, s.observed[check.Expression{Kind: x.Kind, Name: x.Name, Path: x.First}]) {
			return gap("this part has never decided a request: %s", rules.Brief(condition, maxLength))
		}
	}
	for _, field := range search.Fields(x, rules.Expressions(rules.Owner(s.tested, x.Expression))) {
		isRead := func(read string) bool { return strings.HasPrefix(read+".", field+".") }
		if len(fields) > 0 && !slices.ContainsFunc(fields, isRead) {
			return gap("only this side reads %s", field)
		}
	}
	return reports.Gap{}
}

// partsLike returns the conditions and the fields that a side has in the policy of an expression, or in the
// rules for the same field.
func (s *Side) partsLike(x rules.Expression) (conditions sets.Set[string], fields []string) {
	m := rules.Owner(s.tested, x.Expression)
	if m == nil {
		return nil, nil
	}
	all := rules.Expressions(m)
	for _, other := range all {
		if slices.Equal(other.Field, x.Field) && other.Version == x.Version {
			conditions = conditions.Union(sets.New(other.Conditions()...))
			fields = append(fields, search.Fields(other, all)...)
		}
	}
	return conditions, fields
}
