package terminal

import (
	"fmt"
	"unicode/utf8"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
)

// coverage writes the expression coverage of each policy, and the validation rules of each CRD.
func (p *writer) coverage(policies []reports.PolicyCoverage) {
	rows := [][]string{{"expression coverage", "outcomes", ""}}
	add := func(name string, covered, all int) {
		rows = append(rows, []string{
			name, fmt.Sprintf("%d of %d", covered, all), fmt.Sprintf("%d%%", reports.CoveragePercent(covered, all)),
		})
	}
	for _, policy := range policies {
		if covered, all := policy.Covered(); all > 0 { // a CRD may have no validation rules
			add(layout.Line(policy.Name), covered, all)
		}
	}
	if len(rows) == 1 {
		return
	}
	if len(rows) > 2 {
		covered, all := reports.Covered(policies)
		add("total", covered, all)
	}
	p.columns(rows)
	p.Line("")
	for _, policy := range policies {
		if policy.Kind == reports.CRD && len(policy.Expressions) > 0 {
			p.validationRules(policy)
		}
	}
}

// validationRules lists the validation rules of a CRD, with their results and costs. Those that are
// not covered are yellow.
func (p *writer) validationRules(crd reports.PolicyCoverage) {
	const row = "%6s %9s %6s %6s %6s %7s  %s"
	p.Line(layout.Line(crd.File))
	p.Line(p.Paint(layout.SGRBold, fmt.Sprintf(row, "line", "evaluated", "true", "false", "errors", "cost", "rule")))
	for _, e := range crd.Expressions {
		isTrue, isFalse := fmt.Sprint(e.True), fmt.Sprint(e.False)
		if !e.Boolean { // a messageExpression
			isTrue, isFalse = "", ""
		}
		line := fmt.Sprintf(row, fmt.Sprint(e.Line), fmt.Sprint(e.True+e.False+e.Values+e.Errors), isTrue, isFalse,
			fmt.Sprint(e.Errors), e.CostShare(), reports.ShortPath(e.Path)+": "+layout.Cut(layout.Line(e.Expression), 80))
		if e.Missing() != "" {
			line = p.Paint(layout.SGRYellow, line)
		}
		p.Line(line)
	}
	p.Line("")
}

// columns writes a table. The first row is the heading. The first column is aligned left, the
// others right.
func (p *writer) columns(rows [][]string) {
	widths := make([]int, len(rows[0]))
	for _, row := range rows {
		for i, cell := range row {
			widths[i] = max(widths[i], utf8.RuneCountInString(cell))
		}
	}
	for i, row := range rows {
		text := fmt.Sprintf("%-*s", widths[0], row[0])
		for j, cell := range row[1:] {
			text += fmt.Sprintf("  %*s", widths[j+1], cell)
		}
		if i == 0 {
			text = p.Paint(layout.SGRBold, text)
		}
		p.Line(text)
	}
}
