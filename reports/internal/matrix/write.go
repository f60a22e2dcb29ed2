package matrix

import (
	"bytes"
	"cmp"
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
)

// passedOf returns how many of the applicable behaviors passed, and how many failed.
func passedOf(c reports.BehaviorCounts) string {
	text := fmt.Sprintf("%d/%d", c.Passed, c.Applicable())
	if c.Failed > 0 {
		text += fmt.Sprintf(", %d failed", c.Failed)
	}
	return text
}

// WriteText writes a matrix as text for a terminal: the areas, then the behaviors on which the
// reports differ.
func WriteText(w io.Writer, m Matrix, o reports.TextOptions) error {
	p := layout.NewPrinter(w, o)
	rows := [][]string{m.row("area", func(c MatrixColumn) string { return c.Title })}
	for _, a := range m.Areas {
		row := []string{layout.Line(a.ID)}
		for _, c := range a.Counts {
			row = append(row, passedOf(c.BehaviorCounts))
		}
		rows = append(rows, row)
	}
	rows = append(rows,
		m.row("total", func(c MatrixColumn) string { return passedOf(c.Report.Conformance.Total.BehaviorCounts) }),
		m.row("verdict", func(c MatrixColumn) string { return verdictOf(c.Report) }))
	grid(p, rows)
	differences := m.Differences()
	var t layout.Text
	t.Add(layout.Plain, 0, "")
	if len(differences) == 0 {
		t.Add(layout.Plain, 0, "the reports agree on all behaviors")
	} else {
		t.Add(layout.Plain, 0, "the reports differ on %s:", reports.Count(len(differences), "behavior"))
	}
	for _, b := range differences {
		t.Add(layout.Plain, 2, "%s", layout.Line(b.ID))
		for i, cell := range b.Cells {
			t.Add(cellStyle(cell.Verdict), 4, "%s: %s", m.Columns[i].Title, cellText(cell))
		}
	}
	p.Lines(0, t)
	return p.Flush()
}

func (m Matrix) row(head string, cell func(MatrixColumn) string) []string {
	row := []string{head}
	for _, c := range m.Columns {
		row = append(row, cell(c))
	}
	return row
}

// grid writes a table.
func grid(p *layout.Printer, rows [][]string) {
	widths := make([]int, len(rows[0]))
	for _, row := range rows {
		for i, cell := range row {
			widths[i] = max(widths[i], len([]rune(cell)))
		}
	}
	for _, row := range rows {
		var b strings.Builder
		for i, cell := range row {
			b.WriteString(cell + strings.Repeat(" ", widths[i]-len([]rune(cell))+2))
		}
		p.Line(b.String())
	}
}

func cellStyle(v reports.BehaviorVerdict) layout.Style {
	switch v {
	case reports.Passed:
		return layout.Added
	case reports.Failed:
		return layout.Removed
	default:
		return layout.Faint
	}
}

// cellText returns the verdict and its explanation.
func cellText(c MatrixCell) string {
	text := cmp.Or(string(c.Verdict), "not listed")
	if c.Note != "" {
		text += ": " + c.Note
	}
	return text
}

// cellMark returns the verdict as a symbol and a word, so that readers need not distinguish colors.
func cellMark(v reports.BehaviorVerdict) string {
	switch v {
	case reports.Passed:
		return "✓ passed"
	case reports.Failed:
		return "✗ failed"
	case reports.HasKnownFault:
		return "! known fault"
	case reports.IsOptional:
		return "! optional"
	case reports.NotChecked:
		return "? not checked"
	case reports.NotApplicable:
		return "– n.a."
	default:
		return "not listed"
	}
}

// faultMark returns the state of a fault as a symbol and a word.
func faultMark(s reports.FaultState) string {
	switch s {
	case reports.FaultSeen:
		return "✗ seen"
	case reports.FaultByVersion:
		return "? by version"
	}
	return ""
}

