package layout

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// Summary returns one line on a case that did not pass. It begins with the first behavior that the
// case covers.
func Summary(r reports.Result) string {
	what := cmp.Or(r.Reason, string(r.Outcome))
	switch {
	case r.Outcome == reports.NotRun:
		what = "not run: " + r.NotRunReason()
	case r.Outcome == reports.KnownFail:
		what = "known failure: " + r.Reason
	case r.Outcome == reports.Warn && len(r.Failures) > 0:
		what = "warning: " + r.Failures[0].Message
	case len(r.Failures) == 0:
	case r.Outcome == reports.Error: // the last one is the error itself
		what = r.Failures[len(r.Failures)-1].Message
	default:
		what = r.Failures[0].Message
	}
	if len(r.Behaviors) > 0 {
		what = r.Behaviors[0] + ": " + what
	}
	return Line(what)
}

// Position returns the position of a line in a file as file:line, or only the file if the line is 0.
func Position(file string, line int) string {
	if line == 0 {
		return file
	}
	return fmt.Sprintf("%s:%d", file, line)
}

// FailureLine returns the line of the first failure in the fixture, or the line of the case if no
// failure has one.
func FailureLine(r reports.Result) int {
	for _, f := range r.Failures {
		if f.Line > 0 {
			return f.Line
		}
	}
	return r.Line
}

// Details describes a case that did not pass: its position, the behaviors that it covers, and its
// failures.
func Details(r reports.Result, statements map[string]string) Text {
	var t Text
	t.Add(Faint, 0, "%s", Position(r.File, r.Line))
	if r.Title != "" {
		t.Add(Plain, 0, "%s", r.Title)
	}
	for _, id := range r.Behaviors {
		t.Add(Plain, 0, "behavior %s", strings.TrimSuffix(id+": "+statements[id], ": "))
	}
	if r.Reason != "" {
		t.Add(Plain, 0, "reason: %s", r.Reason)
	}
	for _, f := range r.Failures {
		t = append(t, failureText(r, f)...)
	}
	return append(append(t, Decisions(r)...), SkippedSteps(r)...)
}

// WordingNotes returns a line for each text of a case whose wording differs from the fixture.
func WordingNotes(r reports.Result) Text {
	const limit = 300
	var t Text
	flat := func(s string) string { return Cut(Line(strings.Join(strings.Fields(s), " ")), limit) }
	for _, f := range r.Wording {
		t.Add(Plain, 0, "other wording at %s: got %s, want %s", Position(Line(r.File), f.Line), flat(f.Actual),
			flat(f.Expected))
	}
	return slices.Compact(t) // several steps can share an expectation
}

// Decisions returns a line on what admission policies decided, or nothing if they decided nothing.
func Decisions(r reports.Result) Text {
	var t Text
	if what := Rulings(r.Decided); what != "" {
		t.Add(Plain, 0, "decided: %s", what)
	}
	return t
}

func failureText(r reports.Result, f reports.Failure) Text {
	var t Text
	path := strings.Trim(f.Step+"."+f.Path, ".")
	if path != "" {
		path += ": "
	}
	t.Add(Wrong, 0, "%s%s", path, f.Message)
	if f.Line != 0 && f.Line != r.Line {
		t.Add(Faint, 2, "%s", Position(r.File, f.Line))
	}
	t = append(t, Difference(f.Expected, f.Actual)...)
	t = slices.Concat(t, Evidence(r, f), SavedFiles(f))
	if f.Advice != "" {
		t.Add(Plain, 2, "change: %s", f.Advice)
	}
	return t
}

// Steps lists the requests of a case. It adds the warnings, webhook calls and decisions of the
// failed steps and of the last step.
func Steps(r reports.Result) Text {
	var t Text
	for i, s := range r.Transcript {
		t.Add(Plain, 2, "%s", RequestLine(s))
		last := i == len(r.Transcript)-1
		if last || slices.ContainsFunc(r.Failures, func(f reports.Failure) bool { return f.Step == s.Step }) {
			t.AddEvents(4, s, 0)
		}
	}
	if len(t) > 0 {
		t = append(NewText(Plain, "steps:"), t...)
	}
	return t
}

// RequestLine returns the request of a step and the status code of the response.
func RequestLine(s reports.Step) string {
	answer := "no answer"
	if s.Code != 0 {
		answer = fmt.Sprint(s.Code)
	}
	return fmt.Sprintf("%s %s -> %s", s.Step, s.Request, answer)
}

// AddEvents adds what happened during a step. Each body is cut off after limit bytes; 0 omits the
// bodies.
func (t *Text) AddEvents(indent int, s reports.Step, bodies int) {
	t.addBody(indent, "sent", s.Body, bodies)
	t.addBody(indent, "answer", s.Answer, bodies)
	for _, w := range s.Warnings {
		t.Add(Faint, indent, "warning: %s", w)
	}
	for _, c := range s.Calls {
		t.Add(Faint, indent, "webhook %s was called", c.Hook)
		t.addBody(indent, "review", c.Review, bodies)
		t.addBody(indent, "response", c.Answer, bodies)
	}
	if s.Decision != "" {
		t.Add(Faint, indent, "decision:")
		t.Add(Faint, indent+2, "%s", s.Decision)
	}
}

func (t *Text) addBody(indent int, name, body string, limit int) {
	if body == "" || limit == 0 {
		return
	}
	if len(body) > limit {
		body = body[:limit] + fmt.Sprintf("\n... %d more bytes", len(body)-limit)
	}
	t.Add(Faint, indent, "%s:", name)
	t.Add(Faint, indent+2, "%s", body)
}

// SkippedSteps lists the skipped steps.
func SkippedSteps(r reports.Result) Text {
	var t Text
	for _, left := range r.LeftOut {
		t.Add(Faint, 0, "left out: %s", left)
	}
	return t
}

// Statements returns the statements of the behaviors by id.
func Statements(r reports.Report) map[string]string {
	statements := make(map[string]string, len(r.Behaviors))
	for _, b := range r.Behaviors {
		statements[b.ID] = b.Statement
	}
	return statements
}

// ResultsByID returns the results of a report by the ids of their cases.
func ResultsByID(r reports.Report) map[string]reports.Result {
	all := make(map[string]reports.Result, len(r.Results))
	for _, result := range r.Results {
		all[result.ID] = result
	}
	return all
}
