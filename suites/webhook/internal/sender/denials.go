package sender

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
)

// This file repeats a CREATE that a webhook may have denied as the duplicate of a deleted object,
// because its cache still had that object.

// repeatWhileCachesAreStale repeats a denied CREATE that follows a write, until it is allowed or the
// denial has stayed long enough.
func (s *Sender) repeatWhileCachesAreStale(ctx context.Context, first *check.Result) *check.Result {
	if first.Verb != check.Create || first.Timing != check.UntilAllowed {
		return first
	}
	waits, lastWrite := s.project.Waits, s.program.LastCachedWrite()
	r, left := first, time.Duration(0)
	if waits.Clock.Since(lastWrite) < waits.Caches {
		left = s.denials.patienceFor(first, lastWrite, waits)
	}
	for pause := waits.Reaction; left > 0 && ctx.Err() == nil; pause *= 2 {
		waits.Sleep(ctx, min(pause, left))
		r = s.sendOnce(ctx, r.Step)
		left = min(left-pause, s.denials.patienceFor(r, lastWrite, waits))
	}
	switch {
	case r == first:
	case r.Denied():
		s.denials.addStayed(r)
	case !r.Allowed(), s.denials.ended.Has(reasonOf(first)):
	case s.isDeniedAgain(ctx, first.Step):
		s.denials.flaky.Insert(reasonOf(first))
		return first
	default:
		s.denials.ended.Insert(reasonOf(first))
	}
	if r.Allowed() {
		s.denials.allowedAfter[digestOf(r.Step)] = lastWrite
	}
	return r
}

// isDeniedAgain reports whether a step is denied in one of some more requests, each with current
// caches. A stale cache then does not explain the first denial.
func (s *Sender) isDeniedAgain(ctx context.Context, step check.Step) bool {
	const requests = 5
	step.Timing = check.AfterCaches
	for range requests {
		if s.sendOnce(ctx, step).Denied() {
			return true
		}
	}
	return false
}

// denials remembers the results of the repeated requests. Most variations follow a deletion, so
// waiting for each denied one would make a run much slower.
type denials struct {
	// ended, stayed and flaky have results of reasonOf. A reason can both end and stay, for different
	// objects. A flaky one has ended and come back.
	ended, stayed, flaky sets.Set[string]
	// futileWaits counts the waits after which the request was still denied.
	futileWaits int
	// allowedAfter has the time of the write after which a request was last allowed.
	allowedAfter map[digest]time.Time
}

func newDenials() denials {
	return denials{
		ended: sets.New[string](), stayed: sets.New[string](), flaky: sets.New[string](),
		allowedAfter: map[digest]time.Time{},
	}
}

// reasonOf identifies a denial, apart from the values in its message.
func reasonOf(denied *check.Result) string {
	return fmt.Sprint(denied.Denial.Webhook, " ", denied.Denial.DenialKey())
}

// digest is equal for steps that differ only in their names, or in being a dry run.
type digest [sha256.Size]byte

func digestOf(step check.Step) digest {
	data, _ := json.Marshal(step.Named("", "").InMode(check.Auto)) // no error for plain data
	return sha256.Sum256(data)
}

// patienceFor returns how long to wait for the end of a denial after a write. It is 0 if r is not a
// denial, or if a stale cache cannot explain it.
func (d *denials) patienceFor(r *check.Result, write time.Time, waits project.Waits) time.Duration {
	if !r.Denied() || r.Denial.Status().Code >= http.StatusInternalServerError { // a stack trace may follow
		return 0
	}
	reason := reasonOf(r)
	hasEnded, hasStayed := d.ended.Has(reason), d.stayed.Has(reason)
	switch allowedAfter, wasAllowed := d.allowedAfter[digestOf(r.Step)]; {
	case d.flaky.Has(reason), wasAllowed && allowedAfter.Equal(write):
		return 0
	case wasAllowed, hasEnded && !hasStayed:
		return waits.Caches
	case hasStayed && !hasEnded:
		return 0
	}
	// A check for duplicates usually shows in the first requests, so later denials get less time.
	return max(waits.Caches/time.Duration(1+d.futileWaits), 2*waits.Reaction)
}

// addStayed records that a request was still denied after a wait.
func (d *denials) addStayed(r *check.Result) {
	d.futileWaits++
	// A real duplicate of a setup object may get the same denial as a duplicate of a deleted one.
	hasSameKind := func(object Object) bool { return object["kind"] == r.Body["kind"] }
	if !slices.ContainsFunc(r.Setup, hasSameKind) {
		d.stayed.Insert(reasonOf(r))
	}
}
