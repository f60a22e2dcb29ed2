package terminal

import (
	"fmt"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
)

// notes writes one line for the notes of each rule. It only counts the known faults, and the notes
// about a run that has ended properly. With All, it writes a line for each note.
func (p *writer) notes(r reports.Report, entries []layout.Entry) {
	var shown []layout.Entry
	aboutRun, mayExplainProblem := 0, r.Problem() != ""
	for _, e := range entries {
		switch {
		case p.All:
			shown = append(shown, e)
		case e.IsKnownFault():
		case e.AboutRun && !mayExplainProblem:
			aboutRun += 1 + len(e.SameCause)
		default:
			shown = append(shown, e)
		}
	}
	for _, group := range layout.ByRule(shown) {
		p.notesOfRule(group)
	}
	where := ": see --all"
	switch {
	case p.All:
		where = ""
	case p.Out != "":
		where += " or report.html"
	}
	if faults := layout.KnownFaults(r); faults != "" {
		p.Line(faults + where)
	}
	if aboutRun > 0 {
		p.Line(reports.Count(aboutRun, reports.LevelNote) + " about the run" + where)
	}
}

func (p *writer) notesOfRule(notes []layout.Entry) {
	start := p.Paint(layout.SGRFaint, notes[0].Label) + " " + layout.Line(notes[0].Rule) + " "
	if !p.All {
		p.Line(start + summarizeNotes(notes))
		return
	}
	for i, line := range layout.DistinctLines(notes, layout.Entry.OneLine) {
		p.Line(start + line)
		if reason := notes[i].Accepted; reason != "" {
			p.Lines(2, layout.NewText(layout.Faint, layout.Line(reason)))
		}
	}
}

// summarizeNotes returns the message of the first note of a rule, and the number of the others. It
// names those with the same cause only if the line stays short.
func summarizeNotes(notes []layout.Entry) string {
	const maxLength = 250 // bytes
	text, more := layout.Message(notes[0].OneLine()), layout.CountFindings(notes)-1
	if others := notes[0].Others(maxNames); others != "" && len(text+others) <= maxLength {
		text += "; " + others
		more -= len(notes[0].SameCause)
	}
	if more > 0 {
		text += fmt.Sprintf(" (and %d more: --all)", more)
	}
	return text
}
