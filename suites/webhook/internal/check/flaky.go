package check

import (
	"slices"
)

// This file handles flaky findings, such as a crash from a data race in the webhook.

const (
	// maxTries is the maximum number of times that a check runs to find out whether a finding is
	// flaky.
	maxTries = 25
	// steadyTries is the number of consecutive runs in which a finding must occur to count as
	// reproducible.
	steadyTries = 12
	// raceKeyPart replaces the step id in the key of a flaky crash, which can hit a different step
	// in each run.
	raceKeyPart = "race"
)

// tries is the result of running a check repeatedly to reproduce one finding.
type tries struct {
	found      []Finding
	recurrence Recurrence
}

// withoutNeedlessEdits returns the finding for the unedited sample if the sample fails in the same
// way as the input of f. Otherwise it returns f. A flaky crash also loses the step id in its key:
// it hits different variations and steps in each run, and a baseline needs a stable key.
func (r *run) withoutNeedlessEdits(f Finding) Finding {
	if !f.Check.IsKeyedByInput || f.Input.Sample == nil || f.Origin.isReplay || f.Result == nil || r.isSeen(f) {
		return f
	}
	isPlainCrash := f.IsCrash() && f.Result.Defect == 0
	if !f.Input.IsEdited() && !isPlainCrash {
		return f
	}
	key := f.idFor(nil)
	if _, isTried := r.ofSamples[key]; !isTried {
		r.ofSamples[key] = r.try(f, Input{Sample: f.Input.Sample})
	}
	ofSample := r.ofSamples[key]
	i := slices.IndexFunc(ofSample.found, f.isSameFailure)
	if i < 0 {
		return f
	}
	unedited := ofSample.found[i]
	unedited.IsCertain = true // it has occurred twice
	if !isPlainCrash || ofSample.recurrence == Always {
		return unedited
	}
	// If the edits crash the webhook every time, they show a separate bug that only resembles the
	// flaky one.
	if f.Input.IsEdited() && r.try(f, f.Input).recurrence == Always {
		return f
	}
	unedited.KeyPart = raceKeyPart
	unedited.Key = unedited.KeyFor(nil)
	return unedited
}

// replaceCrash repeats a request that hit a flaky crash until it gets a valid response, and caches
// that result instead. Otherwise, later checks would skip the input and its variations.
func (p *Pass) replaceCrash(crashed *Result) {
	answered := crashed
	for i := 0; i < maxTries && answered.Broken != nil; i++ {
		answered = p.send(crashed.Step)
	}
	for key, r := range p.results {
		if r == crashed && answered.Broken == nil {
			p.results[key] = answered
			p.broken.Delete(crashed.ID)
		}
	}
}

// try repeats the check of f on an input until it knows whether the finding occurs always,
// sometimes or never.
func (r *run) try(f Finding, in Input) (t tries) {
	repeated := f
	if f.Check.Observe != nil && f.Result.Verb == Patch && !in.IsEdited() {
		repeated.Origin = &Check{Run: func(p *Pass) Outcome {
			r.newPass(f.Origin, in, p.attempt).run()
			if p.latest[f.Result.ID] == nil { // the check makes this update only for variations
				p.Do(p.Editing().Named(f.Result.ID, "UPDATE without a change"))
			}
			return Join()
		}}
	}
	isSameStep := func(other Finding) bool { return other.Check == f.Check && other.KeyFor(nil) == f.KeyFor(nil) }
	t.recurrence = Repetitions{}.Repeat(Effort{Never: maxTries, Always: steadyTries}, func() bool {
		if r.err() != nil {
			return false
		}
		findings := r.rerun(repeated, in, rerunOptions{isShort: true}).findings
		i := slices.IndexFunc(findings, isSameStep)
		if i >= 0 {
			findings[i].Origin = f.Origin
			t.found = append(t.found, findings[i])
		}
		return i >= 0
	})
	return t
}

// isKnownRace reports whether f is the same crash as one that is already reported as flaky.
func (r *run) isKnownRace(f Finding) bool {
	isSame := func(race Finding) bool { return race.KeyPart == raceKeyPart && f.IsCrash() && f.isSameFailure(race) }
	return slices.ContainsFunc(r.Checks, func(c *Check) bool {
		return slices.ContainsFunc(r.summaries[c].Findings, isSame)
	})
}
