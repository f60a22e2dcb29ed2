package check

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/stacktrace"
)

// This file accounts for each request that may have a wrong answer, whoever has made it: a check, a control, the
// search for a setup, or the shrinking of a finding. It ends as a finding, or is counted with its excuse.

// CallsRule returns the rule for the wrong answers that no check reports.
func CallsRule() reports.Rule {
	return reports.Rule{
		ID: "webhook.calls", Level: reports.LevelNote, Source: "suites/webhook/README.md",
		Statement: "Each call of a webhook gets a valid answer, also for an invalid request. The finding is a " +
			"warning if Gatehouse knows no harmless reason for a failed call, and no selected rule reports it.",
		Fix: "Check the object before you use its fields, and deny it with a message if it is invalid.",
	}
}

// failure is a way in which a webhook has failed.
type failure struct {
	webhook *manifests.Webhook
	// isCrash is false for a patch or a conversion that the API server has rejected.
	isCrash bool
	defect  Defect
	code    int
	// ownStep is the id of the step if the webhook's process has made the request.
	ownStep string
	// lacksSpec is true for the patch of an object without a spec, whose finding may be only a note.
	lacksSpec bool
}

func failureOf(r *Result) failure {
	switch {
	case r.Assessment() == OwnRequest:
		return failure{webhook: r.Broken.Webhook, isCrash: true, ownStep: r.ID}
	case r.Broken != nil:
		return failure{webhook: r.Broken.Webhook, isCrash: true, defect: r.Defect, code: r.Broken.Code}
	case r.FailsInConversion():
		return failure{webhook: r.Calls[len(r.Calls)-1].Webhook}
	}
	return failure{webhook: r.Patcher().Webhook, lacksSpec: r.Patcher().object()["spec"] == nil}
}

// showsFailureOf reports whether two results have the same failure, and other has no other place.
func (r *Result) showsFailureOf(other *Result) bool {
	return r.MayBeWrong() && failureOf(r) == failureOf(other) &&
		slices.Contains([]string{"", r.failedStackTraces().Place()}, other.failedStackTraces().Place())
}

func (r *Result) failedStackTraces() stacktrace.List {
	return cmp.Or(r.FailedCall(), &Call{}).StackTraces
}

// callLog has what is needed of the record at the end of a run.
type callLog struct {
	// wrong has the first results with each failure, and excused the calls with each excuse.
	wrong  []*Result
	waived []*waivedCalls
}

// waivedCalls are the calls of a webhook that have the same excuse as the first one.
type waivedCalls struct {
	first *Result
	count int
}

// maxWrong is the number of results that are kept for each failure.
const maxWrong = 5

func (a *callLog) add(r *Result) {
	switch {
	case r.IsWaived():
		i := slices.IndexFunc(a.waived, func(e *waivedCalls) bool {
			return e.first.Assessment() == r.Assessment() && failureOf(e.first).webhook == failureOf(r).webhook
		})
		if i < 0 {
			a.waived = append(a.waived, &waivedCalls{first: r, count: 1})
		} else {
			a.waived[i].count++
		}
	case r.Assessment() == Wrong, r.Assessment() == OwnRequest:
		differs := func(other *Result) bool { return !other.showsFailureOf(r) }
		if alike := slices.DeleteFunc(slices.Clone(a.wrong), differs); len(alike) < maxWrong {
			a.wrong = append(a.wrong, r)
		}
	}
}

// readRecord assesses the new results in the record, and then those of its own control requests.
func (r *run) readRecord() {
	p := r.newPass(nil, Input{}, r.newAttempt())
	for results := r.tested.TakeRecord(); len(results) > 0 && r.err() == nil; results = r.tested.TakeRecord() {
		for _, result := range results {
			if result.Input.Sample == nil {
				result.Input = p.inputOf(result.Step)
			}
			p.Assess(result)
			r.callLog.add(result)
		}
	}
}

// readLateStackTraces shows the steps with late stack traces to the checks that observe all requests.
func (r *run) readLateStackTraces() {
	p := r.newPass(nil, Input{}, r.newAttempt())
	var crashes []*Result
	for _, late := range r.tested.LateStackTraces(r.ctx) {
		late.assessment = "" // it was made without the stack trace
		if late.Input.Sample == nil {
			late.Input = p.inputOf(late.Step)
		}
		switch {
		case late.Broken == nil:
			r.replay(late)
		case late.Input.Sample == nil: // closeAccount reports it, unless a step with an input shows it too
		case p.Assess(late) == Wrong && !slices.ContainsFunc(crashes, late.repeatsCrash):
			crashes = append(crashes, late)
			r.replay(late)
			r.dropLaterSteps(late)
		}
	}
}

// repeatsCrash reports whether two requests for one variation have crashed at the same place.
func (r *Result) repeatsCrash(first *Result) bool {
	return r.Input.IsEdited() && reflect.DeepEqual(r.Input, first.Input) && r.showsFailureOf(first)
}

