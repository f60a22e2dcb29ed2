package crash

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/stacktrace"
)

// This file finds the stack traces of a call. They can come long after its response, and between
// those of controllers and of other calls. So a stack trace belongs to a call only if the program
// prints it again for the same review alone, and does not print it while it gets no review.

// stackFinder finds the stack traces of calls in the output of a process. It is safe for concurrent use.
type stackFinder struct {
	waits project.Waits
	// follow starts to capture the program's output. The returned function returns the output so
	// far.
	follow func() func() string
	// resend sends the review of a call again.
	resend func(context.Context, *check.Call) *check.Call
	// pause stops calling the webhooks for the program's own API requests, until resume is called.
	pause func() (resume func())

	// listening is write-locked while listen watches the idle program, which keeps repeat from
	// sending a review.
	listening sync.RWMutex
	known     knownStackTraces
}

// Patience says how long to wait for the stack trace of a response.
type Patience int

const (
	// noPatience does not wait. It is for a response that shows no sign of a crash; lateStackTraces
	// handles any stack trace that follows.
	noPatience Patience = iota
	// LearnedPatience waits up to Waits.StackTrace, unless such a wait already found no stack trace
	// for an equal response.
	LearnedPatience
	// FullPatience always waits up to Waits.StackTrace. It is used for the author's cases, and to
	// confirm a finding.
	FullPatience
)

// isSuspicious reports whether the response to a call of a request may come from a crash.
func isSuspicious(r *check.Result, c *check.Call) bool {
	return isCertainCrash(c) || c.HasServerError() || (r.FailsInConversion() && c == r.Calls[len(r.Calls)-1])
}

// isCertainCrash reports whether a call has failed, whatever the program prints.
func isCertainCrash(c *check.Call) bool { return c.Crash != "" || c.Problem() != "" }

// findAll sets StackTraces in the given calls of a request. p says how long to wait after a
// response that suggests a crash.
func (t *stackFinder) findAll(
	ctx context.Context, r *check.Result, calls []*check.Call, output func() string, p Patience,
) {
	var explained stacktrace.List
	var ordinary []*check.Call
	for _, c := range calls {
		if !isSuspicious(r, c) {
			ordinary = append(ordinary, c)
			continue
		}
		seen, pauses := t.await(ctx, c, output, p), 1
		if p == FullPatience && !isCertainCrash(c) { // only the stack trace makes this a crash, so be sure
			pauses = 3
		}
		t.listen(ctx, seen, pauses)
		c.StackTraces = t.attributeBetweenSteps(ctx, c, seen, p)
		explained = explained.With(c.StackTraces...)
	}
	for _, c := range slices.Backward(ordinary) { // a denial is among the last calls
		if !c.Webhook.IsConversion {
			seen := t.await(ctx, c, output, noPatience).Except(explained)
			t.listen(ctx, seen, 1)
			c.StackTraces = t.attributeBetweenSteps(ctx, c, seen, noPatience)
			explained = explained.With(c.StackTraces...)
		}
	}
	t.known.noticeUnexplained(stacktrace.Find(output()))
}

