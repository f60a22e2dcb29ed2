package html

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/pmezard/go-difflib/difflib"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
)

// A finding, or a case that ended in an error, as the page shows it.
type (
	problemData struct {
		// Others describes the other findings with the same cause, which get no entry of their own.
		// OtherAnchors are the element ids of their cases, so that links to them lead here.
		Others       string
		OtherAnchors []string
		// OtherLines has a line for each other conformance case, or for each other message.
		OtherLines []string
		// AllOthers is the whole list, if Others is shortened.
		AllOthers string
		// OtherProofs has the key and the evidence of each other finding that has evidence.
		OtherProofs []fact
		// OtherRules has the further rules that the same cause breaks.
		OtherRules []ruleData

		Anchor, Run, Label, Mark, Heading string
		Summary                           string // for the list at the top; "" for a conformance case
		Several                           bool   // whether the page shows several runs
		Failures                          []failureData
		Effect, Fix                       string
		Rule, RuleURL                     string
		Key, Saved, Rerun                 string
		Steps                             []stepData

		// These are set if a case shows the finding.
		Case, Title, Area, Levels, Place string
		Behaviors, Details               []string
		Fixture                          []excerptData
	}
	ruleData struct{ Rule, RuleURL, Message, Effect, Fix string }
	// failureData is a message with its evidence.
	failureData struct {
		Message, Place string
		Crash          string
		Texts          []fact
		Diffs          []diffData
	}
	diffData struct {
		Sides [2]string
		Rows  []diffRow
	}
	// diffRow is a row of a side-by-side diff.
	diffRow     struct{ Kind, Expected, Actual string }
	excerptData struct{ Lines []fixtureLine }
	fixtureLine struct {
		Number int
		Text   string
		Failed bool
	}
	stepData struct {
		Step, Request, Response, Took, AuditID string
		Failed                                 bool
		Bodies                                 []fact // the bodies of the request and the response
		Warnings                               []string
		Calls                                  []callData
		Decision                               string
	}
	callData struct {
		Number                 int
		Hook, Review, Response string
	}
)

// problemEntries returns the failures, errors and warnings of a report, one for each cause.
func problemEntries(r reports.Report) []layout.Entry {
	return slices.DeleteFunc(layout.ByCause(layout.Entries(r)), func(e layout.Entry) bool {
		return e.Label == layout.Note || e.Label == layout.Accepted
	})
}

// problems describes the results of problemEntries. name is the name of the run, and several says
// whether the page shows several runs.
func problems(r reports.Report, entries []layout.Entry, name string, several bool) []problemData {
	levels := map[string]string{}
	for _, b := range layout.ConformanceOf(r).Behaviors {
		levels[b.ID] = string(b.Level)
	}
	var out []problemData
	anchors := map[string]int{}
	summaries := layout.DistinctLines(entries, layout.Entry.Summary)
	for i, e := range entries {
		p := problemData{
			Run: name, Several: several, Label: e.Label, Mark: "bad", Heading: e.Heading(), Key: layout.Line(e.Key),
			Effect: layout.Line(e.Effect), Fix: layout.Line(e.Fix), Rerun: e.Rerun,
			Saved:  layout.Line(e.Saved.Dir()),
			Anchor: caseAnchor(name, cmp.Or(e.Case, e.Key)),
			Rule:   layout.Line(e.Rule), RuleURL: layout.RuleURL(e.Rule),
		}
		if e.Label == layout.Warning && !e.Fails {
			p.Mark = "soft"
		}
		if !e.IsInSummary() {
			p.Summary = summaries[i]
		}
		p.addOthers(e)
		for _, f := range e.SameCause {
			if f.Case != "" && f.Case != e.Case {
				p.OtherAnchors = append(p.OtherAnchors, caseAnchor(name, f.Case))
			}
			if len(f.Evidence) > 0 {
				proof := layout.Entry{Finding: f.Finding}.Proof(layout.AllLines)
				p.OtherProofs = append(p.OtherProofs, fact{layout.Line(f.Key), proof.String()})
			}
		}
		anchors[p.Anchor]++
		if n := anchors[p.Anchor]; n > 1 {
			p.Anchor += fmt.Sprint("-", n)
		}
		if e.Result != nil {
			p.addCase(*e.Result, e.Behaviors, levels)
		} else {
			p.addEvidence(e)
		}
		out = append(out, p)
	}
	return out
}

// caseAnchor returns the element id of the finding with a case or a key, in the run with a name.
func caseAnchor(run, id string) string { return anchor("case", run+" "+id) }

// anchor returns an element id that needs no escaping in a URL: it contains only the unreserved
// characters of RFC 3986.
func anchor(kind, s string) string {
	return kind + "-" + strings.Map(func(c rune) rune {
		switch {
		case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c >= '0' && c <= '9', strings.ContainsRune("-_.", c):
			return c
		case c == '/':
			return '~'
		default:
			return '-'
		}
	}, s)
}

