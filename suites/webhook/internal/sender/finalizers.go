package sender

import (
	"context"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
)

// AddedFinalizers returns the finalizers that the mutating webhooks add to a sample, and those that the
// program has put on an object of its kind at any time of the run.
func (s *Sender) AddedFinalizers(ctx context.Context, sample *check.Sample) []string {
	if _, isKnown := s.finalizers[sample]; !isKnown {
		s.finalizers[sample] = s.offer(ctx, sample)
	}
	all := s.writtenFinalizers(sample).Insert(s.finalizers[sample]...)
	return sets.List(all.Delete(check.FinalizersOf(sample.Object)...))
}

// writtenFinalizers returns the finalizers in the program's writes for the kind of a sample, without
// those that it may only have kept.
func (s *Sender) writtenFinalizers(sample *check.Sample) sets.Set[string] {
	written := s.program.Proxy().Finalizers(s.api.ResourceOf(sample.Object).GroupResource())
	return written.Delete(s.authorsFinalizers()...).Delete(
		check.MadeUpFinalizer, check.SecondFinalizer, metav1.FinalizerDeleteDependents, metav1.FinalizerOrphanDependents)
}

// offer returns the finalizers that a sample has after its creation. If the program has written none for
// its kind yet, the controllers get the sample for a while.
func (s *Sender) offer(ctx context.Context, sample *check.Sample) []string {
	created := s.Send(ctx, sample.Creation())
	if !created.Allowed() {
		return nil
	}
	object := created.Stored()
	hasWritten := func() bool { return s.writtenFinalizers(sample).Len() > 0 }
	isWatched := s.program.Proxy().HasListed(s.api.ResourceOf(object).GroupResource())
	if !isWatched || hasWritten() || !s.arrange(ctx, sample.Complete(check.Step{Old: object})) {
		return check.FinalizersOf(object)
	}
	s.program.CatchUp(ctx)
	finalizers := check.FinalizersOf(object)
	s.project.Waits.For(project.ForControllers).Until(ctx, s.project.Waits.Caches, func() bool {
		if stored, err := s.api.Read(ctx, object); err == nil { // it shows one that the user's files have too
			finalizers = check.FinalizersOf(stored)
		}
		return hasWritten() || len(finalizers) > len(check.FinalizersOf(object))
	})
	return finalizers
}
