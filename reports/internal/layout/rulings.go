package layout

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// rulingPriority groups the decisions of policies from the most to the least important. For a case,
// Rulings shows only the decisions in the first group that has any.
var rulingPriority = [][]reports.Ruling{
	{reports.RulingInvalid},
	{
		reports.RulingDenied, reports.RulingFailed, reports.RulingFailedOpen,
		reports.RulingWarned, reports.RulingAudited, reports.RulingChanged,
	},
	{reports.RulingAllowed},
	{reports.RulingSkipped},
}

// Rulings summarizes the decisions of the policies on a case. It shows denials, failures, warnings
// and changes if there are any, otherwise the policies that allowed the request, otherwise those
// that did not apply. Among the last, it prefers policies that were skipped by an expression to
// those that were skipped by resource rules or selectors.
func Rulings(all []reports.Decided) string {
	const maxRulings = 3
	for _, group := range rulingPriority {
		var decisive, others []string
		for _, d := range all {
			text := rulingText(d)
			switch {
			case !slices.Contains(group, d.Ruling) || slices.Contains(decisive, text):
			case d.Ruling == reports.RulingSkipped && len(d.Expressions) == 0:
				others = append(others, text)
			default:
				decisive = append(decisive, text)
			}
		}
		switch {
		case len(decisive) > maxRulings:
			return fmt.Sprintf("%s; and %d more", strings.Join(decisive[:maxRulings], "; "), len(decisive)-maxRulings)
		case len(decisive) > 0:
			return strings.Join(decisive, "; ")
		case len(others) == 1:
			return others[0]
		case len(others) > 1:
			return fmt.Sprintf("%s; and %d more", others[0], len(others)-1)
		}
	}
	return ""
}

// rulingText returns, for example: denied by require-owner validations[0] (policy.yaml:21).
func rulingText(d reports.Decided) string {
	by := map[reports.Ruling]string{
		reports.RulingInvalid:    "invalid: ",
		reports.RulingDenied:     "denied by ",
		reports.RulingFailed:     "failed in ",
		reports.RulingFailedOpen: "failed open in ",
		reports.RulingWarned:     "warned by ",
		reports.RulingAudited:    "audited by ",
		reports.RulingChanged:    "changed by ",
		reports.RulingAllowed:    "allowed by ",
		reports.RulingSkipped:    "did not apply: ",
	}[d.Ruling]
	text := by + d.Policy
	for _, expression := range d.Expressions {
		text += " " + reports.ShortPath(expression)
	}
	switch {
	case len(d.Expressions) > 0 && d.File != "":
		text += fmt.Sprintf(" (%s:%d)", path.Base(d.File), d.Line)
	case d.Ruling == reports.RulingInvalid:
		return "invalid: " + Message(d.Reason)
	case len(d.Expressions) == 0 && slices.Contains([]reports.Ruling{reports.RulingFailed, reports.RulingFailedOpen,
		reports.RulingSkipped}, d.Ruling):
		text += ": " + Message(d.Reason)
	}
	return Line(text)
}