// addOthers names the findings that an entry stands for.
func (p *problemData) addOthers(e layout.Entry) {
	if e.IsInSummary() {
		p.Others, p.OtherLines = e.OtherLines(len(e.SameCause))
		return
	}
	const maxNames = 10
	p.Others, p.OtherLines = e.Others(maxNames), e.OtherMessages()
	if all := e.Others(len(e.SameCause)); all != p.Others {
		p.AllOthers = all
	}
	for _, other := range e.OtherRules() {
		p.OtherRules = append(p.OtherRules, ruleData{
			Rule: layout.Line(other.Rule), RuleURL: layout.RuleURL(other.Rule), Message: layout.Line(other.Message),
			Effect: layout.Line(other.Effect), Fix: layout.Line(other.Fix),
		})
	}
}

// crashPlace returns the line of a crash, or "" if it is not known.
func crashPlace(at model.Position) string { return layout.Line(layout.Position(at.File, at.Line)) }

func (p *problemData) addEvidence(e layout.Entry) {
	failure := failureData{
		Message: strings.TrimSpace(layout.Clean(e.Message)), Place: e.Place(), Crash: crashPlace(e.Crash),
	}
	for _, evidence := range e.Evidence {
		switch {
		case evidence.Step != nil:
			p.Steps = append(p.Steps, newStep(*evidence.Step, false))
		case evidence.Difference != nil:
			failure.addDiff(*evidence.Difference)
		default:
			failure.Texts = append(failure.Texts, fact{layout.Line(evidence.Title), layout.Clean(evidence.Text)})
		}
	}
	p.Failures = []failureData{failure}
}

func (p *problemData) addCase(c reports.Case, behaviors []string, levels map[string]string) {
	p.Case, p.Title, p.Area, p.Behaviors = layout.Line(c.ID), layout.Line(c.Title), c.Area, lines(behaviors)
	p.Place = layout.Line(layout.Position(c.File, c.Line))
	var words []string
	for _, id := range c.Behaviors {
		words = append(words, levels[id])
	}
	p.Levels = strings.Join(words, ",")
	failedLines, failedSteps := sets.New[int](), sets.New[string]()
	for _, f := range c.Failures {
		failure := failureData{
			Message: strings.TrimSpace(layout.Clean(f.String())),
			Place:   layout.Line(layout.Position(c.File, cmp.Or(f.Line, c.Line))),
			Crash:   crashPlace(f.Crash),
		}
		failure.addDiff(layout.Expectation(f))
		p.Failures = append(p.Failures, failure)
		failedLines.Insert(f.Line)
		failedSteps.Insert(f.Step)
	}
	for _, e := range c.Fixture {
		var excerpt excerptData
		for i, text := range strings.Split(layout.Clean(e.Text), "\n") {
			excerpt.Lines = append(excerpt.Lines, fixtureLine{e.Line + i, text, failedLines.Has(e.Line + i)})
		}
		p.Fixture = append(p.Fixture, excerpt)
	}
	for _, s := range c.Transcript {
		s.Decision = layout.DecisionIn(c, s)
		p.Steps = append(p.Steps, newStep(s, failedSteps.Has(s.Step)))
	}
	for _, line := range append(layout.Decisions(c), layout.SkippedSteps(c)...) {
		p.Details = append(p.Details, line.Text)
	}
}

func (f *failureData) addDiff(d reports.Difference) {
	first, second := layout.ValueLines(d)
	names := [2]string{layout.Line(d.Names[0]), layout.Line(d.Names[1])}
	switch {
	case first != nil && second != nil:
		f.Diffs = append(f.Diffs, diffData{names, sideBySide(first, second)})
	case first != nil:
		f.Texts = append(f.Texts, fact{names[0], strings.Join(first, "\n")})
	case second != nil:
		f.Texts = append(f.Texts, fact{names[1], strings.Join(second, "\n")})
	}
}

// sideBySide returns a side-by-side diff.
func sideBySide(expected, actual []string) []diffRow {
	var rows []diffRow
	for _, op := range difflib.NewMatcher(expected, actual).GetOpCodes() {
		if op.Tag == 'e' {
			for _, l := range expected[op.I1:op.I2] {
				rows = append(rows, diffRow{"same", l, l})
			}
			continue
		}
		for i := range max(op.I2-op.I1, op.J2-op.J1) {
			row := diffRow{Kind: "changed"}
			if op.I1+i < op.I2 {
				row.Expected = expected[op.I1+i]
			} else {
				row.Kind = "added"
			}
			if op.J1+i < op.J2 {
				row.Actual = actual[op.J1+i]
			} else {
				row.Kind = "removed"
			}
			rows = append(rows, row)
		}
	}
	return rows
}

func newStep(s reports.Step, failed bool) stepData {
	step := stepData{
		Step: layout.Line(s.Step), Request: layout.Line(s.Request), Response: "no response", Took: took(s.Duration),
		AuditID: layout.Line(s.AuditID),
		Failed:  failed, Decision: strings.TrimRight(layout.Clean(s.Decision), "\n"),
	}
	if s.Code != 0 {
		step.Response = fmt.Sprint(s.Code)
	}
	for _, body := range []fact{{"Sent", s.Body}, {"Response", s.Response}} {
		body.Value = prettyBody(body.Value)
		if body.Value != "" {
			step.Bodies = append(step.Bodies, body)
		}
	}
	for _, w := range s.Warnings {
		step.Warnings = append(step.Warnings, layout.Line(w))
	}
	for i, c := range s.Calls {
		step.Calls = append(step.Calls, callData{i + 1, layout.Line(c.Hook), prettyBody(c.Review),
			prettyBody(c.Response)})
	}
	return step
}