// await returns the stack traces that the program has printed during a call or after it. They need
// not belong to it.
func (t *stackFinder) await(ctx context.Context, c *check.Call, output func() string, p Patience) stacktrace.List {
	limit := t.waits.StackTrace
	switch {
	case p == FullPatience:
	case c.Denies() && len(t.known.of(c)) > 0: // wait, or a later call would get its stack trace
	case p == noPatience:
		limit = 0
	case t.known.isSilent(c):
		limit = t.waits.Interval
	}
	seen := t.read(ctx, output, limit)
	if len(seen) == 0 && limit == t.waits.StackTrace {
		t.known.add(c, nil)
	}
	return seen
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
		return slices.Equal(earlier, seen) && !seen.IsPartial()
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
	defer t.pause()()
	t.listening.Lock()
	defer t.listening.Unlock()
	t.waits.Sleep(ctx, t.waits.StackTrace) // for the stack traces of earlier reviews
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
func (t *stackFinder) awaitUnprompted(ctx context.Context) stacktrace.List {
	output := t.follow()
	t.waits.Sleep(ctx, 5*t.waits.StackTrace)
	return t.foregroundIn(output())
}

// attribute returns the stack traces that a call caused. seen are the candidates that await
// returned. If in doubt, attribute sends the review again to see which stack traces recur.
func (t *stackFinder) attribute(ctx context.Context, c *check.Call, seen stacktrace.List, p Patience) stacktrace.List {
	foreground := seen.Except(t.known.background())
	// A known stack trace is enough, unless the same response often comes without one.
	needsProof := c.HasServerError() || (c.Response.Allowed && !isCertainCrash(c))
	switch {
	case len(seen) == 0, c.HasHung():
		return nil
	case !needsProof && len(foreground) > 0 && len(foreground.Except(t.known.of(c))) == 0:
		return foreground
	case p == noPatience && !t.printsSoon(ctx, c):
		return nil
	}
	own, recurs := t.confirm(ctx, c)
	mayHaveEnded := c.Err != nil && len(own) == 0
	if isCertainCrash(c) && (!recurs || mayHaveEnded) { // not reproducible, so use what was seen
		own = foreground
	}
	t.known.add(c, own)
	return own
}

// attributeBetweenSteps is like attribute, but listens once more before it blames a call for a new
// stack trace. A controller that fails for one object prints quickly at first, and is silent once the
// object is gone, so an earlier pause may have missed it. No step may be in progress.
func (t *stackFinder) attributeBetweenSteps(
	ctx context.Context, c *check.Call, seen stacktrace.List, p Patience,
) stacktrace.List {
	if len(seen) == 0 {
		return nil
	}
	attributed := t.known.attributed()
	own := t.attribute(ctx, c, seen, p)
	if !isCertainCrash(c) {
		t.listen(ctx, own.Except(attributed), maxPauses)
	}
	return own.Except(t.known.background())
}

// printsSoon is a cheap test for whether the program prints a stack trace for the review of a call.
func (t *stackFinder) printsSoon(ctx context.Context, c *check.Call) bool {
	output, recurs := t.repeat(ctx, c)
	return recurs && len(t.read(ctx, output, cmp.Or(t.usualDelay(), t.waits.Interval))) > 0
}

// confirm sends the review of a call twice, and returns the stack traces that follow both times.
// recurs is false if the review gets another response.
func (t *stackFinder) confirm(ctx context.Context, c *check.Call) (own stacktrace.List, recurs bool) {
	defer t.pause()()
	first := t.observe(ctx, c)
	last := first
	own = check.Confirm(first.printed, 1, func() func(stacktrace.Trace) bool {
		last = t.observe(ctx, c)
		return last.printed.Has
	})
	if len(own) == 0 {
		return nil, last.isSame
	}
	t.known.addDelay(max(first.delay, last.delay))
	return own, true
}

// repetition is the outcome of sending a review again.
type repetition struct {
	// isSame means that the response is equal to the first one. Otherwise, printed is empty.
	isSame  bool
	printed stacktrace.List
	// delay is the time between the response and the stack traces.
	delay time.Duration
}

// observe sends the review of a call again, and waits up to Waits.StackTrace for its stack traces.
func (t *stackFinder) observe(ctx context.Context, c *check.Call) repetition {
	t.waits.Sleep(ctx, cmp.Or(t.usualDelay(), t.waits.StackTrace)) // for the stack traces of earlier reviews
	output, isSame := t.repeat(ctx, c)
	if !isSame {
		return repetition{}
	}
	start := t.waits.Clock.Now()
	printed := t.read(ctx, output, t.waits.StackTrace)
	delay := t.waits.Clock.Since(start)
	if len(t.known.noticeUnexplained(printed)) > 0 { // the review's own stack trace may still come
		t.waits.Sleep(ctx, t.waits.StackTrace-delay)
		printed = t.foregroundIn(output())
	}
	return repetition{isSame: true, printed: printed, delay: delay}
}

// usualDelay returns the time within which this program prints its stack traces, or 0 if that is not known yet.
func (t *stackFinder) usualDelay() time.Duration { return min(t.known.delay()*3/2, t.waits.StackTrace) }

// repeat sends the review of a call again. It returns the output from then on, and reports whether
// the response is equal.
func (t *stackFinder) repeat(ctx context.Context, c *check.Call) (output func() string, isSame bool) {
	t.listening.RLock()
	defer t.listening.RUnlock()
	output = t.follow()
	second := t.resend(ctx, c)
	return output, second.Code == c.Code && second.Status().Code == c.Status().Code
}

// response is a map key that groups the calls which a webhook answers in the same way.
type response struct {
	webhook      *installation.Webhook
	httpCode     int
	statusCode   int32
	denialReason string
}

func responseOf(c *check.Call) response {
	r := response{webhook: c.Webhook, httpCode: c.Code, statusCode: c.Status().Code}
	if !c.Response.Allowed {
		r.denialReason = fmt.Sprintf("%.1000q", c.DenialKey())
	}
	return r
}

// knownStackTraces is what a run has learned about the stack traces of a program. It is safe for
// concurrent use. The zero value knows nothing.
type knownStackTraces struct {
	mu sync.Mutex
	// byResponse holds the stack traces that came with each kind of response. An empty list means
	// that none appeared within Waits.StackTrace.
	byResponse map[response]stacktrace.List
	// unprompted are the background stack traces: those printed while the program received no
	// review.
	unprompted stacktrace.List
	// pauses has an entry for each time that listen stopped the reviews, with the stack traces that
	// it was looking for.
	pauses []stacktrace.List
	// longestDelay is the longest time between a response and its stack trace.
	longestDelay time.Duration
}

// of returns the stack traces of the calls with the same response as c.
func (k *knownStackTraces) of(c *check.Call) stacktrace.List {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.byResponse) == 0 { // avoid the cost of responseOf, which decodes the object
		return nil
	}
	return k.byResponse[responseOf(c)].Except(k.unprompted)
}

