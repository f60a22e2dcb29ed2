// Package crash decides whether a call of a webhook was allowed, was denied on purpose, or crashed.
// It owns what a run has learned about the program's stack traces.
//
// A call without a response, or with an HTTP status such as 500, is always a crash. The process may
// still run. A denial (HTTP status 200) with a code of 500 or more is a crash if its message has
// controller-runtime's prefix for a panic, or if the program prints a stack trace for it. But a
// denial is never a crash if a case expects its message. Package check decides later whether the
// webhook is to blame for a crash.
//
// The program is the webhook's server. A step is one request to the API server, which can cause
// several calls. A call is suspicious if its response suggests a crash, and ordinary otherwise. A
// background stack trace is one that the program also prints while it receives no review, as when a
// controller panics.
//
// A step waits for a stack trace only if its response is likely to have one, and a bisection finds the
// calls behind later ones. Either way, the review is sent again to confirm that it causes them.
//
// Start reading at [Detector.InspectStep], and then denial.crash.
package crash

import (
	"cmp"
	"context"
	"slices"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/stacktrace"
)

// Functions give a Detector access to the webhook's server. They are safe for concurrent use.
type Functions struct {
	// Follow starts to capture the program's output. The returned function returns the output so
	// far.
	Follow func() func() string
	// Resend sends the review of a call again.
	Resend func(context.Context, *check.Call) *check.Call
	// Pause delays the reviews for the program's own API requests, until resume is called.
	Pause func() (resume func())
	// Watch returns a function that reports whether the program has worked on a review since.
	Watch func() (hasReviewed func() bool)
}

// Detector classifies webhook calls as allowed, denied or crashed. Only Await and InspectCall are
// safe for concurrent use.
type Detector struct {
	// isProcess means that Gatehouse started the program, and so sees all of its output. It is
	// false for an in-process Handler and for a server at a URL.
	isProcess   bool
	expected    *expectedDenials
	stackFinder *stackFinder
	late        *lateStackTraces
}

// NewDetector returns a detector for the program of a project.
func NewDetector(p *project.Project, f Functions) *Detector {
	t := &stackFinder{waits: p.Waits.For(project.ForStackTraces), Functions: f}
	return &Detector{
		isProcess: p.StartsProcess(), expected: newExpectedDenials(p.Tables.Cases),
		stackFinder: t, late: &lateStackTraces{stackFinder: t},
	}
}

// Await gives the program time to print a stack trace, if a response of a request suggests a crash,
// even if such a response has had none before. Call it before the inspection of a request whose result
// cannot wait for FindLate.
func (d *Detector) Await(ctx context.Context, r *check.Result, output func() string) {
	suggestsCrash := func(c *check.Call) bool { return isSuspicious(r, c) }
	if calls := d.expected.needingStackTraces(r); d.isProcess && slices.ContainsFunc(calls, suggestsCrash) {
		d.stackFinder.await(ctx, calls, output)
	}
}

// InspectStep classifies the webhook calls of one request. It sets r.Denial for a deliberate
// denial, or r.Broken and r.Problem for a failed call, and Crash and StackTraces in each call.
// output returns what the program has printed since the request began.
func (d *Detector) InspectStep(ctx context.Context, r *check.Result, output func() string) {
	for _, c := range r.Calls {
		d.expected.notice(c)
		d.expected.setCrash(c)
		d.findPanicOfHandler(c, output)
	}
	if d.isProcess {
		calls := d.expected.needingStackTraces(r)
		d.stackFinder.explain(ctx, r, calls, d.stackFinder.printedFor(ctx, r, calls, output))
	}
	for _, c := range r.Calls {
		d.expected.setCrash(c)
	}
	classify(r)
}

// InspectCall is like InspectStep for a single call that Gatehouse's test requests did not cause.
// It looks for a stack trace only if the program itself made the request, and no check was
// interfering with the program, for example by restarting it. Other failures are only counted. It
// is safe for concurrent use, also during a step.
func (d *Detector) InspectCall(ctx context.Context, r *check.Result, output func() string) {
	c := r.Calls[0]
	d.expected.setCrash(c)
	d.findPanicOfHandler(c, output)
	if d.isProcess && r.Circumstance == check.FromProgram && isSuspicious(r, c) && d.expected.needsStackTrace(c) {
		seen := d.stackFinder.printedFor(ctx, r, r.Calls, output)
		d.stackFinder.keep(c, d.stackFinder.attribute(ctx, c, seen))
		d.expected.setCrash(c)
	}
	r.Problem = cmp.Or(c.Problem(), c.Crash)
	switch {
	case r.Problem != "":
		r.Broken = c
	case c.Denies():
		r.Denial = c
	}
}

// findPanicOfHandler sets the stack traces of a failed call of a Handler. Its server logs only
// panics, and does so at once.
func (d *Detector) findPanicOfHandler(c *check.Call, output func() string) {
	if c.Err != nil && !d.isProcess {
		c.StackTraces = stacktrace.Find(output())
	}
}

// Watch remembers the calls of a step after InspectStep, so that FindLate can match them with stack
// traces that are printed later. output is the function that InspectStep received.
func (d *Detector) Watch(r *check.Result, output func() string) {
	if d.isProcess {
		d.late.add(r, d.expected.needingStackTraces(r), output)
	}
}

// FindLate waits for the last stack traces. It returns a new result for each watched step whose
// stack trace came too late for InspectStep. prepare gives the API server the objects that a step
// needs.
func (d *Detector) FindLate(ctx context.Context, prepare func(check.Step)) (results []*check.Result) {
	for _, c := range d.late.find(ctx, prepare) {
		d.expected.setCrash(c.Call)
		r := *c.result
		classify(&r)
		results = append(results, &r)
	}
	return results
}

// Background returns the stack traces that the program has printed while it got no review.
func (d *Detector) Background() stacktrace.List { return d.stackFinder.known.background() }
