package layout

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// This file merges the findings that have one cause.

// cause is the key by which ByCause merges entries. text is Finding.Cause.
type cause struct{ label, text string }

// cause returns the key by which the entry is merged. Warnings get the same label as failures, so
// that a warning is merged into a failure with the same cause. Other labels are never mixed.
func (e Entry) cause() cause {
	if e.Label == Warning {
		return cause{Failure, e.Cause}
	}
	return cause{e.Label, e.Cause}
}

// ByCause merges the entries that have the same non-empty cause. It keeps the first entry of each
// cause, or one with the same label and a lower rank, and adds the others to its SameCause.
func ByCause(entries []Entry) (merged []Entry) {
	first := map[cause]int{}
	for _, e := range entries {
		c := e.cause()
		if i, isKnown := first[c]; isKnown && e.Cause != "" {
			example, other := merged[i], e
			if e.Label == example.Label && e.Rank < example.Rank {
				example, other = e, example
			}
			example.SameCause = append(merged[i].SameCause, other)
			merged[i] = example
			continue
		}
		first[c] = len(merged)
		merged = append(merged, e)
	}
	return merged
}

// Others describes the findings that were merged into the entry, such as "2 times with the same
// cause: fields spec.a, spec.b". Each list is shortened to about limit values. It returns "" if
// SameCause is empty.
func (e Entry) Others(limit int) string {
	if len(e.SameCause) == 0 {
		return ""
	}
	all := e.all()
	slices.SortStableFunc(all, func(a, b Entry) int { // outer fields matter most
		return strings.Count(a.Field, ".") - strings.Count(b.Field, ".")
	})
	var lists []string
	list := func(title string, valueOf func(Entry) string) {
		var values []string
		for _, f := range all {
			if value := valueOf(f); value != "" && !slices.Contains(values, value) {
				values = append(values, value)
			}
		}
		if len(values) > 1 {
			lists = append(lists, title+" "+reports.Some(values, limit))
		}
	}
	list("fields", func(f Entry) string { return f.Field })
	list("versions", func(f Entry) string { return f.Version })
	list("in", func(f Entry) string { return f.Item.Name })
	list("rules", func(f Entry) string { return f.Rule })
	if lists == nil {
		list("at", func(f Entry) string { return Position(f.Position.File, f.Position.Line) })
	}
	count := fmt.Sprintf("%d times with the same cause", len(e.SameCause)+1)
	if lists == nil {
		return count
	}
	return Line(count + ": " + strings.Join(lists, "; "))
}

// all returns the entry, and those that were merged into it.
func (e Entry) all() []Entry { return append([]Entry{e}, e.SameCause...) }

// CountFindings counts the findings that some entries of ByCause stand for.
func CountFindings(entries []Entry) (count int) {
	for _, e := range entries {
		count += 1 + len(e.SameCause)
	}
	return count
}

// OtherRules returns one of the merged findings for each further rule that needs a fix of its own. A
// finding with the same message, or a crash at the same line, needs none.
func (e Entry) OtherRules() (others []Entry) {
	rules, fixes := sets.New(e.Rule), sets.New("", e.Fix)
	for _, other := range e.SameCause {
		isSameBug := other.Message == e.Message || (e.Crash.File != "" && other.Crash == e.Crash)
		if !isSameBug && !rules.Has(other.Rule) && !fixes.Has(other.Fix) {
			rules.Insert(other.Rule)
			fixes.Insert(other.Fix)
			others = append(others, other)
		}
	}
	return others
}

// OtherMessages returns the further messages of the entry's rule that may show a second bug: those of
// other items, and those of a crash, because one line can throw several exceptions.
func (e Entry) OtherMessages() (lines []string) {
	const limit = 3
	messages := sets.New(e.Message)
	for _, other := range e.SameCause {
		mayDiffer := other.Item != e.Item || e.Crash.File != ""
		if other.Rule == e.Rule && mayDiffer && !e.IsInSummary() && !messages.Has(other.Message) {
			messages.Insert(other.Message)
			lines = append(lines, "also "+Message(other.OneLine()))
		}
	}
	if more := len(lines) - limit; more > 0 {
		return append(lines[:limit], "and "+reports.Count(more, "more message")+", which --all shows")
	}
	return lines
}

// AboutMerged says why a report has more findings than its summary counts. It returns "" if the
// entries of ByCause stand for no further findings but failed cases.
func AboutMerged(entries []Entry) string {
	isMerged := func(e Entry) bool {
		return slices.ContainsFunc(e.SameCause, func(other Entry) bool { return other.Case == "" })
	}
	if !slices.ContainsFunc(entries, isMerged) {
		return ""
	}
	return fmt.Sprintf("Findings with the same cause count as one. report.json lists all %d.", CountFindings(entries))
}

// OtherAdvice returns OtherMessages, and the message and the fix of each of OtherRules.
func (e Entry) OtherAdvice() (t Text) {
	for _, line := range e.OtherMessages() {
		t.Add(Wrong, 0, "%s", line)
	}
	for _, other := range e.OtherRules() {
		t.Add(Wrong, 0, "this also breaks %s: %s", Line(other.Rule), Line(other.Message))
		t.Add(Plain, 0, "fix: %s", Line(other.Fix))
	}
	return t
}