// attributed returns the stack traces of all calls.
func (k *knownStackTraces) attributed() (all stacktrace.List) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, own := range k.byResponse {
		all = all.With(own...)
	}
	return all
}

// isSilent reports whether an earlier wait found no stack trace for a call with the same response
// as c.
func (k *knownStackTraces) isSilent(c *check.Call) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	own, isKnown := k.byResponse[responseOf(c)]
	return isKnown && len(own) == 0
}

// add records the stack traces for the response of a call. An empty list records that none appeared
// in time; see isSilent.
func (k *knownStackTraces) add(c *check.Call, own stacktrace.List) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.byResponse == nil {
		k.byResponse = map[response]stacktrace.List{}
	}
	key := responseOf(c)
	k.byResponse[key] = k.byResponse[key].With(own...)
}

// noticeUnexplained returns the stack traces in seen that are neither background nor attributed to
// a response. If there are any, it forgets which responses had no stack trace, because one of them
// may be the cause.
func (k *knownStackTraces) noticeUnexplained(seen stacktrace.List) stacktrace.List {
	k.mu.Lock()
	defer k.mu.Unlock()
	seen = seen.Except(k.unprompted)
	for _, own := range k.byResponse {
		seen = seen.Except(own)
	}
	if len(seen) > 0 {
		maps.DeleteFunc(k.byResponse, func(_ response, own stacktrace.List) bool { return len(own) == 0 })
	}
	return seen
}

func (k *knownStackTraces) background() stacktrace.List {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.unprompted
}

func (k *knownStackTraces) addBackground(unprompted stacktrace.List) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.unprompted = k.unprompted.With(unprompted...)
}

// maxPauses limits how often listen stops the reviews in a run.
const maxPauses = 40

// takePause reports whether listen may stop the reviews once more for the stack traces in seen, and
// counts that pause. It returns false once each of them has had limit pauses, or the run has had
// too many.
func (k *knownStackTraces) takePause(seen stacktrace.List, limit int) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.pauses) == maxPauses || !hasRareStackTrace(seen, k.pauses, limit) {
		return false
	}
	k.pauses = append(k.pauses, seen)
	return true
}

// hasRareStackTrace reports whether any stack trace in seen occurs in fewer than limit of the
// earlier lists.
func hasRareStackTrace(seen stacktrace.List, earlier []stacktrace.List, limit int) bool {
	return slices.ContainsFunc(seen, func(t stacktrace.Trace) bool {
		return len(slices.DeleteFunc(slices.Clone(earlier), func(l stacktrace.List) bool { return !l.Has(t) })) < limit
	})
}

func (k *knownStackTraces) delay() time.Duration {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.longestDelay
}

func (k *knownStackTraces) addDelay(d time.Duration) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.longestDelay = max(k.longestDelay, d)
}
