package reports

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
)

//go:generate go run ../hack/generate/reports-schema

// SchemaVersion is the version of the format of report.json. It increases when a reader of the old
// version would misread a new file.
const SchemaVersion = 3

// Report is a result with its verdict.
type Report struct {
	// SchemaVersion is the version of the format of this file.
	SchemaVersion int `json:"schemaVersion"`
	// Verdict is the overall result of the run.
	Verdict Verdict `json:"verdict"`
	// ExitStatus is the exit status of a command with this verdict: 0, 1, 3 or 4.
	ExitStatus int `json:"exitStatus"`
	// Summary states the verdict and the counts, such as "partial: 2 gaps; checked 1 of 33
	// webhooks".
	Summary string `json:"summary"`
	Result
}

// Verdict is the overall result of a run. The package comment explains how it is chosen.
type Verdict string

const (
	// VerdictPassed means that everything was checked and nothing failed, apart from the findings
	// and gaps that a baseline accepts.
	VerdictPassed Verdict = "passed"
	// VerdictConformant replaces VerdictPassed if an API server passed the whole conformance suite,
	// and no baseline had to accept a finding or a gap.
	VerdictConformant Verdict = "conformant"
	// VerdictPartial means that nothing failed, but that there is a gap that no baseline accepts.
	VerdictPartial Verdict = "partial"
	// VerdictFailed means that there is a failure. In a strict run, a warning or a gap is enough.
	VerdictFailed Verdict = "failed"
	// VerdictNotConformant replaces VerdictFailed if an API server failed a conformance case.
	VerdictNotConformant Verdict = "not conformant"
	// VerdictError means that the run is inconclusive: its environment failed, it was interrupted,
	// it checked nothing, or it used --debug.
	VerdictError Verdict = "error"
)

// Values returns all verdicts on a run.
func (Verdict) Values() []string {
	return []string{
		string(VerdictPassed), string(VerdictConformant), string(VerdictPartial), string(VerdictFailed),
		string(VerdictNotConformant), string(VerdictError),
	}
}

// ExitStatus returns the exit status of a command with this verdict.
func (v Verdict) ExitStatus() int {
	switch v {
	case VerdictPassed, VerdictConformant:
		return 0
	case VerdictFailed, VerdictNotConformant:
		return 1
	case VerdictPartial:
		return 4
	default:
		return 3
	}
}

// New computes the verdict of a result and returns the report. It sorts the findings and the rules.
func New(r Result) Report {
	r.Start, r.End = r.Start.UTC().Round(0), r.End.UTC().Round(0)
	r.Duration = max(r.End.Sub(r.Start), 0)
	r.Findings = worstFirst(r.Findings)
	r.Rules = slices.SortedFunc(slices.Values(r.Rules), func(a, b Rule) int { return cmp.Compare(a.ID, b.ID) })
	verdict := verdictOf(r)
	return Report{
		SchemaVersion: SchemaVersion, Verdict: verdict, ExitStatus: verdict.ExitStatus(),
		Summary: summary(r, verdict), Result: r,
	}
}

func worstFirst(findings []Finding) []Finding {
	levels := LevelFailure.Values()
	return slices.SortedStableFunc(slices.Values(findings), func(a, b Finding) int {
		return slices.Index(levels, string(a.Level)) - slices.Index(levels, string(b.Level))
	})
}

// verdictOf returns the verdict of a run. All commands get their verdict from this function.
func verdictOf(r Result) Verdict {
	n := countOpen(r)
	switch {
	case r.Debug:
		return VerdictError
	case n.failures > 0 && r.Conformance != nil:
		return VerdictNotConformant
	case n.failures > 0, r.Strict && n.warnings > 0:
		return VerdictFailed
	case r.Problem() != "": // an error takes precedence over gaps, which it may have caused
		return VerdictError
	case n.gaps > 0 && r.Strict:
		return VerdictFailed
	case n.gaps > 0:
		return VerdictPartial
	case r.Conformance != nil && !r.Selection.Partial() && n.accepted == 0:
		return VerdictConformant
	}
	return VerdictPassed
}

// openCounts counts the failures, warnings and gaps that are open, that is, not accepted by the
// baseline. The field accepted counts the others, and errors the conformance cases that ended in
// one. Notes are not counted.
type openCounts struct{ failures, errors, warnings, gaps, accepted int }

