package html

import (
	"fmt"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
)

// A policy and its expressions, as the page shows them.
type (
	policyData struct {
		Name, Kind, Place, Coverage, Mark string
		Expressions                       []expressionData
	}
	expressionData struct{ Path, Place, Text, Tally, Missing string }
)

// newPolicies returns the tested policies.
func newPolicies(all []reports.PolicyCoverage) (policies []policyData) {
	for _, p := range all {
		policy := policyData{Name: layout.Line(p.Name), Kind: layout.Line(p.Kind),
			Place: layout.Line(layout.Position(p.File, p.Line)), Mark: "good"}
		covered, outcomes := p.Covered()
		policy.Coverage = fmt.Sprintf("%d of %d outcomes", covered, outcomes)
		if covered < outcomes {
			policy.Mark = "soft"
		}
		for _, e := range p.Expressions {
			policy.Expressions = append(policy.Expressions, expressionData{
				Path: layout.Line(e.Path), Place: layout.Line(layout.Position(p.File, e.Line)),
				Text: layout.Clean(e.Expression), Tally: e.Tally(),
				Missing: e.Missing(),
			})
		}
		policies = append(policies, policy)
	}
	return policies
}
