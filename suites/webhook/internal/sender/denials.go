package sender

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
)

// This file repeats a request that a webhook may have denied because of a slow cache: it lacks the
// setup, or still has an object that Gatehouse has deleted.

// denials is what a Sender knows about denials that follow a write. The sets have results of reasonOf.
type denials struct {
	// repeated are the reasons that isInDoubt has seen twice in a row.
	repeated sets.Set[string]
	// genuine are those that no cache explains, and stale those that have ended during a wait.
	genuine, stale sets.Set[string]
	// lastAllowed is controlFor the last CREATE that a webhook has allowed, or nil. allowedAfter is the
	// time of the last write before it.
	lastAllowed  *check.Step
	allowedAfter time.Time
}

func newDenials() denials {
	return denials{repeated: sets.New[string](), genuine: sets.New[string](), stale: sets.New[string]()}
}

// reasonOf identifies a denial, apart from the values in its message.
func reasonOf(denied *check.Result) string {
	return fmt.Sprint(denied.Denial.Webhook, " ", denied.Denial.DenialKey())
}

// repeatWhileCachesFill retries a denied step for as long as the webhook's informers may not have
// seen the step's setup objects.
func (s *Sender) repeatWhileCachesFill(ctx context.Context, first *check.Result) *check.Result {
	r := s.repeatWhileDenied(ctx, first, func() bool { return s.mayLackSetup(first.Step) })
	if first.Denied() && r.Allowed() && !s.provesStale(ctx, first) {
		return first
	}
	if r.Allowed() && r.HasReached() && r.Without == 0 {
		s.storage.setUpAt = time.Time{} // the webhook has what it needs
	}
	return r
}

// mayLackSetup reports whether the setup of a step is so new that the caches of the webhook may
// lack it.
func (s *Sender) mayLackSetup(step check.Step) bool {
	return step.Timing == check.UntilAllowed && len(step.Setup)+len(step.Namespaces) > 0 && s.program.Proxy().IsUsed() &&
		s.project.Waits.Clock.Since(s.storage.setUpAt) < s.project.Waits.Caches
}

// repeatWhileDenied sends a step again, after longer and longer pauses, while it is denied and
// mayChange is true. The pauses add up to at most Waits.Caches.
func (s *Sender) repeatWhileDenied(ctx context.Context, r *check.Result, mayChange func() bool) *check.Result {
	waits := s.project.Waits.For(project.ForCaches)
	for pause, left := waits.Reaction, waits.Caches; left > 0 && r.Denied() && mayChange(); pause *= 2 {
		waits.Sleep(ctx, min(pause, left))
		r, left = s.sendOnce(ctx, r.Step), left-pause
	}
	return r
}

// repeatIfCachesLag calls Recheck for a denied CREATE if there is a sign of a slow cache. Most
// variations follow a deletion, so waiting for each denied one would make a run much slower.
func (s *Sender) repeatIfCachesLag(ctx context.Context, r *check.Result) *check.Result {
	if r.Verb != check.Create {
		return r
	}
	d, control, lastWrite := &s.denials, controlFor(r), s.program.LastCachedWrite()
	if lastWrite.Equal(d.allowedAfter) && reflect.DeepEqual(d.lastAllowed, control) { // the cache had caught up
		r.IsEarly = false
	}
	if s.mayBeStale(r) && (s.program.Slowness() != "" || s.isInDoubt(ctx, r)) {
		r = s.Recheck(ctx, r)
	}
	if r.Allowed() && r.HasReached() && r.Without == 0 {
		d.lastAllowed, d.allowedAfter = control, lastWrite
	}
	return r
}

// controlFor returns a dry run of the request of r.
func controlFor(r *check.Result) *check.Step {
	step := r.Named("create-control", "CREATE of an object that was allowed before").InMode(check.DryRun)
	step.AwaitsInformers = false
	return &step
}

// mayBeStale reports whether a slow cache could explain a result.
func (s *Sender) mayBeStale(r *check.Result) bool {
	return r.IsEarly && r.IsDeliberate() && !s.denials.genuine.Has(reasonOf(r))
}

// isInDoubt tests a denial without a wait. There is no doubt if the webhook still allows what it has
// allowed before, and repeats the first denial for each reason.
func (s *Sender) isInDoubt(ctx context.Context, r *check.Result) bool {
	control := s.denials.lastAllowed
	if control == nil || !s.storage.hasSetup(*control) || s.sendOnce(ctx, *control).Denied() {
		return true
	}
	if s.denials.repeated.Has(reasonOf(r)) {
		return false
	}
	second := s.sendOnce(ctx, r.Step)
	if !second.Denied() || reasonOf(second) != reasonOf(r) {
		return true
	}
	s.denials.repeated.Insert(reasonOf(r))
	return false
}

// Recheck implements check.UnderTest.
func (s *Sender) Recheck(ctx context.Context, first *check.Result) *check.Result {
	if !s.mayBeStale(first) {
		return first
	}
	reason, r := reasonOf(first), first
	if s.denials.stale.Has(reason) { // it will probably end before the full wait does
		r = s.repeatWhileDenied(ctx, r, s.program.MayLag)
	}
	if r.Denied() {
		r = s.sendAfterCaches(ctx, first.Step)
	}
	hasSameKind := func(object Object) bool { return object["kind"] == first.Subject()["kind"] }
	switch {
	case r.Denied() && reasonOf(r) == reason:
		// A real duplicate of a setup object may get the same denial as a duplicate of a deleted one.
		if !s.denials.stale.Has(reason) && !slices.ContainsFunc(first.Setup, hasSameKind) {
			s.denials.genuine.Insert(reason)
		}
		first.IsEarly = false
		return first
	case r.Allowed() && !s.provesStale(ctx, first):
		s.denials.genuine.Insert(reason)
		return first
	}
	return r
}

func (s *Sender) sendAfterCaches(ctx context.Context, step check.Step) *check.Result {
	later := step
	later.Timing = check.AfterCaches
	r := s.sendOnce(ctx, later)
	r.Step = step
	return r
}

// provesStale reports whether a stale cache explains a denial whose request has since been allowed once.
// The first time for each reason, the request must be allowed check.Proofs times in all.
func (s *Sender) provesStale(ctx context.Context, denied *check.Result) bool {
	if s.denials.stale.Has(reasonOf(denied)) {
		return true
	}
	for range check.Proofs - 1 {
		if !s.sendAfterCaches(ctx, denied.Step).Allowed() {
			return false
		}
	}
	s.denials.stale.Insert(reasonOf(denied))
	s.program.NoteSlowness("a request")
	return true
}
