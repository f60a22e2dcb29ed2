package layout

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// AreaRow is a row of the table that compares the areas of several reports.
type AreaRow struct {
	ID, Title string
	Cells     []AreaCell
}

// AreaCell shows the counts of one area in one report.
type AreaCell struct {
	// Mark is the CSS class of the cell: good, soft (some behaviors did not pass), bad, or none if
	// nothing was run or nothing applies.
	Mark             string
	Cases, Behaviors Share
	// Line says the same as Behaviors, in words.
	Line string
}

// AreaTable returns a row for each selected area of the reports, and the row of totals.
func AreaTable(all []reports.Report) (rows []AreaRow, total AreaRow) {
	for _, area := range AreasOfAll(all) {
		isSelected := func(r reports.Report) bool {
			return !r.Selection.Partial() || AreaCounts(r, area.ID) != reports.Counts{}
		}
		if !slices.ContainsFunc(all, isSelected) {
			continue
		}
		row := AreaRow{ID: area.ID, Title: Line(cmp.Or(area.Title, area.ID))}
		for _, r := range all {
			row.Cells = append(row.Cells, NewAreaCell(r, AreaCounts(r, area.ID)))
		}
		rows = append(rows, row)
	}
	total = AreaRow{Title: "Total"}
	for _, r := range all {
		total.Cells = append(total.Cells, NewAreaCell(r, ConformanceOf(r).Total))
	}
	return rows, total
}

// AreasOfAll returns the areas of all reports, without duplicates.
func AreasOfAll(all []reports.Report) []model.Area {
	var areas []model.Area
	seen := map[string]bool{}
	for _, r := range all {
		for _, a := range ConformanceOf(r).Areas {
			if !seen[a.ID] {
				seen[a.ID] = true
				areas = append(areas, a.Area)
			}
		}
	}
	return areas
}

// AreaCounts returns the counts of an area in a report. They are zero if the report does not have
// the area.
func AreaCounts(r reports.Report, area string) reports.Counts {
	areas := ConformanceOf(r).Areas
	i := slices.IndexFunc(areas, func(a reports.Area) bool { return a.ID == area })
	if i < 0 {
		return reports.Counts{}
	}
	return areas[i].Counts
}

// The texts in place of a count such as "3 of 4".
const (
	noCases       = "no cases"
	notApplicable = "not applicable"
	notSelected   = "not selected"
)

// NewAreaCell describes the counts of an area in a report.
func NewAreaCell(r reports.Report, c reports.Counts) AreaCell {
	cell := AreaCell{
		Mark: markOf(c), Cases: shareOfCases(c.CaseCounts), Behaviors: shareOfBehaviors(c.BehaviorCounts),
		Line: BehaviorsLine(c.BehaviorCounts),
	}
	if c.CaseCounts.All() == 0 {
		cell.Cases.Passed = noCases
	}
	switch {
	case r.Selection.Partial() && c == reports.Counts{}:
		cell.Behaviors.Passed, cell.Line = notSelected, notSelected
	case c.BehaviorCounts.Applicable() == 0:
		cell.Behaviors.Passed = notApplicable
	}
	return cell
}

// markOf returns the CSS class for some counts; see AreaCell.
func markOf(c reports.Counts) string {
	switch {
	case c.CaseCounts.Fail+c.CaseCounts.Error > 0:
		return "bad"
	case c.CaseCounts.All() > 0 && c.CaseCounts.Executed() == 0, c.BehaviorCounts.Applicable() == 0:
		return "none"
	case c.BehaviorCounts.Passed < c.BehaviorCounts.Applicable():
		return "soft"
	}
	return "good"
}

// RunNames returns a distinct name for each report: what it has tested, followed by a number if
// several reports have tested the same.
func RunNames(all []reports.Report) []string {
	hasOtherServer := func(r reports.Report) bool { return ServerName(r.Target) != ServerName(all[0].Target) }
	namesServers := slices.ContainsFunc(all, hasOtherServer)
	names := make([]string, len(all))
	count := map[string]int{}
	for i, r := range all {
		switch {
		case r.Conformance != nil:
			names[i] = ServerName(r.Target)
		case namesServers:
			names[i] = Line(r.Subject + " on " + ServerName(r.Target))
		default:
			names[i] = Line(r.Subject)
		}
		count[names[i]]++
	}
	seen := map[string]int{}
	for i, name := range names {
		if count[name] > 1 {
			seen[name]++
			names[i] = fmt.Sprintf("%s (%d)", name, seen[name])
		}
	}
	return names
}

// Subjects returns a distinct headline for each report.
func Subjects(all []reports.Report) []string {
	subjects := RunNames(all)
	for i, r := range all {
		if r.Conformance != nil {
			subjects[i] = "Admission of " + subjects[i]
		}
	}
	return subjects
}

// Heading returns the title for a page or summary of the reports.
func Heading(all []reports.Report) string { return Line("gatehouse " + all[0].Name) }

// VerdictMark returns the CSS class of a verdict.
func VerdictMark(v reports.Verdict) string {
	switch {
	case v == reports.VerdictPartial:
		return "soft"
	case v.ExitStatus() != 0:
		return "bad"
	default:
		return "good"
	}
}

// OutcomeMark returns the CSS class of an outcome.
func OutcomeMark(o reports.Outcome) string {
	switch o {
	case reports.Pass:
		return "good"
	case reports.Fail, reports.Error:
		return "bad"
	default:
		return "soft"
	}
}

// BehaviorMark returns the CSS class of a verdict on a behavior.
func BehaviorMark(v reports.BehaviorVerdict) string {
	switch v {
	case reports.Passed:
		return "good"
	case reports.Failed:
		return "bad"
	case reports.NotChecked, reports.HasKnownFault, reports.IsOptional:
		return "soft"
	default:
		return "none"
	}
}
