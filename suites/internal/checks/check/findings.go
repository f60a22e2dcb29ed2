package check

import (
	"slices"
	"time"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// group merges the findings of a check that have one cause: the same message, for edits of the same
// field or of fields inside each other. It keeps the one with the smallest edit.
func group(findings []Finding) []Finding {
	pathOf := func(f Finding) edit.Path {
		if !f.Input.IsEdited() || !f.Check.IsKeyedByInput {
			return nil
		}
		return f.Input.Edits[0].Path.Field()
	}
	isRemoval := func(f Finding) bool { return f.Input.IsEdited() && f.Input.Edits[0].Op == edit.Remove }
	var groups []Finding
	for _, f := range slices.SortedStableFunc(slices.Values(findings), func(a, b Finding) int {
		if isRemoval(a) && isRemoval(b) { // the innermost field says most
			return len(pathOf(b)) - len(pathOf(a))
		}
		return rank(a, isRemoval) - rank(b, isRemoval)
	}) {
		hasSameCause := func(g Finding) bool {
			a, b := pathOf(f), pathOf(g)
			return g.Webhook == f.Webhook && g.Message == f.Message && g.Path == f.Path &&
				g.Expression == f.Expression &&
				(len(a) == 0) == (len(b) == 0) && (a.HasPrefix(b) || b.HasPrefix(a))
		}
		if !slices.ContainsFunc(groups, hasSameCause) {
			groups = append(groups, f)
		}
	}
	return groups
}

// rank orders findings: those for samples, then for removals, then for other edits.
func rank(f Finding, isRemoval func(Finding) bool) int {
	switch {
	case !f.Input.IsEdited():
		return 0
	case isRemoval(f):
		return 1
	}
	return 2
}

const (
	// maxShrunk is the number of findings of a check whose input is shrunk.
	maxShrunk = 5
	// maxShrinks is the number of smaller inputs that are tried for a finding.
	maxShrinks            = 40
	maxShrinksWithRestart = 4
)

// shrink drops the edits and the fields of an input that a finding does not need.
func (r *run) shrink(f *Finding) {
	if f.Origin.Scope != Inputs || f.Result == nil || r.Replay != nil || r.IsKnown != nil && r.IsKnown(*f) ||
		slices.ContainsFunc(f.Result.Calls, func(c *Call) bool { return c.Took > 2*time.Second }) {
		return
	}
	find := func(in Input, awaitsInformers bool) *Finding {
		for _, other := range r.rerun(*f, in, awaitsInformers, true) {
			if other.Check == f.Check && other.Webhook == f.Webhook && other.Cause == f.Cause &&
				other.Message == f.Message && other.Expression == f.Expression {
				return &other
			}
		}
		return nil
	}
	best, tries := f.Input, 0
	if f.Result.EndsProcess { // each try may need a restart
		tries = maxShrinks - maxShrinksWithRestart
	}
	try := func(in Input) bool {
		tries++
		if tries > maxShrinks && !r.ShrinksFully || r.err() != nil || find(in, false) == nil ||
			in.IsEdited() && find(Input{Sample: in.Sample}, false) != nil { // this would be another fault
			return false
		}
		best = in
		return true
	}
	for i := len(best.Edits) - 1; i >= 0 && len(best.Edits) > 1; i-- {
		try(Input{best.Sample, slices.Delete(slices.Clone(best.Edits), i, i+1), best.IsFromDenied})
	}
	edit.Shrink(best.Sample.Object, func(object Object, removed edit.Path) bool {
		smaller := *best.Sample
		smaller.Object = object
		return !best.Edits.Touch(removed...) && try(Input{&smaller, best.Edits, best.IsFromDenied})
	})
	if found := find(best, true); found != nil {
		found.Key = f.Key
		*f = *found
	}
}

// Case is a finding in a form that can be saved and run again.
type Case struct {
	// Rule is the id of the broken rule, and Origin that of the check that makes the request.
	Rule   string `json:"rule"`
	Origin string `json:"origin"`
	// Cause is that of the finding.
	Cause string `json:"cause,omitempty"`
	// Input is absent for a check that runs once.
	Input Input `json:"input,omitzero"`
}

// replay runs the check of a case on its input, and keeps only the findings with its cause.
func (r *run) replay() {
	for _, c := range r.Checks {
		cannotRun := c.Scope != Once && (r.tested.Lacks(NeedWebhook).Reason != "" || r.Replay.Input.Sample == nil)
		if c.ID != r.Replay.Origin || cannotRun {
			continue
		}
		r.evaluate(c, r.Replay.Input, r.newAttempt())
	}
	for c, outcome := range r.outcomes {
		outcome.Findings = slices.DeleteFunc(outcome.Findings, func(f Finding) bool {
			return c.ID != r.Replay.Rule || f.Cause != r.Replay.Cause
		})
	}
}
