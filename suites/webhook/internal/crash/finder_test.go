package crash

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/process"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/stacktrace"
)

// The tests in this file use the fake clock of package synctest.

// slowLogger is a program whose output comes some time after its responses.
type slowLogger struct {
	t        *testing.T
	delay    time.Duration
	output   process.Tail
	webhook  installation.Webhook
	detector *Detector
	reviews  atomic.Int64
}

// The reviews that a slowLogger knows. It denies the last two with the same message and the code 500.
const allowed, swallowed, deliberate, crashing = "allowed", "swallowed", "deliberate", "crashing"

// failing is a review that gets the HTTP status 500.
const failing = "failing"

func newSlowLogger(t *testing.T, delay time.Duration) *slowLogger {
	p := &slowLogger{t: t, delay: delay}
	described := project.New()
	described.Config = &config.File{Run: &config.Run{}}
	p.detector = NewDetector(described, Functions{
		Follow: p.output.Follow, Pause: func() func() { return func() {} },
		Resend: func(_ context.Context, c *check.Call) *check.Call { return p.respond(c.Request.Name) },
		Watch: func() func() bool {
			before := p.reviews.Load()
			return func() bool { return p.reviews.Load() > before }
		},
	})
	return p
}

func stackTrace(name string) string { return "panic: a bug\nmain.f()\n\t/a/" + name + ".go:7" }

func (p *slowLogger) respond(review string) *check.Call {
	p.reviews.Add(1)
	time.Sleep(2 * time.Millisecond)
	c := &check.Call{Webhook: &p.webhook, Request: &admissionv1.AdmissionRequest{Name: review}}
	c.Response.Allowed = review == allowed || review == swallowed
	if !c.Response.Allowed {
		c.Response.Result = &metav1.Status{Code: http.StatusInternalServerError, Message: "internal error"}
	}
	if review == failing {
		c.Code = http.StatusInternalServerError
	}
	if review != allowed && review != deliberate {
		time.AfterFunc(p.delay, func() { fmt.Fprintln(&p.output, stackTrace(review)) })
	}
	return c
}

// startController prints the stack trace of a controller after some time, and then regularly.
func (p *slowLogger) startController(after, period time.Duration) {
	crash := func() { fmt.Fprintln(&p.output, stackTrace("controller")) }
	time.AfterFunc(after, func() { wait.Until(crash, period, p.t.Context().Done()) })
}

// send makes a step, and returns its call.
func (p *slowLogger) send(review string) *check.Call {
	output := p.output.Follow()
	return p.inspect(p.resultOf(review), output)
}

// confirm is like send for a step that confirms a finding.
func (p *slowLogger) confirm(review string) *check.Call {
	output := p.output.Follow()
	r := p.resultOf(review)
	p.detector.Await(p.t.Context(), r, output)
	return p.inspect(r, output)
}

func (p *slowLogger) resultOf(review string) *check.Result {
	return &check.Result{Code: http.StatusOK, Calls: []*check.Call{p.respond(review)}}
}

func (p *slowLogger) inspect(r *check.Result, output func() string) *check.Call {
	p.detector.InspectStep(p.t.Context(), r, output)
	p.detector.Watch(r, output)
	return r.Calls[0]
}

// TestEachCallGetsItsOwnStackTrace sends random reviews to programs with random delays, of which
// half have a controller that panics regularly. No two events have the same time, because their
// order would be random.
func TestEachCallGetsItsOwnStackTrace(t *testing.T) {
	for seed := range uint64(200) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			milliseconds := func(n int) time.Duration { return time.Duration(n) * time.Millisecond }
			p := newSlowLogger(t, milliseconds(random.IntN(21)*random.IntN(21))+time.Microsecond)
			if seed%2 == 0 {
				period := 100 + random.IntN(2000)
				p.startController(milliseconds(random.IntN(period))+2*time.Microsecond, milliseconds(period))
			}
			reviews := slices.Concat(slices.Repeat([]string{allowed, allowed, allowed, deliberate}, 20),
				[]string{crashing, crashing, crashing, swallowed, failing, failing})
			var calls []*check.Call
			for _, i := range random.Perm(len(reviews)) {
				calls = append(calls, p.send(reviews[i]))
			}
			p.detector.FindLate(t.Context(), func(check.Step) {})
			for i, c := range calls {
				want := stackTrace(c.Request.Name)
				if c.Request.Name == allowed || c.Request.Name == deliberate {
					want = ""
				}
				if got := c.StackTraces.String(); got != want {
					t.Errorf("seed %d, delay %s: call %d is %s, and has %q", seed, p.delay, i, c.Request.Name, got)
				}
			}
		})
	}
}

func TestWaitForAStackTrace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newSlowLogger(t, 80*time.Millisecond)
		isLong := func(send func(string) *check.Call, review string) bool {
			start := time.Now()
			send(review)
			return time.Since(start) >= project.DefaultWaits().StackTrace
		}
		if isLong(p.confirm, allowed) || !isLong(p.send, deliberate) || isLong(p.send, deliberate) {
			t.Error("want a long wait only for the first denial")
		}
		if !isLong(p.confirm, deliberate) {
			t.Error("a confirmation does not wait fully")
		}
		p.send(crashing)
		time.Sleep(79 * time.Millisecond) // so that its stack trace comes during the next step
		p.send(allowed)
		if !isLong(p.send, deliberate) {
			t.Error("a late stack trace does not restore the long wait")
		}
		p.confirm(crashing)
		start := time.Now()
		if c := p.send(failing); len(c.StackTraces) == 0 || time.Since(start) > 2*time.Second {
			t.Errorf("a crash got %q after %s, want a stack trace at once", c.StackTraces, time.Since(start))
		}
	})
}

