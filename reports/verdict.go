package reports

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
)

//go:generate go run ../hack/generate/reports-schema

// SchemaVersion is the version of the format of report.json. It increases when a reader of the old
// version would misread a new file.
const SchemaVersion = 3

// Report is a result with its verdict.
type Report struct {
	// SchemaVersion is the version of the format of this file.
	SchemaVersion int `json:"schemaVersion"`
	// Verdict is the verdict on the subject.
	Verdict Verdict `json:"verdict"`
	// ExitStatus is the exit status of a command with this verdict: 0, 1 or 3.
	ExitStatus int `json:"exitStatus"`
	// Summary has the verdict and the counts, such as "partial: 2 gaps; checked 1 of 33 webhooks".
	Summary string `json:"summary"`
	Result
}

// Verdict says how a run has ended. The package comment has the rules.
type Verdict string

const (
	// VerdictPassed means that all was checked, and that nothing has failed.
	VerdictPassed Verdict = "passed"
	// VerdictConformant is VerdictPassed for an API server that has run the whole conformance suite, without
	// the help of a baseline.
	VerdictConformant Verdict = "conformant"
	// VerdictPartial means that nothing has failed, but that there are gaps.
	VerdictPartial Verdict = "partial"
	// VerdictFailed means that there is a failure. In a strict run, a warning or a gap is enough.
	VerdictFailed Verdict = "failed"
	// VerdictNotConformant is VerdictFailed for an API server that has failed a case.
	VerdictNotConformant Verdict = "not conformant"
	// VerdictError means that the run gives no answer.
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
	case VerdictPassed, VerdictConformant, VerdictPartial:
		return 0
	case VerdictFailed, VerdictNotConformant:
		return 1
	default:
		return 3
	}
}

// New returns the report of a result.
func New(r Result) Report {
	r.Start, r.End = r.Start.UTC().Round(0), r.End.UTC().Round(0)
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

// verdictOf is the only function that decides on a run.
func verdictOf(r Result) Verdict {
	n := countOpen(r)
	switch {
	case n.failures > 0 && r.Conformance != nil:
		return VerdictNotConformant
	case n.failures > 0, r.Strict && n.warnings > 0:
		return VerdictFailed
	case r.Problem() != "": // it comes before the gaps that it has caused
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

// openCounts count what the baseline does not accept, and what it does. Notes never count.
type openCounts struct{ failures, warnings, gaps, accepted int }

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
	reasons := sets.New[[2]string]() // people see one gap for each
	for _, gap := range r.Gaps {
		if gap.Accepted != "" {
			n.accepted++
		} else {
			reasons.Insert([2]string{gap.Reason, gap.Fix})
		}
	}
	n.gaps = len(reasons)
	return n
}

// Fails reports whether a finding fails the run.
func (r Result) Fails(f Finding) bool {
	return f.Accepted == "" && (f.Level == LevelFailure || (f.Level == LevelWarning && r.Strict))
}

// Problem returns why the run gives no complete answer, or "".
func (r Result) Problem() string {
	switch inError := r.CasesInError(); {
	case r.Error != "":
		return r.Error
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

// hasEvaluated reports whether an item that the run is about was checked, at least in part.
func (r Result) hasEvaluated() bool {
	hasRequests := func(item Item) bool { return item.Kind == r.Unit && item.Requests > 0 }
	return r.Tallies()[0].Checked > 0 ||
		slices.ContainsFunc(r.Gaps, func(gap Gap) bool { return slices.ContainsFunc(gap.Items, hasRequests) })
}

// summary returns the last line of a run.
func summary(r Result, verdict Verdict) string {
	n, text := countOpen(r), string(verdict)+": "
	if n != (openCounts{}) {
		text += n.String() + "; "
	}
	tallies := r.Tallies()
	var remarks []string
	if r.Conformance != nil {
		tallies = tallies[:1] // only the cases in gaps are items
		remarks = append(remarks, "profile "+string(r.Conformance.Profile))
	}
	text += "checked " + describeTallies(tallies)
	if verdict == VerdictFailed && n.failures == 0 {
		remarks = append(remarks, "--strict")
	}
	const maxSelection = 40 // bytes
	if selection := r.Selection.String(); len(selection) > maxSelection {
		remarks = append(remarks, "a selection")
	} else if selection != "" {
		remarks = append(remarks, "a selection: "+selection)
	}
	if problem, _, _ := strings.Cut(r.Problem(), "\n"); problem != "" {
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
	add(n.warnings, Count(n.warnings, LevelWarning))
	add(n.gaps, Count(n.gaps, "gap"))
	add(n.accepted, fmt.Sprintf("%d accepted by the baseline", n.accepted))
	return strings.Join(parts, ", ")
}

// describeTallies returns the first tally, and those with gaps.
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
