package layout

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// This file puts the counts of a report into words, so that all formats print the same ones.

// Share says how many cases or behaviors passed, as in "3 of 4", and what happened to the others, as in
// "1 failed".
type Share struct{ Passed, Others string }

// part is a number with the words that follow it.
type part struct {
	count int
	words string
}

func newShare(passed, all int, parts ...part) Share {
	var others []string
	for _, p := range parts {
		if p.count > 0 {
			others = append(others, fmt.Sprint(p.count, " ", p.words))
		}
	}
	return Share{Passed: fmt.Sprintf("%d of %d", passed, all), Others: strings.Join(others, ", ")}
}

func shareOfCases(n reports.CaseCounts) Share {
	return newShare(n.Pass, n.All(), part{n.Fail, "failed"}, part{n.KnownFault, "with a known fault"},
		part{n.Optional, "optional"}, part{n.Error, "with an error"}, part{n.NotRun, "not run"})
}

func shareOfBehaviors(n reports.BehaviorCounts) Share {
	return newShare(n.Passed, n.Applicable(), part{n.Failed, "failed"}, part{n.KnownFault, "with a known fault"},
		part{n.Optional, "optional and absent"}, part{n.NotChecked, "not checked"})
}

// BehaviorsLine returns a text such as "3 of 4 behaviors passed, 1 failed".
func BehaviorsLine(n reports.BehaviorCounts) string {
	if n.Applicable() == 0 {
		return notApplicable
	}
	passed := fmt.Sprintf("%d of %s passed", n.Passed, reports.Count(n.Applicable(), reports.KindBehavior))
	return strings.TrimSuffix(passed+", "+shareOfBehaviors(n).Others, ", ")
}

// KnownFaults counts the known faults of Kubernetes that a conformance run reports, and the behaviors
// that they break. It returns "" for a run without any.
func KnownFaults(r reports.Report) string {
	faults := 0
	for _, f := range r.Findings {
		if f.IsKnownFault() {
			faults++
		}
	}
	if faults == 0 {
		return ""
	}
	text := reports.Count(faults, "known fault") + " of Kubernetes"
	if broken := ConformanceOf(r).Total.BehaviorCounts.KnownFault; broken > 0 {
		text += ", seen in " + reports.Count(broken, reports.KindBehavior)
	}
	return text
}

// MechanismsHeading says why the lines of the mechanisms do not add up to the total.
const MechanismsHeading = "Behaviors by feature (a behavior can involve several, or none):"

// MechanismLine summarizes the results for one part of admission, such as validating-webhooks: how
// many of its behaviors passed and failed.
type MechanismLine struct {
	// Name is the name of the mechanism, Text holds the counts, and Mark is a CSS class as in
	// AreaCell.
	Name, Text, Mark string
	// Counts are the numbers of behaviors.
	Counts reports.BehaviorCounts
}

// MechanismLines returns a line for each mechanism of the selected cases.
func MechanismLines(r reports.Report) (lines []MechanismLine) {
	for _, m := range ConformanceOf(r).Mechanisms {
		text := BehaviorsLine(m.BehaviorCounts)
		switch {
		case m.Missing && r.Target.Probes[m.Mechanism].Effect == reports.EffectEverywhere:
			text = "ignores namespaceSelector; " + text
		case m.Missing:
			text = "no effect; " + text
		}
		lines = append(lines, MechanismLine{
			Name: Line(string(m.Mechanism)), Text: text, Mark: markOf(m.Counts), Counts: m.BehaviorCounts,
		})
	}
	return lines
}

// Statistics returns lines with the numbers of a run: the texts in r.Statistics, the expression
// coverage, and the waits.
func Statistics(r reports.Report) (lines []string) {
	statistics := slices.Clone(r.Statistics)
	if covered, all := reports.Covered(r.Coverage); all > 0 {
		statistics = append(statistics, fmt.Sprintf("%d of %s covered", covered, reports.Count(all, "expression outcome")))
	}
	if len(statistics) > 0 {
		lines = append(lines, Line(strings.Join(statistics, "; ")))
	}
	if r.Waits != "" {
		lines = append(lines, Line(r.Waits))
	}
	return lines
}

// Took returns the duration of a run, such as "1.2s".
func Took(r reports.Report) string { return fmt.Sprintf("%.1fs", r.End.Sub(r.Start).Seconds()) }

// Effort returns the lines of Statistics, followed by a line such as "ran 7 cases in 1.2s on fakeapi
// v1.37.4". That line leaves the cases to the summary if they are its unit.
func Effort(r reports.Report) []string {
	var cases reports.CaseCounts
	forOtherVersions := 0
	for _, c := range r.Cases {
		if c.Cause != reports.CauseDeselected {
			cases.Add(c.Outcome)
		}
		if c.Cause == reports.CauseVersion {
			forOtherVersions++
		}
	}
	start, all := "took", reports.Count(cases.All(), reports.KindCase)
	if forOtherVersions > 0 {
		all += fmt.Sprintf(" (%d for other versions)", forOtherVersions)
	}
	switch {
	case cases.All() == 0, r.Unit == reports.KindCase:
	case cases.Executed() < cases.All():
		start = fmt.Sprintf("ran %d of %s in", cases.Executed(), all)
	default:
		start = "ran " + all + " in"
	}
	line := fmt.Sprintf("%s %s on %s %s", start, Took(r), ServerName(r.Target), r.Target.Server)
	return append(Statistics(r), Line(line))
}
