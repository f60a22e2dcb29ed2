// Package cases runs the author's cases against the webhook. A [Runner] owns their results, and the
// list of the objects that they have created. It runs a case again if the program has changed its
// webhooks since the case ran.
//
// Start reading at [Runner.Run]. Package suites/internal/cases/runner interprets the tables, and
// package sender sends the requests.
package cases

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/tables"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/apiclient"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/container"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/forwarder"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/program"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/reach"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/registration"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/sender"
)

// Object is a Kubernetes object as decoded JSON.
type Object = edit.Object

// Runner runs the author's cases and holds their results. A result is outdated if the program (the
// webhook's server) changed its webhook configurations after the case began.
type Runner struct {
	// OnResult, if not nil, gets each result of Run and of RerunOutdated.
	OnResult func(Result)

	project      *project.Project
	api          *apiclient.Client
	program      *program.Program
	forwarder    *forwarder.Server
	registration *registration.Manager
	sender       *sender.Sender
	counts       *reach.Counts
	tables       *runner.UserTables

	// runsDrafts means that Gatehouse has generated the cases, and the author has not seen them yet.
	runsDrafts bool

	// denials are the steps, from all cases, that expect a denial or an error.
	denials []format.Step

	// planned are the cases of Plan, until their namespaces exist.
	planned []*format.LoadedCase
	log     caseLog
	// cleanedUp has the paths of the objects that earlier cases have created and removed.
	cleanedUp []string
	// undone has the cleanups that later cases must wait for; see ownWrites.isEntangled.
	undone program.Writes
	// reactions has what the program has written during a full wait after a write of a case.
	reactions map[occasion]reaction
	// endedAt is when the last case ended.
	endedAt time.Time
}

// NewRunner returns a runner for the cases of a project. tables runs a case on the API server of
// api.
func NewRunner(
	p *project.Project, api *apiclient.Client, tested *program.Program, forwarder *forwarder.Server,
	registration *registration.Manager, sender *sender.Sender, counts *reach.Counts, tables *runner.UserTables,
) *Runner {
	return &Runner{
		project: p, api: api, program: tested, forwarder: forwarder, registration: registration, sender: sender,
		counts: counts, tables: tables, denials: deniedSteps(p.Tables.Cases), undone: program.Writes{},
		reactions: map[occasion]reaction{}, runsDrafts: p.Drafts != nil,
	}
}

// caseLog has the cases that have run, in their order.
type caseLog []*loggedCase

type loggedCase struct {
	loaded *format.LoadedCase
	result Result
	// generation identifies the state of the webhook configurations when the case began.
	generation registration.Generation
}

// outdated returns the cases that began with webhook configurations other than the current ones.
func (l caseLog) outdated(now registration.Generation) caseLog {
	return slices.DeleteFunc(slices.Clone(l), func(c *loggedCase) bool { return c.generation == now })
}

func (l caseLog) writes() (all []expectedWrite) {
	for _, c := range l {
		all = append(all, c.result.writes...)
	}
	return all
}

// Run runs a case, or returns its result if it already ran. Only RerunOutdated and RerunHurried replace
// a result.
func (r *Runner) Run(ctx context.Context, c *format.LoadedCase) Result {
	if r.ResultOf(c.ID).ID == "" {
		r.prepareNamespaces(ctx)
		generation := r.registration.AwaitLasting(ctx)
		r.log = append(r.log, &loggedCase{loaded: c, result: r.runCase(ctx, c), generation: generation})
	}
	r.notify(c.ID)
	return r.ResultOf(c.ID)
}

// RunDraft runs a case that Gatehouse has generated. The case counts for nothing in the report.
func (r *Runner) RunDraft(ctx context.Context, c *format.LoadedCase) Result {
	drafts := *r
	drafts.runsDrafts, drafts.counts = true, reach.NewCounts()
	return drafts.runCase(ctx, c)
}

// RepeatCrash runs a case once more if it has crashed the webhook, only to set Result.IsSporadic.
func (r *Runner) RepeatCrash(ctx context.Context, id string) {
	for _, c := range r.log {
		if c.loaded.ID == id && c.result.Outcome == reports.Fail && c.result.Last().HasCrashed() {
			c.result.IsSporadic = r.runCase(ctx, c.loaded).Outcome == reports.Pass
		}
	}
}

func (r *Runner) notify(id string) {
	if r.OnResult != nil {
		r.OnResult(r.ResultOf(id))
	}
}

// ResultOf returns the result of the case with an id, or the zero value if it has not run.
func (r *Runner) ResultOf(id string) Result {
	i := slices.IndexFunc(r.log, func(c *loggedCase) bool { return c.loaded.ID == id })
	if i < 0 {
		return Result{}
	}
	c := r.log[i].result
	if gap := r.registration.OnlyNotFound(); gap.Reason != "" && c.Last().HasResponse(http.StatusNotFound) {
		c.Outcome, c.Cause, c.Reason = reports.NotRun, reports.CauseInterrupted, gap.Reason
		c.Failures, c.Transcript, c.Fixture = nil, nil, nil
	}
	return c
}

// MayWithdraw reports whether a failed case may still pass in RerunOutdated. That requires that the
// program has permission to change its webhook configurations, and that the failure is not a crash
// or a rejected patch.
func (r *Runner) MayWithdraw(ctx context.Context, c Result) bool {
	return c.Outcome == reports.Fail && !c.Last().HasLastingFailure() && r.program.MayWriteWebhooks(ctx)
}

