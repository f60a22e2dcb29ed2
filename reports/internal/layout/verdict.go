package layout

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// VerdictText describes the run and its verdict. The verdict is in the last line.
func VerdictText(r reports.Report) Text {
	var t Text
	server := strings.Join(strings.Fields(r.Target.Name+" "+r.Target.VersionText()+" "+r.Target.Server), " ")
	if r.Kind == reports.KindWebhook {
		t.Add(Plain, 0, "%s on %s", ExecutedLine(r), server)
	} else {
		t.Add(Plain, 0, "%s: %s", server, ExecutedLine(r))
	}
	verdict, reasons := r.Summary()
	for _, reason := range reasons {
		t.Add(Plain, 0, "- %s", reason)
	}
	s := Good
	if r.ExitStatus != 0 {
		s = Bad
	}
	if !IsCheck(r) {
		verdict = "verdict: " + verdict
	}
	t.Add(s, 0, "%s", verdict)
	return t
}

// IsCheck reports whether the results of a report are findings about rules, instead of cases.
func IsCheck(r reports.Report) bool {
	return r.Kind == reports.KindWebhook || r.Kind == reports.KindPreflight
}

// ExecutedLine says how many cases or rules were checked, and how long that took.
func ExecutedLine(r reports.Report) string {
	c, took := r.Total.CaseCounts, r.End.Sub(r.Start).Round(100*time.Millisecond)
	if r.Kind == reports.KindPreflight {
		return fmt.Sprintf("%s checked in %s", Plural(r.Preflight.Objects, "object", "objects"), took)
	}
	if r.Kind == reports.KindWebhook {
		applicable := len(slices.DeleteFunc(slices.Clone(r.Results), func(result reports.Result) bool {
			return result.Cause == reports.CauseInapplicable || result.Cause == reports.CauseDeselected
		}))
		return fmt.Sprintf("%d of %s checked in %s", c.Executed(), Plural(applicable, "applicable rule", "applicable rules"), took)
	}
	if r.Kind == reports.KindComparison {
		return fmt.Sprintf("%s compared with %s in %s", Line(r.PolicyTests.Comparison.Old),
			Line(r.PolicyTests.Comparison.New), took)
	}
	findings := 0
	for _, result := range r.Results {
		if result.IsFinding() {
			findings++
		}
	}
	return fmt.Sprintf("%d of %s executed in %s", c.Executed()-findings, Plural(c.All()-findings, "case", "cases"),
		took)
}

// VerdictLine returns the verdict and its reasons on one line.
func VerdictLine(r reports.Report) string {
	verdict, reasons := r.Summary()
	switch {
	case len(reasons) == 0:
		return verdict
	case IsCheck(r):
		return verdict + "; " + strings.Join(reasons, "; ")
	default:
		return verdict + ": " + strings.Join(reasons, "; ")
	}
}

// ServerName returns the name and version of a target.
func ServerName(t reports.TargetInfo) string { return Line(t.Name + " " + t.VersionText()) }
