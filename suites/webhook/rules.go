package webhook

import (
	"slices"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/contract"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/report"
)

// Rules returns the rules that [Check] evaluates.
func Rules() []reports.Rule {
	var rules []reports.Rule
	for _, c := range checks() {
		rules = append(rules, c.Documented())
	}
	return append(rules, report.Rules()...)
}

// checks returns all checks, for reading their ids and descriptions. They are not bound to a
// webhook, so they cannot run.
func checks() []*check.Check { return contract.Checks(nil) }

func isRule(id string) bool {
	return slices.ContainsFunc(checks(), func(c *check.Check) bool { return c.ID == id })
}
