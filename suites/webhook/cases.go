package webhook

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/tables"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/cases"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/program"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/stacktrace"
)

// This file puts the author's cases into the result.

// withOutput returns a case whose transcript shows what the webhook printed when it crashed. The
// place of a crash, or an untrusted certificate, becomes the cause of its failure.
func withOutput(result cases.Result) reports.Case {
	last, n := result.Last(), len(result.Transcript)
	result.Transcript, result.Failures = slices.Clone(result.Transcript), slices.Clone(result.Failures)
	printed := cmp.Or(last.Output, program.LastLines(last.LastOutput))
	if n > 0 && last.Broken != nil && printed != "" {
		output := stacktrace.WithOwnFrames(cmp.Or(last.Broken.StackTraces.String(), printed))
		output = shorten(strings.TrimRight(output, "\n"))
		result.Transcript[n-1].Decision += strings.ReplaceAll("\n"+output, "\n", "\n  ")
	}
	switch {
	case len(result.Failures) == 0:
	case last.IsUntrusted():
		result.Failures[0].Cause, result.Failures[0].Fix = check.CauseUntrusted, last.FixForCertificate()
		if n > 0 {
			result.Transcript[n-1].Decision = "the call failed" // the failure's message has the error
		}
	case last.Broken != nil && last.Broken.StackTraces.Place() != "":
		result.Failures[0].Cause = check.CauseOfCrash(last.Broken.StackTraces)
	case hasOtherMessage(result) && filepath.Base(result.File) == tableName:
		result.Failures[0].Fix = cmp.Or(result.Failures[0].Fix,
			"If init wrote this case and the new message is right, run: gatehouse webhook init --update")
	}
	return result.Case
}

// hasOtherMessage reports whether a case got the denial that it expects, but with another text.
func hasOtherMessage(c cases.Result) bool {
	return c.Last().Denied() && len(c.Failures) > 0 && c.Failures[0].Path == "expect.denied"
}

// addCases adds the results of the selected cases to the run's result and to its checklist. A case
// whose pass does not count (see gapOf) becomes a gap.
func (j *job) addCases(result *reports.Result, list *reports.Checklist) {
	ran := map[string]reports.Case{}
	for _, loaded := range j.cases {
		if c := j.webhook.Cases.ResultOf(loaded.ID); c.ID != "" {
			ran[c.ID] = withOutput(c)
		}
	}
	result.AddCases(runner.AllResults(j.cases, j.cases, ran, result.Selection, endedEarly))
	for i, f := range result.Findings {
		result.Findings[i].IsSporadic = f.IsSporadic || j.webhook.Cases.ResultOf(f.Case).IsSporadic
	}
	list.AddCases(result.Cases)
	for _, loaded := range j.cases {
		c := j.webhook.Cases.ResultOf(loaded.ID)
		if j.Explain && c.Outcome == reports.Pass {
			result.Explanations = append(result.Explanations, c.Explanations...)
		}
		if gap := j.gapOf(loaded); gap.Reason != "" {
			list.Skip(c.Item(), gap)
		}
	}
}

// gapOf returns a gap if the pass of a case does not count, as when no webhook was called.
// Otherwise, it returns the zero value.
func (j *job) gapOf(c *format.LoadedCase) reports.Gap {
	result := j.webhook.Cases.ResultOf(c.ID)
	if result.Outcome != reports.Pass || slices.ContainsFunc(result.Requests, (*check.Result).HasReached) ||
		!tables.ExpectsAdmission(c) {
		return result.Gap
	}
	return reports.Gap{
		Reason: "no request of the case reaches a webhook",
		Fix: "--explain says why. Correct the case, for example with namespace: {labels: ...}. If no webhook " +
			"must be called, write expect: skipped.",
	}
}
