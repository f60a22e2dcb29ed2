package check

import (
	"cmp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// This file tracks the objects that the user wrote, and that a rule could not check. Each is a gap
// even if the rule has checked other inputs, unless a finding reports the request that went wrong.

// skip is an unchanged sample, or the object of a case, that a rule has not checked.
type skip struct {
	part
	sample *Sample
	// stepID identifies the last request of the check that was not allowed. It may be "".
	stepID string
}

// addSkipped records a part of the outcome of p, if it leaves an object of the user unchecked.
func (s *Summary) addSkipped(p *Pass, outcome part) {
	isWritten := p.Sample != nil && !p.IsEdited() && (p.Sample.Source == Admitted || p.Sample.Case != "")
	if outcome.state != notChecked || !isWritten || outcome.why.Fix == CorrectFirst {
		return
	}
	skipped := skip{part: outcome, sample: p.Sample}
	for _, r := range p.used {
		if !r.Allowed() {
			skipped.stepID = r.ID
		}
	}
	s.skipped = append(s.skipped, skipped)
}

// dropReportedSkips removes the skips that a failure or a warning explains, and marks such gaps of
// kinds. It must run before the findings are shrunk, because that replaces their samples.
func (r *run) dropReportedSkips() {
	var findings []Finding
	for _, summary := range r.summaries {
		findings = append(findings, summary.Findings...)
	}
	for _, summary := range r.summaries {
		summary.skipped = slices.DeleteFunc(summary.skipped, func(s skip) bool {
			hasFailedCase := s.sample.Case != "" && r.tested.Environment().HasFailed(s.sample.Case)
			return hasFailedCase || slices.ContainsFunc(findings, s.isReportedBy)
		})
	}
	failures := slices.DeleteFunc(findings, func(f Finding) bool { return f.level() != reports.LevelFailure })
	for _, kind := range r.kinds {
		if kind != nil {
			creation := skip{sample: kind.sample, stepID: creationID}
			kind.Gap.FromFinding = slices.ContainsFunc(failures, creation.isReportedBy)
		}
	}
}

func (s skip) isReportedBy(f Finding) bool {
	hasRequest := f.Input.Sample == s.sample && !f.Input.IsEdited() && f.Result != nil && f.Result.ID == s.stepID
	return hasRequest && f.level() != reports.LevelNote
}

// skippedGap returns the gap for s.skipped, which must not be empty. Its key names all their objects,
// so that a baseline does not accept new ones.
func (s Summary) skippedGap() reports.Gap {
	gap := s.skipped[0].why
	all, withReason := sets.New[string](), sets.New[string]()
	for _, skipped := range s.skipped {
		name := cmp.Or(skipped.sample.Case, skipped.sample.String())
		all.Insert(name)
		if skipped.why.Reason == gap.Reason {
			withReason.Insert(name)
		}
	}
	gap.Key = cmp.Or(gap.Key, RuleItem(s.Check.ID).String()) + " " + strings.Join(sets.List(all), " ")
	gap.Reason = reports.Some(sets.List(withReason), maxNamesInGap) + ": " + gap.Reason
	if others := sets.List(all.Difference(withReason)); len(others) > 0 {
		gap.Reason += "; also not checked: " + reports.Some(others, maxNamesInGap)
	}
	return gap
}
