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
	// maxCauses is the maximum length of a list with one line for each cause.
	maxCauses = 30
	// maxUnlisted is the number of failures and warnings that need no such list.
	maxUnlisted = 3
	// maxProofs is the maximum number of failures per rule that are shown with their evidence.
	maxProofs = 10
	// maxWarnings is the maximum number of warnings shown per rule. Only the first is shown with
	// its evidence, unless the others have an excerpt.
	maxWarnings = 5
	// maxNames is the maximum number of items that are listed by name for a gap, and maxOthers is
	// that of the fields or the items of a cause.
	maxNames, maxOthers = 5, 10
	// The maximum number of lines shown for one piece of evidence.
	linesOfFailure, linesOfWarning, linesOfExcerpt = 45, 12, 16
)

// Write writes a report as text for a terminal: the findings, the sections, the gaps, and in the
// last line the verdict. What has passed is only counted, unless All is set.
func Write(w io.Writer, r reports.Report, o reports.TextOptions) error {
	p := &writer{layout.NewPrinter(w, o)}
	if r.TerminalCommand != nil {
		r.Command = r.TerminalCommand
	}
	for _, e := range r.Explanations {
		e.Text = cmp.Or(e.TerminalText, e.Text)
		p.Lines(0, layout.EvidenceText(e, layout.AllLines))
	}
	var problems, notes []layout.Entry
	entries := layout.Entries(r)
	if !p.All {
		entries = layout.ByCause(entries)
	}
	for _, group := range layout.ByRule(entries) {
		switch label := group[0].Label; {
		case label == layout.Accepted && !p.All:
		case label == layout.Note || label == layout.Accepted:
			notes = append(notes, group...)
		default:
			p.findings(group)
			problems = append(problems, group...)
		}
	}
	if r.Conformance != nil {
		p.areas(r.Conformance)
	}
	if p.All {
		p.cases(r.Cases)
		p.coverage(r.Coverage)
		p.checked(r.Evaluated())
	}
	if s := layout.Section(r, layout.WideLimits()); s != nil && p.All {
		p.wholeSection(s)
	} else if s != nil && s.Prominent {
		p.sectionSummary(s)
	}
	following, gaps := p.groupGaps(r, problems)
	p.gaps(following, gaps, r.Strict)
	p.kinds(r.Kinds)
	p.mechanisms(layout.MechanismLines(r))
	p.notes(r, notes)
	p.effort(r)
	if merged := layout.AboutMerged(layout.ByCause(problems)); p.All && merged != "" {
		p.Line(merged)
	}
	if r.Conformance == nil {
		p.recap(layout.ByCause(problems), following, gaps)
	} else {
		p.causes(layout.ByCause(problems), layout.Interruptions(r))
	}
	p.verdict(r)
	return p.Flush()
}

// writer writes the parts of a report.
type writer struct{ *layout.Printer }

// causes writes the summary of a conformance run: a table with the causes of its failures, and a
// line for each reason of its errors.
func (p *writer) causes(problems []layout.Entry, interruptions string) {
	rows := map[string][]layout.CauseRow{}
	for _, row := range layout.CauseRows(problems) {
		rows[row.Label] = append(rows[row.Label], row)
	}
	if len(rows) > 0 {
		p.Line("")
	}
	shown := func(label string) []layout.CauseRow { return rows[label][:min(len(rows[label]), maxCauses)] }
	p.causeTable(shown(layout.Failure))
	for _, row := range shown(layout.Error) {
		p.Lines(0, layout.NewText(layout.Plain, reports.Count(row.Cases, reports.Error)+": "+row.What))
	}
	if more := max(len(rows[layout.Failure])-maxCauses, 0) + max(len(rows[layout.Error])-maxCauses, 0); more > 0 {
		p.Line("and " + reports.Count(more, "smaller cause") + " above")
	}
	if interruptions != "" {
		p.Line(interruptions)
	}
}

// recap repeats the failures, the warnings and the open gaps with one line for each, if there are more
// than maxUnlisted failures and warnings. The gaps are those of groupGaps.
func (p *writer) recap(problems []layout.Entry, following, gaps []layout.GapGroup) {
	if len(problems) <= maxUnlisted {
		return
	}
	labeled := func(e layout.Entry) string { return strings.ToLower(e.Label) + " " + e.Summary() }
	var ofGaps []string
	for _, g := range following {
		ofGaps = append(ofGaps, "gap "+g.Counts()+", "+becauseOfFindings+": fix those first")
	}
	for _, g := range gaps {
		if g.Accepted == "" {
			ofGaps = append(ofGaps, "gap "+g.Summary())
		}
	}
	p.Line(p.Paint(layout.SGRBold, "In short:"))
	p.list(layout.DistinctLines(problems, labeled))
	p.list(ofGaps)
}

// list writes up to maxCauses lines, and counts the others.
func (p *writer) list(lines []string) {
	for _, line := range lines[:min(len(lines), maxCauses)] {
		p.Line("  " + line)
	}
	if more := len(lines) - maxCauses; more > 0 {
		p.Line(fmt.Sprintf("  and %d more", more))
	}
}

func (p *writer) heading(label string, fails bool, text string) {
	color := layout.SGRYellow
	if fails {
		color = layout.SGRRed
	}
	p.Line(p.Paint(layout.SGRBold+";"+color, label) + " " + p.Paint(layout.SGRBold, text))
}

