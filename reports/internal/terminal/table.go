package terminal

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
)

// column is a column of the table of areas.
type column struct {
	title string
	color string
	value func(reports.Counts) int
}

// columnGroup is a group of columns with a common heading.
type columnGroup struct {
	title   string
	columns []column
}

// tableColumns returns the columns of the table.
func tableColumns() []columnGroup {
	return []columnGroup{
		{"cases", []column{
			{"pass", layout.SGRGreen, func(c reports.Counts) int { return c.CaseCounts.Pass }},
			{"fail", layout.SGRRed, func(c reports.Counts) int { return c.CaseCounts.Fail }},
			{"known-fault", layout.SGRYellow, func(c reports.Counts) int { return c.CaseCounts.KnownFault }},
			{"optional", layout.SGRYellow, func(c reports.Counts) int { return c.CaseCounts.Optional }},
			{"not-run", layout.SGRYellow, func(c reports.Counts) int { return c.CaseCounts.NotRun }},
			{"error", layout.SGRRed, func(c reports.Counts) int { return c.CaseCounts.Error }},
		}},
		{"behaviors", []column{
			{"passed", layout.SGRGreen, func(c reports.Counts) int { return c.BehaviorCounts.Passed }},
			{"failed", layout.SGRRed, func(c reports.Counts) int { return c.BehaviorCounts.Failed }},
			{"known-fault", layout.SGRYellow, func(c reports.Counts) int { return c.BehaviorCounts.KnownFault }},
			{"optional", layout.SGRYellow, func(c reports.Counts) int { return c.BehaviorCounts.Optional }},
			{"not-checked", layout.SGRYellow, func(c reports.Counts) int { return c.BehaviorCounts.NotChecked }},
		}},
	}
}

// areas writes the counts of the areas that have a problem, if there are several. With All, it writes
// those of each area that has cases, and those of the levels.
func (p *writer) areas(c *reports.Conformance) {
	rows := slices.DeleteFunc(slices.Clone(c.Areas), func(a reports.Area) bool {
		if p.All {
			return a.Counts == reports.Counts{}
		}
		return a.CaseCounts.Fail+a.CaseCounts.Error+a.BehaviorCounts.NotChecked == 0
	})
	if p.All || len(rows) > 1 {
		p.table(rows, c.Total)
	}
	if p.All {
		p.levels(c.Levels)
	}
}

// levels writes how many behaviors passed, by kind and level.
func (p *writer) levels(all []reports.LevelCounts) {
	for _, c := range all {
		if c.Applicable() > 0 {
			p.Line(fmt.Sprintf("%-18s  %s", fmt.Sprint(c.Kind, ", ", c.Level), layout.BehaviorsLine(c.BehaviorCounts)))
		}
	}
	p.Line("")
}

// table writes the counts of some areas, and those of all. It omits empty columns.
func (p *writer) table(areas []reports.Area, total reports.Counts) {
	rows := append(slices.Clip(areas), reports.Area{Area: model.Area{ID: "all areas"}, Counts: total})

	const always = 2 // the columns for what has passed and failed
	columns := tableColumns()
	for i, g := range columns {
		others := slices.DeleteFunc(g.columns[always:], func(c column) bool { return c.value(total) == 0 })
		columns[i].columns = slices.Concat(g.columns[:always], others)
	}
	first, gap := p.tableWidths(rows, columns)
	head, titles := fmt.Sprintf("%-*s", first, ""), fmt.Sprintf("%-*s", first, "area")
	for _, g := range columns {
		head += gap + gap + g.title
		titles += gap
		for _, c := range g.columns {
			titles += gap + c.title
		}
		head = fmt.Sprintf("%-*s", len(titles), head)
	}
	p.Line(p.Paint(layout.SGRFaint, strings.TrimRight(head, " ")))
	p.Line(p.Paint(layout.SGRBold, titles))
	for _, a := range rows {
		p.row(a, columns, first, gap)
	}
	p.Line("")
}

// tableWidths returns the width of the first column and the space between columns. If the terminal
// is narrow, it reduces the space. It never cuts a name, because many areas begin alike.
func (p *writer) tableWidths(rows []reports.Area, columns []columnGroup) (first int, gap string) {
	longest := len("area")
	for _, a := range rows {
		longest = max(longest, utf8.RuneCountInString(layout.Line(a.ID)))
	}
	gap = "  "
	titles, gaps := 0, 0
	for _, g := range columns {
		gaps++
		for _, c := range g.columns {
			titles += len(c.title)
			gaps++
		}
	}
	if longest+titles+gaps*len(gap) > p.Width {
		gap = " "
	}
	return longest, gap
}

func (p *writer) row(a reports.Area, columns []columnGroup, first int, gap string) {
	row := fmt.Sprintf("%-*s", first, layout.Line(a.ID))
	for _, g := range columns {
		row += gap
		for _, c := range g.columns {
			cell, color := strconv.Itoa(c.value(a.Counts)), c.color
			if cell == "0" {
				cell, color = ".", layout.SGRFaint
			}
			row += gap + p.Paint(color, fmt.Sprintf("%*s", len(c.title), cell))
		}
	}
	p.Line(row)
}

// kinds writes the table that says what happened to each kind.
func (p *writer) kinds(kinds []reports.KindCounts) {
	if len(kinds) == 0 {
		return
	}
	if !p.All {
		kinds = layout.JoinWildcards(kinds)
	}
	rows := layout.KindTable(kinds)
	for i, title := range rows[0] {
		rows[0][i] = strings.ToUpper(title)
	}
	p.columns(rows)
	p.Line("")
}

// causeTable writes the causes of failed conformance cases. It wraps the last column.
func (p *writer) causeTable(rows []layout.CauseRow) {
	if len(rows) == 0 {
		return
	}
	width := len("WHERE")
	for _, row := range rows {
		width = max(width, utf8.RuneCountInString(row.Where))
	}
	align := func(cases, where string) string { return fmt.Sprintf("%5s  %-*s  ", cases, width, where) }
	p.Line(p.Paint(layout.SGRBold, align("CASES", "WHERE")+"WHAT HAPPENED"))
	const minWidth = 40
	for _, row := range rows {
		start := align(strconv.Itoa(row.Cases), row.Where)
		for _, line := range layout.Wrap(row.What, max(p.Width-len(start), minWidth)) {
			p.Line(start + line)
			start = align("", "")
		}
	}
}
