package layout

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// This file summarizes a conformance run that did not pass.

// completeCauses gives each failed case that shares its cause with no other the cause of its table.
// A case that got no decision keeps its cause, because it says nothing about its behaviors.
// An error without a cause gets its message.
func completeCauses(entries []Entry) {
	count := countCauses(entries)
	for i, e := range entries {
		switch {
		case !e.IsInSummary(), len(e.Result.Failures) == 0, count[e.cause()] > 1:
		case e.Label == Error:
			entries[i].Cause = cmp.Or(e.Cause, e.Result.Failures[len(e.Result.Failures)-1].Message)
		case e.Cause == "" || hasDecision(*e.Result):
			entries[i].Cause = e.Result.TableCause()
		}
	}
}

// hasDecision reports whether the server decided on the request of a case's first failure. It did
// not if the request was not sent, as for a missing mechanism, or if it got a code such as 503.
func hasDecision(c reports.Case) bool {
	failure := c.Failures[0]
	isUnserved := func(s reports.Step) bool { return s.Step == failure.Step && s.Code >= http.StatusBadGateway }
	return failure.Path != "" && !slices.ContainsFunc(c.Transcript, isUnserved)
}

// CauseRow is a row in the summary of a conformance run: the cases with one probable cause.
type CauseRow struct {
	// Label is Failure or Error.
	Label string
	Cases int
	// Where is the table of the cases, or the number of their tables. What says what is wrong.
	Where, What string
}

// IsInSummary reports whether the entry is a conformance case that failed or ended in an error.
func (e Entry) IsInSummary() bool {
	return len(e.covered) > 0 && (e.Label == Failure || e.Label == Error)
}

// IsGroupedByTable reports whether the cases of an entry have only their table in common.
func (e Entry) IsGroupedByTable() bool {
	return e.Label == Failure && e.IsInSummary() && e.Cause == e.Result.TableCause()
}

// Row returns the row for an entry of ByCause. It returns false if the entry is not in the summary,
// or if its cases were only interrupted; see Interruptions.
func (e Entry) Row() (CauseRow, bool) {
	if !e.IsInSummary() || e.Result.IsInterrupted() {
		return CauseRow{}, false
	}
	var behaviors []model.Behavior
	for _, other := range e.all() {
		isUntested := func(b model.Behavior) bool { return other.Result.LeftUntested(b.ID) }
		behaviors = append(behaviors, slices.DeleteFunc(slices.Clone(other.covered), isUntested)...)
	}
	what := e.Cause
	switch {
	case e.IsGroupedByTable() && len(behaviors) == 0:
		what = "the setup fails, so no behavior was tested"
	case e.IsGroupedByTable():
		what = "failed: " + commonestStatement(behaviors)
	case e.Label == Error && e.Fix != "":
		what += "; " + e.Fix
	}
	const maxLength = 2000 // bytes; only against a server that sends a whole page as its message
	what = Cut(Line(what), maxLength)
	return CauseRow{Label: e.Label, Cases: len(e.all()), Where: Line(e.tables()), What: what}, true
}

// tables names the table of an entry's cases. It counts several tables, and names their area if they
// have only one.
func (e Entry) tables() string {
	tables, areas := sets.New[string](), sets.New[string]()
	for _, other := range e.all() {
		if other.Result != nil {
			tables.Insert(other.Result.Table())
			areas.Insert(other.Result.Area)
		}
	}
	switch {
	case tables.Len() == 1:
		return e.Result.Table()
	case areas.Len() == 1:
		return fmt.Sprintf("%d tables of %s", tables.Len(), e.Result.Area)
	}
	return fmt.Sprintf("%d tables", tables.Len())
}

// commonestStatement returns the statement of the behavior that a list has most often, and the
// number of the others.
func commonestStatement(behaviors []model.Behavior) string {
	count := map[string]int{}
	for _, b := range behaviors {
		count[b.ID]++
	}
	commonest := slices.MaxFunc(behaviors, func(a, b model.Behavior) int { return count[a.ID] - count[b.ID] })
	text := strings.TrimSuffix(Line(commonest.Statement), ".")
	if others := len(count) - 1; others > 0 {
		text += " (and " + reports.Count(others, "more behavior") + ")"
	}
	return text
}

// Interruptions returns a line such as "6 cases were interrupted" for a conformance run, or "".
func Interruptions(r reports.Report) string {
	count := 0
	for _, c := range r.Cases {
		if c.IsInterrupted() {
			count++
		}
	}
	switch {
	case count == 0, r.Conformance == nil:
		return ""
	case count == 1:
		return "1 case was interrupted"
	}
	return fmt.Sprintf("%d cases were interrupted", count)
}

// OtherLines is like Others, but names each other conformance case with its own mismatch, in a line
// of its own. Its cause is only a guess: a table can show two bugs.
func (e Entry) OtherLines(limit int) (heading string, lines []string) {
	if !e.IsInSummary() || len(e.SameCause) == 0 {
		return e.Others(limit), nil
	}
	const maxValue = 80 // bytes
	for _, other := range e.SameCause[:min(len(e.SameCause), limit)] {
		line := Cut(other.OneLine(), MaxMessage)
		if values := other.Values(maxValue); values != "" {
			line += " (" + values + ")"
		} else if other.Message == e.Message {
			line = Line(other.Item.Name) + ": the same message as the first"
		}
		lines = append(lines, line)
	}
	if more := len(e.SameCause) - len(lines); more > 0 {
		lines = append(lines, fmt.Sprintf("and %d more: see --all or report.html", more))
	}
	return reports.Count(len(e.SameCause), "more case") + ", probably with the same cause:", lines
}