// fixOf says in which releases a fault is fixed.
func fixOf(f format.Fault) string {
	if len(f.Fixed) == 0 {
		return "not fixed yet"
	}
	return "fixed in " + strings.Join(f.Fixed, ", ")
}

// withOtherWording counts the cases in which the server's wording differs.
func withOtherWording(r reports.Report) (n int) {
	for _, c := range r.Cases {
		if len(c.Wording) > 0 {
			n++
		}
	}
	return n
}

// WriteMarkdown writes a matrix as Markdown: the known faults, the behaviors that begin and end, the
// other differences, and the areas.
func WriteMarkdown(w io.Writer, m Matrix) error {
	page := &markdownMatrix{Matrix: m}
	page.text.WriteString("## Admission conformance\n\n")
	page.head("server")
	page.line(m.row("**verdict**", func(c MatrixColumn) string { return "**" + markdownText(verdictOf(c.Report)) + "**" }))
	page.line(m.row("cases executed", func(c MatrixColumn) string {
		return fmt.Sprint(c.Report.Conformance.Total.CaseCounts.Executed())
	}))
	page.line(m.row("with wording notes", func(c MatrixColumn) string { return fmt.Sprint(withOtherWording(c.Report)) }))
	page.faults()
	page.changes()
	page.differences()
	page.areas()
	_, err := io.WriteString(w, page.text.String())
	return err
}

// markdownMatrix writes the parts of a matrix.
type markdownMatrix struct {
	Matrix
	text strings.Builder
}

func (p *markdownMatrix) line(cells []string) {
	p.text.WriteString("| " + strings.Join(cells, " | ") + " |\n")
}

func (p *markdownMatrix) head(first string) {
	p.line(p.row(first, func(c MatrixColumn) string { return markdownText(c.Title) }))
	p.text.WriteString("|---" + strings.Repeat("|---", len(p.Columns)) + "|\n")
}

func (p *markdownMatrix) faults() {
	faults := p.Faults()
	if len(faults) == 0 {
		return
	}
	p.text.WriteString("\n### Known faults\n\nA fault is *seen* if a case has shown it. " +
		"*By version* means that the release has it, but that no case has tried it.\n\n")
	p.head("fault")
	for _, f := range faults {
		cells := []string{fmt.Sprintf("%s<br>%s, %s: %s", markdownText(f.Symptom), markdownCode(f.ID),
			markdownText(fixOf(f.Fault)), markdownText(f.Issue))}
		for _, state := range f.States {
			cells = append(cells, faultMark(state))
		}
		p.line(cells)
	}
}

// changes lists for each server the behaviors that apply to it but not to the one before, and the reverse.
func (p *markdownMatrix) changes() {
	heading := "\n### Changes\n"
	for i := 1; i < len(p.Columns); i++ {
		var list string
		for _, b := range p.Differences() {
			before, after := b.Cells[i-1].Verdict == reports.NotApplicable, b.Cells[i].Verdict == reports.NotApplicable
			if before && !after {
				list += fmt.Sprintf("- %s (%s)\n", markdownText(b.Statement), markdownCode(b.ID))
			} else if after && !before {
				list += fmt.Sprintf("- No longer true: %s (%s)\n", markdownText(b.Statement), markdownCode(b.ID))
			}
		}
		if n := strings.Count(list, "\n"); n > 0 {
			fmt.Fprintf(&p.text, "%s\n<details%s><summary>%s: %s</summary>\n\n%s\n</details>\n", heading, openIfShort(n),
				markdownText(p.Columns[i].Title), reports.Count(n, "change"), list)
			heading = ""
		}
	}
}

func openIfShort(lines int) string {
	const maxLines = 20
	if lines > maxLines {
		return ""
	}
	return " open"
}

