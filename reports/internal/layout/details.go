package layout

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// Position returns the position of a line in a file as file:line, or only the file if the line is
// 0.
func Position(file string, line int) string {
	if line == 0 {
		return file
	}
	return fmt.Sprintf("%s:%d", file, line)
}

// Details describes a case that did not pass: its position, the behaviors that it covers, and its
// failures.
func Details(r reports.Case, behaviors []string) Text {
	var t Text
	t.Add(Faint, 0, "%s", Position(r.File, r.Line))
	if r.Title != "" {
		t.Add(Plain, 0, "%s", r.Title)
	}
	for _, behavior := range behaviors {
		t.Add(Plain, 0, "behavior %s", behavior)
	}
	if r.Reason != "" {
		t.Add(Plain, 0, "reason: %s", r.Reason)
	}
	for _, f := range r.Failures {
		t = append(t, failureText(r, f)...)
	}
	return append(append(t, Decisions(r)...), SkippedSteps(r)...)
}

// Decisions returns a line on what admission policies decided, or nothing if they decided nothing.
func Decisions(r reports.Case) Text {
	var t Text
	if what := Rulings(r.Decided); what != "" {
		t.Add(Plain, 0, "decided: %s", what)
	}
	return t
}

func failureText(r reports.Case, f reports.Failure) Text {
	var t Text
	t.Add(Wrong, 0, "%s", f)
	if f.Line != 0 && f.Line != r.Line {
		t.Add(Faint, 2, "%s", Position(r.File, f.Line))
	}
	t.addCrash(2, f.Crash)
	return append(t, Difference(Expectation(f))...)
}

// addCrash adds the line at which a webhook crashed, if it is known.
func (t *Text) addCrash(indent int, at model.Position) {
	if at.File != "" {
		t.Add(Faint, indent, "at %s", Line(at.String()))
	}
}

// Expectation returns the expected and the actual value of a failure.
func Expectation(f reports.Failure) reports.Difference {
	return reports.Difference{Names: [2]string{"expected", "actual"}, Values: [2]string{f.Expected, f.Actual}}
}

// Steps lists the requests of a case. It adds the warnings, webhook calls and decisions of the
// failed steps and of the last step.
func Steps(r reports.Case) Text {
	var t Text
	for i, s := range r.Transcript {
		t.Add(Plain, 2, "%s", RequestLine(s))
		last := i == len(r.Transcript)-1
		if last || slices.ContainsFunc(r.Failures, func(f reports.Failure) bool { return f.Step == s.Step }) {
			s.Decision = DecisionIn(r, s)
			t.AddEvents(4, s, 0)
		}
	}
	if len(t) > 0 {
		t = append(NewText(Plain, "steps:"), t...)
	}
	return t
}

// DecisionIn returns the decision of a step, without the error that a failure of its case already quotes.
func DecisionIn(c reports.Case, s reports.Step) string {
	var status struct{ Kind, Message string }
	_ = json.Unmarshal([]byte(s.Response), &status) // otherwise, the response has no error to repeat
	quotesError := func(f reports.Failure) bool {
		return f.Step == s.Step && strings.HasSuffix(f.Message, ": "+status.Message)
	}
	const minLength = 20 // a shorter text may be part of other words
	if status.Kind != "Status" || len(status.Message) < minLength || !slices.ContainsFunc(c.Failures, quotesError) {
		return s.Decision
	}
	return strings.ReplaceAll(s.Decision, status.Message, "(the error above)")
}

// RequestLine returns the request of a step and the status code of the response.
func RequestLine(s reports.Step) string {
	response := "no response"
	if s.Code != 0 {
		response = fmt.Sprint(s.Code)
	}
	return strings.TrimSpace(fmt.Sprintf("%s %s -> %s", s.Step, s.Request, response))
}

// maxRepeatedCalls is the maximum number of consecutive calls to one webhook that are listed
// separately. More calls are summarized as "was called N times".
const maxRepeatedCalls = 3

// AddEvents adds what happened during a step: its request and response bodies, warnings, webhook
// calls and admission decision. Each body is cut off after limit characters; 0 omits them.
func (t *Text) AddEvents(indent int, s reports.Step, limit int) {
	t.addBody(indent, "sent", s.Body, limit)
	t.addBody(indent, "received", s.Response, limit)
	for _, w := range s.Warnings {
		t.Add(Faint, indent, "warning: %s", w)
	}
	for calls := s.Calls; len(calls) > 0; {
		n := 1 // consecutive calls to one webhook; a summary shows the bodies of the first call only
		for n < len(calls) && calls[n].Hook == calls[0].Hook {
			n++
		}
		if n <= maxRepeatedCalls {
			n = 1
			t.Add(Faint, indent, "webhook %s was called", calls[0].Hook)
		} else {
			t.Add(Faint, indent, "webhook %s was called %d times", calls[0].Hook, n)
		}
		t.addBody(indent, "review", calls[0].Review, limit)
		t.addBody(indent, "response", calls[0].Response, limit)
		calls = calls[n:]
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
	t.Add(Faint, indent, "%s:", name)
	t.Add(Faint, indent+2, "%s", reports.ShortenWithCount(body, limit))
}

// SkippedSteps lists the skipped steps.
func SkippedSteps(r reports.Case) Text {
	var t Text
	for _, left := range r.LeftOut {
		t.Add(Faint, 0, "left out: %s", left)
	}
	return t
}

// CasesByID returns the cases of a report by their ids.
func CasesByID(r reports.Report) map[string]reports.Case {
	all := make(map[string]reports.Case, len(r.Cases))
	for _, result := range r.Cases {
		all[result.ID] = result
	}
	return all
}
