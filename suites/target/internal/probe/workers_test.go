package probe

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

// newWorkerPool returns a worker pool for a probe that needs no server.
func newWorkerPool(t *testing.T, p probe) *workerPool {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	s := &Prober{ctx: ctx, cancel: cancel, pools: map[string]*workerPool{}, sentinels: &sentinels{}}
	s.sentinels.hasNamespace.Store(true)
	s.monitor, s.effects = &cluster.Monitor{}, &sync.Map{}
	t.Cleanup(s.Close)
	return s.poolFor(p)
}

// lateServer simulates a server with a cache that applies writes in order, one at a time and with a
// delay.
type lateServer struct {
	mu      sync.Mutex
	log     []string
	applied int
}

func (s *lateServer) write(entry string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.log = append(s.log, entry)
	return len(s.log)
}

func (s *lateServer) apply() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.applied < len(s.log) {
		s.applied++
	}
}

// applied reports whether the cache has the entry, and how many entries it has.
func (s *lateServer) acts(entry string) (bool, int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if slices.Contains(s.log[:s.applied], entry) {
		return true, s.applied
	}
	return false, s.applied
}

// TestWorkersNeverReturnEarly runs many callers that write and wait at the same time.
func TestWorkersNeverReturnEarly(t *testing.T) {
	for _, count := range []int{0, 1, 3} {
		t.Run(fmt.Sprintf("%d workers", count), func(t *testing.T) {
			server := &lateServer{}
			l := newWorkerPool(t, probe{
				name: "test", workers: count, writeTwice: count == 1,
				write: func(_ context.Context, worker, token string) error {
					server.write(worker + "/" + token)
					return nil
				},
				check: func(_ context.Context, worker, token string) (bool, string) {
					acts, _ := server.acts(worker + "/" + token)
					return acts, ""
				},
			})
			stop := make(chan struct{})
			var follower, callers sync.WaitGroup
			follower.Go(func() {
				for {
					select {
					case <-stop:
						return
					default:
						server.apply()
						time.Sleep(10 * time.Microsecond)
					}
				}
			})
			for caller := range 20 {
				callers.Go(func() {
					for n := range 20 {
						at := server.write(fmt.Sprintf("caller %d, write %d", caller, n))
						if err := l.wait(t.Context()); err != nil {
							t.Error(err)
							return
						}
						if _, applied := server.acts(""); applied < at {
							t.Errorf("write %d has not been applied, but %d have", at, applied)
						}
					}
				})
			}
			callers.Wait()
			close(stop)
			follower.Wait()
		})
	}
}

// TestWorkersJoin checks that all callers that arrive during a round share the next round.
func TestWorkersJoin(t *testing.T) {
	writes := make(chan string)
	l := newWorkerPool(t, probe{
		name:  "test",
		write: func(_ context.Context, _, token string) error { writes <- token; return nil },
		check: func(context.Context, string, string) (bool, string) { return true, "" },
	})
	first := l.join()
	waitForJoin(t, l, func(one *worker) bool {
		return one.running &&
			one.next == nil
	}) // the first round is about to write
	second := l.join()
	if second == first || l.join() != second {
		t.Error("the later callers do not share a new round")
	}
	for i, r := range []*round{first, second} {
		if token, want := <-writes, fmt.Sprintf("round-%06d", i+1); token != want {
			t.Errorf("the round writes %s, want %s", token, want)
		}
		if <-r.done; r.err != nil {
			t.Error(r.err)
		}
	}
}

func waitForJoin(t *testing.T, l *workerPool, so func(*worker) bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(time.Millisecond) {
		l.mu.Lock()
		is := so(l.all[0])
		l.mu.Unlock()
		if is {
			return
		}
		if time.Now().After(deadline) {
			t.Fatal("the condition was not true within a minute")
		}
	}
}

