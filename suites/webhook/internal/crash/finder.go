package crash

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/stacktrace"
)

// This file finds the stack traces of a call. They can come long after its response, and between
// those of controllers and of other calls. So a stack trace belongs to a call only if the program
// prints it again for the same review alone, and does not print it while it gets no review.

// stackFinder finds the stack traces of calls in the output of a process. It is safe for concurrent use.
type stackFinder struct {
	Functions
	waits project.Waits

	// listening is write-locked while listen watches the idle program, which keeps repeat from
	// sending a review.
	listening sync.RWMutex
	known     knownStackTraces
}

// isSuspicious reports whether the response to a call of a request may come from a crash.
func isSuspicious(r *check.Result, c *check.Call) bool {
	return isCertainCrash(c) || c.HasServerError() || (r.FailsInConversion() && c == r.Calls[len(r.Calls)-1])
}

// isCertainCrash reports whether a call has failed, whatever the program prints.
func isCertainCrash(c *check.Call) bool { return c.Crash != "" || c.Problem() != "" }

// printedFor returns the stack traces in the output since a request began. They need not belong to its
// calls. It waits for one if a response is likely to have one, which a later call would get otherwise.
func (t *stackFinder) printedFor(
	ctx context.Context, r *check.Result, calls []*check.Call, output func() string,
) stacktrace.List {
	expectsOne := func(c *check.Call) bool {
		if isSuspicious(r, c) {
			return !t.known.isSilent(c)
		}
		return c.Denies() && len(t.known.of(c)) > 0
	}
	if slices.ContainsFunc(calls, expectsOne) {
		return t.await(ctx, calls, output)
	}
	return t.read(ctx, output, 0)
}

// await waits for a stack trace. If none comes, it remembers the responses of the calls as silent.
func (t *stackFinder) await(ctx context.Context, calls []*check.Call, output func() string) stacktrace.List {
	seen := t.read(ctx, output, t.waits.StackTrace)
	if len(seen) == 0 {
		for _, c := range calls {
			t.known.add(c, nil, 0)
		}
	}
	return seen
}

// explain gives the stack traces in seen to those calls of a request that cause them, and finds out
// whether the others are background. No step may be in progress.
func (t *stackFinder) explain(ctx context.Context, r *check.Result, calls []*check.Call, seen stacktrace.List) {
	rest := seen
	for _, c := range calls {
		if isSuspicious(r, c) {
			t.blame(ctx, c, seen)
			rest = rest.Except(c.StackTraces)
		}
	}
	for _, c := range slices.Backward(calls) { // a denial is among the last calls
		rest = rest.Except(t.known.background())
		if len(rest) == 0 || isSuspicious(r, c) || c.Webhook.IsConversion {
			continue
		}
		if t.isUsual(c, rest) || t.printsSoon(ctx, c) {
			t.blame(ctx, c, rest)
			rest = rest.Except(c.StackTraces)
		}
	}
	t.listen(ctx, rest.Except(t.known.background()), 1)
	if len(t.known.unexplained(rest)) > 0 { // an earlier response may have caused them
		t.known.forgetSilence()
	}
}

// blame sets the stack traces that a call causes. seen are the candidates. No step may be in progress.
//
// A certain crash with one stack trace needs no pause. Otherwise blame listens for each new one, even
// again: a controller that fails for one object is silent once the object is gone.
func (t *stackFinder) blame(ctx context.Context, c *check.Call, seen stacktrace.List) {
	found := t.attribute(ctx, c, seen)
	t.listen(ctx, found.unprompted, 1)
	if !isCertainCrash(c) || len(found.own) > 1 {
		t.listen(ctx, t.known.unexplained(found.own), maxPauses)
		t.listen(ctx, found.own, 1) // a certain crash may have got them without a pause
	}
	t.keep(c, found)
}

// keep sets the stack traces of a call, and remembers them for its response.
func (t *stackFinder) keep(c *check.Call, found attribution) {
	c.StackTraces = found.own.Except(t.known.background())
	if len(c.StackTraces) > 0 {
		t.known.add(c, c.StackTraces, found.delay)
	}
}

// attribution is what the repetitions of a review show.
type attribution struct {
	// own are the stack traces that have followed each of them, within delay.
	own   stacktrace.List
	delay time.Duration
	// unprompted are those that were printed between them.
	unprompted stacktrace.List
}

// attribute finds the stack traces of a call, for which those in seen are candidates. If in doubt, it sends
// the review twice more.
func (t *stackFinder) attribute(ctx context.Context, c *check.Call, seen stacktrace.List) attribution {
	seen = seen.Except(t.known.background())
	switch {
	case len(seen) == 0, c.HasHung():
		return attribution{}
	case t.isUsual(c, seen):
		return attribution{own: seen}
	}
	defer t.Pause()()
	first := t.observe(ctx, c)
	last := first
	own := check.Confirm(first.printed, 1, func() func(stacktrace.Trace) bool {
		last = t.observe(ctx, c)
		return last.printed.Has
	})
	if len(own) > 0 {
		return attribution{own: own, delay: max(first.delay, last.delay), unprompted: last.before}
	}
	mayHaveEnded := c.Err != nil
	if isCertainCrash(c) && (!last.isSame || mayHaveEnded) { // not reproducible, so use what was seen
		return attribution{own: seen}
	}
	return attribution{}
}