func countOpen(r Result) (n openCounts) {
	causes := sets.New[string]()
	for _, f := range worstFirst(r.Findings) {
		switch {
		case f.Level == LevelNote:
		case f.Accepted != "":
			n.accepted++
		case f.Cause != "" && f.Case == "" && causes.Has(f.Cause):
		case f.Level == LevelWarning:
			n.warnings++
			causes.Insert(f.Cause)
		default:
			n.failures++
			causes.Insert(f.Cause)
		}
	}
	reasons := sets.New[[3]string]() // reports show gaps with the same texts as one
	for _, gap := range r.Gaps {
		if gap.Accepted != "" {
			n.accepted++
		} else {
			reasons.Insert([3]string{gap.Reason, gap.Detail, gap.Fix})
		}
	}
	n.gaps = len(reasons)
	for _, c := range r.Cases {
		if c.Outcome == Error && !c.IsInterrupted() && r.Conformance != nil { // elsewhere, it is a gap
			n.errors++
		}
	}
	return n
}

// Fails reports whether a finding fails the run.
func (r Result) Fails(f Finding) bool {
	return f.Accepted == "" && (f.Level == LevelFailure || (f.Level == LevelWarning && r.Strict))
}

// FailsFor reports whether a gap fails its test. In a run that ended early, the error does that.
func (r Result) FailsFor(gap Gap) bool { return gap.Accepted == "" && r.Error == "" }

// Problem returns the reason why the run is incomplete, such as an interruption or a case that
// ended in an error. It returns "" for a complete run.
func (r Result) Problem() string {
	switch inError := r.CasesInError(); {
	case r.Error != "":
		return r.Error
	case r.Debug:
		return "a run with --debug gives no verdict"
	case len(inError) > 0:
		return Count(len(inError), KindCase) + " ended in an error: " + Some(inError, 2)
	case !r.hasEvaluated() && countOpen(r).failures == 0:
		return "nothing was checked"
	}
	return ""
}

// CasesInError returns the ids of the cases that have ended in an error.
func (r Result) CasesInError() (ids []string) {
	for _, c := range r.Cases {
		if c.Outcome == Error {
			ids = append(ids, c.ID)
		}
	}
	return ids
}

// hasEvaluated reports whether an item of the command's main kind (r.Unit) was checked. A behavior
// whose case failed before it could test it counts too.
func (r Result) hasEvaluated() bool { return r.Tallies()[0].Checked > 0 || len(r.untested()) > 0 }

// summary returns the last line that a command prints, such as "partial: 2 gaps; checked 1 of 33
// webhooks".
func summary(r Result, verdict Verdict) string {
	n, text := countOpen(r), string(verdict)+": "
	if n != (openCounts{}) {
		text += n.String() + "; "
	}
	tallies := r.Tallies()
	var remarks []string
	if r.Conformance != nil {
		tallies = tallies[:1] // omit the tally of cases, which would count only the cases in gaps
		if r.Conformance.Profile == model.ProfileAPI {
			remarks = append(remarks, "only those that a client can observe")
		}
	}
	text += "checked " + describeTallies(tallies)
	if verdict == VerdictFailed && n.failures == 0 {
		remarks = append(remarks, "--strict")
	}
	const maxSelection = 40 // bytes
	switch selection := r.Selection.String(); {
	case selection == "":
	case len(selection) <= maxSelection:
		remarks = append(remarks, "not a full run: "+selection)
	case r.Conformance != nil && r.Selection.Without != "": // the user has not typed this part
		remarks = append(remarks, "not a full run: without "+r.Selection.Without)
	default:
		remarks = append(remarks, "not a full run")
	}
	isCounted := n.errors > 0 && r.Error == ""
	if problem, _, _ := strings.Cut(r.Problem(), "\n"); problem != "" && !isCounted {
		remarks = append(remarks, problem)
	}
	if len(remarks) > 0 {
		text += " (" + strings.Join(remarks, "; ") + ")"
	}
	return text
}

// String returns the counts that are not zero.
func (n openCounts) String() string {
	var parts []string
	add := func(count int, text string) {
		if count > 0 {
			parts = append(parts, text)
		}
	}
	add(n.failures, Count(n.failures, LevelFailure))
	add(n.errors, Count(n.errors, Error))
	add(n.warnings, Count(n.warnings, LevelWarning))
	add(n.gaps, Count(n.gaps, "gap"))
	add(n.accepted, fmt.Sprintf("%d accepted by the baseline", n.accepted))
	return strings.Join(parts, ", ")
}

// describeTallies returns a text such as "2 of 2 webhooks and 5 of 7 rules". It always includes the
// first tally, and the others only if they have unchecked items.
func describeTallies(tallies []Tally) string {
	var parts []string
	for i, t := range tallies {
		if i == 0 || t.Checked < t.All {
			parts = append(parts, fmt.Sprintf("%d of %s", t.Checked, Count(t.All, t.Kind)))
		}
	}
	if last := len(parts) - 1; last > 0 {
		return strings.Join(parts[:last], ", ") + " and " + parts[last]
	}
	return parts[0]
}
