package layout

import (
	"fmt"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// This file describes entries in one line each, for lists.

// maxMessage is the length in bytes at which a message is cut. The reason of a message is at its end, so
// this only guards against a server that sends a whole page.
const maxMessage = 2000

// Message returns a text as one line for a list.
func Message(text string) string { return Cut(Line(text), maxMessage) }

// Summary returns one line about an entry that ByCause returned. For failed cases, the line starts
// with how many of them share the cause, as in "3 cases: ...".
func (e Entry) Summary() string {
	cases := 0
	for _, f := range e.all() {
		if f.Case != "" {
			cases++
		}
	}
	var line string
	switch {
	case e.Result == nil:
		line = e.Heading() + ": " + e.Message
	case cases == 1:
		line = "1 case: " + e.WithValues()
	default:
		return Message(reports.Count(cases, reports.KindCase) + ": " + e.Cause)
	}
	if e.Crash.File != "" {
		line += " (at " + e.Crash.String() + ")"
	}
	return Message(line)
}

// WithValues is like OneLine, and adds the values of a failed case.
func (e Entry) WithValues() string {
	const maxValue = 80 // bytes
	if values := e.Values(maxValue); values != "" {
		return Message(e.OneLine()) + " (" + values + ")"
	}
	return Message(e.OneLine())
}

// DistinctLines returns a line for each entry. It adds the keys to the lines that would be equal.
func DistinctLines(entries []Entry, lineOf func(Entry) string) []string {
	lines, count := mapSlice(entries, lineOf), map[string]int{}
	for _, line := range lines {
		count[line]++
	}
	for i, line := range lines {
		if count[line] > 1 {
			lines[i] = fmt.Sprintf("%s [%s]", line, Line(entries[i].Key))
		}
	}
	return lines
}

// RequestCount returns a text such as "3 requests" for a checked item, or "" if nothing was counted.
func RequestCount(item reports.Item) string {
	switch {
	case item.Requests == 0:
		return ""
	case item.Kind == reports.KindWebhook: // one request can call it several times
		return reports.Count(item.Requests, "call")
	}
	return reports.Count(item.Requests, "request")
}
