// Package crash decides whether a call of a webhook was allowed, was denied on purpose, or crashed.
// It owns what a run has learned about the program's stack traces.
//
// A call without a response, or with an HTTP status such as 500, is always a crash. The process may
// still run. A denial (HTTP status 200) with a code of 500 or more is a crash if its message has
// controller-runtime's prefix for a panic, or if the program prints a stack trace for it. But a
// denial is never a crash if a case expects its message. Package check decides later whether the
// webhook is at fault for a crash.
//
// Start reading at [Detector.InspectStep], and then denial.crash.
package crash

import (
	"cmp"
	"context"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/stacktrace"
)

// Functions are what a Detector needs of the webhook's server. The functions are safe for
// concurrent use.
type Functions struct {
	// Follow returns a function that returns the output after this call.
	Follow func() func() string
	// Resend sends the review of a call again.
	Resend func(context.Context, *check.Call) *check.Call
	// Pause lets the program's own requests skip its webhooks.
	Pause func() (resume func())
}

// Detector says how the calls of a program have ended. Only InspectCall is safe for concurrent use.
type Detector struct {
	// isProcess is false for a Handler and a URL. Gatehouse does not have all of their output.
	isProcess   bool
	expected    *expectedDenials
	stackFinder *stackFinder
	late        *lateStackTraces
}

// NewDetector returns a detector for the program of a project.
func NewDetector(p *project.Project, f Functions) *Detector {
	t := &stackFinder{waits: p.Waits, follow: f.Follow, resend: f.Resend, pause: f.Pause}
	return &Detector{
		isProcess: p.StartsProcess(), expected: newExpectedDenials(p.Tables.Cases),
		stackFinder: t, late: &lateStackTraces{stackFinder: t},
	}
}

// InspectStep sets Denial, or Broken and Problem, in the result of a step, and Crash and Traces in
// its calls. output returns what the program has printed since the step began.
func (d *Detector) InspectStep(ctx context.Context, r *check.Result, output func() string, p Patience) {
	for _, c := range r.Calls {
		d.expected.notice(c)
		d.expected.setCrash(c)
		if c.Err != nil && !d.isProcess { // the server of a Handler logs only its panics, and does so at once
			c.StackTraces = stacktrace.Find(output())
		}
	}
	if d.isProcess {
		d.stackFinder.findAll(ctx, r, d.expected.needingStackTraces(r), output, p)
	}
	for _, c := range r.Calls {
		d.expected.setCrash(c)
	}
	classify(r)
}

// InspectCall is like InspectStep for a result with one call that belongs to no step. It looks for
// a stack trace only if the undisturbed program has made the request, because other failures are
// only counted. It is safe for concurrent use, also during a step.
func (d *Detector) InspectCall(ctx context.Context, r *check.Result, output func() string, p Patience) {
	c := r.Calls[0]
	d.expected.setCrash(c)
	if d.isProcess && r.Circumstance == check.FromProgram && isSuspicious(r, c) && d.expected.needsStackTrace(c) {
		c.StackTraces = d.stackFinder.attribute(ctx, c, d.stackFinder.await(ctx, c, output, p), p)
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

// Watch keeps the calls of an inspected step for FindLate. output is that of InspectStep.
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
