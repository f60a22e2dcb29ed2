package check

import (
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// This file makes sure that no failed call goes unreported, even if no check evaluated its request,
// as with control requests, the search for a sample's setup, or shrinking. Each wrong response in
// the recorded calls either leads to a finding or is counted in a note that says why it is waived.

// CallsRule returns the rule for the wrong responses that no check reports.
func CallsRule() reports.Rule {
	return reports.Rule{
		ID: "webhook.calls", Level: reports.LevelNote, Source: reports.Manual + "webhook.md",
		Statement: "Each call of a webhook gets a valid response, even for an invalid request. The finding is a " +
			"warning if Gatehouse knows no harmless reason for a failed call, and no selected rule reports it.",
		Fix: "Look for the reason in the webhook's output. To deny an invalid object, answer with a message.",
	}
}

// callLog collects the failed calls of a run, for reportUnexplained.
type callLog struct {
	// wrong holds the first maxWrong results for each distinct failure. waived counts the waived
	// calls by webhook and reason.
	wrong  []*Result
	waived []*waivedCalls
}

// waivedCalls counts the failed calls of one webhook that are waived for the same reason, and keeps
// the first as an example.
type waivedCalls struct {
	first *Result
	count int
}

// maxWrong is the number of results that are kept for each failure. Results with new messages are
// kept up to maxMessages.
const maxWrong, maxMessages = 5, 25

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
		// A rejected patch for a generated object may be only a note, so it must not displace others.
		differs := func(other *Result) bool {
			return !other.showsFailureOf(r) || other.IsFromSchema() != r.IsFromSchema()
		}
		hasSameMessage := func(other *Result) bool { return other.crashSymptom().matches(r.crashSymptom()) }
		alike := slices.DeleteFunc(slices.Clone(a.wrong), differs)
		if len(alike) < maxWrong || (len(alike) < maxMessages && !slices.ContainsFunc(alike, hasSameMessage)) {
			a.wrong = append(a.wrong, r)
		}
	}
}

// readRecordedCalls assesses the newly recorded results and adds them to r.callLog. It loops
// because an assessment can send control requests, which are recorded too.
func (r *run) readRecordedCalls() {
	p := r.newPass(nil, Input{}, r.newAttempt())
	for {
		results := r.tested.TakeRecordedCalls()
		if len(results) == 0 || r.err() != nil {
			break
		}
		for _, result := range results {
			result.Input = p.recordedInput(result)
			if foundSetup(result) { // report a crash under one key, whether or not a check repeats it
				creation := Creation(result.Body)
				result.Step = result.Step.Named(creation.ID, creation.Title)
			}
			p.Assess(result)
			r.callLog.add(result)
		}
	}
}

// foundSetup reports whether a request searched for the setup of a sample, and used the one that the
// sample has now. It was then the sample's ordinary creation.
func foundSetup(r *Result) bool {
	isEqual := func(a, b Object) bool { return reflect.DeepEqual(a, b) }
	return r.ID == SearchID && r.Input.Sample != nil && slices.EqualFunc(r.Setup, r.Input.Sample.Setup, isEqual)
}

// recordedInput returns the input under which a recorded result is reported. A sample that was
// shrunk for another finding is a variation of its original.
func (p *Pass) recordedInput(r *Result) Input {
	switch sample := r.Input.Sample; {
	case sample == nil:
		return p.inputOf(r.Step)
	case sample.unshrunk != nil:
		edits := edit.Between(sample.unshrunk.Object, r.Input.Object())
		return Input{Sample: sample.unshrunk, Edits: edits, IsBatch: len(edits) > 1 && r.ID == creationID}
	}
	return r.Input
}

// readLateStackTraces handles the stack traces that the webhook printed only after a step had
// returned. It shows the updated results to the checks that observe all requests.
func (r *run) readLateStackTraces() {
	p := r.newPass(nil, Input{}, r.newAttempt())
	var crashes []*Result
	for _, late := range r.tested.LateStackTraces(r.ctx) {
		late.assessment = "" // assess it again, now with the stack trace
		late.Input = p.recordedInput(late)
		switch {
		case late.Broken == nil:
			r.replay(late)
		case late.Input.Sample == nil: // reportUnexplained reports it, unless a step with an input shows it too
		case p.Assess(late) == Wrong && !slices.ContainsFunc(crashes, late.repeatsCrash):
			crashes = append(crashes, late)
			r.replay(late)
			r.dropLaterSteps(late)
		}
	}
}

// dropLaterSteps removes the findings for the same crash in other steps of a variation. Those steps
// would have been skipped if the stack trace had arrived in time to reveal the first crash. Keeping
// the findings would make the reported keys depend on the speed of the webhook's logger.
func (r *run) dropLaterSteps(crash *Result) {
	isOfStep := func(f Finding) bool { return f.IsCrash() && f.Result.ID == crash.ID && f.Result.showsFailureOf(crash) }
	isLater := func(f Finding) bool { return f.IsCrash() && f.Result.ID != crash.ID && f.Result.repeatsCrash(crash) }
	for _, summary := range r.summaries {
		if slices.ContainsFunc(summary.Findings, isOfStep) {
			summary.Findings = slices.DeleteFunc(summary.Findings, isLater)
		}
	}
}

