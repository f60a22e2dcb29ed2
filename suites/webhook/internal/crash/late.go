package crash

import (
	"context"
	"slices"
	"time"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/stacktrace"
)

// lateStackTraces finds the calls whose stack traces were printed after InspectStep returned. A run
// cannot wait after each of thousands of responses. So lateStackTraces keeps the calls
// that came shortly before such a stack trace, and later sends them again to find the cause.
type lateStackTraces struct {
	stackFinder *stackFinder

	// recent are the calls for which the program may still print a stack trace.
	recent []pastCall
	// suspects are the calls that ended shortly before a stack trace was printed.
	suspects []pastCall
	// unexplained gets an entry whenever stack traces of unknown origin turn all recent calls into
	// suspects. It limits how often the same stack trace can do that.
	unexplained []stacktrace.List
}

// pastCall is a finished call for which no stack trace was found at the time.
type pastCall struct {
	*check.Call
	result  *check.Result
	output  func() string
	endedAt time.Time
}

func (c pastCall) isSuspicious() bool { return isSuspicious(c.result, c.Call) }

// add remembers the calls of a request that have no stack trace yet. output returns what the
// program has printed since the request began.
func (l *lateStackTraces) add(r *check.Result, calls []*check.Call, output func() string) {
	waits := l.stackFinder.waits
	isControl := r.Without != 0 || r.WithoutOperations != nil
	for _, c := range calls {
		isReportable := !isControl && !c.Webhook.IsConversion && (r.Allowed() || c.Denies())
		if len(c.StackTraces) == 0 && c.Err == nil && (isReportable || isSuspicious(r, c)) {
			l.recent = append(l.recent, pastCall{c, r, output, waits.Clock.Now()})
		}
	}
	if len(l.recent) > 0 && waits.Clock.Since(l.recent[0].endedAt) > 2*waits.StackTrace { // to read the output rarely
		l.expire()
	}
}

// expire removes the calls that are older than Waits.StackTrace from l.recent. If the program
// printed a stack trace in the meantime, they can become suspects.
func (l *lateStackTraces) expire() {
	const maxSuspects, maxTimes = 5000, 4
	waits, seen := l.stackFinder.waits, l.stackFinder.foregroundIn(l.recent[0].output())
	unexplained := l.stackFinder.known.unexplained(seen)
	suspectsAll := hasRareStackTrace(unexplained, l.unexplained, maxTimes) && len(l.suspects) < maxSuspects
	if suspectsAll {
		l.unexplained = append(l.unexplained, unexplained)
	}
	for len(l.recent) > 0 && waits.Clock.Since(l.recent[0].endedAt) >= waits.StackTrace {
		if c := l.recent[0]; suspectsAll || (len(seen) > 0 && c.isSuspicious()) {
			l.suspects = append(l.suspects, c)
		}
		l.recent = l.recent[1:]
	}
}

// find waits for outstanding stack traces, and returns the calls that cause them, with StackTraces
// set. If several calls with ordinary responses have the same stack trace, it returns only the
// first.
func (l *lateStackTraces) find(ctx context.Context, prepare func(check.Step)) []pastCall {
	if len(l.recent) > 0 {
		waits := l.stackFinder.waits
		waits.Sleep(ctx, waits.StackTrace-waits.Clock.Since(l.recent[len(l.recent)-1].endedAt))
		l.expire()
	}
	var suspicious, ordinary []pastCall
	for _, c := range l.suspects {
		if c.isSuspicious() {
			suspicious = append(suspicious, c)
		} else {
			ordinary = append(ordinary, c)
		}
	}
	l.suspects = nil
	defer l.stackFinder.Pause()()
	return slices.Concat(l.search(ctx, suspicious, prepare), l.search(ctx, ordinary, prepare))
}

// search bisects the suspects: it sends their reviews again in smaller and smaller groups, and
// returns the single calls that cause a stack trace. For ordinary responses, and for all after many
// groups, it only looks for new stack traces.
func (l *lateStackTraces) search(
	ctx context.Context, suspects []pastCall, prepare func(check.Step),
) (found []pastCall) {
	const manyGroups, maxGroups = 100, 200
	groups := [][]pastCall{suspects}
	for i := 0; i < maxGroups && len(groups) > 0 && ctx.Err() == nil; i++ {
		group := groups[0]
		groups = groups[1:]
		seen := l.resendAll(ctx, group, prepare)
		if len(seen) > 0 && (i >= manyGroups || !group[0].isSuspicious()) {
			seen = l.stackFinder.known.unexplained(seen)
		}
		switch {
		case len(seen) == 0:
		case len(group) > 1:
			groups = slices.Insert(groups, 0, group[:len(group)/2], group[len(group)/2:])
		default:
			l.stackFinder.blame(ctx, group[0].Call, seen)
			if len(group[0].StackTraces) > 0 {
				found = append(found, group[0])
			}
		}
	}
	return found
}

// resendAll sends the reviews of some calls again, and returns the stack traces that follow, except
// those that the program also prints without a review.
func (l *lateStackTraces) resendAll(ctx context.Context, calls []pastCall, prepare func(check.Step)) stacktrace.List {
	if len(calls) == 0 {
		return nil
	}
	t, output := l.stackFinder, l.stackFinder.Follow()
	for _, c := range calls {
		prepare(check.Step{Setup: c.result.Setup})
		t.Resend(ctx, c.Call)
	}
	t.waits.Sleep(ctx, t.waits.StackTrace)
	seen := t.foregroundIn(output())
	t.listen(ctx, seen, 1)
	return seen.Except(t.known.background())
}
