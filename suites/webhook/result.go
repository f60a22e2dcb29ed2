package webhook

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fixtures"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/capture"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/exchange"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/rules"
)

// maxFindings is the largest number of findings of a rule in a report.
const maxFindings = 10

// resultID returns the id of a rule's result, such as webhook-contract/response/uid-echoed.
func resultID(rule string) string {
	return path.Join(Area, strings.ReplaceAll(strings.TrimPrefix(rule, "contract."), ".", "/"))
}

// newResult returns a result of a rule without an outcome.
func newResult(rule string, ledger *fixtures.Ledger, configPath string) reports.Result {
	behavior, _ := ledger.Behavior(rule) // a test checks that every rule is in the ledger
	return reports.Result{
		ID: resultID(rule), Title: behavior.Statement, Area: Area, Behaviors: []string{rule}, File: configPath,
	}
}

// reportResult converts the result of a rule for the report.
func reportResult(
	r rules.Result, e *capture.Evidence, ledger *fixtures.Ledger, configPath string,
) reports.Result {
	out := newResult(r.Rule.ID, ledger, configPath)
	if configPath == "" {
		out.File, _ = splitPosition(e.Manifests.Webhooks[0].Position)
	}
	out.Title = cmp.Or(r.Effect(), out.Title)
	out.Notes = r.Notes
	behavior, _ := ledger.Behavior(r.Rule.ID)
	switch {
	case r.CausedBy != "":
		out.Outcome, out.Cause = reports.NotRun, reports.CauseInapplicable
		out.Reason = fmt.Sprintf("caused by %s, not by your code: %s", r.CausedBy, r.Findings[0].Message)
		return out
	case r.IsHarmless():
		out.Outcome, out.Notes = reports.Pass, append(out.Notes, r.Findings[0].Message)
		return out
	case len(r.Findings) > 0 && behavior.Level == fixtures.Must:
		out.Outcome = reports.Fail
	case len(r.Findings) > 0:
		out.Outcome = reports.Warn
	case r.NotChecked != "":
		out.Outcome, out.Cause, out.Reason = reports.NotRun, reports.CauseTarget, r.NotChecked
	case r.Checked == 0 && len(e.Unmatched) > 0:
		out.Outcome, out.Cause = reports.NotRun, reports.CauseTarget
		out.Reason = fmt.Sprintf("no request of this check matched %s: "+
			"add samples that match its rules, selectors and conditions", e.Unmatched[0])
	case r.Checked == 0:
		out.Outcome, out.Cause, out.Reason = reports.NotRun, reports.CauseInapplicable, r.NotApplicable
	default:
		out.Outcome = reports.Pass
	}
	for i, f := range r.Findings {
		if i == maxFindings {
			out.Failures = append(out.Failures, reports.OmittedFailures(len(r.Findings)-i))
			break
		}
		file, line := splitPosition(f.Position)
		if i == 0 && file != "" {
			out.File, out.Line = file, line
		}
		failure, step := reportFinding(f, i+1)
		if file == out.File {
			failure.Line = line
		}
		out.Failures = append(out.Failures, failure)
		if step != nil {
			out.Transcript = append(out.Transcript, *step)
		}
	}
	return out
}

// reportFinding returns the failure for a finding, and the step that shows the request and the
// answer. The step is nil if the finding has none. Its number makes its name unique.
func reportFinding(f rules.Finding, number int) (reports.Failure, *reports.Step) {
	failure := reports.Failure{Message: f.Message, Path: f.Path, Advice: f.Change}
	if f.Webhook != nil {
		failure.Message = f.Webhook.Name + ": " + f.Message
	}
	var step *reports.Step
	switch {
	case f.Call != nil:
		step = stepOf(f.Call.Exchange, f.Call.Title)
	case f.MalformedCall != nil:
		step = stepOf(f.MalformedCall.Exchange, f.MalformedCall.Title)
	case f.Sample != nil:
		failure.Message = f.Sample.Title + ": " + f.Message
		step = &reports.Step{
			Step: f.Sample.Title, Request: f.Sample.Title, Code: f.Sample.Code, Answer: f.Sample.Error,
			Calls: f.Sample.Calls,
		}
	}
	if step != nil {
		step.Step = fmt.Sprintf("%d: %s", number, step.Step)
		failure.Step = step.Step
	}
	return failure, step
}

func stepOf(x *exchange.Exchange, title string) *reports.Step {
	return &reports.Step{
		Step: title, Request: x.Method + " " + x.URL, Body: shorten(x.Sent), Code: x.Code, Answer: shorten(x.Body),
		Duration: x.Took,
	}
}

// shorten returns at most 32 KiB of a body.
func shorten(body []byte) string {
	const maxBytes = 32 << 10
	if len(body) <= maxBytes {
		return string(body)
	}
	return fmt.Sprintf("%s... (%d bytes)", body[:maxBytes], len(body))
}

// splitPosition splits FILE:LINE. The line is 0 if it is missing.
func splitPosition(position string) (file string, line int) {
	i := strings.LastIndexByte(position, ':')
	if i < 0 {
		return position, 0
	}
	line, err := strconv.Atoi(position[i+1:])
	if err != nil {
		return position, 0
	}
	return position[:i], line
}

// notes returns observations that do not affect the verdict: the time that the webhook adds, what
// users see while it is down, and requests that failed.
func notes(e *capture.Evidence) []string {
	var notes []string
	if with, without := e.CreateTimes.With, e.CreateTimes.Without; with > 0 && without > 0 {
		difference := "does not take longer"
		if with > without {
			difference = "takes " + rules.FormatDuration(with-without) + " longer"
		}
		notes = append(notes, fmt.Sprintf(
			"A CREATE request %s with the webhook: %s with it, %s without it (median of %d requests on %s).",
			difference, rules.FormatDuration(with), rules.FormatDuration(without), capture.TimedCreates, e.Target.Name))
	}
	for _, outage := range e.Outages {
		if outage.Error != nil && !strings.Contains(outage.Error.Error(), "failed calling webhook") {
			continue // another webhook changes the object, so that it is invalid without this one
		}
		result := "succeeds without being checked (failurePolicy Ignore)."
		if outage.Error != nil {
			result = "fails: " + outage.Error.Error()
			if outage.Webhook.FailsClosed() {
				result = "fails (failurePolicy Fail): " + outage.Error.Error()
			}
		}
		notes = append(notes, fmt.Sprintf("While %s is down, %s %s", outage.Webhook, outage.Request, result))
	}
	if e.StartError != nil {
		// The end of the webhook's output follows the first line.
		lines := strings.Split(strings.TrimSpace(e.StartError.Error()), "\n")
		notes = append(notes, "Only the manifests were checked, because the webhook did not start: "+
			strings.Join(slices.Compact([]string{lines[0], lines[len(lines)-1]}), " "))
	}
	if e.Omitted > 0 {
		notes = append(notes, fmt.Sprintf(
			"Not tested: %d variations of requests, because the webhook is slow or its answers are very large.",
			e.Omitted))
	}
	for _, text := range e.FailedRequests {
		notes = append(notes, "Not tested: "+text)
	}
	return notes
}