// maxReplays limits the requests that reportUnexplained repeats, so that it ends even if every
// stack trace names a new source location.
const maxReplays = 200

// reportUnexplained shows each wrong response that has no finding yet to the checks that observe
// all requests. It returns the summary for CallsRule, with warnings for the responses that still
// have no finding, and notes for the waived calls.
func (r *run) reportUnexplained() Summary {
	rest := Summary{Check: &Check{Rule: CallsRule(), Only: Process, IsSporadic: true}, whole: tally{checked: 1}}
	r.readRecordedCalls()
	replaysLeft := maxReplays
	for i := 0; i < len(r.callLog.wrong) && r.err() == nil; i++ { // a confirmation can add to the list
		wrong := r.callLog.wrong[i]
		confirmed := func(s *Summary) []Finding { // a note must not stand in for a failure
			return slices.DeleteFunc(slices.Clone(s.Findings), Finding.isNote)
		}
		if wrong.Assessment() == Wrong && replaysLeft > 0 && !r.hasFinding(wrong, confirmed) {
			replaysLeft--
			r.replay(wrong)
			r.readRecordedCalls()
		}
	}
	seen := slices.Concat(slices.Collect(maps.Values(r.seen))...) // includes those that were dropped as duplicates
	all := func(s *Summary) []Finding { return slices.Concat(seen, s.Unconfirmed, s.Races) }
	for _, wrong := range r.callLog.wrong {
		f := r.callWarning(rest.Check, wrong)
		if !f.isCoveredBy(rest.Findings) && !r.hasFinding(wrong, all) {
			rest.Findings = append(rest.Findings, f)
		}
	}
	for _, e := range r.callLog.waived {
		message := fmt.Sprintf("%s failed, but %s; the first error: %s",
			reports.Count(e.count, "call"), e.first.Assessment().waiver(), e.first.Failure())
		rest.Findings = append(rest.Findings, r.callFinding(rest.Check, e.first, message))
	}
	return rest
}

// hasFinding reports whether any check has a finding for the same failure as wrong. findingsOf
// selects the findings to search in each summary.
func (r *run) hasFinding(wrong *Result, findingsOf func(*Summary) []Finding) bool {
	// A VariedReference finding is only a warning, so it must not stand in for a failure.
	shows := func(f Finding) bool {
		return f.Result != nil && f.Result.Assessment() != VariedReference && f.Result.showsFailureOf(wrong) &&
			(f.Place() != "" || f.crashSymptom().matches(wrong.crashSymptom()))
	}
	return slices.ContainsFunc(r.Checks, func(c *Check) bool {
		return slices.ContainsFunc(findingsOf(r.summaries[c]), shows)
	})
}

// replay shows a recorded result to the checks that observe all requests, and sends its step again
// to confirm their findings.
func (r *run) replay(wrong *Result) {
	origin := &Check{isReplay: true, Run: func(p *Pass) Outcome {
		// Build the request for a batch from p.Input, so that narrow can try it with fewer edits.
		if wrong.Input.IsBatch && wrong.Verb == Create && !wrong.IsForReader() {
			step := Creation(p.Object())
			step.Without, step.Mode = wrong.Without, wrong.Mode // a control request fails only as such
			p.Do(step)
		} else {
			p.Repeat(wrong.Step)
		}
		return Join()
	}}
	p := r.newPass(origin, wrong.Input, r.newAttempt())
	p.observe(wrong)
	p.findings = slices.DeleteFunc(p.findings, func(f Finding) bool { // an earlier replay has found it
		return f.isCoveredBy(r.summaries[f.Check].Unconfirmed)
	})
	r.keepFindings(wrong.Input, p.attempt)
}

// callWarning returns the finding for a wrong response that no check reports.
func (r *run) callWarning(c *Check, wrong *Result) Finding {
	f := r.callFinding(c, wrong, "a call fails, but no selected rule reports it: "+wrong.Failure())
	f.Level = reports.LevelWarning
	if wrong.Assessment() == OwnRequest {
		f.Message = "the webhook crashes for an API request that its own process sent: " + wrong.Failure()
	}
	return f
}

func (r *run) callFinding(c *Check, failed *Result, message string) Finding {
	h := failureOf(failed).webhook
	suffix := " " + string(failed.Assessment())
	f := newFinding(r.tested, h.Position, Diagnostic{
		Result: failed, Webhook: h, Message: message, NeedsWholeRun: true, CausePart: h.Handler() + suffix,
		StackTraces: failed.failedStackTraces(),
	})
	f.Check, f.Origin, f.Input = c, c, failed.Input
	f.Key, f.symptom = h.String()+suffix, failed.crashSymptom()
	return f
}
