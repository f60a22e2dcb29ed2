package controllers

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// withQueue runs a test in a bubble of testing/synctest. runs counts the calls of sync.
func withQueue(t *testing.T, sync func(context.Context, *queue, task) error, test func(q *queue, runs *atomic.Int32)) {
	synctest.Test(t, func(t *testing.T) {
		var q *queue
		var runs atomic.Int32
		q = newQueue(t.Context(), func(ctx context.Context, work task) error {
			runs.Add(1)
			return sync(ctx, q, work)
		})
		defer q.stop()
		test(q, &runs)
	})
}

func TestQueueBacksOff(t *testing.T) {
	// In a minute, the pauses from 50 ms to 25.6 s are over.
	const attempts = 11
	for err, want := range map[error]int32{
		nil:                  1,
		errors.New("denied"): attempts,
		apierrors.NewNotFound(schema.GroupResource{}, "a"):                 attempts,
		apierrors.NewConflict(schema.GroupResource{}, "a", errors.New("")): attempts + maxConflicts,
	} {
		withQueue(t, func(context.Context, *queue, task) error { return err }, func(q *queue, runs *atomic.Int32) {
			q.add(task{}, nil)
			time.Sleep(time.Minute)
			if runs.Load() != want || (len(q.failed()) > 0) != (err != nil) {
				t.Errorf("%v: got %d runs and the failed tasks %v, want %d runs", err, runs.Load(), q.failed(), want)
			}
		})
	}
}

func TestQueueRepeatsAfterAPanic(t *testing.T) {
	withQueue(t, func(context.Context, *queue, task) error { panic("bug") }, func(q *queue, runs *atomic.Int32) {
		q.add(task{}, nil)
		time.Sleep(firstRetry + time.Millisecond)
		if runs.Load() != 2 {
			t.Errorf("got %d runs, want 2", runs.Load())
		}
	})
}

func TestQueueRunsATaskOnceAtATime(t *testing.T) {
	slow := func(context.Context, *queue, task) error {
		time.Sleep(time.Second)
		return nil
	}
	withQueue(t, slow, func(q *queue, runs *atomic.Int32) {
		start := time.Now()
		q.add(task{}, nil)
		q.add(task{name: "other"}, nil)
		synctest.Wait()
		q.add(task{}, nil)
		q.wait(context.Background(), q.add(task{}, nil), false)
		if runs.Load() != 3 || time.Since(start) != 2*time.Second {
			t.Errorf("got %d runs in %v, want 3 in 2s", runs.Load(), time.Since(start))
		}
	})
}

func TestQueueWaitsForWhatATaskCauses(t *testing.T) {
	endless := func(ctx context.Context, q *queue, work task) error {
		q.add(task{name: work.name + "a"}, roundOf(ctx))
		return nil
	}
	withQueue(t, endless, func(q *queue, runs *atomic.Int32) {
		start := time.Now()
		q.wait(context.Background(), q.add(task{}, nil), false)
		if runs.Load() != maxDepth+1 || time.Since(start) > 0 {
			t.Errorf("got %d runs in %v, want %d at once", runs.Load(), time.Since(start), maxDepth+1)
		}
	})
}

func TestStoppedQueueRunsNothing(t *testing.T) {
	withQueue(t, func(context.Context, *queue, task) error { return errors.New("") },
		func(q *queue, runs *atomic.Int32) {
			q.wait(context.Background(), q.add(task{}, nil), false)
			q.stop()
			q.add(task{}, nil)
			time.Sleep(time.Minute)
			if runs.Load() != 1 {
				t.Errorf("got %d runs, want 1", runs.Load())
			}
		})
}

func TestStopCancelsOnlySlowRounds(t *testing.T) {
	for duration, want := range map[time.Duration]error{stopGrace / 2: nil, time.Hour: context.Canceled} {
		var got error
		work := func(ctx context.Context, _ *queue, _ task) error {
			select {
			case <-time.After(duration):
			case <-ctx.Done():
			}
			got = ctx.Err()
			return got
		}
		withQueue(t, work, func(q *queue, _ *atomic.Int32) { q.add(task{}, nil) })
		if !errors.Is(got, want) {
			t.Errorf("a round of %v ended with %v, want %v", duration, got, want)
		}
	}
}
