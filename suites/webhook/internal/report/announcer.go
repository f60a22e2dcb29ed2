package report

import (
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/reach"
)

// Announcer prints a line for each failure as soon as it is confirmed, because the report can come
// minutes later. Failures with one cause share a line, as they share an entry in the report.
type Announcer struct {
	webhook func() Webhook
	print   func(line string)
	// accepted are the keys that the baseline accepts.
	accepted  []string
	announced []reports.Finding
}

// NewAnnouncer returns an Announcer that leaves out the failures with some keys. w returns what is known
// about the webhook at the time of the call.
func NewAnnouncer(w func() Webhook, accepted []string, print func(line string)) *Announcer {
	return &Announcer{webhook: w, print: print, accepted: accepted}
}

// Case announces the failure of a case, if it has one.
func (a *Announcer) Case(c check.CaseResult) {
	var result reports.Result
	result.AddCases([]reports.Case{CaseOf(c)})
	a.announce(result.Findings)
}

// Finding announces a confirmed finding, if it is a failure.
func (a *Announcer) Finding(f check.Finding) {
	// The key is final only after the last input, so any entry of the rule may accept it.
	isOfRule := func(key string) bool { return strings.HasPrefix(key+" ", f.Check.ID+" ") }
	if !slices.ContainsFunc(a.accepted, isOfRule) {
		var result reports.Result
		w := a.webhook()
		result.Add(f.Check.Documented(), newFinding(w, check.NewRedaction(w.Redactor).Finding(f)))
		a.announce(result.Findings)
	}
}

// announce prints the new failures among some findings.
func (a *Announcer) announce(findings []reports.Finding) {
	for _, f := range findings {
		isNew := !slices.Contains(a.accepted, f.Key) && !slices.ContainsFunc(a.announced, isSameFailure(f))
		if f.Level == reports.LevelFailure && isNew {
			a.announced = append(a.announced, f)
			a.print("found a failure: " + a.line(f.Key+": "+f.Message))
		}
	}
}

// withdraw prints a correction for each failure that was announced but is not among the final
// findings.
func (a *Announcer) withdraw(final []reports.Finding) {
	for _, f := range a.announced {
		if !slices.ContainsFunc(final, isSameFailure(f)) {
			a.print("withdrawn: " + a.line(f.Key) + ": it is no longer a failure, for example because the program " +
				"changed its webhook configurations")
		}
	}
}

// line returns a text redacted and in one line.
func (a *Announcer) line(text string) string {
	return reach.Cut(reports.OneLine(a.webhook().Redactor.Text(text)))
}

func isSameFailure(f reports.Finding) func(reports.Finding) bool {
	return func(other reports.Finding) bool {
		hasSameCause := f.Cause != "" && other.Cause == f.Cause
		return other.Level == reports.LevelFailure && (other.Key == f.Key || hasSameCause)
	}
}
