package webhook

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/generate"
)

// maxFindings is the largest number of findings of a rule in a report.
const maxFindings = 20

// resultID returns the id of a rule's result, such as webhook-contract/preserves/values.
func resultID(rule string) string {
	return path.Join(Area, strings.ReplaceAll(strings.TrimPrefix(rule, reports.WebhookRulePrefix), ".", "/"))
}

// results returns a result for each rule. If the check was interrupted, none of them is a pass.
func (j *job) results(outcomes []check.Outcome, interrupted string) []reports.Result {
	var results []reports.Result
	for _, c := range checks() {
		r := reports.Result{
			ID: resultID(c.ID), Title: c.Doc.Statement, Area: Area, Behaviors: []string{c.ID}, File: j.env.Config.Path,
			Outcome: reports.NotRun,
		}
		var o check.Outcome
		i := slices.IndexFunc(outcomes, func(o check.Outcome) bool { return o.Check.ID == c.ID })
		if i >= 0 {
			o = outcomes[i]
		}
		switch {
		case j.run.Replay != nil && j.run.Replay.Rule != c.ID:
			continue
		case len(o.Findings) > 0:
			if r.Outcome = reports.Warn; c.Level == check.Failure {
				r.Outcome = reports.Fail
			}
			j.addFindings(&r, o.Findings)
		case interrupted != "":
			r.Cause = reports.CauseInterrupted
			r.Reason, _, _ = strings.Cut(interrupted, "\n")
		case i < 0:
			r.Cause = reports.CauseDeselected
		case len(o.Known) > 0:
			r.Outcome, r.Reason = reports.KnownFail, "in the baseline "+j.Baseline
			j.addFindings(&r, o.Known)
		case o.NotChecked != "":
			r.Cause, r.Reason = reports.CauseTarget, o.NotChecked
		case len(o.Unconfirmed) > 0:
			r.Cause, r.Reason = reports.CauseTarget, "a finding did not occur again: "+o.Unconfirmed[0].Message
		case !o.IsApplicable:
			r.Cause, r.Reason = reports.CauseInapplicable, "the rule does not apply to this webhook"
		default:
			r.Outcome = reports.Pass
		}
		results = append(results, r)
	}
	return results
}

// addFindings adds a failure for each finding to a result, and the request that shows it.
func (j *job) addFindings(r *reports.Result, findings []check.Finding) {
	first := findings[0]
	fail := "fail"
	if h := first.Webhook; h != nil && !h.FailsClosed() && (first.Result == nil || first.Result.Code < 400 ||
		first.Result.Broken != nil && first.Result.Broken.Response.Result == nil) {
		fail = "bypass the webhook"
	}
	r.Title = strings.ReplaceAll(first.Check.Doc.Effect, "{fail}", fail)
	if first.Position.File != "" {
		r.File, r.Line = first.Position.File, first.Position.Line
	} else if r.File == "" && first.Webhook != nil {
		r.File = first.Webhook.Position.File
	}
	for i, f := range findings {
		if i == maxFindings {
			r.Failures = append(r.Failures, reports.OmittedFailures(len(findings)-i))
			break
		}
		failure := reports.Failure{
			Message: f.Message, Path: f.Path, Key: f.Keys[0], Advice: cmp.Or(f.Change, f.Check.Doc.Change),
		}
		if f.Webhook != nil {
			failure.Message = f.Webhook.Name + ": " + f.Message
		}
		if server := j.env.Server; server != nil && server.IsGo && f.Change == "" {
			failure.Advice = strings.TrimSpace(failure.Advice + " " + f.Check.Doc.InGo)
		}
		if f.Position.File == r.File {
			failure.Line = f.Position.Line
		}
		if f.Result != nil {
			failure.Output = strings.TrimRight(f.Result.Output, "\n")
		}
		if f.Result != nil && f.Result.Title != "" {
			step := transcript(f)
			step.Step = fmt.Sprintf("%d: %s", i+1, step.Step)
			failure.Step, failure.Object = step.Step, objects(f.Result.Step)
			r.Transcript = append(r.Transcript, step)
		}
		r.Failures = append(r.Failures, failure)
	}
}

// transcript returns the request of a finding, with the call that shows the fault.
func transcript(f check.Finding) reports.Step {
	r := f.Result
	step := reports.Step{Step: r.Title, Request: r.Request, Code: r.Code, Answer: shorten([]byte(r.Message))}
	if s := f.Input.Sample; s != nil {
		step.Step += ": " + strings.TrimSpace(fmt.Sprint(s, " ", f.Input.Edits))
	}
	if c := decidingCall(f); c != nil {
		answer := shorten(c.Body)
		if problem := c.Problem(); problem != "" && answer == "" {
			answer = problem
		}
		step.Calls = []reports.Call{{Hook: c.Webhook.Name, Review: shorten(c.Review), Answer: answer}}
	}
	return step
}

// decidingCall returns the call that shows a finding, or nil.
func decidingCall(f check.Finding) *check.Call {
	if f.Result == nil {
		return nil
	}
	for _, c := range append([]*check.Call{f.Result.Deciding()}, f.Result.Calls...) {
		if c != nil && c.Webhook == f.Webhook {
			return c
		}
	}
	return nil
}

// objects returns the objects of a step as YAML.
func objects(step check.Step) string {
	var parts []string
	add := func(comment string, object check.Object) {
		if !generate.IsZero(object) || object["metadata"] != nil {
			text, _ := yaml.Marshal(object) // no error for decoded JSON
			parts = append(parts, comment+shorten(text))
		}
	}
	switch {
	case step.Verb == check.Patch:
		add("# stored:\n", step.Old)
		add("# patch:\n", step.Body)
	case step.Body != nil:
		add("", step.Body)
	default:
		add("", step.Old)
	}
	return strings.Join(parts, "")
}

// shorten returns at most 32 KiB of a body.
func shorten(body []byte) string {
	const maxBytes = 32 << 10
	if len(body) <= maxBytes {
		return string(body)
	}
	return fmt.Sprintf("%s... (%d bytes)", body[:maxBytes], len(body))
}
