package forwarder

import (
	"context"
	"testing"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

func TestRepeatedStepGetsTheLateResponse(t *testing.T) {
	s, h := &Server{late: &lateCalls{byWebhook: map[*installation.Webhook]*lateCall{}}}, &installation.Webhook{}
	ofAPIServer, giveUp := context.WithCancel(t.Context())
	resume, stops := make(chan struct{}), 0
	atBreakpoint := func(ctx context.Context) *check.Call {
		stops++
		giveUp()
		<-resume
		c := &check.Call{}
		c.Body, c.Err, c.Response.UID = []byte("uid: first"), ctx.Err(), "first"
		return c
	}
	if c := s.late.do(ofAPIServer, h, "first", atBreakpoint); c != nil {
		t.Fatal("got a response before the program has continued")
	}
	close(resume)
	if !s.AwaitLateCalls(t.Context()) {
		t.Fatal("there is no late call")
	}
	c := s.late.do(t.Context(), h, "second", atBreakpoint)
	if c.Err != nil || string(c.Body) != "uid: second" || c.Response.UID != "second" || stops != 1 {
		t.Errorf("got the error %v and %q after %d stops, want the late response with the new uid", c.Err, c.Body, stops)
	}
	if s.AwaitLateCalls(t.Context()) {
		t.Error("the step would be sent a third time")
	}
}
