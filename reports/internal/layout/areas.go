package layout

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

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
	Mark string
	// Cases says how many cases passed, Others counts the other outcomes, and Behaviors says how
	// many behaviors passed.
	Cases, Others, Behaviors string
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
			row.Cells = append(row.Cells, NewAreaCell(AreaCounts(r, area.ID)))
		}
		rows = append(rows, row)
	}
	total = AreaRow{Title: "Total"}
	for _, r := range all {
		total.Cells = append(total.Cells, NewAreaCell(ConformanceOf(r).Total))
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

// NoCases is shown instead of a count such as "3 of 4" for an area without cases.
const NoCases = "no cases"

// NewAreaCell describes the counts of an area.
func NewAreaCell(c reports.Counts) AreaCell {
	cell := AreaCell{
		Cases:     fmt.Sprintf("%d of %d", c.CaseCounts.Pass, c.CaseCounts.All()),
		Behaviors: fmt.Sprintf("%d of %d", c.BehaviorCounts.Passed, c.BehaviorCounts.Applicable()),
	}
	var others []string
	for _, part := range []struct {
		n    int
		word string
	}{
		{c.CaseCounts.Fail, "failed"},
		{c.CaseCounts.KnownFault, "with a known fault"},
		{c.CaseCounts.Optional, "optional"},
		{c.CaseCounts.Error, "with an error"},
		{c.CaseCounts.NotRun, "not run"},
	} {
		if part.n > 0 {
			others = append(others, strconv.Itoa(part.n)+" "+part.word)
		}
	}
	cell.Others = strings.Join(others, ", ")
	switch {
	case c.CaseCounts.Fail+c.CaseCounts.Error > 0:
		cell.Mark = "bad"
	case c.CaseCounts.All() > 0 && c.CaseCounts.Executed() == 0:
		cell.Mark = "none"
	case c.BehaviorCounts.Applicable() == 0:
		cell.Mark, cell.Behaviors = "none", "not applicable"
	case c.BehaviorCounts.Passed < c.BehaviorCounts.Applicable():
		cell.Mark = "soft"
	default:
		cell.Mark = "good"
	}
	if c.CaseCounts.All() == 0 {
		cell.Cases = NoCases
	}
	return cell
}

// RunNames returns a distinct name for each report: the target and its version, followed by a
// number if several reports have the same target.
func RunNames(all []reports.Report) []string {
	names := make([]string, len(all))
	count := map[string]int{}
	for i, r := range all {
		names[i] = ServerName(r.Target)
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

// Subjects returns what each report has tested. If there are several reports, it also names their
// targets.
func Subjects(all []reports.Report) []string {
	subjects := make([]string, len(all))
	for i, name := range RunNames(all) {
		subjects[i] = Line(all[i].Subject)
		if server := ServerName(all[i].Target); strings.Contains(subjects[i], server) {
			subjects[i] = strings.Replace(subjects[i], server, name, 1)
		} else if len(all) > 1 {
			subjects[i] += " on " + name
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