// TestControllerStartsToPanicDuringACrash covers the stack traces that a certain crash gets without a pause.
func TestControllerStartsToPanicDuringACrash(t *testing.T) {
	for period := 50 * time.Millisecond; period < 2*time.Second; period += 50 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			p := newSlowLogger(t, time.Millisecond+time.Microsecond)
			p.confirm(crashing) // shows that this program prints without much delay
			p.startController(10*time.Millisecond+2*time.Microsecond, period)
			p.confirm(failing)
			for range 10 {
				if c := p.confirm(deliberate); len(c.StackTraces) > 0 {
					t.Errorf("period %s: a deliberate denial has %q", period, c.StackTraces)
				}
			}
			if got := p.detector.Background().String(); got != stackTrace("controller") {
				t.Errorf("period %s: got the background %q", period, got)
			}
		})
	}
}

// TestGoodConversionDoesNotWait covers responses that look alike: a conversion has no field allowed.
func TestGoodConversionDoesNotWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newSlowLogger(t, 0)
		c := &check.Call{Webhook: &installation.Webhook{IsConversion: true}, Request: &admissionv1.AdmissionRequest{}}
		p.detector.stackFinder.known.add(c, stacktrace.Find(stackTrace("conversion")), 0)
		start := time.Now()
		p.inspect(&check.Result{Code: http.StatusOK, Calls: []*check.Call{c}}, p.output.Follow())
		if took := time.Since(start); took > 0 {
			t.Errorf("the step took %s", took)
		}
	})
}

func TestStackTraceInALongLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, noise := newSlowLogger(t, time.Millisecond), strings.Repeat("reconciled\n", 2000)
		go wait.Until(func() { fmt.Fprint(&p.output, noise) }, 15*time.Millisecond, t.Context().Done())
		if c := p.confirm(crashing); c.StackTraces.String() != stackTrace(crashing) {
			t.Errorf("got %.200q", c.StackTraces)
		}
	})
}

func TestStackTraceIsPrintedLineByLine(t *testing.T) {
	const trace = "Traceback (most recent call last):\n  File \"a.py\", line 9\n  File \"a.py\", line 2\nKeyError"
	synctest.Test(t, func(t *testing.T) {
		p := newSlowLogger(t, 0)
		for i, line := range strings.Split(trace, "\n") {
			time.AfterFunc(time.Duration(i+1)*50*time.Millisecond, func() { fmt.Fprintln(&p.output, line) })
		}
		if got := p.detector.stackFinder.read(t.Context(), p.output.Follow(), time.Second); got.String() != trace {
			t.Errorf("got %q", got)
		}
	})
}

func TestOneVeryLateStackTraceIsNotBackground(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newSlowLogger(t, time.Millisecond)
		time.AfterFunc(time.Second, func() { fmt.Fprintln(&p.output, stackTrace("earlier")) })
		p.confirm(crashing)
		if got := p.detector.Background(); len(got) > 0 {
			t.Errorf("got the background %q", got)
		}
	})
}

// TestReconcilerWithBackoffIsNotBlamed has a reconciler that fails for two objects. The first is removed at once, so
// the program is silent during the first pause. For the second, it tries again with a growing delay.
func TestReconcilerWithBackoffIsNotBlamed(t *testing.T) {
	for firstDelay := time.Millisecond; firstDelay <= 20*time.Millisecond; firstDelay += time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			p := newSlowLogger(t, 5*time.Millisecond+time.Microsecond)
			reconcile := func() { fmt.Fprintln(&p.output, stackTrace("reconciler")) }
			p.confirm(crashing) // shows that this program prints without much delay
			time.AfterFunc(time.Millisecond, reconcile)
			p.confirm(deliberate)
			for at, delay := time.Millisecond, firstDelay; at < time.Minute; at, delay = at+delay, 2*delay {
				defer time.AfterFunc(at+3*time.Microsecond, reconcile).Stop()
			}
			for _, review := range []string{allowed, allowed, deliberate} {
				if c := p.confirm(review); len(c.StackTraces) > 0 {
					t.Errorf("first delay %s: the review %q has %q", firstDelay, review, c.StackTraces)
				}
			}
		})
	}
}

// TestReviewDuringAPauseIsNotBackground lets one review of a controller crash at any time, as it does when the
// forwarder cannot delay it any longer.
func TestReviewDuringAPauseIsNotBackground(t *testing.T) {
	for after := time.Microsecond; after < 10*time.Second; after += 250 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			p := newSlowLogger(t, 80*time.Millisecond)
			defer time.AfterFunc(after, func() { p.respond(crashing) }).Stop()
			if c := p.send(crashing); c.Crash == "" {
				t.Errorf("got no crash with another review after %s", after)
			}
		})
	}
}
