// Package terminal writes reports as text for a terminal.
package terminal

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
)

// These limits keep the output short. Most of them do not apply with TextOptions.All.
const (
	// maxCauses is the maximum length of the list of failure causes that starts a conformance
	// report.
	maxCauses = 30
	// maxProofs is the maximum number of failures per rule that are shown with their evidence.
	maxProofs = 10
	// maxWarnings is the maximum number of warnings shown per rule. Only the first is shown with
	// its evidence.
	maxWarnings = 5
	// maxNames is the maximum number of items that are listed by name for a gap or a cause.
	maxNames = 5
	// The maximum number of lines shown for one piece of evidence.
	linesOfFailure, linesOfWarning = 45, 12
)

// Write writes a report as text for a terminal: the findings, the sections, the gaps, and in the
// last line the verdict. What has passed is only counted, unless All is set.
func Write(w io.Writer, r reports.Report, o reports.TextOptions) error {
	p := &writer{layout.NewPrinter(w, o)}
	for _, e := range r.Explanations {
		p.Lines(0, layout.EvidenceText(e, layout.AllLines))
	}
	var notes [][]layout.Entry
	entries := layout.Entries(r)
	if r.Conformance != nil {
		p.causes(entries)
	}
	if !p.All {
		entries = layout.ByCause(entries)
	}
	for _, group := range layout.ByRule(entries) {
		switch label := group[0].Label; {
		case label == layout.Accepted && !p.All:
		case label == layout.Note || label == layout.Accepted:
			notes = append(notes, group)
		default:
			p.findings(group)
		}
	}
	if r.Conformance != nil && r.Selection.Partial() {
		isLeftOut := func(a reports.Area) bool { return a.CaseCounts.All() == 0 }
		if areas := slices.DeleteFunc(slices.Clone(r.Conformance.Areas), isLeftOut); len(areas) > 1 {
			p.table(areas, r.Conformance.Total)
		}
		total := layout.NewAreaCell(r.Conformance.Total)
		p.Line(strings.TrimSuffix(total.Cases+" selected cases passed, "+total.Others, ", ") + "\n")
	} else if r.Conformance != nil {
		p.table(r.Conformance.Areas, r.Conformance.Total)
		p.levels(r.Conformance.Levels)
	}
	p.mechanisms(layout.MechanismLines(r))
	if p.All {
		p.cases(r.Cases)
		p.coverage(r.Coverage)
		p.checked(r.Checked)
	}
	if s := layout.Section(r, layout.WideLimits()); s != nil && p.All {
		p.wholeSection(s)
	} else if s != nil && s.Prominent {
		p.sectionSummary(s)
	}
	for _, group := range layout.GapGroups(r.Gaps) {
		p.gap(group, r.Strict)
	}
	for _, group := range notes {
		p.notes(group)
	}
	p.verdict(r)
	return p.Flush()
}

// writer writes the parts of a report.
type writer struct{ *layout.Printer }

// causes writes an overview of the causes of the failures, starting with the cause that affects the
// most cases. It writes nothing if there are fewer than two failures.
func (p *writer) causes(entries []layout.Entry) {
	failures := slices.DeleteFunc(slices.Clone(entries), func(e layout.Entry) bool { return e.Label != layout.Failure })
	if len(failures) < 2 {
		return
	}
	causes := layout.ByCause(failures)
	title := fmt.Sprintf("%d failures have %s:", len(failures), reports.Count(len(causes), "cause"))
	p.Line(p.Paint(layout.SGRBold, title))
	for _, e := range causes[:min(len(causes), maxCauses)] {
		p.Lines(2, layout.NewText(layout.Plain, e.Summary()))
	}
	if len(causes) > maxCauses {
		p.Line(fmt.Sprintf("  and %d more", len(causes)-maxCauses))
	}
	p.Line("")
}

func (p *writer) heading(label string, fails bool, text string) {
	color := layout.SGRYellow
	if fails {
		color = layout.SGRRed
	}
	p.Line(p.Paint(layout.SGRBold+";"+color, label) + " " + p.Paint(layout.SGRBold, text))
}

