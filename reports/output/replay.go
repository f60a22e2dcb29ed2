package output

import (
	"fmt"
	"io"
	"slices"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
)

// WriteReplay compares the result of a replayed case with the report in its bundle. target is the
// server of the replay, and now is its result.
func WriteReplay(w io.Writer, before reports.Report, target reports.TargetInfo, now reports.Result,
	o reports.TextOptions) error {
	p := layout.NewPrinter(w, o)
	p.Lines(0, replayText(before, target, now))
	return p.Flush()
}

func replayText(report reports.Report, target reports.TargetInfo, now reports.Result) layout.Text {
	before := report.Results[0]
	var t layout.Text
	t.Add(layout.Plain, 0, "%s", layout.Line(before.ID))
	t.Add(layout.Plain, 0, "%s", layout.Line(before.Title))
	t.Add(layout.Plain, 2, "before, on %s: %s: %s", layout.ServerName(report.Target), before.Outcome,
		layout.Summary(before))
	if now.Outcome == reports.Pass {
		t.Add(layout.Plain, 2, "now, on %s: %s", layout.ServerName(target), now.Outcome)
	} else {
		t.Add(layout.Plain, 2, "now, on %s: %s: %s", layout.ServerName(target), now.Outcome, layout.Summary(now))
	}
	t = append(t, changedCodes(before, now)...)
	if now.Outcome == reports.Fail || now.Outcome == reports.Error {
		t = append(t, layout.Details(now, layout.Statements(report))...)
		t = append(t, layout.Steps(now)...)
	}
	s, words := replayVerdict(before, now)
	t.Add(s, 0, "%s", words)
	return t
}

// replayVerdict says how the replay compares with the original run.
func replayVerdict(before, now reports.Result) (layout.Style, string) {
	switch {
	case now.Outcome == reports.Pass:
		return layout.Good, "the case passes now"
	case now.Outcome == reports.NotRun:
		return layout.Bad, "the case was not run"
	case now.Outcome == before.Outcome && slices.EqualFunc(before.Failures, now.Failures, sameFailure):
		return layout.Bad, "the result is the same as before"
	case now.Outcome == reports.Error:
		return layout.Bad, "the case ends in an error now"
	default:
		return layout.Bad, "the case fails, but in a different way"
	}
}

// sameFailure reports whether two failures have the same step and path. It ignores the messages,
// because they contain names that differ in each run.
func sameFailure(a, b reports.Failure) bool { return a.Step == b.Step && a.Path == b.Path }

// changedCodes lists the steps whose status code differs from the original run.
func changedCodes(before, now reports.Result) layout.Text {
	codes := map[string]int{}
	for _, s := range before.Transcript {
		codes[s.Step] = s.Code
	}
	var t layout.Text
	for _, s := range now.Transcript {
		if code, ok := codes[s.Step]; ok && code != s.Code {
			t.Add(layout.Plain, 4, "%s (before: %d)", layout.RequestLine(s), code)
		}
	}
	if len(t) > 0 {
		t = slices.Concat(layout.NewText(layout.Plain, fmt.Sprintf("  %s another status code:",
			layout.Plural(len(t), "step got", "steps got"))), t)
	}
	return t
}
