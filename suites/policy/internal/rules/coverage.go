package rules

import (
	"slices"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// Coverage counts the results of the expressions in policies and CRDs.
type Coverage struct {
	order  []*manifest.Object
	counts map[*manifest.Object]*reports.PolicyCoverage
	// first maps the path of each expression in a manifest to its Expression.First, the path under
	// which it is counted.
	first map[*manifest.Object]map[string]string
}

// NewCoverage returns empty counts for policies and CRDs.
func NewCoverage(manifests []*manifest.Object) *Coverage {
	c := &Coverage{order: manifests, counts: map[*manifest.Object]*reports.PolicyCoverage{},
		first: map[*manifest.Object]map[string]string{}}
	for _, m := range manifests {
		var all []locatedExpr
		if m.IsCRD() {
			all = rulesOf(m)
		} else {
			for _, x := range Expressions(m) {
				all = append(all, locatedExpr{Expression: x, line: m.LocateField(x.Path).Line})
			}
		}
		expressions := []reports.ExpressionCoverage{}
		c.first[m] = map[string]string{}
		for _, x := range all {
			c.first[m][x.Path] = x.First
			if x.First == x.Path { // a CRD validation rule that several versions repeat counts once
				expressions = append(expressions, reports.ExpressionCoverage{
					Path: x.Path, Line: x.line, Expression: x.Text, Boolean: x.IsBoolean(), Cost: x.cost,
				})
			}
		}
		c.counts[m] = &reports.PolicyCoverage{
			Kind: m.GetKind(), Name: m.GetName(), File: m.Position.File, Line: m.Position.Line, Expressions: expressions,
		}
	}
	return c
}

// Policies returns the counts, in the order of the manifests.
func (c *Coverage) Policies() []reports.PolicyCoverage {
	policies := make([]reports.PolicyCoverage, 0, len(c.order))
	for _, m := range c.order {
		policies = append(policies, *c.counts[m])
	}
	return policies
}

// Add counts the evaluations in the steps of an admission decision. manifests are the objects that
// were installed when the server made the decision.
func (c *Coverage) Add(manifests []*manifest.Object, steps []decision.Step) {
	for _, step := range steps {
		m := Owner(manifests, Place{Kind: step.Plugin, Name: step.Configuration})
		if c.counts[m] == nil {
			continue
		}
		expressions := c.counts[m].Expressions
		for _, evaluation := range step.Evaluations {
			path := c.first[m][evaluation.Expression]
			i := slices.IndexFunc(expressions, func(e reports.ExpressionCoverage) bool { return e.Path == path })
			if i >= 0 {
				count(&expressions[i], step, evaluation)
			}
		}
	}
}

func count(e *reports.ExpressionCoverage, step decision.Step, evaluation decision.Evaluation) {
	x := PlaceOf(step, evaluation)
	switch evaluation.Result {
	case decision.True: // a variable can have any type
		e.True, e.Boolean = e.True+1, e.Boolean || x.IsVariable()
	case decision.False:
		e.False, e.Boolean = e.False+1, e.Boolean || x.IsVariable()
	case decision.Error:
		if slices.ContainsFunc(errorsIn(step), func(failed expressionError) bool {
			return failed.Place == x || failed.Reader == x
		}) {
			e.Errors++
		}
	default:
		if x.IsMutation() && evaluation.Changed == nil {
			e.Unchanged++
		} else {
			e.Values++
		}
	}
}
