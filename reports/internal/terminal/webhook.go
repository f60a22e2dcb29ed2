package terminal

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/format"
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
	p.Lines(0, format.NewText(format.Plain, format.Line("under test: "+strings.Join(names, ", "))))
	p.Line("")
	for _, shown := range []struct {
		outcome    reports.Outcome
		label, sgr string
	}{{reports.Error, "ERROR", format.SGRBold + ";" + format.SGRRed},
		{reports.Fail, "FAIL", format.SGRBold + ";" + format.SGRRed},
		{reports.Warn, "WARN", format.SGRBold + ";" + format.SGRYellow},
		{reports.KnownFail, "KNOWN", format.SGRYellow}} {
		for _, result := range r.Results {
			if result.Outcome == shown.outcome {
				p.Line(p.Paint(shown.sgr, shown.label) + " " + p.Paint(format.SGRBold, format.Line(ruleName(result))))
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
	p.Lines(0, format.VerdictText(r))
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
		p.Lines(2, format.NewText(format.Plain, format.Line(r.Reason)))
	} else {
		p.Lines(2, format.NewText(format.Plain, format.Line(r.Title)))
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
		p.Lines(2, format.NewText(format.Wrong, format.Line(f.Message)))
		if f.Path != "" && f.Line != 0 {
			p.Lines(4, format.NewText(format.Faint, format.Position(format.Line(r.File), f.Line)+": "+
				format.Line(f.Path)))
		}
		p.Lines(4, format.Difference(f.Expected, f.Actual))
		if f.Step != "" {
			p.Lines(4, format.NewText(format.Faint, format.Line(f.Step)))
		}
		if p.All || r.Outcome == reports.Fail || report.Webhook.Strict && !isKnown {
			p.Lines(4, format.Evidence(r, f))
		}
		if f.Step != "" || f.Output != "" {
			p.Lines(4, format.SavedFiles(f))
		}
	}
	if more > 0 {
		p.Lines(2, format.NewText(format.Faint, "... and "+format.Plural(more, "more finding", "more findings")+
			" (--all shows them)"))
	}
	p.advice(advice)
	if !isKnown {
		p.Lines(2, format.RerunText(report, r))
	}
}

// advice writes what to change, unless the text is empty.
func (p *writer) advice(text string) {
	if text != "" {
		p.Lines(2, format.NewText(format.Plain, "change: "+format.Line(text)))
	}
}

// byID returns the results in the order of their ids, so that rules are easy to find.
func byID(r reports.Report) []reports.Result {
	return slices.SortedFunc(slices.Values(r.Results), func(a, b reports.Result) int { return cmp.Compare(a.ID, b.ID) })
}

// everyRule lists all rules with their outcomes.
func (p *writer) everyRule(r reports.Report) {
	for _, result := range byID(r) {
		mark, sgr := string(result.Outcome), format.SGRFaint
		switch result.Outcome {
		case reports.Pass:
			sgr = format.SGRGreen
		case reports.Fail, reports.Error:
			sgr = format.SGRRed
		case reports.Warn, reports.KnownFail:
			sgr = format.SGRYellow
		case reports.NotRun:
			if result.Cause == reports.CauseInapplicable {
				mark = "n.a."
			}
		}
		row := p.Paint(sgr, fmt.Sprintf("%-10s", mark)) + " " + format.Line(ruleName(result))
		if why := cmp.Or(result.Reason, strings.Join(result.Notes, "; ")); why != "" && result.Outcome != reports.Fail {
			row += p.Paint(format.SGRFaint, "  "+format.Line(why))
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
			reason := format.Line(result.NotRunReason())
			if rules[reason] == nil {
				reasons = append(reasons, reason)
			}
			rules[reason] = append(rules[reason],
				strings.TrimPrefix(format.Line(ruleName(result)), reports.WebhookRulePrefix))
		}
	}
	for _, reason := range reasons {
		const maxNamed = 5
		named := strings.Join(rules[reason], ", ")
		if len(rules[reason]) > maxNamed {
			named = fmt.Sprintf("%d rules", len(rules[reason]))
		}
		p.Lines(0, format.NewText(format.Plain, "- Not checked: "+named+": "+reason))
	}
}

// notes writes observations that do not affect the verdict.
func (p *writer) notes(r reports.Report) {
	for _, note := range r.Webhook.Notes {
		p.Lines(0, format.NewText(format.Plain, "- "+format.Line(note)))
	}
	if len(r.Webhook.SetAside) > 0 && p.All {
		p.Lines(0, format.NewText(format.Faint, "- not used by the check: "+
			format.Line(strings.Join(r.Webhook.SetAside, ", "))))
	}
}
