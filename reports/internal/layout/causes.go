package layout

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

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
	// Example is the id of the case whose entry stands for the others.
	Example string
	// Where is the table of the cases, or the number of their tables. What says what happened.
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

// row returns the row for an entry of ByCause. It returns false if the entry is not in the summary,
// or if its cases were only interrupted; see Interruptions.
func (e Entry) row() (CauseRow, bool) {
	if !e.IsInSummary() || e.Result.IsInterrupted() {
		return CauseRow{}, false
	}
	what := e.Cause
	switch {
	case e.IsGroupedByTable():
		what = commonestSymptom(e.all())
	case e.Label == Error && e.Fix != "":
		what += "; " + e.Fix
	}
	return CauseRow{
		Label: e.Label, Cases: len(e.all()), Example: e.Case, Where: Line(e.tables()), What: Message(what),
	}, true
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

// commonestSymptom says what happened in most of some failed cases, and which behavior that breaks.
func commonestSymptom(entries []Entry) string {
	symptom := commonest(mapSlice(entries, func(e Entry) string { return e.Result.Symptom() }))
	var statements []string
	others := 0
	for _, e := range entries {
		if e.Result.Symptom() != symptom {
			others++
			continue
		}
		for _, b := range e.covered {
			if !e.Result.LeftUntested(b.ID) {
				statements = append(statements, b.Statement)
			}
		}
	}
	text := symptom
	if others > 0 {
		text += " (in " + reports.Count(len(entries)-others, reports.KindCase) + ")"
	}
	if len(statements) == 0 {
		return text + "; so no behavior was tested"
	}
	return text + "; this breaks: " + commonest(statements)
}

// commonest returns the first of the texts that a list has most often.
func commonest(texts []string) string {
	count := map[string]int{}
	for _, text := range texts {
		count[text]++
	}
	return slices.MaxFunc(texts, func(a, b string) int { return count[a] - count[b] })
}

// CauseRows returns the rows for the entries of ByCause. A single failed case needs no summary, because
// its entry says the same.
func CauseRows(entries []Entry) (rows []CauseRow) {
	for _, e := range entries {
		if row, hasRow := e.row(); hasRow {
			rows = append(rows, row)
		}
	}
	if len(rows) == 1 && rows[0].Label == Failure && rows[0].Cases == 1 {
		return nil
	}
	return rows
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
	for _, other := range e.SameCause[:min(len(e.SameCause), limit)] {
		line := other.WithValues()
		if other.Message == e.Message && line == Message(other.OneLine()) {
			line = Line(other.Item.Name) + ": the same message as the first"
		}
		lines = append(lines, line)
	}
	if more := len(e.SameCause) - len(lines); more > 0 {
		lines = append(lines, fmt.Sprintf("and %d more: see --all or report.html", more))
	}
	return reports.Count(len(e.SameCause), "more case") + ", probably with the same cause:", lines
}