// isUsual reports whether some stack traces need no proof, because they have come with the response of a
// call before. That is not enough for the responses that often come without one.
func (t *stackFinder) isUsual(c *check.Call, seen stacktrace.List) bool {
	needsProof := c.HasServerError() || (c.Response.Allowed && !isCertainCrash(c))
	return !needsProof && len(seen.Except(t.known.of(c))) == 0
}

// printsSoon is a cheap test for whether the program prints a stack trace for the review of a call.
func (t *stackFinder) printsSoon(ctx context.Context, c *check.Call) bool {
	output, recurs := t.repeat(ctx, c)
	return recurs && len(t.read(ctx, output, cmp.Or(t.usualDelay(), t.waits.Interval))) > 0
}

// repetition is the outcome of sending a review again.
type repetition struct {
	// isSame means that the response is equal to the first one. Otherwise, the other fields are empty.
	isSame bool
	// before and printed are the stack traces just before the review, and after it.
	before, printed stacktrace.List
	// delay is the time between the response and the stack traces.
	delay time.Duration
}

// observe sends the review of a call again, and waits up to Waits.StackTrace for its stack traces.
func (t *stackFinder) observe(ctx context.Context, c *check.Call) repetition {
	earlier := t.Follow()
	t.waits.Sleep(ctx, cmp.Or(t.usualDelay(), t.waits.StackTrace)) // for the stack traces of earlier reviews
	before := t.foregroundIn(earlier())
	output, isSame := t.repeat(ctx, c)
	if !isSame {
		return repetition{}
	}
	start := t.waits.Clock.Now()
	printed := t.read(ctx, output, t.waits.StackTrace)
	delay := t.waits.Clock.Since(start)
	if len(t.known.unexplained(printed)) > 0 { // the review's own stack trace may still come
		t.waits.Sleep(ctx, t.waits.StackTrace-delay)
		printed = t.foregroundIn(output())
	}
	return repetition{isSame: true, before: before, printed: printed, delay: delay}
}

// usualDelay returns the time within which this program prints its stack traces, or 0 if that is not known yet.
func (t *stackFinder) usualDelay() time.Duration { return min(t.known.delay()*3/2, t.waits.StackTrace) }

// repeat sends the review of a call again. It returns the output from then on, and reports whether
// the response is equal.
func (t *stackFinder) repeat(ctx context.Context, c *check.Call) (output func() string, isSame bool) {
	t.listening.RLock()
	defer t.listening.RUnlock()
	output = t.Follow()
	second := t.Resend(ctx, c)
	return output, second.Code == c.Code && second.Status().Code == c.Status().Code
}

// read waits up to limit for a stack trace in the output, and returns all that it finds once they
// are complete. It ignores those that the program also prints without a review.
func (t *stackFinder) read(ctx context.Context, output func() string, limit time.Duration) stacktrace.List {
	if !t.waits.Until(ctx, limit, func() bool { return len(t.foregroundIn(output())) > 0 }) {
		return nil
	}
	var seen stacktrace.List
	t.waits.Until(ctx, 2*t.waits.StackTrace, func() (isWhole bool) { // a program can print them line by line
		earlier := seen
		seen = t.foregroundIn(output())
		return earlier.String() == seen.String() && !seen.IsPartial()
	})
	return seen
}

func (t *stackFinder) foregroundIn(output string) stacktrace.List {
	return stacktrace.Find(output).Except(t.known.background())
}

// listen stops all reviews for a while to find out whether the program still prints the stack
// traces in seen, as it would for the panic of a controller. If so, they are recorded as
// background. times limits the number of such pauses for each stack trace. No step may be in
// progress.
func (t *stackFinder) listen(ctx context.Context, seen stacktrace.List, times int) {
	if !t.known.takePause(seen, times) {
		return
	}
	defer t.Pause()()
	t.listening.Lock()
	defer t.listening.Unlock()
	unprompted := t.awaitUnprompted(ctx)
	if len(unprompted) > 0 && len(seen.Among(unprompted)) == 0 { // an earlier review may have caused them
		seen, unprompted = unprompted, t.awaitUnprompted(ctx)
	}
	if len(seen.Among(unprompted)) > 0 {
		t.known.addBackground(unprompted)
	}
}

// awaitUnprompted returns the new stack traces that the program prints within five times
// Waits.StackTrace. That is long enough: a stack trace that recurs less often cannot appear by
// coincidence after both of the reviews that confirm sends, even if its interval doubles each time.
//
// A pause delays only some reviews, and only for a while. So it waits again if the program got one.
func (t *stackFinder) awaitUnprompted(ctx context.Context) (printed stacktrace.List) {
	const maxWaits = 3
	for range maxWaits {
		hasReviewed := t.Watch()
		t.waits.Sleep(ctx, t.waits.StackTrace) // for the stack traces of earlier reviews
		output := t.Follow()
		t.waits.Sleep(ctx, 5*t.waits.StackTrace)
		printed = t.foregroundIn(output())
		if len(printed) == 0 || !hasReviewed() {
			break
		}
	}
	return printed
}
