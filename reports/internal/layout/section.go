package layout

import (
	"fmt"
	"slices"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// SectionLimits are the maximum lengths of the lists in a reports.Section.
type SectionLimits struct {
	// Visible is the maximum number of rows in a table, and of lines in a cell or a top-level fact.
	// Folded is the maximum number of lines in each fact of a row's collapsed details.
	Visible, Folded int
}

// WideLimits returns limits that an ordinary section does not reach.
func WideLimits() SectionLimits { return SectionLimits{Visible: 256, Folded: 1024} }

// Section returns a copy of r.Section that is ready to show, or nil if the report has none. Its
// texts are cleaned, and highlighted rows come first. Lists and texts that are too long are cut,
// with a remark that the rest is in report.json.
func Section(r reports.Report, limits SectionLimits) *reports.Section {
	const maxBytes = 4000
	if r.Section == nil {
		return nil
	}
	s := mapTexts(*r.Section, func(text string) string { return text }) // a copy
	limitFacts(s.Facts, limits.Visible)
	for i := range s.Tables {
		limitTable(&s.Tables[i], limits)
	}
	return mapTexts(*s, func(text string) string {
		if len(text) > maxBytes {
			text = Cut(text, maxBytes) + " (the rest is in report.json)"
		}
		return Line(text)
	})
}

// mapTexts returns a deep copy of a section, with the result of replace in place of each text.
func mapTexts(s reports.Section, replace func(string) string) *reports.Section {
	lines := func(texts []string) []string { return mapSlice(texts, replace) }
	fact := func(f reports.Fact) reports.Fact {
		f.Name, f.Lines = replace(f.Name), lines(f.Lines)
		return f
	}
	row := func(r reports.Row) reports.Row {
		r.Cells, r.Summary, r.Details = mapSlice(r.Cells, lines), fact(r.Summary), mapSlice(r.Details, fact)
		return r
	}
	table := func(t reports.Table) reports.Table {
		return reports.Table{
			Title: replace(t.Title), Description: replace(t.Description), Columns: lines(t.Columns),
			Rows: mapSlice(t.Rows, row),
		}
	}
	s.Title, s.Facts, s.Tables = replace(s.Title), mapSlice(s.Facts, fact), mapSlice(s.Tables, table)
	return &s
}

func mapSlice[From, To any](items []From, replace func(From) To) (replaced []To) {
	for _, item := range items {
		replaced = append(replaced, replace(item))
	}
	return replaced
}

func limitTable(t *reports.Table, limits SectionLimits) {
	var highlighted, others []reports.Row
	for _, row := range t.Rows {
		cells := make([][]string, len(t.Columns)) // a row read from a file may have too few or too many cells
		copy(cells, row.Cells)
		row.Cells = cells
		for i, cell := range row.Cells {
			row.Cells[i] = limitLines(cell, limits.Visible)
		}
		limitFacts(row.Details, limits.Folded)
		if row.Highlighted {
			highlighted = append(highlighted, row)
		} else {
			others = append(others, row)
		}
	}
	t.Rows = slices.Concat(highlighted, others)
	if len(t.Rows) > limits.Visible {
		t.Title += fmt.Sprintf(" (%d of %d; the rest is in report.json)", limits.Visible, len(t.Rows))
		t.Rows = t.Rows[:limits.Visible]
	}
}

func limitFacts(facts reports.Facts, limit int) {
	for i, fact := range facts {
		facts[i].Lines = limitLines(fact.Lines, limit)
	}
}

func limitLines(lines []string, limit int) []string {
	if len(lines) <= limit {
		return lines
	}
	return append(lines[:limit], fmt.Sprintf("%d more in report.json", len(lines)-limit))
}

// Contents returns the caption of a collapsed block of facts. It lists their names, such as "rules,
// denied".
func Contents(facts reports.Facts) string {
	const maxNames = 6
	var names []string
	for _, fact := range facts {
		names = append(names, fact.Name)
	}
	return reports.Some(names, maxNames)
}

// FactLine formats a fact as one line of about 150 bytes, such as "NAME: first; second; and 3
// more". It shortens long items, and only counts the items that do not fit.
func FactLine(fact reports.Fact) string {
	const maxBytes, minBytes = 150, 30 // of the line and of an item
	text, separator := Cut(fact.Name, maxBytes-minBytes), ": "
	for i, item := range fact.Lines {
		room := maxBytes - len(text)
		if room < min(len(item), minBytes) {
			return fmt.Sprintf("%s; and %d more", text, len(fact.Lines)-i)
		}
		if i < len(fact.Lines)-1 {
			room = min(room, maxBytes/2) // leave room for the next item
		}
		text, separator = text+separator+Cut(item, room), "; "
	}
	return text
}