// findings writes the failures or the warnings of one rule. If several of them have the same effect
// or fix, it prints that text only once.
func (p *writer) findings(entries []layout.Entry) {
	isWarning := entries[0].Label == layout.Warning && !entries[0].Fails
	proofs, maxLines, shown := maxProofs, linesOfFailure, entries
	if p.All {
		proofs, maxLines = len(entries), layout.AllLines
	} else if isWarning {
		proofs, maxLines, shown = 1, linesOfWarning, entries[:min(len(entries), maxWarnings)]
	}
	advised := sets.New[layout.TextLine]()
	for i, e := range shown {
		p.heading(e.Label, !isWarning, e.Heading())
		if i >= proofs {
			e.Focus = ""
		}
		if i >= proofs || (p.OmitsSteps && e.Result != nil) {
			p.Lines(2, e.Brief())
		} else {
			p.Lines(2, e.Proof(maxLines))
		}
		if others := e.Others(maxNames); others != "" {
			p.Lines(2, layout.NewText(layout.Wrong, others))
		}
		p.Lines(2, slices.DeleteFunc(e.Advice(), advised.Has))
		advised.Insert(e.Advice()...)
		p.Lines(2, e.Commands())
		if p.All && e.Key != "" {
			p.Lines(2, layout.NewText(layout.Faint, "key: "+layout.Line(e.Key)))
		}
		p.Line("")
	}
	if more := len(entries) - len(shown); more > 0 {
		p.Line(fmt.Sprintf("and %d more of %s (--all shows them)\n", more, layout.Line(entries[0].Rule)))
	}
}

// sectionSummary writes one line for each fact, and for each row that has a summary.
func (p *writer) sectionSummary(s *reports.Section) {
	p.Line(p.Paint(layout.SGRBold, s.Title))
	for _, fact := range s.Facts {
		p.Line("  " + layout.FactLine(fact))
	}
	for _, table := range s.Tables {
		rows := slices.DeleteFunc(slices.Clone(table.Rows), func(r reports.Row) bool { return r.Summary.Name == "" })
		title := p.Paint(layout.SGRBold, table.Title)
		if len(rows) < len(table.Rows) {
			title += fmt.Sprintf(" (%d of %d highlighted)", len(rows), len(table.Rows))
		}
		p.Line("  " + title)
		for _, row := range rows {
			p.Line("    " + layout.FactLine(row.Summary))
		}
	}
	p.Line("  These are only highlights. report.html and --all show the rest.\n")
}

// wholeSection writes a section in full, for --all. It writes each table row as a list of "column:
// value" lines.
func (p *writer) wholeSection(s *reports.Section) {
	p.Line(p.Paint(layout.SGRBold, s.Title))
	p.facts(2, s.Facts...)
	for _, table := range s.Tables {
		p.Line("\n  " + p.Paint(layout.SGRBold, table.Title))
		p.Lines(2, layout.NewText(layout.Plain, table.Description))
		for _, row := range table.Rows {
			for i, cell := range row.Cells {
				if i == 0 {
					p.Line("    " + p.Paint(layout.SGRBold, strings.Join(cell, ", ")))
				} else {
					p.facts(6, reports.Fact{Name: table.Columns[i], Lines: cell})
				}
			}
			p.facts(6, row.Details...)
		}
	}
	p.Line("")
}

func (p *writer) facts(indent int, facts ...reports.Fact) {
	for _, fact := range facts {
		if len(fact.Lines) == 1 {
			p.Lines(indent, layout.NewText(layout.Plain, fact.Name+": "+fact.Lines[0]))
			continue
		}
		p.Lines(indent, layout.NewText(layout.Plain, fact.Name+":"))
		for _, line := range fact.Lines {
			p.Lines(indent, layout.NewText(layout.Plain, "- "+line))
		}
	}
}

func (p *writer) gap(g layout.GapGroup, isStrict bool) {
	if g.Accepted != "" && !p.All {
		return
	}
	limit := maxNames
	if p.All {
		limit = len(g.Items)
	}
	p.heading("NOT CHECKED", isStrict && g.Accepted == "", g.Heading(limit))
	p.Lines(2, layout.NewText(layout.Wrong, g.Reason))
	if g.Fix != "" {
		p.Lines(2, layout.NewText(layout.Plain, "fix: "+g.Fix))
	}
	if g.Accepted != "" {
		p.Lines(2, layout.NewText(layout.Plain, "accepted: "+g.Accepted))
	}
	p.Line("")
}

