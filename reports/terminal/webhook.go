package terminal

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/format"
)

// findingLimit is the number of findings per rule that are described in detail.
const findingLimit = 2

// evidenceLimit is the maximum number of characters of a review or response.
const evidenceLimit = 360

// webhookCheck writes the report of a webhook check: the rules that the webhook breaks, with
// evidence and advice, then the rules that were not checked, then the verdict.
func (p *writer) webhookCheck(r reports.Report) {
	p.Lines(0, format.NewText(format.Plain, format.Line("under test: "+strings.Join(r.Webhook.Names, ", "))))
	p.Line("")
	for _, shown := range []struct {
		outcome    reports.Outcome
		label, sgr string
	}{{reports.Error, "ERROR", format.SGRBold + ";" + format.SGRRed},
		{reports.Fail, "FAIL", format.SGRBold + ";" + format.SGRRed},
		{reports.Warn, "WARN", format.SGRBold + ";" + format.SGRYellow}} {
		for _, result := range r.Results {
			if result.Outcome == shown.outcome {
				p.Line(p.Paint(shown.sgr, shown.label) + " " + p.Paint(format.SGRBold, format.Line(ruleName(result))))
				p.rule(result)
				p.Line("")
			}
		}
	}
	p.knownFailures(r)
	if p.All {
		p.everyRule(r)
	}
	p.groups(r)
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
// how to fix them.
func (p *writer) rule(r reports.Result) {
	p.Lines(2, format.NewText(format.Plain, format.Line(r.Title)))
	advice, shown, more := "", map[string]bool{}, 0
	for _, f := range r.Failures {
		if n := f.Omitted(); n > 0 {
			more += n
			continue
		}
		if shown[f.Message] || len(shown) == findingLimit && !p.All {
			more++
			continue
		}
		shown[f.Message] = true
		if f.Advice != "" && f.Advice != advice { // findings in a row share the same advice
			p.advice(advice)
			advice = f.Advice
		}
		p.Lines(2, format.NewText(format.Wrong, format.Line(f.Message)))
		if f.Path != "" && f.Line != 0 {
			p.Lines(4, format.NewText(format.Faint, format.Position(format.Line(r.File), f.Line)+": "+
				format.Line(f.Path)))
		}
		p.Lines(4, format.Difference(f.Expected, f.Actual))
		p.evidence(r, f)
	}
	if more > 0 {
		p.Lines(2, format.NewText(format.Faint, "... and "+format.Plural(more, "more finding", "more findings")))
	}
	p.advice(advice)
}

// advice writes what to change, unless the text is empty.
func (p *writer) advice(text string) {
	if text != "" {
		p.Lines(2, format.NewText(format.Plain, "change: "+format.Line(text)))
	}
}

// evidence writes the review that was sent and the response of the webhook.
func (p *writer) evidence(r reports.Result, f reports.Failure) {
	i := slices.IndexFunc(r.Transcript, func(s reports.Step) bool { return s.Step == f.Step })
	if f.Step == "" || i < 0 {
		return
	}
	s := r.Transcript[i]
	t := format.NewText(format.Faint, format.Line(s.Step))
	if s.Body != "" {
		t = append(t, format.TextLine{Style: format.Faint, Text: "  sent:   " + excerpt(brief(s.Body))})
	}
	answer := "none"
	if s.Code != 0 {
		answer = strings.TrimSpace(fmt.Sprintf("%d %s", s.Code, excerpt(s.Answer)))
	}
	t = append(t, format.TextLine{Style: format.Faint, Text: "  answer: " + answer})
	var review struct{ Response struct{ Patch []byte } } // the answer has the patch in base64
	if json.Unmarshal([]byte(s.Answer), &review) == nil && len(review.Response.Patch) > 0 {
		t = append(t, format.TextLine{Style: format.Faint, Text: "  patch:  " + excerpt(string(review.Response.Patch))})
	}
	for _, c := range s.Calls {
		t = append(t, format.TextLine{Style: format.Faint, Text: "  call:   " + format.Line(c.Hook) + ": " +
			excerpt(c.Answer)})
	}
	p.Lines(4, t)
}

// brief returns a review without managed fields and other details that rarely matter.
func brief(body string) string {
	var review struct {
		Request map[string]any `json:"request"`
	}
	if json.Unmarshal([]byte(body), &review) != nil || review.Request == nil {
		return body
	}
	for _, field := range []string{"object", "oldObject"} {
		object, _ := review.Request[field].(map[string]any)
		if meta, ok := object["metadata"].(map[string]any); ok {
			delete(meta, "managedFields")
		}
	}
	for _, field := range []string{"requestKind", "requestResource", "userInfo", "options", "resource", "uid"} {
		delete(review.Request, field)
	}
	data, err := json.Marshal(map[string]any{"request": review.Request})
	if err != nil {
		return body
	}
	return string(data)
}

// excerpt returns the beginning of a body on one line.
func excerpt(body string) string {
	text := format.Line(body)
	if utf8.RuneCountInString(text) <= evidenceLimit {
		return text
	}
	return string([]rune(text)[:evidenceLimit]) + fmt.Sprintf(" ... (%d bytes; report.json has all)", len(body))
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

// groups counts the rules by group. The group of a rule is the second word of its id; the group of
// the user's own cases is their area.
func (p *writer) groups(r reports.Report) {
	counts := map[string]*reports.CaseCounts{}
	inapplicable := map[string]int{}
	var names []string
	for _, result := range byID(r) {
		name := result.Area
		if id := ruleName(result); strings.HasPrefix(id, reports.WebhookRulePrefix) {
			name, _, _ = strings.Cut(strings.TrimPrefix(id, reports.WebhookRulePrefix), ".")
			if !strings.Contains(strings.TrimPrefix(id, reports.WebhookRulePrefix), ".") {
				name = "requests"
			}
		}
		if counts[name] == nil {
			counts[name] = &reports.CaseCounts{}
			names = append(names, name)
		}
		if result.Outcome == reports.NotRun && result.Cause == reports.CauseInapplicable {
			inapplicable[name]++
			continue
		}
		counts[name].Add(result.Outcome)
	}
	width := len("rules")
	for _, name := range names {
		width = max(width, utf8.RuneCountInString(name))
	}
	columns := []struct {
		title, sgr string
		value      func(string) int
	}{
		{"pass", format.SGRGreen, func(n string) int { return counts[n].Pass }},
		{"warn", format.SGRYellow, func(n string) int { return counts[n].Warn }},
		{"fail", format.SGRRed, func(n string) int { return counts[n].Fail }},
		{"known", format.SGRYellow, func(n string) int { return counts[n].KnownFail }},
		{"error", format.SGRRed, func(n string) int { return counts[n].Error }},
		{"not-run", format.SGRYellow, func(n string) int { return counts[n].NotRun }},
		{"n.a.", format.SGRFaint, func(n string) int { return inapplicable[n] }},
	}
	head := fmt.Sprintf("%-*s", width, "rules")
	for _, c := range columns {
		head += "  " + c.title
	}
	p.Line(p.Paint(format.SGRBold, head))
	for _, name := range names {
		row := fmt.Sprintf("%-*s", width, format.Line(name))
		for _, c := range columns {
			cell, sgr := fmt.Sprint(c.value(name)), c.sgr
			if cell == "0" {
				cell, sgr = ".", format.SGRFaint
			}
			row += "  " + p.Paint(sgr, fmt.Sprintf("%*s", len(c.title), cell))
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
		if result.Outcome == reports.NotRun && result.Cause != reports.CauseInapplicable {
			reason := format.Line(result.NotRunReason())
			if rules[reason] == nil {
				reasons = append(reasons, reason)
			}
			rules[reason] = append(rules[reason],
				strings.TrimPrefix(format.Line(ruleName(result)), reports.WebhookRulePrefix))
		}
	}
	for _, reason := range reasons {
		p.Lines(0, format.NewText(format.Faint, "not run: "+strings.Join(rules[reason], ", ")+": "+reason))
	}
	if len(reasons) > 0 {
		p.Line("")
	}
}

// notes writes observations that do not affect the verdict.
func (p *writer) notes(r reports.Report) {
	for _, note := range r.Webhook.Notes {
		p.Lines(0, format.NewText(format.Plain, "- "+format.Line(note)))
	}
	if len(r.Webhook.SetAside) > 0 {
		p.Lines(0, format.NewText(format.Faint, "- not used by the check: "+
			format.Line(strings.Join(r.Webhook.SetAside, ", "))))
	}
	if len(r.Webhook.Notes)+len(r.Webhook.SetAside) > 0 {
		p.Line("")
	}
}
