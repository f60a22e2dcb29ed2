package sender

import (
	"context"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// This file connects the search for a fatal status, in statuses.go, to the process.

// FatalStatuses returns the fatal status of each kind that has one.
func (s *Sender) FatalStatuses() []*FatalStatus { return s.statuses.fatal }

// statusStoredBy returns a step that only stores the object with the status that step leaves on the
// API server. hasStatus is false if there is no such status, or if users can write it.
func (s *Sender) statusStoredBy(step check.Step) (stored check.Step, hasStatus bool) {
	stored = check.Step{Old: step.Old, IsDeleting: step.IsDeleting, Setup: step.Setup, Namespaces: step.Namespaces}
	if step.Old == nil || step.IsDirect {
		return stored, false
	}
	if step.Subresource == "status" && !s.isDryRun(step) {
		stored.Old = edit.Merged(step.Old, step.Body)
	}
	return stored, s.api.ResourceOf(stored.Old).Has("status") && !edit.IsZero(stored.Old["status"])
}

// restartIfEnded is like registration.Manager.Recover, for an exit that r has noticed. It first
// removes a stored object with a status, which could end the new process too.
func (s *Sender) restartIfEnded(ctx context.Context, r *check.Result) (ending, output string) {
	if len(s.statuses.recent) == 0 || s.program.Endpoint().Exit(ctx) == nil {
		return s.registration.Recover(ctx)
	}
	s.statuses.interrupted = append(s.statuses.interrupted, r)
	if !edit.IsZero(s.storage.state.object["status"]) || r.Subresource == "status" {
		s.storage.discardObject(ctx)
	}
	return s.registration.Recover(ctx)
}

// repeatAfterFatalStatus repeats the step of r if a made-up status has ended the process in the
// meantime. Otherwise it returns r.
func (s *Sender) repeatAfterFatalStatus(ctx context.Context, r *check.Result) *check.Result {
	switch s.statuses.explainExits(ctx, s) {
	case causedByReview:
		s.exits.add(r) // the second exit confirms it, even if the status turns out to be fatal too
	case causedByStatus:
		if !r.MayBeWrong() || r.Circumstance == check.AfterFatalStatus {
			return s.sendOnce(ctx, r.Step)
		}
	}
	return r
}

// exitFor causes no review. The exit does not count as a crash.
func (s *Sender) exitFor(ctx context.Context, stored check.Step) (seen exit) {
	dropped := s.forwarder.DroppedCalls()
	s.Store(ctx, stored)
	// The controllers of a restarted process first have to fill their caches.
	s.project.Waits.Until(ctx, 2*s.project.Waits.Work(), func() bool { return !s.program.Endpoint().IsListening(ctx) })
	s.storage.discardObject(ctx)
	seen.ending, seen.output = s.registration.Ending(ctx)
	if seen.ending != "" {
		_ = s.registration.Restart(ctx) // Program.LacksServer reports a failed restart
		seen.isInReview = s.forwarder.DroppedCalls() > dropped
	}
	return seen
}

func (s *Sender) endsFor(ctx context.Context, c *check.Call) bool {
	if s.forwarder.Post(ctx, c, c.Review).Err == nil {
		return false
	}
	ending, _ := s.registration.Recover(ctx)
	return ending != ""
}

func (s *Sender) admitted(ctx context.Context, sample *check.Sample) Object {
	return s.sendOnce(ctx, sample.Creation().InMode(check.DryRun)).Stored()
}

func (s *Sender) isDown() bool { return s.program.RestartError() != nil }
