package runner

import (
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// Describe returns a result that only identifies a case, with its id, title, position and so on.
// The caller sets the outcome.
func Describe(c *format.LoadedCase) reports.Case {
	result := reports.Case{
		ID: c.ID, Title: c.Title, Area: c.Area, Behaviors: c.Behaviors, File: c.Position.File, Line: c.Position.Line,
		Mechanisms: c.Mechanisms,
	}
	if c.Fault != nil {
		result.Fault = c.Fault.ID
	}
	return result
}

// AllResults returns a result for every case. The result of a case that did not run gives the
// reason: it was not selected, or the run was interrupted.
func AllResults(cases, selected []*format.LoadedCase, results map[string]reports.Case,
	selection reports.Selection, interrupted string) []reports.Case {
	selectedIDs := sets.New[string]()
	for _, one := range selected {
		selectedIDs.Insert(one.ID)
	}
	why, _, _ := strings.Cut(interrupted, "\n")
	var all []reports.Case
	for _, one := range cases {
		result, ran := results[one.ID]
		if !ran {
			result = Describe(one)
			result.Outcome = reports.NotRun
			result.Cause, result.Reason = reports.CauseDeselected, "not selected by "+selection.String()
			if selectedIDs.Has(one.ID) {
				result.Cause, result.Reason = reports.CauseInterrupted, why
			}
		}
		all = append(all, result)
	}
	return all
}

// InFocus reports whether the regular expression of --focus matches the id or the title of a case.
func InFocus(focus *regexp.Regexp, c *format.LoadedCase) bool {
	return focus.MatchString(c.ID) || focus.MatchString(c.Title)
}
