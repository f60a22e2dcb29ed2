// Package terminal writes reports as text for a terminal.
package terminal

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
)

// detailLimit is the number of cases that are described in detail. Further cases are only named.
const detailLimit = 25

// Write writes the report as text for a terminal: the cases that failed or ended in an error,
// then the counts by area, then the verdict.
func Write(w io.Writer, r reports.Report, o reports.TextOptions) error {
	p := &writer{layout.NewPrinter(w, o)}
	if r.Kind == reports.KindPreflight {
		p.preflight(r)
		return p.Flush()
	}
	if r.Kind == reports.KindWebhook {
		p.webhookCheck(r)
		return p.Flush()
	}
	if r.Kind == reports.KindComparison {
		p.comparison(r)
		return p.Flush()
	}
	p.cases(r, reports.Fail, "FAIL")
	p.cases(r, reports.Error, "ERROR")
	p.knownFailures(r)
	p.wordingNotes(r)
	if r.Kind.HasPolicies() {
		p.policyTests(r)
		p.Lines(0, layout.VerdictText(r))
		return p.Flush()
	}
	p.table(r.Areas, r.Total, r.Selection.Partial())
	p.notRun(r)
	p.coverage(r)
	p.Lines(0, layout.VerdictText(r))
	return p.Flush()
}

// writer writes the parts of a report.
type writer struct{ *layout.Printer }

// cases describes the cases with the given outcome.
func (p *writer) cases(r reports.Report, o reports.Outcome, label string) {
	shown := 0
	statements := layout.Statements(r)
	for _, result := range r.Results {
		if result.Outcome != o {
			continue
		}
		shown++
		p.Line(p.Paint(layout.SGRBold+";"+layout.SGRRed, label) + " " + p.Paint(layout.SGRBold, layout.Line(result.ID)))
		if shown > detailLimit {
			p.Lines(2, layout.NewText(layout.Faint, layout.Position(layout.Line(result.File), result.Line)))
			continue
		}
		p.Lines(2, layout.Details(result, statements))
		p.Lines(2, layout.Steps(result))
		p.Lines(2, layout.RerunText(r, result))
		p.Line("")
	}
	if shown > detailLimit {
		p.Line("")
	}
}

// knownFailures lists the known failures.
func (p *writer) knownFailures(r reports.Report) {
	shown := false
	for _, result := range r.Results {
		if result.Outcome == reports.KnownFail && !result.IsFinding() {
			shown = true
			p.Line(p.Paint(layout.SGRYellow, "KNOWN") + " " + layout.Line(result.ID))
			p.Lines(2, layout.NewText(layout.Plain, layout.Line(result.Reason)))
			p.Lines(2, layout.NewText(layout.Faint, layout.Position(layout.Line(result.File), result.Line)))
		}
	}
	if shown {
		p.Line("")
	}
}

// wordingNotes shows the first cases in which the server's wording differs.
func (p *writer) wordingNotes(r reports.Report) {
	const limit = 5
	results := r.WithOtherWording()
	for _, result := range results[:min(limit, len(results))] {
		p.Line(p.Paint(layout.SGRYellow, "NOTE") + " " + layout.Line(result.ID))
		p.Lines(2, layout.WordingNotes(result))
	}
	if len(results) > limit {
		p.Line(fmt.Sprintf("and %d more, which report.html and report.json list", len(results)-limit))
	}
	if len(results) > 0 {
		p.Line("")
	}
}

// notRun counts the cases that were not run and the steps that were skipped, by reason. The most
// common one comes first.
func (p *writer) notRun(r reports.Report) {
	var cases, steps []string
	for _, result := range r.Results {
		if result.Outcome == reports.NotRun {
			cases = append(cases, layout.Line(result.NotRunReason()))
		}
		for _, left := range result.LeftOut {
			if _, reason, ok := strings.Cut(layout.Line(left), ": "); ok { // the text before it is the step
				left = reason
			}
			steps = append(steps, layout.Line(left))
		}
	}
	p.tally("not run: ", "case", cases)
	p.tally("left out: ", "step", steps)
	if len(cases)+len(steps) > 0 {
		p.Line("")
	}
}

// tally writes each reason once, with its number of occurrences.
func (p *writer) tally(label, noun string, reasons []string) {
	counts := map[string]int{}
	var distinct []string
	for _, reason := range reasons {
		if counts[reason]++; counts[reason] == 1 {
			distinct = append(distinct, reason)
		}
	}
	slices.SortStableFunc(distinct, func(a, b string) int { return cmp.Compare(counts[b], counts[a]) })
	for _, reason := range distinct {
		p.Lines(0, layout.NewText(layout.Plain, label+layout.Plural(counts[reason], noun, noun+"s")+": "+reason))
	}
}

// coverage writes how many of the applicable behaviors held, by kind and level.
func (p *writer) coverage(r reports.Report) {
	for _, kind := range []format.Kind{format.Documented, format.Observed} {
		var parts []string
		for _, c := range r.Coverage {
			if c.Kind == kind && c.All() > 0 {
				parts = append(parts, fmt.Sprintf("%s %d of %d", c.Level, c.Held, c.Applicable()))
			}
		}
		if len(parts) > 0 {
			p.Line(fmt.Sprintf("%-10s behaviors that held: %s", kind, strings.Join(parts, ", ")))
		}
	}
	p.Line("")
}

// Escape returns a text that is safe to print, whatever bytes it had. Control characters except
// newline and tab become visible symbols, and CI systems find no commands in it.
func Escape(text string) string { return layout.Clean(text) }

// Describe returns a description of a case that did not pass: its position in the fixture, its
// failures and its steps.
func Describe(r reports.Result) string {
	t := layout.NewText(layout.Bad, layout.Line(r.ID))
	t = append(t, layout.Details(r, nil)...)
	return append(t, layout.Steps(r)...).String()
}
