package layout

import (
	"math"
	"slices"
	"strings"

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
	text := g.Heading(maxNames) + ": " + Message(g.Reason)
	if g.Fix != "" {
		text += "; fix: " + g.Fix
	}
	if g.Accepted != "" {
		text += "; accepted: " + g.Accepted
	}
	return text
}

// Counts counts the items by their kinds, as in "2 webhooks, 1 rule".
func (g GapGroup) Counts() string {
	var counts []string
	for _, t := range (reports.Result{Checked: g.Items}).Tallies() {
		if t.All > 0 {
			counts = append(counts, reports.Count(t.All, t.Kind))
		}
	}
	return Line(strings.Join(counts, ", "))
}
