package crash

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/process"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
)

// The tests in this file use the fake clock of package synctest.

// slowLogger is a program whose output comes some time after its responses.
type slowLogger struct {
	t       *testing.T
	delay   time.Duration
	output  process.Tail
	webhook installation.Webhook
	late    lateStackTraces
}

// The reviews that a slowLogger knows. It denies the last two with the same message and the code 500.
const allowed, swallowed, deliberate, crashing = "allowed", "swallowed", "deliberate", "crashing"

func newSlowLogger(t *testing.T, delay time.Duration) *slowLogger {
	p := &slowLogger{t: t, delay: delay}
	p.late.stackFinder = &stackFinder{
		waits: project.DefaultWaits(), follow: p.output.Follow, pause: func() func() { return func() {} },
		resend: func(_ context.Context, c *check.Call) *check.Call { return p.respond(c.Request.Name) },
	}
	return p
}

func stackTrace(name string) string { return "panic: a bug\nmain.f()\n\t/a/" + name + ".go:7" }

func (p *slowLogger) respond(review string) *check.Call {
	time.Sleep(2 * time.Millisecond)
	c := &check.Call{Webhook: &p.webhook, Request: &admissionv1.AdmissionRequest{Name: review}}
	c.Response.Allowed = review == allowed || review == swallowed
	if !c.Response.Allowed {
		c.Response.Result = &metav1.Status{Code: http.StatusInternalServerError, Message: "internal error"}
	}
	if review == crashing || review == swallowed {
		time.AfterFunc(p.delay, func() { fmt.Fprintln(&p.output, stackTrace(review)) })
	}
	return c
}

// startController prints the stack trace of a controller after some time, and then regularly.
func (p *slowLogger) startController(after, period time.Duration) {
	crash := func() { fmt.Fprintln(&p.output, stackTrace("controller")) }
	time.AfterFunc(after, func() { wait.Until(crash, period, p.t.Context().Done()) })
}

// send makes a step, and returns its call and the time that it took.
func (p *slowLogger) send(review string, wait Patience) (*check.Call, time.Duration) {
	start, output := time.Now(), p.output.Follow()
	r := &check.Result{Code: http.StatusOK, Calls: []*check.Call{p.respond(review)}}
	p.late.stackFinder.findAll(p.t.Context(), r, r.Calls, output, wait)
	p.late.add(r, r.Calls, output)
	return r.Calls[0], time.Since(start)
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
				[]string{crashing, crashing, crashing, swallowed})
			var calls []*check.Call
			for _, i := range random.Perm(len(reviews)) {
				c, _ := p.send(reviews[i], LearnedPatience)
				calls = append(calls, c)
			}
			p.late.find(t.Context(), func(check.Step) {})
			for i, c := range calls {
				want := map[string]string{crashing: stackTrace(crashing), swallowed: stackTrace(swallowed)}
				if got := c.StackTraces.String(); got != want[c.Request.Name] {
					t.Errorf("seed %d, delay %s: call %d is %s, and has %q", seed, p.delay, i, c.Request.Name, got)
				}
			}
		})
	}
}

func TestWaitForAStackTrace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newSlowLogger(t, 80*time.Millisecond)
		isLong := func(review string, wait Patience) bool {
			_, took := p.send(review, wait)
			return took >= project.DefaultWaits().StackTrace
		}
		if isLong(allowed, FullPatience) || !isLong(deliberate, LearnedPatience) ||
			isLong(deliberate, LearnedPatience) {
			t.Error("want a long wait only for the first denial")
		}
		if !isLong(deliberate, FullPatience) {
			t.Error("a confirmation does not wait fully")
		}
		p.send(crashing, LearnedPatience)
		time.Sleep(time.Minute)
		p.send(allowed, LearnedPatience)
		if !isLong(deliberate, LearnedPatience) {
			t.Error("a late stack trace does not restore the long wait")
		}
	})
}

func TestStackTraceInALongLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, noise := newSlowLogger(t, time.Millisecond), strings.Repeat("reconciled\n", 2000)
		go wait.Until(func() { fmt.Fprint(&p.output, noise) }, 15*time.Millisecond, t.Context().Done())
		if c, _ := p.send(crashing, LearnedPatience); c.StackTraces.String() != stackTrace(crashing) {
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
		if got := p.late.stackFinder.read(t.Context(), p.output.Follow(), time.Second); got.String() != trace {
			t.Errorf("got %q", got)
		}
	})
}

func TestOneVeryLateStackTraceIsNotBackground(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newSlowLogger(t, time.Millisecond)
		time.AfterFunc(time.Second, func() { fmt.Fprintln(&p.output, stackTrace("earlier")) })
		p.send(crashing, LearnedPatience)
		if got := p.late.stackFinder.known.background(); len(got) > 0 {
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
			p.send(crashing, LearnedPatience) // shows that this program prints without much delay
			time.AfterFunc(time.Millisecond, reconcile)
			p.send(allowed, LearnedPatience)
			for at, delay := time.Millisecond, firstDelay; at < time.Minute; at, delay = at+delay, 2*delay {
				defer time.AfterFunc(at+3*time.Microsecond, reconcile).Stop()
			}
			for _, review := range []string{allowed, allowed, deliberate} {
				if c, _ := p.send(review, LearnedPatience); len(c.StackTraces) > 0 {
					t.Errorf("first delay %s: the review %q has %q", firstDelay, review, c.StackTraces)
				}
			}
		})
	}
}