// notes writes one line for the notes of a rule, or with All a line for each.
func (p *writer) notes(entries []layout.Entry) {
	const maxLength = 200
	line := func(e layout.Entry, text string) {
		p.Line(p.Paint(layout.SGRFaint, e.Label) + " " + layout.Line(e.Rule) + " " + text)
	}
	if !p.All {
		text := layout.Cut(entries[0].OneLine(), maxLength)
		if others := entries[0].Others(maxNames); others != "" {
			text += "; " + layout.Cut(others, maxLength)
		}
		if more := len(entries) - 1; more > 0 {
			text += fmt.Sprintf(" (and %d more: --all)", more)
		}
		line(entries[0], text)
		return
	}
	for _, e := range entries {
		line(e, e.OneLine())
		if e.Accepted != "" {
			p.Lines(2, layout.NewText(layout.Faint, layout.Line(e.Accepted)))
		}
	}
}

// cases lists the selected cases, each with what the policies have decided.
func (p *writer) cases(cases []reports.Case) {
	colors := map[reports.Outcome]string{
		reports.Pass: layout.SGRGreen, reports.Fail: layout.SGRRed, reports.Error: layout.SGRRed,
	}
	for _, c := range cases {
		if c.Cause != reports.CauseDeselected {
			outcome := p.Paint(cmp.Or(colors[c.Outcome], layout.SGRYellow),
				fmt.Sprintf("%-7s", layout.Line(string(c.Outcome))))
			p.Line(outcome + " " + layout.Line(c.ID) + "  " + p.Paint(layout.SGRFaint, layout.Rulings(c.Decided)))
		}
	}
	if len(cases) > 0 {
		p.Line("")
	}
}

// checked lists the checked items, except cases and behaviors, which are shown separately.
func (p *writer) checked(items []reports.Item) {
	items = slices.DeleteFunc(slices.Clone(items), layout.HasSection)
	for _, item := range items {
		text := layout.Line(item.String())
		if item.Requests > 0 {
			text += "  " + p.Paint(layout.SGRFaint, reports.Count(item.Requests, "request"))
		}
		p.Line(p.Paint(layout.SGRGreen, "checked") + " " + text)
	}
	if len(items) > 0 {
		p.Line("")
	}
}

// levels writes how many of the applicable behaviors passed, by kind and level.
func (p *writer) levels(all []reports.LevelCounts) {
	for _, kind := range []model.Kind{model.Documented, model.Observed} {
		var parts []string
		for _, c := range all {
			if c.Kind == kind && c.All() > 0 {
				parts = append(parts, fmt.Sprintf("%s %d of %d", c.Level, c.Passed, c.Applicable()))
			}
		}
		if len(parts) > 0 {
			p.Line(fmt.Sprintf("%-10s behaviors that passed: %s", kind, strings.Join(parts, ", ")))
		}
	}
	p.Line("")
}

func (p *writer) mechanisms(lines []layout.MechanismLine) {
	colors := map[string]string{"good": layout.SGRGreen, "bad": layout.SGRRed}
	for _, line := range lines {
		p.Line(fmt.Sprintf("%-*s  %s", len(model.ValidatingWebhooks), line.Name, p.Paint(colors[line.Mark], line.Text)))
	}
	if len(lines) > 0 {
		p.Line("")
	}
}

func (p *writer) verdict(r reports.Report) {
	for _, line := range layout.Effort(r) {
		p.Lines(0, layout.NewText(layout.Plain, line))
	}
	if p.Out != "" {
		p.Line("reports: " + layout.Line(p.Out))
	}
	color := layout.SGRGreen
	if r.ExitStatus != 0 {
		color = layout.SGRRed
	} else if r.Verdict == reports.VerdictPartial {
		color = layout.SGRYellow
	}
	p.Line(p.Paint(layout.SGRBold+";"+color, layout.Line(r.Summary)))
}

// Escape returns a text that is safe to print, whatever bytes it had. Control characters except
// newline and tab become visible symbols, and CI systems find no commands in it.
func Escape(text string) string { return layout.Clean(text) }

// Describe returns a description of a case that did not pass: its position in the fixture, its
// failures and its steps.
func Describe(c reports.Case) string {
	e := layout.Entry{Finding: c.Finding(), Result: &c, Behaviors: c.Behaviors}
	return append(layout.NewText(layout.Bad, layout.Line(c.ID)), e.Text()...).String()
}
