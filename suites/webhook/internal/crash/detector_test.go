package crash

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

func TestStepsAndOwnRequestsEndAlike(t *testing.T) {
	for _, test := range []struct {
		review   string
		expected []string // by cases
		want     string
	}{
		{review: allowed, want: "allowed"},
		{review: swallowed, want: "allowed"},
		{review: deliberate, want: "denied"},
		{review: crashing, want: "crashed"},
		{review: crashing, expected: []string{"internal"}, want: "denied"},
	} {
		for _, circumstance := range []check.Circumstance{check.Ordinary, check.FromProgram} {
			synctest.Test(t, func(t *testing.T) {
				p := newSlowLogger(t, 80*time.Millisecond)
				d, output := p.detector, p.output.Follow()
				d.expected.texts = test.expected
				r := &check.Result{Calls: []*check.Call{p.respond(test.review)}, Circumstance: circumstance}
				d.Await(t.Context(), r, output)
				if circumstance == check.FromProgram {
					d.InspectCall(t.Context(), r, output)
				} else {
					r.Message = messageFor(r.Calls[0])
					d.InspectStep(t.Context(), r, output)
				}
				if got := endOf(r); got != test.want {
					t.Errorf("%+v, circumstance %d: got %s", test, circumstance, got)
				}
			})
		}
	}
}

// messageFor returns the error of an API server for a call.
func messageFor(c *check.Call) string {
	if c.Response.Allowed {
		return ""
	}
	return `admission webhook "" denied the request: ` + c.Status().Message
}

func endOf(r *check.Result) string {
	switch {
	case r.Broken != nil && !r.Denied():
		return "crashed"
	case r.Denied():
		return "denied"
	}
	return "allowed"
}

func TestStackTraceOfAControllerIsNotACrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newSlowLogger(t, 0)
		p.startController(time.Millisecond, 50*time.Millisecond)
		d, output := p.detector, p.output.Follow()
		r := &check.Result{Calls: []*check.Call{p.respond(deliberate)}}
		r.Message = messageFor(r.Calls[0])
		d.Await(t.Context(), r, output)
		d.InspectStep(t.Context(), r, output)
		if !r.Denied() || d.Background().String() != stackTrace("controller") {
			t.Errorf("the request is %s, and the background is %q", endOf(r), d.Background())
		}
	})
}
