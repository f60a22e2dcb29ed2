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
	// Object is the stored object with the status.
	Object Object
	// Ending describes the exit, and Output is what the process printed.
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

// experiments are the actions with which statuses finds the cause of an exit. A Sender implements
// them. Each one starts the process again if it ends.
type experiments interface {
	// exitFor stores the objects of a step for a while, and returns how the process has ended.
	exitFor(context.Context, check.Step) exit
	// endsFor posts the review of a call again, and reports whether the process ends.
	endsFor(context.Context, *check.Call) bool
	// admitted returns a sample as admission would store it.
	admitted(context.Context, *check.Sample) Object
	// isDown reports whether the process has failed to start again.
	isDown() bool
}

// exit describes the end of the process. It is the zero value if the process has survived.
type exit struct {
	ending, output string
	// isInReview means that a call has lost its connection.
	isInReview bool
}

// exitCause is what the experiments have found out about the latest exits.
type exitCause int

const (
	unknownCause exitCause = iota // or there was no exit
	causedByReview
	causedByStatus
)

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

// explainExits looks for the cause of the exits since its last call. If that is a status, it sets
// the Circumstance of the results that the status has interrupted.
func (s *statuses) explainExits(ctx context.Context, try experiments) exitCause {
	interrupted := s.interrupted
	if len(interrupted) == 0 {
		return unknownCause
	}
	s.interrupted = nil
	endsInReview := func(failed *check.Result) bool {
		return failed.FailedCall() != nil && !try.isDown() && try.endsFor(ctx, failed.FailedCall())
	}
	if slices.ContainsFunc(interrupted, endsInReview) {
		return causedByReview
	}
	fatal := s.findFatal(ctx, try)
	if fatal == nil {
		return unknownCause
	}
	s.fatal = append(s.fatal, fatal)
	for _, failed := range interrupted {
		if stacktrace.EndAlike(failed.LastOutput, fatal.Output) { // otherwise the exit shows another bug
			failed.Circumstance = check.AfterFatalStatus
		}
	}
	return causedByStatus
}

// findFatal returns the first fatal status among the recent objects, or nil.
func (s *statuses) findFatal(ctx context.Context, try experiments) *FatalStatus {
	suspects := s.recent
	s.recent = nil
	if s.ofSamples == nil {
		for _, sample := range s.samples {
			admitted := try.admitted(ctx, sample)
			s.ofSamples = append(s.ofSamples, sample.Object["status"], admitted["status"])
		}
	}
	for _, stored := range suspects {
		if !s.isMadeUp(stored.Old) || try.isDown() {
			continue
		}
		s.tried = append(s.tried, stored)
		with := try.exitFor(ctx, stored)
		if with.ending == "" {
			continue
		}
		control := stored
		control.Old = edit.Without(stored.Old, "status")
		if with.isInReview || try.exitFor(ctx, control).ending != "" || try.isDown() {
			return nil
		}
		return &FatalStatus{Object: stored.Old, Ending: with.ending, Output: with.output}
	}
	return nil
}

func groupKindOf(object Object) string {
	return (&unstructured.Unstructured{Object: object}).GroupVersionKind().GroupKind().String()
}
