package sender

import (
	"context"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/stacktrace"
)

// This file handles a controller that ends the webhook's process when it reads a status that
// Gatehouse has made up. If a kind has the status subresource, users cannot write such a status, so
// the webhook is not to blame. The exit shows only at a later call, and so it takes an experiment to
// find its cause.

// FatalStatus is a made-up status for which the webhook's process ends outside a review. The process
// survives the same object without it.
type FatalStatus struct {
	// Object is the stored object with the status. It is not redacted.
	Object Object
	// Ending describes the exit, and Output is the redacted end of what the process printed.
	Ending, Output string
	// Skipped counts the later steps that were not sent, because they store a made-up status of this
	// kind.
	Skipped int
}

// Key identifies the kind of the object in baseline keys.
func (f *FatalStatus) Key() string { return "status " + groupKindOf(f.Object) }

// Gap returns the gap for the skipped steps.
func (f *FatalStatus) Gap() reports.Gap {
	return reports.Gap{
		Key:     f.Key(),
		Reason:  "Gatehouse stopped storing the statuses that it makes up, because one of them ended the process",
		Fix:     "Let the controller ignore a status that it does not expect, or accept the gap in a baseline.",
		Follows: check.TracesRule,
	}
}

// statuses is what a Sender knows about stored statuses.
type statuses struct {
	// samples are the samples of the checks. Only their statuses are not made up.
	samples []*check.Sample
	// ofSamples has the statuses of the samples, as written and as admitted. It is nil until an exit
	// needs it.
	ofSamples []any
	// recent has steps that store the last objects with a status, the newest first. tried has those
	// that an experiment has stored again.
	recent, tried []check.Step
	// interrupted are the results that have noticed an exit since the last experiments.
	interrupted []*check.Result
	fatal       []*FatalStatus
}

// maxRecent is the number of stored objects among which the cause of an exit is sought. A controller
// reads the latest state of an object, so older ones can hardly be the cause.
const maxRecent = 6

// remember adds the object that a step has stored to the recent ones.
func (s *statuses) remember(stored check.Step) {
	isSame := func(other check.Step) bool { return reflect.DeepEqual(stored, other) }
	if s.samples == nil || slices.ContainsFunc(s.tried, isSame) {
		return
	}
	s.recent = slices.Insert(slices.DeleteFunc(s.recent, isSame), 0, stored)
	s.recent = s.recent[:min(len(s.recent), maxRecent)]
}

func (s *statuses) isMadeUp(object Object) bool {
	isSame := func(status any) bool { return reflect.DeepEqual(status, object["status"]) }
	return !slices.ContainsFunc(s.ofSamples, isSame)
}

// fatalFor returns the fatal status that forbids storing an object, or nil.
func (s *statuses) fatalFor(object Object) *FatalStatus {
	for _, fatal := range s.fatal {
		if groupKindOf(fatal.Object) == groupKindOf(object) && s.isMadeUp(object) {
			return fatal
		}
	}
	return nil
}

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
	interrupted := s.statuses.interrupted
	if len(interrupted) == 0 {
		return r
	}
	s.statuses.interrupted = nil
	if slices.ContainsFunc(interrupted, func(failed *check.Result) bool { return s.endsInReview(ctx, failed) }) {
		s.exits.add(r) // the second exit confirms it, even if the status turns out to be fatal too
		return r
	}
	fatal := s.findFatal(ctx)
	if fatal == nil {
		return r
	}
	s.statuses.fatal = append(s.statuses.fatal, fatal)
	place := stacktrace.AtEnd(fatal.Output).Place()
	for _, failed := range interrupted {
		if stacktrace.AtEnd(failed.LastOutput).Place() == place { // otherwise the exit shows another bug
			failed.Circumstance = check.AfterFatalStatus
		}
	}
	if r.MayBeWrong() && r.Circumstance != check.AfterFatalStatus {
		return r
	}
	return s.sendOnce(ctx, r.Step)
}

// endsInReview reports whether the review of a failed call ends the process by itself.
func (s *Sender) endsInReview(ctx context.Context, failed *check.Result) bool {
	c := failed.FailedCall()
	if c == nil || s.program.RestartError() != nil || s.forwarder.Post(ctx, c, c.Review).Err == nil {
		return false
	}
	ending, _ := s.registration.Recover(ctx)
	return ending != ""
}

// findFatal returns the first fatal status among the recent objects, or nil.
func (s *Sender) findFatal(ctx context.Context) *FatalStatus {
	suspects := s.statuses.recent
	s.statuses.recent = nil
	s.learnStatusesOfSamples(ctx)
	for _, stored := range suspects {
		if !s.statuses.isMadeUp(stored.Old) || s.program.RestartError() != nil {
			continue
		}
		s.statuses.tried = append(s.statuses.tried, stored)
		dropped := s.forwarder.DroppedCalls()
		ending, output := s.exitFor(ctx, stored)
		if ending == "" {
			continue
		}
		if isInReview := s.forwarder.DroppedCalls() > dropped; isInReview {
			return nil
		}
		control := stored
		control.Old = edit.Without(stored.Old, "status")
		if without, _ := s.exitFor(ctx, control); without != "" || s.program.RestartError() != nil {
			return nil
		}
		return &FatalStatus{Object: stored.Old, Ending: ending, Output: output}
	}
	return nil
}

func (s *Sender) learnStatusesOfSamples(ctx context.Context) {
	if s.statuses.ofSamples != nil {
		return
	}
	for _, sample := range s.statuses.samples {
		admitted := s.sendOnce(ctx, sample.Creation().InMode(check.DryRun)).Stored()
		s.statuses.ofSamples = append(s.statuses.ofSamples, sample.Object["status"], admitted["status"])
	}
}

// exitFor stores the objects of a step for a while, during which Gatehouse causes no review. If the
// process ends, exitFor describes that and starts it again. That exit does not count as a crash.
func (s *Sender) exitFor(ctx context.Context, stored check.Step) (ending, output string) {
	s.Store(ctx, stored)
	// The controllers of a restarted process first have to fill their caches.
	s.project.Waits.Until(ctx, 2*s.project.Waits.Caches, func() bool { return !s.program.Endpoint().IsListening(ctx) })
	s.storage.discardObject(ctx)
	ending, output = s.registration.Ending(ctx)
	if ending != "" {
		_ = s.registration.Restart(ctx) // Program.LacksServer reports a failed restart
	}
	return ending, output
}

func groupKindOf(object Object) string {
	return (&unstructured.Unstructured{Object: object}).GroupVersionKind().GroupKind().String()
}
