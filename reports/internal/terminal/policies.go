package terminal

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
)

// policyTests writes the report of a run of policy tests: the cases by table, each with the policy
// decisions, followed by the expression coverage.
func (p *writer) policyTests(r reports.Report) {
	table, width := "", 0
	for i, result := range r.Results {
		if result.Cause == reports.CauseDeselected || result.IsFinding() {
			continue
		}
		if path.Dir(result.ID) != table {
			table, width = path.Dir(result.ID), nameWidth(r.Results[i:], path.Dir(result.ID))
			heading := table
			if strings.TrimSuffix(result.File, path.Ext(result.File)) == table {
				heading = result.File
			}
			p.Line(p.Paint(layout.SGRBold, layout.Line(heading)))
		}
		p.policyCase(result, width)
	}
	p.Line("")
	p.notRun(r)
	if !r.Selection.Partial() { // a selection of cases does not evaluate all expressions
		p.expressions(*r.PolicyTests)
	}
	p.warnings(r)
	p.policyNotes(r)
}

// warnings writes the warnings about policies, each with the row that shows it. It gives the same advice once.
func (p *writer) warnings(r reports.Report) {
	var given []string
	for _, result := range r.Results {
		if !result.IsFinding() || result.Outcome != reports.Warn {
			continue
		}
		f := result.Failures[0]
		rule, _, _ := strings.Cut(f.Key, " ")
		p.Line(p.Paint(layout.SGRBold+";"+layout.SGRYellow, "WARN") + " " +
			p.Paint(layout.SGRBold, layout.Line(layout.Position(result.File, result.Line)+": "+rule)))
		p.Lines(2, layout.NewText(layout.Wrong, layout.Line(f.Message)))
		if !slices.Contains(given, f.Advice) {
			p.advice(f.Advice)
			given = append(given, f.Advice)
		}
		if f.Object != "" {
			p.Lines(2, layout.NewText(layout.Plain, "a case for "+layout.Line(f.Table)+":"))
			p.Lines(0, layout.Row(f))
		}
		p.Line("")
	}
}

func (p *writer) policyNotes(r reports.Report) {
	for _, note := range r.PolicyTests.Notes {
		p.Lines(0, layout.NewText(layout.Plain, "- "+layout.Line(note)))
	}
}

// comparison writes the report of a comparison: the differences, and the coverage of both sides.
func (p *writer) comparison(r reports.Report) {
	for _, result := range r.Results {
		if !result.IsFinding() {
			continue
		}
		f := result.Failures[0]
		p.Line(p.Paint(layout.SGRBold+";"+layout.SGRRed, "DIFFERENT") + " " +
			p.Paint(layout.SGRBold, layout.Line(layout.Position(result.File, result.Line))))
		p.Lines(2, layout.NewText(layout.Wrong, layout.Line(f.Message)))
		p.Lines(2, layout.NewText(layout.Plain, "old: "+layout.Cut(layout.Line(f.Expected), 500)))
		p.Lines(2, layout.NewText(layout.Plain, "new: "+layout.Cut(layout.Line(f.Actual), 500)))
		p.Lines(0, layout.Row(f))
		p.Line("")
	}
	p.expressions(*r.PolicyTests)
	p.policyNotes(r)
	p.Lines(0, layout.VerdictText(r))
}

// nameWidth returns the width of the column with the case names of a table.
func nameWidth(results []reports.Result, table string) int {
	const most = 40
	width := 0
	for _, r := range results {
		if path.Dir(r.ID) != table {
			break
		}
		width = max(width, utf8.RuneCountInString(caseName(r)))
	}
	return min(width, most)
}

func caseName(r reports.Result) string { return layout.Line(path.Base(r.ID)) }

func (p *writer) policyCase(r reports.Result, width int) {
	outcome := map[reports.Outcome]struct{ label, sgr string }{
		reports.Pass: {"pass", layout.SGRGreen}, reports.Fail: {"FAIL", layout.SGRBold + ";" + layout.SGRRed},
		reports.Error:  {"ERROR", layout.SGRBold + ";" + layout.SGRRed},
		reports.NotRun: {"-", layout.SGRYellow}, reports.KnownFail: {"KNOWN", layout.SGRYellow},
	}[r.Outcome]
	row := fmt.Sprintf("%-*s", width, caseName(r))
	if why := layout.Rulings(r.Decided); why != "" {
		row += "  " + p.Paint(layout.SGRFaint, why)
	}
	p.Line("  " + p.Paint(outcome.sgr, fmt.Sprintf("%-5s", outcome.label)) + " " + row)
	if r.Outcome != reports.Pass {
		return // the case was already described in detail
	}
	for _, step := range r.Transcript {
		var t layout.Text
		t.Add(layout.Faint, 0, "%s", step.Decision)
		p.Lines(8, t)
	}
}

// expressions writes the expression coverage of each policy, and the expressions that are not
// covered.
func (p *writer) expressions(t reports.PolicyTests) {
	if len(t.Policies) == 0 {
		if t.Unrecorded {
			p.Line("expression coverage is unknown: this server does not record its decisions")
		} else {
			p.Line("the manifests contain no expressions")
		}
		p.Line("")
		return
	}
	rows := [][]string{{"expression coverage", "outcomes", ""}}
	var missing []string
	for _, policy := range t.Policies {
		covered, all := policy.Covered()
		if all == 0 {
			continue // a definition without validation rules
		}
		rows = append(rows, []string{layout.Line(policy.Name), fmt.Sprintf("%d of %d", covered, all),
			fmt.Sprintf("%d%%", reports.CoveragePercent(covered, all))})
		for _, e := range policy.Expressions {
			if e.Missing() != "" && policy.Kind != reports.Definition {
				missing = append(missing, layout.Position(policy.File, e.Line)+": "+layout.Uncovered(policy, e))
			}
		}
	}
	if len(t.Policies) > 1 {
		covered, all := t.Covered()
		rows = append(rows, []string{"total", fmt.Sprintf("%d of %d", covered, all),
			fmt.Sprintf("%d%%", reports.CoveragePercent(covered, all))})
	}
	p.columns(rows)
	for _, m := range missing {
		p.Line(p.Paint(layout.SGRYellow, layout.Line(m)))
	}
	p.Line("")
	for _, policy := range t.Policies {
		if policy.Kind == reports.Definition && len(policy.Expressions) > 0 && t.Comparison == nil {
			p.validationRules(policy)
		}
	}
}

// validationRules lists the validation rules of a custom resource, with their results and costs.
// Rules that are not covered are yellow.
func (p *writer) validationRules(definition reports.PolicyCoverage) {
	const row = "%6s %9s %6s %6s %6s %7s  %s"
	p.Line(layout.Line(definition.File))
	p.Line(p.Paint(layout.SGRBold, fmt.Sprintf(row, "line", "evaluated", "true", "false", "errors", "cost", "rule")))
	for _, e := range definition.Expressions {
		isTrue, isFalse := fmt.Sprint(e.True), fmt.Sprint(e.False)
		if !e.Boolean { // a messageExpression
			isTrue, isFalse = "", ""
		}
		line := fmt.Sprintf(row, fmt.Sprint(e.Line), fmt.Sprint(e.True+e.False+e.Values+e.Errors), isTrue, isFalse,
			fmt.Sprint(e.Errors), e.CostShare(), layout.ShortPath(e.Path)+": "+layout.Cut(layout.Line(e.Expression), 80))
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
