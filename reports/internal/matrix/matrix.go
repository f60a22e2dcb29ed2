// Package matrix shows the reports of several servers side by side. Start with [New].
package matrix

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
)

// Matrix compares several reports side by side, such as those of several servers or versions.
type Matrix struct {
	// Columns are the compared reports.
	Columns []MatrixColumn
	// Areas are the areas of all reports: those of the first report, followed by additional areas
	// of the others.
	Areas []MatrixArea
}

// MatrixColumn is one report in a Matrix.
type MatrixColumn struct {
	// Title is the name and version of the server. It includes the name of the report if several
	// reports have the same server and version.
	Title  string
	Report reports.Report
}

// MatrixArea is an area with its behaviors.
type MatrixArea struct {
	format.Area
	// Counts are the counts of the area in each report.
	Counts    []reports.Counts
	Behaviors []MatrixBehavior
}

// MatrixBehavior is a behavior with the verdicts of all reports.
type MatrixBehavior struct {
	format.Behavior
	// Cells are the verdicts, in the order of the columns.
	Cells []MatrixCell
}

// MatrixCell is the verdict of one report on one behavior.
type MatrixCell struct {
	// Verdict is empty if the report's list of behaviors does not contain the behavior.
	Verdict reports.BehaviorVerdict
	// Note explains a verdict other than passed: it names the failed cases or says why none was run.
	Note string
}

// Differs reports whether the reports have different verdicts on the behavior.
func (b MatrixBehavior) Differs() bool {
	return slices.ContainsFunc(b.Cells, func(c MatrixCell) bool { return c.Verdict != b.Cells[0].Verdict })
}

// Differences returns the behaviors on which the reports differ, in the order of the areas.
func (m Matrix) Differences() []MatrixBehavior {
	var all []MatrixBehavior
	for _, a := range m.Areas {
		for _, b := range a.Behaviors {
			if b.Differs() {
				all = append(all, b)
			}
		}
	}
	return all
}

// MatrixFault is a known fault with its states in all reports.
type MatrixFault struct {
	format.Fault
	// States are in the order of the columns. A state is empty if the report does not know the fault.
	States []reports.FaultState
}

// Faults returns the known faults that at least one server has.
func (m Matrix) Faults() []MatrixFault {
	var all []MatrixFault
	for i, c := range m.Columns {
		for _, f := range c.Report.Conformance.Faults {
			at := slices.IndexFunc(all, func(other MatrixFault) bool { return other.ID == f.ID })
			if at < 0 {
				at, all = len(all), append(all, MatrixFault{f.Fault, make([]reports.FaultState, len(m.Columns))})
			}
			all[at].States[i] = f.State
		}
	}
	return slices.DeleteFunc(all, func(f MatrixFault) bool {
		return !slices.Contains(f.States, reports.FaultSeen) && !slices.Contains(f.States, reports.FaultByVersion)
	})
}

// New returns the comparison of the reports.
func New(parts ...reports.NamedReport) (Matrix, error) {
	if len(parts) == 0 {
		return Matrix{}, errors.New("no reports to compare")
	}
	var m Matrix
	titles := map[string]int{}
	for _, p := range parts {
		if p.Report.Conformance == nil {
			return Matrix{}, fmt.Errorf("%s: only reports of gatehouse conformance have behaviors",
				p.Name)
		}
		titles[layout.ServerName(p.Report.Target)]++
	}
	type place struct{ area, index int }
	areas, places := map[string]int{}, map[string]place{}
	for i, p := range parts {
		title := layout.ServerName(p.Report.Target)
		if titles[title] > 1 {
			title = layout.Line(title + " (" + p.Name + ")")
		}
		m.Columns = append(m.Columns, MatrixColumn{Title: title, Report: p.Report})
		for _, a := range p.Report.Conformance.Areas {
			if _, there := areas[a.ID]; !there {
				areas[a.ID] = len(m.Areas)
				m.Areas = append(m.Areas, MatrixArea{Area: a.Area, Counts: make([]reports.Counts, len(parts))})
			}
			m.Areas[areas[a.ID]].Counts[i] = a.Counts
		}
		results := layout.CasesByID(p.Report)
		for _, b := range p.Report.Conformance.Behaviors {
			at, there := places[b.ID]
			if !there {
				area := &m.Areas[areas[b.Area]]
				at = place{areas[b.Area], len(area.Behaviors)}
				places[b.ID] = at
				area.Behaviors = append(area.Behaviors, MatrixBehavior{Behavior: b.Behavior,
					Cells: make([]MatrixCell, len(parts))})
			}
			m.Areas[at.area].Behaviors[at.index].Cells[i] = MatrixCell{b.Verdict, cellNote(b, results)}
		}
	}
	return m, nil
}

// cellNote explains a verdict other than passed.
func cellNote(b reports.Behavior, results map[string]reports.Case) string {
	if b.Verdict != reports.Failed {
		return layout.Line(b.Reason)
	}
	notes := failedCases(b.Cases, results)
	if more := len(notes) - 1; more > 0 {
		return notes[0] + "; and " + layout.Plural(more, "other case", "other cases")
	}
	return strings.Join(notes, "")
}

// failedCases returns a line for each case that failed: its id and its first failure.
func failedCases(cases []string, results map[string]reports.Case) []string {
	var notes []string
	for _, id := range cases {
		r := results[id]
		switch {
		case r.Outcome != reports.Fail:
		case len(r.Failures) > 0:
			notes = append(notes, layout.Line(id+": "+r.Failures[0].String()))
		default:
			notes = append(notes, layout.Line(id))
		}
	}
	return notes
}
