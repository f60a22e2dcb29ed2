package forwarder

import (
	"bytes"
	"context"
	"maps"
	"sync"

	"k8s.io/apimachinery/pkg/types"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// This file lets a program stay at a breakpoint for longer than an API server waits for a webhook. The
// call goes on after the API server has given up. The step is then sent again, and gets the response of
// that call, so that the program does not stop at the same breakpoint again.

// lateCalls has the calls of the current step whose responses the API server has not received. It is
// safe for concurrent use.
type lateCalls struct {
	mu        sync.Mutex
	byWebhook map[*installation.Webhook]*lateCall
}

type lateCall struct {
	uid  types.UID // of the review
	done chan struct{}
	call *check.Call // read it only after done is closed
	// isAwaited means that AwaitLateCalls has waited for the call.
	isAwaited bool
}

// do returns the result of call, or of a late call of the same webhook. If ctx ends first, it returns
// nil, and the call goes on.
func (l *lateCalls) do(
	ctx context.Context, h *installation.Webhook, uid types.UID, call func(context.Context) *check.Call,
) *check.Call {
	l.mu.Lock()
	late := l.byWebhook[h]
	if late == nil {
		late = &lateCall{uid: uid, done: make(chan struct{})}
		l.byWebhook[h] = late
		go func() { // ends with the program
			defer close(late.done)
			late.call = call(context.WithoutCancel(ctx))
		}()
	}
	l.mu.Unlock()
	select {
	case <-late.done:
	case <-ctx.Done():
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.byWebhook, h)
	if c := late.call; late.uid != uid {
		c.Review = bytes.ReplaceAll(c.Review, []byte(late.uid), []byte(uid))
		c.Body = bytes.ReplaceAll(c.Body, []byte(late.uid), []byte(uid))
		if c.Response.UID == late.uid {
			c.Response.UID = uid
		}
	}
	return late.call
}

// AwaitLateCalls waits for the calls for which the API server has stopped waiting during the last
// step, and reports whether there were any. The caller must then send the step again. There are such
// calls only while a program is debugged.
func (s *Server) AwaitLateCalls(ctx context.Context) bool {
	if s.late == nil {
		return false
	}
	s.late.mu.Lock()
	maps.DeleteFunc(s.late.byWebhook, func(_ *installation.Webhook, late *lateCall) bool { return late.isAwaited })
	running := maps.Clone(s.late.byWebhook)
	for _, late := range running {
		late.isAwaited = true
	}
	s.late.mu.Unlock()
	for _, late := range running {
		select {
		case <-late.done:
		case <-ctx.Done():
			return false
		}
	}
	return len(running) > 0
}
