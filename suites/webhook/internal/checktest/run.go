package checktest

import (
	"slices"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// Run checks for each bug that its rule finds it and passes the fixed webhook, and that the case
// which is saved with the finding does the same.
//
// The first bug of each rule must be found with generated variations, and the others with their
// Edit. The fixed webhook gets generated variations unless IsIdleIfFixed is set, because any input
// could cause a false failure. With -short, Run only checks that the first bug of each property is
// found with its Edit.
func Run(t *testing.T, bugs []Bug) {
	for i, f := range bugs {
		isFirst := i == slices.IndexFunc(bugs, func(other Bug) bool { return other.Rule == f.Rule })
		t.Run(f.Rule+" "+f.Name, func(t *testing.T) {
			if !isFirst || strings.Contains(f.Rule, ".") {
				SkipIfShort(t, "the quick tests have one bug for each property")
			}
			t.Parallel()
			saved := &regression{t: t, bug: f}
			f.ExpectFound(t, Options{IsWhole: isFirst && !testing.Short(), afterChecks: saved.expectFailure})
			if !testing.Short() {
				f.ExpectFixed(t, Options{IsWhole: !f.IsIdleIfFixed, afterChecks: saved.expectPass})
			}
		})
	}
}

// ExpectFound checks that the bug's rule reports the expected finding, and no failure or warning
// with another cause. Its patch operation may break further rules.
func (f Bug) ExpectFound(t *testing.T, o Options) {
	t.Helper()
	found := f.Run(t, o).Findings
	i := slices.IndexFunc(found, func(finding check.Finding) bool { return finding.Key == f.Key })
	if i < 0 {
		t.Fatalf("got the findings\n%swant one with the key %q", Describe(found), f.Key)
	}
	got := found[i]
	hasOtherCause := func(other check.Finding) bool {
		if other.Operation != nil && got.Operation != nil && other.Operation.Cause() == got.Operation.Cause() {
			return false
		}
		return other.Cause() != got.Cause() && other.Level != reports.LevelNote
	}
	if slices.ContainsFunc(found, hasOtherCause) {
		t.Errorf("got the findings\n%swant one cause", Describe(found))
	}
	if got.Level != f.Level {
		t.Errorf("got the level %q, want %q", got.Level, f.Level)
	}
	if !strings.Contains(got.Message, f.Want) {
		t.Errorf("got the message %q, want one with %q", got.Message, f.Want)
	}
}

// ExpectFixed checks that the selected rules apply to the fixed webhook and that it passes them.
func (f Bug) ExpectFixed(t *testing.T, o Options) {
	t.Helper()
	o.IsFixed = true
	for _, fixed := range f.RunChecks(t, o) {
		isNote := func(finding check.Finding) bool { return finding.Level == reports.LevelNote }
		switch {
		case fixed.Check.ID == check.CallsRule().ID:
		case len(slices.DeleteFunc(fixed.Findings, isNote)) > 0 || fixed.Gap().Reason != "":
			t.Errorf("%s: the fixed webhook does not pass: %s\n%s", fixed.Check.ID, fixed.Gap().Reason,
				Describe(fixed.Findings))
		case !fixed.IsChecked():
			t.Errorf("%s has evaluated nothing for the fixed webhook", fixed.Check.ID)
		}
	}
}

// ExpectFoundAgain checks that the command that a report prints after "run it again" reproduces
// each finding. It runs all checks, and then, for each finding, only the checks that this command
// selects.
func (f Bug) ExpectFoundAgain(t *testing.T) {
	var found []check.Finding
	for _, summary := range f.RunChecks(t, Options{Checks: AllChecks}) {
		if !strings.HasPrefix(summary.Check.ID, "contract.time.") && summary.Check.Needs != check.NeedManifests {
			found = append(found, WithoutNotes(summary.Findings)...)
		}
	}
	if len(found) == 0 {
		t.Error("got no finding")
	}
	hasSameCause := func(a, b check.Finding) bool { return a.Cause() == b.Cause() }
	for _, finding := range slices.CompactFunc(found, hasSameCause) { // reports show one finding per cause
		isSelected := func(id string) bool { return id == finding.Check.ID || id == finding.Origin.ID }
		var again []check.Finding
		for _, summary := range f.RunChecks(t, Options{Checks: isSelected}) {
			again = append(again, summary.Findings...)
		}
		isSame := func(other check.Finding) bool {
			return other.Check.ID == finding.Check.ID && other.Key == finding.Key
		}
		if !finding.NeedsWholeRun && !slices.ContainsFunc(again, isSame) {
			t.Errorf("%s: %salone, it finds\n%s", finding.Check.ID, Describe([]check.Finding{finding}), Describe(again))
		}
	}
}

// Named returns the bug with the given name. It panics if there is none.
func Named(bugs []Bug, name string) Bug {
	return bugs[slices.IndexFunc(bugs, func(f Bug) bool { return f.Name == name })]
}

// ExpectABugForEach checks that the rule of each check is fully documented and is tested by at
// least one of the bugs.
func ExpectABugForEach(t *testing.T, checks []*check.Check, bugs []Bug) {
	for _, c := range checks {
		if !slices.ContainsFunc(bugs, func(f Bug) bool { return "contract."+f.Rule == c.ID }) {
			t.Errorf("%s has no faulty webhook", c.ID)
		}
		if slices.Contains([]string{c.Statement, c.Effect, c.Fix, c.Source}, "") {
			t.Errorf("the documentation of %s is incomplete", c.ID)
		}
	}
}

// SkipIfShort skips a slow test with -short.
func SkipIfShort(t *testing.T, reason string) {
	t.Helper()
	if testing.Short() {
		t.Skip("slow: " + reason)
	}
}