// TestWorkersErrors checks that all waiting callers get the error of a failed round, and that the
// next round works again.
func TestWorkersErrors(t *testing.T) {
	writeError, canceled := errors.New("write failed"), errors.New("canceled")
	fail := true
	l := newWorkerPool(t, probe{
		name: "test",
		write: func(context.Context, string, string) error {
			if fail {
				return writeError
			}
			return nil
		},
		check: func(context.Context, string, string) (bool, string) { return false, "the request was admitted" },
	})
	if err := l.wait(t.Context()); !errors.Is(err, writeError) {
		t.Errorf("a write that fails: %v", err)
	}
	fail = false
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(canceled)
	if err := l.wait(ctx); !errors.Is(err, canceled) {
		t.Errorf("a caller who gives up: %v", err)
	}
	l.prober.Close()
	if err := l.wait(t.Context()); !errors.Is(err, errStopped) && !errors.Is(err, context.Canceled) {
		t.Errorf("a closed prober: %v", err)
	}
}

func TestOnlyOldResponsesBlameTheServer(t *testing.T) {
	for response, want := range map[string]bool{admitted: true, markOf("round-1"): true, "too many requests": false} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), effectTimeout)
			defer cancel()
			err := pollUntil(ctx, func() (bool, string) { return false, response })
			if err == nil || errors.Is(err, cluster.ErrNoEffect) != want {
				t.Errorf("%s: got %v", response, err)
			}
		})
	}
}

// TestPauseReplacesOnlyAProbeThatNeverWorked has a probe that stops working after some rounds.
func TestPauseReplacesOnlyAProbeThatNeverWorked(t *testing.T) {
	for name, test := range map[string]struct {
		mechanism model.Mechanism
		working   int
		want      error
	}{
		"never worked":          {want: cluster.ErrUnconfirmed},
		"ignores updates":       {working: 1, want: cluster.ErrNoEffect},
		"has applied an update": {working: 2, want: cluster.ErrTooSlow},
		"of a mechanism":        {mechanism: model.MutatingWebhooks, want: cluster.ErrNoEffect},
	} {
		synctest.Test(t, func(t *testing.T) {
			rounds := 0
			l := newWorkerPool(t, probe{
				mechanism: test.mechanism,
				write:     func(context.Context, string, string) error { rounds++; return nil },
				check: func(context.Context, string, string) (bool, string) {
					return rounds <= test.working, admitted
				},
			})
			var err error
			for range 3 {
				err = l.wait(t.Context())
			}
			isGivenUp := rounds < 3
			if !errors.Is(err, test.want) || isGivenUp != (test.want == cluster.ErrUnconfirmed) {
				t.Errorf("%s: got %v after %d rounds, want %v", name, err, rounds, test.want)
			}
		})
	}
}

func TestStalledProbeWaitsLessUntilItWorks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		works := false
		l := newWorkerPool(t, probe{
			mechanism: model.MutatingWebhooks,
			write:     func(context.Context, string, string) error { return nil },
			check:     func(context.Context, string, string) (bool, string) { return works, admitted },
		})
		const long, short = effectTimeout, stalledTimeout
		for i, want := range []time.Duration{long, long, long, short, short, 0, long} {
			works = want == 0
			start := time.Now()
			if err := l.wait(t.Context()); (err == nil) != works || time.Since(start) != want {
				t.Errorf("round %d: got %v after %v, want an end after %v", i, err, time.Since(start), want)
			}
		}
	})
}

// TestLostWriteIsRepeated has servers that ignore their first writes, and put the next into effect after a delay.
func TestLostWriteIsRepeated(t *testing.T) {
	for name, test := range map[string]struct {
		lost  int
		delay time.Duration
		want  error
	}{
		"one is lost":  {lost: 1},
		"slow server":  {delay: 10 * rewriteDelay},
		"all are lost": {lost: 1000, want: cluster.ErrNoEffect},
	} {
		synctest.Test(t, func(t *testing.T) {
			writes := map[string][]time.Time{} // by token
			l := newWorkerPool(t, probe{
				mechanism: model.MutatingWebhooks,
				canBeLost: true,
				write: func(_ context.Context, _, token string) error {
					writes[token] = append(writes[token], time.Now())
					return nil
				},
				check: func(_ context.Context, _, token string) (bool, string) {
					times := writes[token]
					return len(times) > test.lost && time.Since(times[test.lost]) >= test.delay, admitted
				},
			})
			if err := l.wait(t.Context()); !errors.Is(err, test.want) {
				t.Errorf("%s: got %v, want %v", name, err, test.want)
			}
		})
	}
}