// differences lists the behaviors whose verdicts differ between the servers to which they apply, except for
// those that known faults explain.
func (p *markdownMatrix) differences() {
	differences := slices.DeleteFunc(p.Differences(), func(b MatrixBehavior) bool {
		return !slices.ContainsFunc(b.Cells, func(c MatrixCell) bool {
			return c.Verdict != reports.Passed && c.Verdict != reports.NotApplicable &&
				c.Verdict != reports.HasKnownFault
		})
	})
	if len(differences) == 0 {
		return
	}
	fmt.Fprintf(&p.text, "\n### The reports differ on %s\n\n", reports.Count(len(differences), "behavior"))
	p.head("behavior")
	for i, d := range differences {
		if p.text.Len() > markdownLimit {
			fmt.Fprintf(&p.text, "\nand %d more\n", len(differences)-i)
			break
		}
		cells := []string{markdownCode(d.ID) + "<br>" + markdownText(d.Statement)}
		for _, c := range d.Cells {
			cell := cellMark(c.Verdict)
			if c.Note != "" && (c.Verdict == reports.Failed || c.Verdict == reports.NotChecked) {
				cell += ": " + markdownText(layout.Cut(c.Note, markdownLineLimit))
			}
			cells = append(cells, cell)
		}
		p.line(cells)
	}
}

func (p *markdownMatrix) areas() {
	p.text.WriteString("\n### Areas\n\nThe cells show how many of the applicable behaviors passed.\n\n")
	p.head("area")
	for _, a := range p.Areas {
		cells := []string{markdownText(cmp.Or(a.Title, a.ID))}
		for _, c := range a.Counts {
			cells = append(cells, passedOf(c.BehaviorCounts))
		}
		p.line(cells)
	}
	p.line(p.row("**total**", func(c MatrixColumn) string {
		return "**" + passedOf(c.Report.Conformance.Total.BehaviorCounts) + "**"
	}))
}

//go:embed matrix.tmpl
var matrixPage string

// WriteHTML writes a matrix as one HTML page that needs neither network nor scripts: the
// areas, the behaviors on which the reports differ, and all behaviors, folded by area.
func WriteHTML(w io.Writer, m Matrix) error {
	page, err := template.New("matrix").Funcs(template.FuncMap{
		"passed": passedOf, "mark": cellMark, "clean": layout.Line, "verdict": verdictOf,
		"withOtherWording": withOtherWording, "faultMark": faultMark, "fix": fixOf,
		"class": func(v reports.BehaviorVerdict) string { return cmp.Or(string(v), "absent") },
		"bad":   func(v reports.Verdict) bool { return v.ExitStatus() != 0 },
	}).Parse(matrixPage)
	if err != nil {
		return fmt.Errorf("writing HTML: %w", err)
	}
	var out bytes.Buffer
	if err := page.Execute(&out, m); err != nil {
		return fmt.Errorf("writing HTML: %w", err)
	}
	_, err = w.Write(out.Bytes())
	return err
}

// verdictOf returns the verdict of a report as people read it.
func verdictOf(r reports.Report) string { return layout.Line(string(r.Verdict)) }

// markdownText returns the text on one line, escaped so that Markdown shows it literally.
func markdownText(s string) string { return markdownEscapes.Replace(layout.Line(s)) }

var markdownEscapes = strings.NewReplacer(
	`\`, `\\`, "`", "\\`", "*", `\*`, "_", `\_`, "[", `\[`, "]", `\]`, "<", "&lt;", ">", "&gt;", "&", "&amp;", "|",
	`\|`, "#", `\#`, "~", `\~`, "@", "&#64;",
)

// markdownCode returns the text as a Markdown code span that also works in a table.
func markdownCode(s string) string {
	return "`" + strings.NewReplacer("`", "'", "|", `\|`).Replace(layout.Line(s)) + "`"
}

const (
	// markdownLimit is the number of bytes of Markdown after which the remaining behaviors are only
	// counted: a comment on a GitHub pull request can have 65,536 characters.
	markdownLimit = 50_000
	// markdownLineLimit is the maximum number of bytes of a statement or message in Markdown.
	markdownLineLimit = 160
)
