// Package diff compares reports: [Compare] shows how behaviors or findings changed between two reports, and
// [NewMatrix] puts several reports side by side.
package diff

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
)

// ChangeKind is how a behavior changed from one report to another.
type ChangeKind string

const (
	// ChangeBroken: the behavior fails now and did not fail before.
	ChangeBroken ChangeKind = "broken"
	// ChangeWorse: the behavior failed before too, but now cases fail that passed before.
	ChangeWorse ChangeKind = "worse"
	// ChangeNotRun: the behavior held or failed before, and is unproven or not applicable now.
	ChangeNotRun ChangeKind = "no longer run"
	// ChangeRemoved: the behavior is no longer in the ledger.
	ChangeRemoved ChangeKind = "removed"
	// ChangeSlower: the cases that passed in both reports take more than twice as long now.
	ChangeSlower ChangeKind = "slower"
	// ChangeNew: the behavior was not in the ledger before.
	ChangeNew ChangeKind = "new"
	// ChangeRun: the behavior holds now, and was unproven or not applicable before.
	ChangeRun ChangeKind = "newly run"
	// ChangeFixed: the behavior holds now and failed before.
	ChangeFixed ChangeKind = "fixed"
)

// Values returns all kinds, in the order in which a comparison shows them.
func (ChangeKind) Values() []string {
	return []string{
		string(ChangeBroken), string(ChangeWorse), string(ChangeNotRun), string(ChangeRemoved), string(ChangeSlower),
		string(ChangeNew), string(ChangeRun), string(ChangeFixed),
	}
}

// Change is the change of one behavior, finding or gap.
type Change struct {
	// Kind is how the behavior changed.
	Kind ChangeKind
	// ID is the id of a behavior, or a key. Statement is that of the behavior, or the message.
	ID, Statement string
	// Before and After are the verdicts on a behavior, or the levels of a finding. They are empty if
	// the report does not have it.
	Before, After string
	// Notes give details, one per line: the failed cases, the reason why no case was run, or the
	// times.
	Notes []string
}

// Comparison lists how behaviors changed between two reports.
type Comparison struct {
	// Before and After are the compared reports.
	Before, After reports.NamedReport
	// Changes are sorted by kind, then in the order of the ledger.
	Changes []Change
	// Same is the number of unchanged behaviors, or of findings and gaps.
	Same int
	// Noun says which of them are compared.
	Noun string
}

// OfKind returns the changes of one kind.
func (c Comparison) OfKind(kind ChangeKind) []Change {
	return slices.DeleteFunc(slices.Clone(c.Changes), func(one Change) bool { return one.Kind != kind })
}

// HasRegressions reports whether any behavior is broken or worse.
func (c Comparison) HasRegressions() bool {
	return len(c.OfKind(ChangeBroken))+len(c.OfKind(ChangeWorse)) > 0
}

// A behavior is slower if its cases take more than slowerFactor times as long and at least
// slowerFloor longer. Smaller differences can be chance.
const (
	slowerFactor = 2
	slowerFloor  = 100 * time.Millisecond
)

// Compare returns how each behavior changed from one report to another, or each finding and gap if a
// report has no ledger. The reports can be of the same server or of different ones.
func Compare(before, after reports.NamedReport) Comparison {
	c := Comparison{Before: before, After: after, Noun: "behavior"}
	var all []Change
	if before.Report.Ledger != nil && after.Report.Ledger != nil {
		all = compareBehaviors(before.Report, after.Report)
	} else {
		all, c.Noun = compareFindings(before.Report, after.Report), "finding"
	}
	for _, kind := range ChangeKind("").Values() {
		for _, change := range all {
			if string(change.Kind) == kind {
				c.Changes = append(c.Changes, change)
			}
		}
	}
	c.Same = len(all) - len(c.Changes)
	return c
}

// compareBehaviors returns a change for each behavior. It has no kind if the behavior is unchanged.
func compareBehaviors(before, after reports.Report) (all []Change) {
	was, is := behaviorsByID(before), behaviorsByID(after)
	earlier, later := layout.CasesByID(before), layout.CasesByID(after)
	for _, b := range before.Ledger.Behaviors {
		if _, there := is[b.ID]; !there {
			all = append(all, Change{Kind: ChangeRemoved, ID: b.ID, Statement: b.Statement, Before: string(b.Verdict)})
		}
	}
	for _, b := range after.Ledger.Behaviors {
		change := Change{
			Kind: changeOf(was[b.ID].Verdict, b.Verdict), ID: b.ID, Statement: b.Statement,
			Before: string(was[b.ID].Verdict), After: string(b.Verdict),
		}
		switch {
		case change.Kind == "" && b.Verdict == reports.Held:
			change.Kind, change.Notes = slower(b.Cases, earlier, later)
		case change.Kind == "" && b.Verdict == reports.Failed:
			change.Kind, change.Notes = worse(b.Cases, earlier, later)
		case b.Verdict == reports.Failed:
			change.Notes = failedCases(b.Cases, later)
		case change.Kind == ChangeNotRun:
			change.Notes = []string{b.Reason}
		}
		all = append(all, change)
	}
	return all
}

