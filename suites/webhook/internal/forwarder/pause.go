package forwarder

import (
	"context"
	"sync"
	"sync/atomic"

	admissionv1 "k8s.io/api/admission/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
)

// This file handles the reviews that belong to no step while Gatehouse needs the webhooks to get none.
// A write of the program is only delayed: its controllers rely on their webhooks, because no cluster
// stores a write without them.

// pauses counts the callers of the functions in this file. It is safe for concurrent use.
type pauses struct {
	exemptions, bypasses atomic.Int32
	delayed              atomic.Int32 // the reviews that wait for the end of a pause

	mu      sync.Mutex
	count   int
	resumed chan struct{} // closed when count is 0 again; nil without a pause
}

// ExemptOthers makes the forwarder itself allow the requests that neither a step nor the program has
// sent, such as those that clean up. It does that until end is called.
func (s *Server) ExemptOthers() (end func()) {
	s.pauses.exemptions.Add(1)
	return func() { s.pauses.exemptions.Add(-1) }
}

// Bypass is like ExemptOthers, but also allows the requests of the program. Use it only for a control.
func (s *Server) Bypass() (end func()) {
	s.pauses.bypasses.Add(1)
	return func() { s.pauses.bypasses.Add(-1) }
}

// Pause is like ExemptOthers, and also delays the reviews for the program's own requests until resume
// is called, but each at most for Waits.HeldReview.
func (s *Server) Pause() (resume func()) {
	p, endExemption := &s.pauses, s.ExemptOthers()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.count++
	if p.count == 1 {
		p.resumed = make(chan struct{})
	}
	return func() {
		endExemption()
		p.mu.Lock()
		defer p.mu.Unlock()
		p.count--
		if p.count == 0 {
			close(p.resumed)
			p.resumed = nil
		}
	}
}

// IsPaused reports whether Pause delays the reviews for the program's requests.
func (s *Server) IsPaused() bool { return s.pauses.end() != nil }

// IsDelaying reports whether a review waits for the end of a pause.
func (s *Server) IsDelaying() bool { return s.IsPaused() && s.pauses.delayed.Load() > 0 }

// end returns a channel that is closed when the current pause ends. Without a pause, it returns nil.
func (p *pauses) end() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.resumed
}

// isExempt reports whether the forwarder itself allows a request that belongs to no step.
func (s *Server) isExempt(request *admissionv1.AdmissionRequest) bool {
	isOwn := request.UserInfo.Username == s.own.username
	return s.pauses.bypasses.Load() > 0 || (!isOwn && s.pauses.exemptions.Load() > 0)
}

// awaitResume delays the review for a request of the program during a pause. It does not delay what
// could stop the program: a Lease, whose loss ends a leader, a request during a review, for which the
// webhook may wait, and a request during a restart.
func (s *Server) awaitResume(ctx context.Context, request *admissionv1.AdmissionRequest) {
	resumed := s.pauses.end()
	isUrgent := request.Resource.Group == coordinationv1.GroupName || s.IsCalling() || s.own.disturbances.Load() > 0
	if resumed == nil || request.UserInfo.Username != s.own.username || isUrgent {
		return
	}
	s.pauses.delayed.Add(1)
	defer s.pauses.delayed.Add(-1)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer s.own.waits.Clock.AfterFunc(s.own.waits.HeldReview, cancel).Stop()
	select {
	case <-resumed:
	case <-ctx.Done():
	}
}
