package layout

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// GapGroup holds the items that were not checked for the same reason.
type GapGroup struct {
	Reason, Fix, Accepted string
	Items                 []reports.Item
	Keys, Details         []string
}

// GapGroups merges the gaps whose Reason, Fix and Accepted are equal, so that reports show them as
// one.
func GapGroups(gaps []reports.Gap) []GapGroup {
	var groups []GapGroup
	index := map[[3]string]int{}
	type member struct {
		group int
		item  reports.Item
	}
	isInGroup := map[member]bool{}
	for _, gap := range gaps {
		id := [...]string{Line(gap.Reason), Line(gap.Fix), Line(gap.Accepted)}
		if _, isKnown := index[id]; !isKnown {
			index[id] = len(groups)
			groups = append(groups, GapGroup{Reason: id[0], Fix: id[1], Accepted: id[2]})
		}
		g := &groups[index[id]]
		g.Keys = append(g.Keys, Line(gap.Key))
		if detail := Line(gap.Detail); detail != "" && !slices.Contains(g.Details, detail) {
			g.Details = append(g.Details, detail)
		}
		for _, item := range gap.Items {
			if member := (member{index[id], item}); !isInGroup[member] {
				isInGroup[member] = true
				g.Items = append(g.Items, item)
			}
		}
	}
	return groups
}

// AllNames is the limit with which Heading leaves no name out.
const AllNames = math.MaxInt - 1

// Heading names at most limit items, such as "2 webhooks: a.example.com, b.example.com". For a
// group with details, it only counts them, unless limit is AllNames.
func (g GapGroup) Heading(limit int) string {
	if len(g.Items) == 1 {
		return Line(g.Items[0].String())
	}
	var names []string
	for _, item := range g.Items {
		names = append(names, Line(item.Name))
	}
	if len(g.Details) > 0 && limit != AllNames {
		return g.Counts()
	}
	return g.Counts() + ": " + reports.Some(names, limit)
}

// Summary returns one line with the items, the reason and the fix.
func (g GapGroup) Summary() string {
	const maxNames = 2
	text := g.Heading(maxNames) + ": " + Cut(g.Reason, MaxMessage)
	if g.Fix != "" {
		text += "; fix: " + g.Fix
	}
	return text
}

// Counts counts the items by their kinds, as in "2 webhooks, 1 rule".
func (g GapGroup) Counts() string { return countsOf(reports.Result{Checked: g.Items}) }

// countsOf returns how many items of each kind were checked.
func countsOf(r reports.Result) string {
	var counts []string
	for _, t := range r.Tallies() {
		if t.Checked > 0 {
			counts = append(counts, reports.Count(t.Checked, t.Kind))
		}
	}
	return Line(strings.Join(counts, ", "))
}

// Effort returns the lines of Statistics, followed by a line such as "checked 7 cases in 1.2s on
// fakeapi v1.37.4".
func Effort(r reports.Report) []string {
	took := r.End.Sub(r.Start).Round(100 * time.Millisecond).Seconds()
	return append(Statistics(r), Line(fmt.Sprintf("checked %s in %.1fs on %s %s", cmp.Or(countsOf(r.Result), "nothing"),
		took, ServerName(r.Target), r.Target.Server)))
}

// Statistics returns lines with the numbers of a run: how often each webhook allowed, changed and
// denied requests, the texts in r.Statistics, the expression coverage, and the waits.
func Statistics(r reports.Report) (lines []string) {
	for _, d := range r.Decisions {
		lines = append(lines, DecisionLine(d))
	}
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

// DecisionLine says how often a webhook allowed, changed and denied requests.
func DecisionLine(d reports.Decisions) string {
	counts := fmt.Sprintf("allowed %d, changed %d, denied %d", d.Allowed, d.Changed, d.Denied)
	if d.Converted > 0 {
		counts = fmt.Sprint("converted ", d.Converted)
	}
	if d.Warned > 0 {
		counts += fmt.Sprint(", warned ", d.Warned)
	}
	return Line(d.Webhook + ": " + counts)
}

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
		n := m.BehaviorCounts
		text := fmt.Sprintf("%d of %s passed, %d failed", n.Passed, reports.Count(n.Applicable(), reports.KindBehavior),
			n.Failed)
		if n.KnownFault > 0 {
			text += fmt.Sprintf(", %d with a known fault", n.KnownFault)
		}
		if n.Optional > 0 {
			text += fmt.Sprintf(", %d optional and absent", n.Optional)
		}
		if n.NotChecked > 0 {
			text += fmt.Sprintf(", %d not checked", n.NotChecked)
		}
		switch {
		case m.Missing && r.Target.Probes[m.Mechanism].Effect == reports.EffectEverywhere:
			text = "ignores namespaceSelector; " + text
		case m.Missing:
			text = "no effect; " + text
		case n.Applicable() == 0:
			text = "not applicable"
		}
		mark := NewAreaCell(m.Counts).Mark
		lines = append(lines, MechanismLine{Name: Line(string(m.Mechanism)), Text: text, Mark: mark, Counts: n})
	}
	return lines
}

// AboutGaps says what to do after a partial run.
func AboutGaps(r reports.Report) string {
	place := ""
	if slices.Contains(r.Command, "--") { // flags after it would go to the user's program
		place = ` (before "--")`
	}
	return "Close each gap with its fix, or accept it: run the check with --baseline FILE" + place +
		", and add --write-baseline once."
}

// Meaning says what the verdict of a report means for the reader.
func Meaning(r reports.Report) string {
	except := ""
	if slices.ContainsFunc(r.Findings, func(f reports.Finding) bool { return f.Accepted != "" }) ||
		slices.ContainsFunc(r.Gaps, func(gap reports.Gap) bool { return gap.Accepted != "" }) {
		except = ", except for what the baseline accepts"
	}
	switch r.Verdict {
	case reports.VerdictConformant:
		return "Admission on this API server works as documented."
	case reports.VerdictNotConformant:
		return "Admission on this API server differs from what is documented."
	case reports.VerdictPassed:
		if r.Selection.Partial() {
			return "Nothing failed in this selection" + except + ". A whole run may find more."
		}
		return "Nothing failed, and nothing is left to check" + except + "."
	case reports.VerdictPartial:
		return "Nothing failed, but not everything was checked. " + AboutGaps(r)
	case reports.VerdictFailed:
		return "The run found problems that must be fixed."
	}
	return "This run is inconclusive: it did not end, its environment failed, or it checked nothing."
}

// ServerName returns the name and version of a target.
func ServerName(t reports.TargetInfo) string { return Line(t.Title()) }

// ConformanceOf returns the verdicts on the behaviors in a report, which are empty if it has none.
func ConformanceOf(r reports.Report) *reports.Conformance {
	return cmp.Or(r.Conformance, &reports.Conformance{})
}

// HasSection reports whether the item is a case or a behavior. Reports list these separately from
// the other checked items.
func HasSection(item reports.Item) bool {
	return item.Kind == reports.KindCase || item.Kind == reports.KindBehavior
}