// compareFindings returns a change for each failure, warning and gap, whether a baseline accepts it or not.
func compareFindings(before, after reports.Report) (all []Change) {
	was, is := findingsByKey(before), findingsByKey(after)
	gap := reports.GapRule().ID
	for _, key := range sets.List(sets.KeySet(was).Union(sets.KeySet(is))) {
		change := Change{
			ID: key, Statement: cmp.Or(is[key].Statement, was[key].Statement), Before: was[key].After,
			After: is[key].After,
		}
		switch {
		case change.Before == change.After:
		case change.After == gap:
			change.Kind = ChangeNotRun
		case change.After == string(reports.LevelFailure):
			change.Kind = ChangeBroken
		case change.After != "":
			change.Kind = ChangeNew
		case after.Problem() != "" || after.Selection.Partial():
			change.Kind = ChangeRemoved // the later run may not have looked for it
		case change.Before == gap:
			change.Kind = ChangeRun
		default:
			change.Kind = ChangeFixed
		}
		all = append(all, change)
	}
	return all
}

func findingsByKey(r reports.Report) map[string]Change {
	all := map[string]Change{}
	for _, f := range r.Findings {
		if f.Level != reports.LevelNote {
			all[f.Key] = Change{Statement: f.Message, After: string(f.Level)}
		}
	}
	for _, gap := range r.Gaps {
		all[gap.Key] = Change{Statement: gap.Reason, After: reports.GapRule().ID}
	}
	return all
}

// changeOf returns the kind of change between two verdicts, or "" for none. before is empty for a
// new behavior.
func changeOf(before, after reports.BehaviorVerdict) ChangeKind {
	known := func(v reports.BehaviorVerdict) bool { return v != reports.Unproven && v != reports.NotApplicable }
	switch {
	case before == "":
		return ChangeNew
	case before != reports.Failed && after == reports.Failed, before == reports.Held && after == reports.Lacking:
		return ChangeBroken
	case (before == reports.Failed || before == reports.Lacking) && after == reports.Held:
		return ChangeFixed
	case known(before) && !known(after):
		return ChangeNotRun
	case !known(before) && after == reports.Held:
		return ChangeRun
	default:
		return ""
	}
}

// slower returns ChangeSlower if the cases that passed in both reports take much longer now, and ""
// otherwise.
func slower(cases []string, earlier, later map[string]reports.Case) (ChangeKind, []string) {
	var earlierTime, laterTime time.Duration
	for _, id := range cases {
		if earlier[id].Outcome == reports.Pass && later[id].Outcome == reports.Pass {
			earlierTime += earlier[id].Duration
			laterTime += later[id].Duration
		}
	}
	if laterTime <= slowerFactor*earlierTime || laterTime-earlierTime < slowerFloor {
		return "", nil
	}
	return ChangeSlower, []string{fmt.Sprintf("took %s before and %s now", earlierTime.Round(time.Millisecond),
		laterTime.Round(time.Millisecond))}
}

// worse returns ChangeWorse and the failed cases if cases fail now that passed before, and ""
// otherwise.
func worse(cases []string, earlier, later map[string]reports.Case) (ChangeKind, []string) {
	passed := slices.DeleteFunc(slices.Clone(cases),
		func(id string) bool { return earlier[id].Outcome != reports.Pass })
	if failed := failedCases(passed, later); len(failed) > 0 {
		return ChangeWorse, failed
	}
	return "", nil
}

// failedCases returns a line for each case that failed: its id and its first failure.
func failedCases(cases []string, results map[string]reports.Case) []string {
	var notes []string
	for _, id := range cases {
		r := results[id]
		switch {
		case r.Outcome != reports.Fail:
		case len(r.Failures) > 0:
			notes = append(notes, layout.Line(id+": "+r.Failures[0].String()))
		default:
			notes = append(notes, layout.Line(id))
		}
	}
	return notes
}

func behaviorsByID(r reports.Report) map[string]reports.Behavior {
	all := make(map[string]reports.Behavior, len(r.Ledger.Behaviors))
	for _, b := range r.Ledger.Behaviors {
		all[b.ID] = b
	}
	return all
}
