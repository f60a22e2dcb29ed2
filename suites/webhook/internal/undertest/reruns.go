package undertest

import (
	"context"
	"net/http"
	"slices"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// This file keeps the results of the cases true if the program changes its webhooks later.

// caseLog has the cases that have run, in their order.
type caseLog []*loggedCase

type loggedCase struct {
	loaded *format.LoadedCase
	result CaseResult
	// webhooks are those that were stored when the case began.
	webhooks snapshot
}

// outdated returns the cases that began with other webhooks.
func (l caseLog) outdated(now snapshot) caseLog {
	return slices.DeleteFunc(slices.Clone(l), func(c *loggedCase) bool { return c.webhooks == now })
}

func (l caseLog) writes() (all []expectedWrite) {
	for _, c := range l {
		all = append(all, c.result.writes...)
	}
	return all
}

// RunCase runs a case, unless it has run: with a second timing, opposite expectations could both
// pass. Check runs it again only if the program has changed its webhooks.
func (w *Webhook) RunCase(ctx context.Context, c *format.LoadedCase) CaseResult {
	if w.ResultOf(c.ID).ID == "" {
		webhooks := w.Registration.awaitLasting(ctx)
		w.cases = append(w.cases, &loggedCase{loaded: c, result: w.runCaseOnce(ctx, c), webhooks: webhooks})
	}
	return w.ResultOf(c.ID)
}

// ResultOf returns the result of the case with an id, or the zero value if it has not run.
func (w *Webhook) ResultOf(id string) CaseResult {
	i := slices.IndexFunc(w.cases, func(c *loggedCase) bool { return c.loaded.ID == id })
	if i < 0 {
		return CaseResult{}
	}
	c := w.cases[i].result
	if gap := w.onlyNotFound(); gap.Reason != "" && c.Last().HasAnswer(http.StatusNotFound) {
		c.Outcome, c.Cause, c.Reason = reports.NotRun, reports.CauseInterrupted, gap.Reason
		c.Failures, c.Transcript, c.Fixture = nil, nil, nil
	}
	return c
}

// MayWithdraw reports whether Check can still withdraw the failure of a case, because the program
// has the permission to change its webhooks.
func (w *Webhook) MayWithdraw(ctx context.Context, c CaseResult) bool {
	return c.Outcome == reports.Fail && !hasLastingFailure(c.Last()) && w.Program.mayWriteWebhooks(ctx)
}

// rerunCases runs the outdated cases again.
func (w *Webhook) rerunCases(ctx context.Context) error {
	return w.forOutdatedCases(ctx, func(c *loggedCase) {
		c.webhooks = w.Registration.awaitLasting(ctx)
		c.result = afterRerun(c.result, w.runCaseOnce(ctx, c.loaded))
	})
}

const writeFinalWebhooks = "Write the webhooks into the manifests as the program stores them, or let it store " +
	"them before it is ready, for example by turning off leader election."

// doubtCases gives a gap to the outdated cases that have passed.
func (w *Webhook) doubtCases(ctx context.Context) error {
	return w.forOutdatedCases(ctx, func(c *loggedCase) {
		if c.result.Outcome == reports.Pass {
			c.result.Gap = reports.Gap{
				Reason: "the program changed its webhooks after the case had run", Remedy: writeFinalWebhooks,
			}
		}
	})
}

// forOutdatedCases calls a function for each case that has not run with the current webhooks. The
// objects of the last step are absent in the meantime, because a change can come and go with them.
func (w *Webhook) forOutdatedCases(ctx context.Context, do func(*loggedCase)) error {
	if len(w.cases.outdated(snapshotOf(w.Manifests))) == 0 {
		return nil
	}
	last := check.Step{Setup: w.storage.state.setup}
	if err := w.followWith(ctx, check.Step{}); err != nil {
		return err
	}
	for _, c := range w.cases.outdated(w.Registration.awaitLasting(ctx)) {
		if ctx.Err() == nil {
			do(c)
		}
	}
	w.Registration.awaitLasting(ctx)
	return w.followWith(ctx, last)
}

// followWith registers the webhooks that the program stores while the objects of a step exist.
func (w *Webhook) followWith(ctx context.Context, step check.Step) error {
	w.sender.prepare(ctx, step)
	_, err := w.Registration.follow(ctx, w.Registration.stored.waitUntilComplete)
	return err
}

// afterRerun returns the result of a case that ran before and after a change of the webhooks.
func afterRerun(first, second CaseResult) CaseResult {
	passed, failed := first, second
	if first.Outcome == reports.Fail {
		passed, failed = second, first
	}
	switch {
	case failed.Outcome != reports.Fail:
		second.Gap = first.Gap
		return second
	case hasLastingFailure(failed.Last()), !passed.Outcome.IsExecuted():
		return failed
	case first.Outcome == second.Outcome:
		return second
	case !haveSameCalls(first, second): // the change explains the difference
		return second
	}
	passed.Gap = reports.Gap{
		Reason: "the program changed its webhooks, so the case ran twice, and it failed once with the same calls: " +
			failed.Finding().Message,
		Remedy: writeFinalWebhooks,
	}
	return passed
}

// haveSameCalls reports whether two runs of a case reached the same webhooks, as far as both got.
func haveSameCalls(a, b CaseResult) bool {
	isSame := func(a, b *check.Call) bool { return a.Webhook == b.Webhook && a.Path == b.Path && a.Code == b.Code }
	n := min(len(a.Requests), len(b.Requests))
	return slices.EqualFunc(a.Requests[:n], b.Requests[:n], func(a, b *check.Result) bool {
		return slices.EqualFunc(a.Calls, b.Calls, isSame)
	})
}

// hasLastingFailure reports whether a request shows a crash or a rejected patch. These count with
// any configuration, unlike a wrong path or a wrong caBundle.
func hasLastingFailure(r *check.Result) bool {
	isOfAddress := func(c *check.Call) bool { return c.Code == http.StatusNotFound || isUntrusted(c) }
	hasCrashed := func(c *check.Call) bool { return c.Crash != "" || (c.Problem() != "" && !isOfAddress(c)) }
	isWrong := r.MayBeWrong() && r.Assessment != check.Correct
	return slices.ContainsFunc(r.Calls, hasCrashed) || (isWrong && !slices.ContainsFunc(r.Calls, isOfAddress))
}