// findings writes the failures or the warnings of one rule. If several of them have the same effect
// or fix, it prints that text only once, except after an excerpt.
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
		switch {
		case len(e.Excerpt) > 0 && !p.All:
			e.Effect = ""
			advised.Clear() // the fix is short, and belongs to what was seen
			p.Lines(2, e.Essentials(linesOfExcerpt))
		case p.OmitsSteps && e.Result != nil && e.Label == layout.Failure:
			brief := e
			brief.Message = e.Result.Symptom()
			p.Lines(2, brief.Brief())
		case i >= proofs:
			e.Focus = ""
			p.Lines(2, e.Brief())
		case p.OmitsSteps && e.Result != nil:
			p.Lines(2, e.Brief())
		default:
			p.Lines(2, e.Proof(maxLines))
		}
		p.others(e)
		p.Lines(2, slices.DeleteFunc(e.Advice(), advised.Has))
		advised.Insert(e.Advice()...)
		p.Lines(2, e.OtherAdvice())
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

// others writes the findings that were merged into an entry.
func (p *writer) others(e layout.Entry) {
	limit := maxOthers
	if e.IsGroupedByTable() { // each of them may show another bug
		limit = len(e.SameCause)
	}
	heading, lines := e.OtherLines(limit)
	if heading != "" {
		p.Lines(2, layout.NewText(layout.Wrong, heading))
	}
	for _, line := range lines {
		p.Lines(4, layout.NewText(layout.Faint, line))
	}
}

// sectionSummary writes one line for each fact, and for each row that has a summary.
func (p *writer) sectionSummary(s *reports.Section) {
	p.Line(p.Paint(layout.SGRBold, s.Title))
	for _, fact := range s.Facts {
		if !fact.Minor {
			p.Line("  " + layout.FactLine(fact))
		}
	}
	for _, table := range s.Tables {
		rows := slices.DeleteFunc(slices.Clone(table.Rows), func(r reports.Row) bool { return r.Summary.Name == "" })
		title := p.Paint(layout.SGRBold, table.Title)
		if len(rows) < len(table.Rows) {
			title += fmt.Sprintf(" (%d of %d shown)", len(rows), len(table.Rows))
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

// groupGaps returns the gaps of a report. Those that only follow from the problems share one group,
// unless the baseline hides a finding, which may be their cause.
func (p *writer) groupGaps(r reports.Report, problems []layout.Entry) (following, others []layout.GapGroup) {
	isAccepted := func(f reports.Finding) bool { return f.Accepted != "" }
	mayJoin := !p.All && len(problems) > 0 && !slices.ContainsFunc(r.Findings, isAccepted)
	var own, joined []reports.Gap
	for _, gap := range r.Gaps {
		if mayJoin && gap.FromFinding && gap.Accepted == "" {
			joined = append(joined, reports.Gap{Items: gap.Items})
		} else {
			own = append(own, gap)
		}
	}
	return layout.GapGroups(joined), layout.GapGroups(own)
}

// gaps writes the results of groupGaps.
func (p *writer) gaps(following, others []layout.GapGroup, isStrict bool) {
	for _, g := range following {
		p.heading(notChecked, isStrict, g.Counts()+", "+becauseOfFindings)
		p.Line("")
	}
	for _, g := range others {
		p.gap(g, isStrict)
	}
}

const (
	notChecked        = "NOT CHECKED"
	becauseOfFindings = "because of the findings above"
)

func (p *writer) gap(g layout.GapGroup, isStrict bool) {
	if g.Accepted != "" && !p.All {
		return
	}
	limit := maxNames
	if p.All {
		limit = layout.AllNames
	}
	p.heading(notChecked, isStrict && g.Accepted == "", g.Heading(limit))
	p.Lines(2, layout.NewText(layout.Wrong, g.Reason))
	for _, detail := range g.Details {
		p.Lines(4, layout.NewText(layout.Faint, layout.Message(detail)))
	}
	if g.Fix != "" {
		p.Lines(2, layout.NewText(layout.Plain, "fix: "+g.Fix))
	}
	if g.Accepted != "" {
		p.Lines(2, layout.NewText(layout.Plain, "accepted: "+g.Accepted))
	}
	p.Line("")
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
		count := p.Paint(layout.SGRFaint, layout.RequestCount(item))
		p.Line(p.Paint(layout.SGRGreen, "checked") + " " + layout.Line(item.String()) + "  " + count)
	}
	if len(items) > 0 {
		p.Line("")
	}
}

func (p *writer) mechanisms(lines []layout.MechanismLine) {
	if len(lines) > 1 {
		p.Line(p.Paint(layout.SGRBold, layout.MechanismsHeading))
	}
	colors := map[string]string{"good": layout.SGRGreen, "bad": layout.SGRRed}
	for _, line := range lines {
		p.Line(fmt.Sprintf("%-*s  %s", len(model.ValidatingWebhooks), line.Name, p.Paint(colors[line.Mark], line.Text)))
	}
}

// effort writes the numbers of the run, and where its reports are.
func (p *writer) effort(r reports.Report) {
	lines := layout.Effort(r)
	last := lines[len(lines)-1]
	for _, line := range lines[:len(lines)-1] {
		p.Lines(0, layout.NewText(layout.Plain, line))
	}
	if p.Out != "" {
		last += "; reports: " + layout.Line(p.Out)
	}
	p.Line(last)
}

func (p *writer) verdict(r reports.Report) {
	color := layout.SGRGreen
	if r.Verdict == reports.VerdictPartial {
		color = layout.SGRYellow
		p.Lines(0, layout.NewText(layout.Plain, layout.AboutGaps(r)))
	} else if r.ExitStatus != 0 {
		color = layout.SGRRed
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
