package project

import (
	"context"
	"time"

	"k8s.io/utils/clock"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
)

// Waits has the times for which a run waits for a webhook. They are guesses, so a finding that
// depends on one is at most a warning. A run can miss what the process does after a wait has ended.
//
// Users can change only Caches (cacheWait) and Rotation (--rotation-wait). The limits for the start
// and for a response are elsewhere: see [config.DefaultReadyTimeout] and ResponseLimit in package
// check.
type Waits struct {
	Clock clock.WithDelayedExecution
	// Spent adds up the waits by their purposes; see For.
	Spent   *Spent
	purpose Purpose

	// Interval is the polling interval.
	Interval time.Duration
	// Silence is how long the process must send no request to count as quiet.
	Silence time.Duration
	// Reaction is the time that the process gets to see a change.
	Reaction time.Duration
	// StackTrace is the time that the process gets to print the stack trace of a call after its response.
	StackTrace time.Duration
	// Idle is the longest wait for the process to send no more requests to the API server.
	Idle time.Duration
	// Quiet is how long the webhook configurations must stay unchanged before they count as
	// complete.
	Quiet time.Duration
	// Rules is the time that the process gets to fill in missing webhook rules or a conversion
	// path, or to recreate a deleted webhook. It gets the same time to create a CRD, and to revert
	// a change of its webhooks after the objects of a case are gone.
	Rules time.Duration
	// Issuer is the time that the process gets to write its own CA into the caBundle of its
	// webhooks.
	Issuer time.Duration
	// Rotation is the time that the process gets to serve a renewed certificate.
	Rotation time.Duration
	// Caches is the time that the informers of the process get to see a write.
	Caches time.Duration
	// HeldWrite is the time that the process gets to answer a review while one of its writes is held
	// back. After that, the response counts as waiting for the write.
	HeldWrite time.Duration
	// HeldReview is the longest delay of a request of the process while no webhook may get a review.
	// It is shorter than the timeouts of most clients.
	HeldReview time.Duration
	// Shutdown is the time that the process gets to begin with a review before SIGTERM, and to close
	// its port after it.
	Shutdown time.Duration
	// Response is the time that the process gets to answer a review while it shuts down. It also
	// limits the wait for the inspection of the program's own requests.
	Response time.Duration
}

// DefaultWaits returns the waits of a run, with the real clock.
func DefaultWaits() Waits {
	return Waits{
		Clock:      clock.RealClock{},
		Spent:      &Spent{byPurpose: map[Purpose]time.Duration{}},
		purpose:    ForReactions,
		Silence:    3 * time.Millisecond,
		Interval:   20 * time.Millisecond,
		Reaction:   50 * time.Millisecond,
		StackTrace: 500 * time.Millisecond,
		Idle:       500 * time.Millisecond,
		Quiet:      1500 * time.Millisecond,
		Rules:      10 * time.Second,
		Issuer:     5 * time.Second,
		Rotation:   DefaultRotation,
		Caches:     config.DefaultCacheWait,
		HeldWrite:  2 * time.Second,
		HeldReview: 8 * time.Second,
		Shutdown:   time.Second,
		Response:   30 * time.Second,
	}
}

// DefaultRotation is the default of Waits.Rotation.
const DefaultRotation = 15 * time.Second

// Work is like Caches, for a wait that covers more than the delay of a cache. A short cacheWait does not
// shorten it.
func (w Waits) Work() time.Duration { return max(w.Caches, config.DefaultCacheWait) }

// Sleep waits for some time, or until ctx is done.
func (w Waits) Sleep(ctx context.Context, d time.Duration) {
	defer w.Begin()()
	select {
	case <-w.Clock.After(d):
	case <-ctx.Done():
	}
}

// Until polls isTrue, and reports whether it returns true within limit and before ctx is done. It
// makes one last attempt after the limit, so that one slow attempt does not cause a timeout.
func (w Waits) Until(ctx context.Context, limit time.Duration, isTrue func() bool) bool {
	start := w.Clock.Now()
	for {
		isLast := w.Clock.Since(start) >= limit
		if isTrue() {
			return true
		}
		if isLast || ctx.Err() != nil {
			return false
		}
		w.Sleep(ctx, w.Interval)
	}
}
