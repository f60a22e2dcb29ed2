package diff

import (
	"bytes"
	"cmp"
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
)

// heldOf returns how many of the applicable behaviors held, and how many failed.
func heldOf(c reports.BehaviorCounts) string {
	text := fmt.Sprintf("%d/%d", c.Held, c.Applicable())
	if c.Failed > 0 {
		text += fmt.Sprintf(", %d failed", c.Failed)
	}
	return text
}

// WriteMatrix writes a matrix as text for a terminal: the areas, then the behaviors on which the
// reports differ.
func WriteMatrix(w io.Writer, m Matrix, o reports.TextOptions) error {
	p := layout.NewPrinter(w, o)
	rows := [][]string{m.row("area", func(c MatrixColumn) string { return c.Title })}
	for _, a := range m.Areas {
		row := []string{layout.Line(a.ID)}
		for _, c := range a.Counts {
			row = append(row, heldOf(c.BehaviorCounts))
		}
		rows = append(rows, row)
	}
	rows = append(rows,
		m.row("total", func(c MatrixColumn) string { return heldOf(c.Report.Ledger.Total.BehaviorCounts) }),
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
	case reports.Held:
		return layout.Added
	case reports.Failed:
		return layout.Removed
	default:
		return layout.Faint
	}
}

// cellText returns the verdict and its explanation.
func cellText(c MatrixCell) string {
	text := cmp.Or(string(c.Verdict), "not in its ledger")
	if c.Note != "" {
		text += ": " + c.Note
	}
	return text
}

// cellMark returns the verdict as a symbol and a word, so that readers need not distinguish colors.
func cellMark(v reports.BehaviorVerdict) string {
	switch v {
	case reports.Held:
		return "✓ held"
	case reports.Failed:
		return "✗ failed"
	case reports.Unproven:
		return "? unproven"
	case reports.NotApplicable:
		return "– n.a."
	default:
		return "not in ledger"
	}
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

// WriteMatrixMarkdown writes a matrix as Markdown: the areas, then the behaviors on which the
// reports differ.
func WriteMatrixMarkdown(w io.Writer, m Matrix) error {
	var b strings.Builder
	row := func(cells []string) { b.WriteString("| " + strings.Join(cells, " | ") + " |\n") }
	head := func(first string) {
		row(m.row(first, func(c MatrixColumn) string { return markdownText(c.Title) }))
		b.WriteString("|---" + strings.Repeat("|---", len(m.Columns)) + "|\n")
	}
	b.WriteString("## Admission conformance\n\n")
	head("area")
	row(m.row("**verdict**", func(c MatrixColumn) string { return "**" + markdownText(verdictOf(c.Report)) + "**" }))
	row(m.row("cases executed", func(c MatrixColumn) string {
		return fmt.Sprint(c.Report.Ledger.Total.CaseCounts.Executed())
	}))
	row(m.row("with wording notes", func(c MatrixColumn) string { return fmt.Sprint(withOtherWording(c.Report)) }))
	for _, a := range m.Areas {
		cells := []string{markdownText(cmp.Or(a.Title, a.ID))}
		for _, c := range a.Counts {
			cells = append(cells, heldOf(c.BehaviorCounts))
		}
		row(cells)
	}
	row(m.row("**total**", func(c MatrixColumn) string { return "**" + heldOf(c.Report.Ledger.Total.BehaviorCounts) + "**" }))
	b.WriteString("\nThe cells of an area show how many of its applicable behaviors held.\n\n")
	differences := m.Differences()
	if len(differences) == 0 {
		b.WriteString("The reports agree on all behaviors.\n")
	} else {
		fmt.Fprintf(&b, "### The reports differ on %s\n\n", reports.Count(len(differences), "behavior"))
		head("behavior")
	}
	for i, d := range differences {
		if b.Len() > markdownLimit {
			fmt.Fprintf(&b, "\nand %d more\n", len(differences)-i)
			break
		}
		cells := []string{markdownCode(d.ID) + "<br>" + markdownText(d.Statement)}
		for _, c := range d.Cells {
			cell := cellMark(c.Verdict)
			if c.Note != "" && c.Verdict != reports.Held && c.Verdict != reports.NotApplicable {
				cell += ": " + markdownText(layout.Cut(c.Note, markdownLineLimit))
			}
			cells = append(cells, cell)
		}
		row(cells)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

//go:embed matrix.tmpl
var matrixPage string

// WriteMatrixHTML writes a matrix as one HTML page that needs neither network nor scripts: the
// areas, the behaviors on which the reports differ, and all behaviors, folded by area.
func WriteMatrixHTML(w io.Writer, m Matrix) error {
	page, err := template.New("matrix").Funcs(template.FuncMap{
		"held": heldOf, "mark": cellMark, "clean": layout.Line, "verdict": verdictOf,
		"withOtherWording": withOtherWording,
		"class":            func(v reports.BehaviorVerdict) string { return cmp.Or(string(v), "absent") },
		"bad":              func(v reports.Verdict) bool { return v.ExitStatus() != 0 },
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