// dropLaterSteps drops the findings for the steps that would not have followed a crash if its stack
// trace had come in time. Otherwise, the keys would depend on the speed of a logger.
func (r *run) dropLaterSteps(crash *Result) {
	isOfStep := func(f Finding) bool { return f.IsCrash() && f.Result.ID == crash.ID && f.Result.showsFailureOf(crash) }
	isLater := func(f Finding) bool { return f.IsCrash() && f.Result.ID != crash.ID && f.Result.repeatsCrash(crash) }
	for _, summary := range r.summaries {
		if slices.ContainsFunc(summary.Findings, isOfStep) {
			summary.Findings = slices.DeleteFunc(summary.Findings, isLater)
		}
	}
}

// maxReplays ends closeAccount even if each stack trace of a program names a new place.
const maxReplays = 200

// reportUnexplained gives the wrong answers that no finding explains to the checks that observe all requests. It
// returns findings of CallsRule for the rest.
func (r *run) reportUnexplained() Summary {
	rest := Summary{Check: &Check{Rule: CallsRule(), Only: Process}, whole: tally{checked: 1}}
	r.readRecord()
	replaysLeft := maxReplays
	for i := 0; i < len(r.callLog.wrong) && r.err() == nil; i++ { // a confirmation can add to the list
		wrong := r.callLog.wrong[i]
		confirmed := func(s *Summary) []Finding { return s.Findings }
		if wrong.Assessment() == Wrong && replaysLeft > 0 && !r.hasFinding(wrong, confirmed) {
			replaysLeft--
			r.replay(wrong)
			r.readRecord()
		}
	}
	for _, wrong := range r.callLog.wrong {
		all := func(s *Summary) []Finding { return slices.Concat(s.Findings, s.Unconfirmed, s.Races) }
		f := callWarning(rest.Check, wrong)
		isReported := slices.ContainsFunc(rest.Findings, func(other Finding) bool { return other.Covers(f) })
		if !isReported && !r.hasFinding(wrong, all) {
			rest.Findings = append(rest.Findings, f)
		}
	}
	for _, e := range r.callLog.waived {
		message := fmt.Sprintf("%s failed, but %s; the first one: %s",
			reports.Count(e.count, "call"), e.first.Assessment().waiver(), e.first.Failure())
		rest.Findings = append(rest.Findings, callFinding(rest.Check, e.first, message))
	}
	return rest
}

// hasFinding reports whether some findings of the checks show the failure of a result.
func (r *run) hasFinding(wrong *Result, findingsOf func(*Summary) []Finding) bool {
	shows := func(f Finding) bool { // the finding for a varied reference is only a warning
		return f.Result != nil && f.Result.Assessment() != VariedReference && f.Result.showsFailureOf(wrong)
	}
	return slices.ContainsFunc(r.Checks, func(c *Check) bool {
		return slices.ContainsFunc(findingsOf(r.summaries[c]), shows)
	})
}

// replay shows a result to the checks that observe all requests. To confirm their findings, it makes the step again.
func (r *run) replay(wrong *Result) {
	origin := &Check{isReplay: true, Run: func(p *Pass) Outcome {
		if wrong.Input.IsBatch && wrong.Verb == Create && !wrong.IsForReader() { // so that it can be narrowed
			p.Created()
		} else {
			p.Repeat(wrong.Step)
		}
		return Join()
	}}
	p := r.newPass(origin, wrong.Input, r.newAttempt())
	p.observe(wrong)
	p.findings = slices.DeleteFunc(p.findings, func(f Finding) bool { // an earlier replay has found it
		return slices.ContainsFunc(r.summaries[f.Check].Unconfirmed, func(other Finding) bool {
			return other.Covers(f)
		})
	})
	r.keepFindings(wrong.Input, p.attempt)
}

// callWarning returns the finding for a wrong answer that no check reports.
func callWarning(c *Check, wrong *Result) Finding {
	f := callFinding(c, wrong, "a call fails, but no selected rule reports it: "+wrong.Failure())
	f.Level, f.Fix = reports.LevelWarning, "Run all rules. If the warning stays, the call fails only now and then."
	if wrong.Assessment() == OwnRequest {
		f.Message, f.Fix = "the webhook crashes for a request of its own process: "+wrong.Failure(), ""
	}
	return f
}

func callFinding(c *Check, r *Result, message string) Finding {
	h := failureOf(r).webhook
	key := h.String() + " " + string(r.Assessment())
	return Finding{
		Check: c, Origin: c, Input: r.Input, Result: r, Webhook: h, Message: message, NeedsWholeRun: true,
		Key: key, CausePart: key, StackTraces: r.failedStackTraces(),
	}
}

// Failure returns what is wrong with the answer, if MayBeWrong is true.
func (r *Result) Failure() string { return cmp.Or(r.Problem, r.Reason()) }
