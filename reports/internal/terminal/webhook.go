package terminal

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
)

// findingLimit is the number of findings per rule that are described in detail.
const findingLimit = 3

// webhookCheck writes the report of a webhook check: the rules that the webhook breaks, with
// evidence and advice, then the rules that were not checked, then the verdict.
func (p *writer) webhookCheck(r reports.Report) {
	const maxNames = 6
	names := r.Webhook.Names
	if more := len(names) - maxNames; more > 1 && !p.All {
		names = append(slices.Clone(names[:maxNames]), fmt.Sprintf("and %d more", more))
	}
	p.Lines(0, layout.NewText(layout.Plain, layout.Line("under test: "+strings.Join(names, ", "))))
	p.Line("")
	for _, shown := range []struct {
		outcome    reports.Outcome
		label, sgr string
	}{{reports.Error, "ERROR", layout.SGRBold + ";" + layout.SGRRed},
		{reports.Fail, "FAIL", layout.SGRBold + ";" + layout.SGRRed},
		{reports.Warn, "WARN", layout.SGRBold + ";" + layout.SGRYellow},
		{reports.KnownFail, "KNOWN", layout.SGRYellow}} {
		for _, result := range r.Results {
			if result.Outcome == shown.outcome {
				p.Line(p.Paint(shown.sgr, shown.label) + " " + p.Paint(layout.SGRBold, layout.Line(ruleName(result))))
				p.rule(r, result)
				p.Line("")
			}
		}
	}
	if p.All {
		p.everyRule(r)
	}
	p.reasons(r)
	p.notes(r)
	p.Lines(0, layout.VerdictText(r))
}

// ruleName returns the id of the rule that a result is about, or the id of the case if it is one of
// the user's own cases.
func ruleName(r reports.Result) string {
	if len(r.Behaviors) == 1 && strings.HasPrefix(r.Behaviors[0], reports.WebhookRulePrefix) {
		return r.Behaviors[0]
	}
	return r.ID
}

// rule describes a rule that the webhook breaks: what users of the cluster see, the findings, and
// how to fix them. Only failures get all their evidence, unless All is set.
func (p *writer) rule(report reports.Report, r reports.Result) {
	isKnown := r.Outcome == reports.KnownFail
	if isKnown {
		p.Lines(2, layout.NewText(layout.Plain, layout.Line(r.Reason)))
	} else {
		p.Lines(2, layout.NewText(layout.Plain, layout.Line(r.Title)))
	}
	advice, more := "", 0
	for i, f := range r.Failures {
		if n := f.Omitted(); n > 0 || i >= findingLimit && !p.All {
			more += max(n, 1)
			continue
		}
		if f.Advice != "" && f.Advice != advice && !isKnown { // findings in a row share the same advice
			p.advice(advice)
			advice = f.Advice
		}
		p.Lines(2, layout.NewText(layout.Wrong, layout.Line(f.Message)))
		if f.Path != "" && f.Line != 0 {
			p.Lines(4, layout.NewText(layout.Faint, layout.Position(layout.Line(r.File), f.Line)+": "+
				layout.Line(f.Path)))
		}
		p.Lines(4, layout.Difference(f.Expected, f.Actual))
		if f.Step != "" {
			p.Lines(4, layout.NewText(layout.Faint, layout.Line(f.Step)))
		}
		if p.All || r.Outcome == reports.Fail || report.Webhook.Strict && !isKnown {
			p.Lines(4, layout.Evidence(r, f))
		}
		if f.Step != "" || f.Output != "" {
			p.Lines(4, layout.SavedFiles(f))
		}
	}
	if more > 0 {
		p.Lines(2, layout.NewText(layout.Faint, "... and "+layout.Plural(more, "more finding", "more findings")+
			" (--all shows them)"))
	}
	p.advice(advice)
	if !isKnown {
		p.Lines(2, layout.RerunText(report, r))
	}
}

// advice writes what to change, unless the text is empty.
func (p *writer) advice(text string) {
	if text != "" {
		p.Lines(2, layout.NewText(layout.Plain, "change: "+layout.Line(text)))
	}
}

// byID returns the results in the order of their ids, so that rules are easy to find.
func byID(r reports.Report) []reports.Result {
	return slices.SortedFunc(slices.Values(r.Results), func(a, b reports.Result) int { return cmp.Compare(a.ID, b.ID) })
}

// everyRule lists all rules with their outcomes.
func (p *writer) everyRule(r reports.Report) {
	for _, result := range byID(r) {
		mark, sgr := string(result.Outcome), layout.SGRFaint
		switch result.Outcome {
		case reports.Pass:
			sgr = layout.SGRGreen
		case reports.Fail, reports.Error:
			sgr = layout.SGRRed
		case reports.Warn, reports.KnownFail:
			sgr = layout.SGRYellow
		case reports.NotRun:
			if result.Cause == reports.CauseInapplicable {
				mark = "n.a."
			}
		}
		row := p.Paint(sgr, fmt.Sprintf("%-10s", mark)) + " " + layout.Line(ruleName(result))
		if why := cmp.Or(result.Reason, strings.Join(result.Notes, "; ")); why != "" && result.Outcome != reports.Fail {
			row += p.Paint(layout.SGRFaint, "  "+layout.Line(why))
		}
		p.Line(row)
	}
	p.Line("")
}

// reasons says why rules were not checked. Rules with the same reason share a line.
func (p *writer) reasons(r reports.Report) {
	var reasons []string
	rules := map[string][]string{} // by reason
	for _, result := range byID(r) {
		if result.Outcome == reports.NotRun && result.Cause != reports.CauseInapplicable &&
			result.Cause != reports.CauseDeselected {
			reason := layout.Line(result.NotRunReason())
			if rules[reason] == nil {
				reasons = append(reasons, reason)
			}
			rules[reason] = append(rules[reason],
				strings.TrimPrefix(layout.Line(ruleName(result)), reports.WebhookRulePrefix))
		}
	}
	for _, reason := range reasons {
		const maxNamed = 5
		named := strings.Join(rules[reason], ", ")
		if len(rules[reason]) > maxNamed {
			named = fmt.Sprintf("%d rules", len(rules[reason]))
		}
		p.Lines(0, layout.NewText(layout.Plain, "- Not checked: "+named+": "+reason))
	}
}

// notes writes observations that do not affect the verdict.
func (p *writer) notes(r reports.Report) {
	for _, note := range r.Webhook.Notes {
		p.Lines(0, layout.NewText(layout.Plain, "- "+layout.Line(note)))
	}
	if len(r.Webhook.SetAside) > 0 && p.All {
		p.Lines(0, layout.NewText(layout.Faint, "- not used by the check: "+
			layout.Line(strings.Join(r.Webhook.SetAside, ", "))))
	}
}
