package reports

import (
	"cmp"
	"slices"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
)

// This file gives each behavior its verdict, from the results of the cases that cover it.

// Behavior is a behavior of behaviors.yaml with its verdict. It does not include the notes for
// authors.
type Behavior struct {
	model.Behavior `redact:"-"`
	// Verdict says whether the behavior passed.
	Verdict BehaviorVerdict `json:"verdict"`
	// Reason says why the behavior has neither passed nor failed.
	Reason string `json:"reason,omitempty"`
	// Cases are the ids of the cases that cover the behavior.
	Cases []string `json:"cases" redact:"-"`
}

// BehaviorVerdict says whether a behavior passed, according to the cases that cover it.
type BehaviorVerdict string

const (
	// Passed: at least one case passed and none failed.
	Passed BehaviorVerdict = "passed"
	// Failed: a case tested the behavior and failed, even if the baseline accepts that.
	Failed BehaviorVerdict = "failed"
	// HasKnownFault: a case failed because of a known fault.
	HasKnownFault BehaviorVerdict = "known-fault"
	// IsOptional: a case failed, but a server need not have the behavior.
	IsOptional BehaviorVerdict = "optional"
	// NotChecked: no case of the behavior passed or failed, or one of its cases was flaky, was
	// prevented from running by the cluster, or failed before it could test the behavior.
	NotChecked BehaviorVerdict = "not-checked"
	// NotApplicable: the target is not expected to have the behavior, because of its version or its
	// profile.
	NotApplicable BehaviorVerdict = "not-applicable"
)

// Values returns all verdicts on a behavior.
func (BehaviorVerdict) Values() []string {
	return []string{
		string(Passed), string(Failed), string(HasKnownFault), string(IsOptional), string(NotChecked),
		string(NotApplicable),
	}
}

// behaviorsOf returns the behaviors of behaviors.yaml with their verdicts.
func behaviorsOf(listed *model.BehaviorList, target TargetInfo, results []Case) []Behavior {
	covering := map[string][]Case{}
	for _, r := range results {
		for _, id := range r.Behaviors {
			covering[id] = append(covering[id], r)
		}
	}
	behaviors := make([]Behavior, len(listed.Behaviors))
	for i, entry := range listed.Behaviors {
		entry.Notes, entry.Position = "", model.Position{}
		b := Behavior{Behavior: entry, Cases: []string{}}
		for _, r := range covering[b.ID] {
			b.Cases = append(b.Cases, r.ID)
		}
		b.Verdict, b.Reason = behaviorVerdict(b.ID, covering[b.ID])
		if excluded := exclusion(entry, target); b.Verdict == NotChecked && excluded != "" {
			b.Verdict, b.Reason = NotApplicable, excluded
		}
		if !target.Profile().Has(entry) {
			b.Verdict, b.Reason = NotApplicable, "a client cannot observe it safely"
		}
		behaviors[i] = b
	}
	return behaviors
}

// behaviorVerdict returns the verdict on a behavior from the results of the cases that cover it. If
// the behavior has neither passed nor failed, it also returns the reason.
func behaviorVerdict(id string, covering []Case) (BehaviorVerdict, string) {
	count, reasons := CaseCounts{}, map[Outcome]string{}
	var notRun *Case // a case that applies to this version but did not run; preferably a selected one
	for i, r := range covering {
		count.Add(r.Outcome)
		reasons[r.Outcome] = cmp.Or(reasons[r.Outcome], r.Reason)
		if r.Outcome == NotRun && r.Cause != CauseVersion && (notRun == nil || notRun.Cause == CauseDeselected) {
			notRun = &covering[i]
		}
	}
	// A case that needs a kind which the server does not serve cannot hide a failure, so the other
	// cases decide the verdict. The case itself is still reported as a gap.
	mightHaveFailed := func(c Case) bool { return c.isWaived() && c.Cause != CauseKind }
	switch {
	case len(covering) == 0:
		return NotChecked, "no case covers this behavior"
	case slices.ContainsFunc(covering, func(c Case) bool { return c.Outcome == Fail && !c.LeftUntested(id) }):
		return Failed, ""
	case count.Fail > 0:
		return NotChecked, "a case failed before it could test this behavior"
	case slices.ContainsFunc(covering, mightHaveFailed):
		return NotChecked, covering[slices.IndexFunc(covering, mightHaveFailed)].Reason
	case count.KnownFault > 0:
		return HasKnownFault, reasons[KnownFault]
	case count.Optional > 0:
		return IsOptional, reasons[Optional]
	case count.Pass > 0:
		return Passed, ""
	case count.Error > 0:
		return NotChecked, "a case ended in an error"
	case notRun != nil:
		return NotChecked, notRun.NotRunReason()
	default:
		return NotApplicable, covering[0].NotRunReason()
	}
}

// exclusion returns the reason why a behavior does not apply to the target, or "" if it applies.
func exclusion(b model.Behavior, target TargetInfo) string {
	if release, err := target.Release(); err == nil && !b.Versions().Contains(release) {
		return "only in " + b.Versions().String()
	}
	return ""
}
