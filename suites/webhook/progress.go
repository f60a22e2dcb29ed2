package webhook

import (
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/cases"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// announcer prints a line for each failure as soon as it is confirmed, because the report can come
// minutes later. Failures with one cause share a line, as they share an entry in the report.
type announcer struct {
	print  func(line string)
	redact func(string) string
	// accepted are the keys that the baseline accepts.
	accepted  []string
	announced []reports.Finding
}

// announceFailures passes the results of the cases and of the checks to an announcer.
func (j *job) announceFailures(a *announcer) {
	j.webhook.Cases.OnResult = func(c cases.Result) {
		var result reports.Result
		result.AddCases([]reports.Case{withOutput(c)})
		a.announce(result.Findings)
	}
	j.run.OnConfirmed = func(f check.Finding) {
		// The key is final only after the last input, so any entry of the rule may accept it.
		isOfRule := func(key string) bool { return strings.HasPrefix(key+" ", f.Check.ID+" ") }
		if !slices.ContainsFunc(a.accepted, isOfRule) {
			var result reports.Result
			result.Add(f.Check.Documented(), j.newFinding(f))
			a.announce(result.Findings)
		}
	}
}

// announce prints the new failures among some findings.
func (a *announcer) announce(findings []reports.Finding) {
	for _, f := range findings {
		isNew := !slices.Contains(a.accepted, f.Key) && !slices.ContainsFunc(a.announced, isSameFailure(f))
		if f.Level == reports.LevelFailure && isNew {
			a.announced = append(a.announced, f)
			a.print("found a failure: " + a.brief(f.Key) + ": " + a.brief(f.Message))
		}
	}
}

// withdraw prints a correction for each failure that was announced but is not among the final
// findings.
func (a *announcer) withdraw(final []reports.Finding) {
	for _, f := range a.announced {
		if !slices.ContainsFunc(final, isSameFailure(f)) {
			a.print("withdrawn: " + a.brief(f.Key) + ": it is no longer a failure, for example because the program " +
				"changed its webhook configurations")
		}
	}
}

// brief returns the beginning of a text, redacted and in one line.
func (a *announcer) brief(text string) string { return driver.Brief(a.redact(text)) }

func isSameFailure(f reports.Finding) func(reports.Finding) bool {
	return func(other reports.Finding) bool {
		hasSameCause := f.Cause != "" && other.Cause == f.Cause
		return other.Level == reports.LevelFailure && (other.Key == f.Key || hasSameCause)
	}
}
