package layout

import (
	"cmp"
	"slices"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// AboutGaps says what to do after a partial run.
func AboutGaps(r reports.Report) string {
	place := ""
	if slices.Contains(r.Command, "--") { // flags after it would go to the user's program
		place = ` (before "--")`
	}
	return "Close each gap with its fix, or accept it: run the check with --baseline FILE" + place +
		", and add --write-baseline once."
}

// Meaning says what the verdict of a report means for the reader.
func Meaning(r reports.Report) string {
	except := ""
	if slices.ContainsFunc(r.Findings, func(f reports.Finding) bool { return f.Accepted != "" }) ||
		slices.ContainsFunc(r.Gaps, func(gap reports.Gap) bool { return gap.Accepted != "" }) {
		except = ", except for what the baseline accepts"
	}
	switch r.Verdict {
	case reports.VerdictConformant:
		if KnownFaults(r) != "" {
			except = ", except for the known faults of Kubernetes"
		}
		return "Admission on this API server works as documented" + except + "."
	case reports.VerdictNotConformant:
		return "Admission on this API server differs from what is documented."
	case reports.VerdictPassed:
		if r.Selection.Partial() {
			return "Nothing failed" + except + ", but a full run may find more."
		}
		return "Nothing failed, and nothing is left to check" + except + "."
	case reports.VerdictPartial:
		return "Nothing failed, but not everything was checked. " + AboutGaps(r)
	case reports.VerdictFailed:
		return "The run found problems that must be fixed."
	}
	return "This run is inconclusive: it did not end, its environment failed, or it checked nothing."
}

// ServerName returns the name and version of a target.
func ServerName(t reports.TargetInfo) string { return Line(t.Title()) }

// ConformanceOf returns the verdicts on the behaviors in a report, which are empty if it has none.
func ConformanceOf(r reports.Report) *reports.Conformance {
	return cmp.Or(r.Conformance, &reports.Conformance{})
}

// HasSection reports whether the item is a case or a behavior. Reports list these separately from
// the other checked items.
func HasSection(item reports.Item) bool {
	return item.Kind == reports.KindCase || item.Kind == reports.KindBehavior
}