// RerunOutdated repeats the cases that ran before the program last changed its webhook
// configurations.
func (r *Runner) RerunOutdated(ctx context.Context) error {
	return r.forOutdatedCases(ctx, func(c *loggedCase) {
		c.generation = r.registration.AwaitLasting(ctx)
		c.result = afterRerun(c.result, r.runCase(ctx, c.loaded))
		r.notify(c.loaded.ID)
	})
}

const writeFinalWebhooks = "Put the final webhook configurations into the manifests, or make the program " +
	"register them before it reports ready. If leader election delays that, turn it off."

// MarkOutdated adds a gap to each case that passed before the program last changed its webhook
// configurations, because the case might fail now.
func (r *Runner) MarkOutdated(ctx context.Context) error {
	return r.forOutdatedCases(ctx, func(c *loggedCase) {
		if c.result.Outcome == reports.Pass {
			c.result.Gap = reports.Gap{
				Reason: "the program changed its webhook configurations after the case ran", Fix: writeFinalWebhooks,
			}
		}
	})
}

// forOutdatedCases calls do for each case that has not run with the current webhook configurations.
// The caller must first remove the objects of earlier requests, because some programs register a
// webhook only while such an object exists.
func (r *Runner) forOutdatedCases(ctx context.Context, do func(*loggedCase)) error {
	outdated := r.log.outdated(r.registration.Generation())
	if len(outdated) == 0 {
		return nil
	}
	for _, c := range outdated {
		if ctx.Err() == nil {
			do(c)
		}
	}
	r.registration.AwaitLasting(ctx)
	return r.api.Err()
}

// afterRerun combines the two results of a case that ran before and after the program changed its
// webhooks. Usually the second result counts, but a crash or a rejected patch is never dropped.
func afterRerun(first, second Result) Result {
	passed, failed := first, second
	if first.Outcome == reports.Fail {
		passed, failed = second, first
	}
	switch {
	case failed.Outcome != reports.Fail:
		if first.Gap.Reason != "" {
			second.Gap = first.Gap
		}
		return second
	case failed.Last().HasLastingFailure(), !passed.Outcome.IsExecuted():
		return failed
	case first.Outcome == second.Outcome:
		return second
	case !haveSameCalls(first, second): // the change explains the difference
		return second
	}
	passed.Gap = reports.Gap{
		Reason: "Gatehouse ran the case twice, because the program changed its webhook configurations; " +
			"only one run failed, although both called the same webhooks: " +
			failed.Finding().Message,
		Fix: writeFinalWebhooks,
	}
	return passed
}

// haveSameCalls reports whether two runs of a case called the same webhooks and got the same HTTP
// status codes. If one run stopped early, it compares only the requests that both made.
func haveSameCalls(a, b Result) bool {
	isSame := func(a, b *check.Call) bool { return a.Webhook == b.Webhook && a.Path == b.Path && a.Code == b.Code }
	n := min(len(a.Requests), len(b.Requests))
	return slices.EqualFunc(a.Requests[:n], b.Requests[:n], func(a, b *check.Result) bool {
		return slices.EqualFunc(a.Calls, b.Calls, isSame)
	})
}

// Result is the outcome of a case, with what the Runner must remember about it.
type Result struct {
	check.CaseResult

	// isHurried means that a step was sent before the full wait for the caches had passed.
	isHurried bool
	// sent are the requests of the setup and of the steps.
	sent []*check.Result
	// writes are the allowed create and update requests of the case. They are set only if it
	// passed.
	writes []expectedWrite
}

// LastSent is like Last, but also knows the requests of the setup.
func (r Result) LastSent() *check.Result { return check.CaseResult{Requests: r.sent}.Last() }

func (r *Runner) runCaseOnce(ctx context.Context, c *format.LoadedCase, p pace) Result {
	notRun := func(reason string) Result {
		result := runner.Describe(c)
		result.Outcome, result.Cause, result.Reason = reports.NotRun, reports.CauseInterrupted, reason
		return Result{Case: result}
	}
	if gap := r.program.LacksServer(); gap.Reason != "" {
		return notRun(gap.Reason)
	}
	r.sender.Clear(ctx)
	if r.program.LastCachedWrite().After(r.endedAt) { // the installation or the checks have written objects
		r.program.WaitForCaches(ctx)
	}
	own := ownWrites{last: map[objectID]lastWrite{}}
	run := &caseRun{runner: r, pace: p, own: own, resume: func() {}, release: func() {}}
	result := run.run(ctx, c)
	r.endedAt = r.project.Waits.Clock.Now()
	for _, lost := range []error{container.ErrLost, deploy.ErrKilled} {
		if errors.Is(r.api.Err(), lost) {
			return notRun(lost.Error())
		}
	}
	if other := run.otherWebhook; other != nil {
		gap := r.project.NotServed(other)
		hasReached := slices.ContainsFunc(result.Requests, (*check.Result).HasReached)
		isUntested := result.Outcome == reports.Pass && !hasReached && tables.ExpectsAdmission(c)
		if isUntested || (result.Outcome == reports.Fail && !result.Last().HasReached()) {
			gap.Reason = fmt.Sprintf("the case is for %s, but %s", other, gap.Reason)
			result = notRun(gap.Reason)
			result.Gap = gap
			return result
		}
		if result.Outcome == reports.Fail {
			result.Failures[0].Fix = fmt.Sprintf("%s also matches this resource, but %s", other, gap.Reason)
		}
	}
	if result.Outcome == reports.Pass {
		result.writes = run.writes
	}
	for _, request := range result.Requests {
		r.counts.AddForCase(request)
		if result.Outcome == reports.Pass && request.FailedCall() != nil {
			request.Circumstance = check.InPassingCase
			r.forwarder.Record(request)
		}
	}
	return result
}
