package html

import (
	"fmt"
	"strings"

	"github.com/pmezard/go-difflib/difflib"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
)

// A case that did not pass, as the page shows it.
type (
	problemData struct {
		Anchor, Run, ID, Title, Area, Outcome, Mark string
		Place, Reason, Rerun                        string
		Levels                                      string
		Several                                     bool // whether the page shows several runs
		Behaviors                                   []fact
		Failures                                    []failureData
		Fixture                                     []excerptData
		Steps                                       []stepData
		Notes, LeftOut                              []string
	}
	failureData struct {
		Path, Message, Place, Advice    string
		Request, Object, Output, Replay string // of a finding
		Diff                            []diffRow
		Sides                           [2]string // the headings of Diff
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
		Step, Request, Answer, Took, AuditID string
		Failed                               bool
		Bodies                               []fact // the bodies of the request and the response
		Warnings                             []string
		Calls                                []callData
		Decision                             string
	}
	callData struct {
		Number               int
		Hook, Review, Answer string
	}
)

// problems returns the cases that the page describes in detail. several says whether the page shows
// several runs.
func problems(r reports.Report, name string, several bool) []problemData {
	sides := [2]string{"expected", "actual"}
	if r.Kind == reports.KindComparison {
		sides = [2]string{"old", "new"}
	}
	levels := map[string]string{}
	for _, b := range r.Behaviors {
		levels[b.ID] = string(b.Level)
	}
	statements := layout.Statements(r)
	var out []problemData
	for _, o := range layout.ProblemOutcomes() {
		for _, result := range r.Results {
			if result.Outcome != o {
				continue
			}
			p := newProblem(result, statements, sides)
			p.Run, p.Several, p.Rerun = name, several, layout.RerunCommand(r, result)
			p.Anchor = anchor(name + " " + result.ID)
			var words []string
			for _, id := range result.Behaviors {
				words = append(words, levels[id])
			}
			p.Levels = strings.Join(words, ",")
			out = append(out, p)
		}
	}
	return out
}

// anchor returns an element id that needs no escaping in a URL: it contains only the unreserved
// characters of RFC 3986.
func anchor(s string) string {
	return "case-" + strings.Map(func(c rune) rune {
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

func newProblem(r reports.Result, statements map[string]string, sides [2]string) problemData {
	p := problemData{
		ID: layout.Line(r.ID), Title: layout.Line(r.Title), Area: r.Area, Outcome: string(r.Outcome),
		Mark:  layout.OutcomeMark(r.Outcome),
		Place: layout.Line(layout.Position(r.File, r.Line)), Reason: layout.Line(r.Reason),
	}
	for _, id := range r.Behaviors {
		p.Behaviors = append(p.Behaviors, fact{layout.Line(id), layout.Line(statements[id])})
	}
	failed := map[int]bool{}
	failedSteps := map[string]bool{}
	for i, f := range r.Failures {
		failure := newFailure(r, f)
		if i+1 < len(r.Failures) && r.Failures[i+1].Advice == f.Advice {
			failure.Advice = "" // the next failure shows the same advice
		}
		if i == 0 && failure.Place == "" && len(r.Fixture) == 0 && r.Line != 0 { // nothing else shows the place
			failure.Place = p.Place
		}
		if failure.Message == p.Title {
			p.Title = ""
		}
		failure.Sides = sides
		p.Failures = append(p.Failures, failure)
		failed[f.Line] = true
		failedSteps[f.Step] = f.Key == "" // a finding shows its object itself
	}
	for _, e := range r.Fixture {
		var excerpt excerptData
		for i, text := range strings.Split(layout.Clean(e.Text), "\n") {
			excerpt.Lines = append(excerpt.Lines, fixtureLine{e.Line + i, text, failed[e.Line+i]})
		}
		p.Fixture = append(p.Fixture, excerpt)
	}
	for _, s := range r.Transcript {
		p.Steps = append(p.Steps, newStep(s, failedSteps[s.Step]))
	}
	p.Notes, p.LeftOut = lines(r.Notes), lines(r.LeftOut)
	return p
}

func newFailure(r reports.Result, f reports.Failure) failureData {
	out := failureData{Path: layout.Line(strings.Trim(f.Step+"."+f.Path, ".")),
		Message: strings.TrimSpace(layout.Clean(f.Message)),
		Advice:  layout.Line(f.Advice)}
	if f.Key != "" {
		out.Path, out.Request, out.Replay = layout.Line(f.Path), layout.Line(f.Step), layout.ReplayCommand(f)
		out.Object, out.Output = layout.Clean(f.Object), layout.Clean(f.Output)
	}
	if f.Line != 0 {
		out.Place = layout.Line(layout.Position(r.File, f.Line))
	}
	out.Diff = sideBySide(layout.ValueLines(f.Expected), layout.ValueLines(f.Actual))
	return out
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
		Step: layout.Line(s.Step), Request: layout.Line(s.Request), Answer: "no answer", Took: took(s.Duration),
		AuditID: layout.Line(s.AuditID),
		Failed:  failed, Decision: strings.TrimRight(layout.Clean(s.Decision), "\n"),
	}
	if s.Code != 0 {
		step.Answer = fmt.Sprint(s.Code)
	}
	for _, body := range []fact{{"Sent", s.Body}, {"Answer", s.Answer}} {
		if body.Value = prettyBody(body.Value); body.Value != "" {
			step.Bodies = append(step.Bodies, body)
		}
	}
	for _, w := range s.Warnings {
		step.Warnings = append(step.Warnings, layout.Line(w))
	}
	for i, c := range s.Calls {
		step.Calls = append(step.Calls, callData{i + 1, layout.Line(c.Hook), prettyBody(c.Review),
			prettyBody(c.Answer)})
	}
	return step
}
