package check

import (
	"cmp"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/stacktrace"
)

// This file decides what a finding counts for if it did not occur again.

// Weight is what an unconfirmed finding counts for.
type Weight int

const (
	// Inconclusive means that a wrong response was seen, but nothing proves a bug. It is a gap.
	Inconclusive Weight = iota
	// Proven means that the program itself has shown a crash. The finding keeps its level.
	Proven
	// Late means that one response did not come in time, as on a busy machine. It is a warning.
	Late
	// Harmless means that no wrong response was seen. It is a note.
	Harmless
)

// Weight returns what a finding in Summary.Unconfirmed counts for.
func (f Finding) Weight() Weight {
	switch {
	case f.isNote():
		return Harmless
	case f.isProvenCrash():
		return Proven
	case f.IsCrash() && f.Result.Defect == Hangs:
		return Late
	case f.Check.IsAboutSpeed:
		return Harmless
	}
	return Inconclusive
}

// isProvenCrash reports whether the program has ended, or has printed a stack trace for a call without
// a valid response.
func (f Finding) isProvenCrash() bool {
	r := f.Result
	switch {
	case r == nil:
		return false
	case r.Defect == EndsProcess:
		return true
	case f.IsCrash():
		return len(f.StackTraces) > 0
	}
	isDirect := r.Request == "" // no detector has looked at its output
	hasFailed := slices.ContainsFunc(r.Calls, func(c *Call) bool { return c.Problem() != "" })
	return isDirect && hasFailed && len(stacktrace.Find(r.Output)) > 0
}

// unconfirmedGaps returns a gap for each inconclusive finding. Its key names no edit and no field,
// because such a finding shows for other variations in each run.
func (s Summary) unconfirmedGaps() (gaps []reports.Gap) {
	const usualFix = "Find out why equal requests get different responses. --all shows the request."
	for _, f := range s.Unconfirmed {
		if f.Field != "" {
			f.KeyPart = strings.Replace(f.KeyPart, " "+f.Field, "", 1)
		}
		gap := reports.Gap{
			Key: "unconfirmed " + s.Check.ID + " " + f.KeyFor(nil), IsSporadic: true,
			Reason: "Gatehouse could not reproduce a finding: " + f.Message, Fix: cmp.Or(s.UnconfirmedFix, usualFix),
		}
		hasSameCause := func(confirmed Finding) bool { return confirmed.Cause() == f.Cause() && !confirmed.isNote() }
		if slices.ContainsFunc(s.Findings, hasSameCause) {
			gap.FromFinding, gap.Follows = true, s.Check.ID
		}
		switch known := slices.IndexFunc(gaps, func(other reports.Gap) bool { return other.Key == gap.Key }); {
		case f.Weight() != Inconclusive:
		case known < 0:
			gaps = append(gaps, gap)
		case gaps[known].FromFinding: // it must not hide another cause
			gaps[known] = gap
		}
	}
	return gaps
}
