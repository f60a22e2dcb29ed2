package probe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

const (
	// effectTimeout is the maximum duration of one round. Policies take effect within some seconds
	// even on a busy server.
	effectTimeout = 60 * time.Second
	// stalledTimeout replaces effectTimeout after maxStalled rounds in a row timed out, until a
	// round succeeds. Otherwise a server that stopped applying changes would keep the run going for
	// many hours.
	stalledTimeout, maxStalled = 10 * time.Second, 3
	// probePause is the first pause between two checks of a sentinel. Each pause is twice as long
	// as the one before, up to probePauseMax.
	probePause    = time.Millisecond
	probePauseMax = 50 * time.Millisecond

	// rewriteDelay is how long a round waits for an effect before it assumes that the server lost
	// the update, and writes the sentinel again. See probe.canBeLost.
	rewriteDelay = 2 * time.Second

	confirmationPause = 125 * time.Millisecond
	// unconfirmedPause is how long a worker sleeps instead of running a round, if its probe does
	// not work on the server.
	unconfirmedPause = 2 * time.Second
)

// workerPool runs the rounds of one probe. Each worker has its own sentinel and runs one round at a
// time. A probe with long rounds has several workers, so that a caller can start a round before the
// current one ends.
type workerPool struct {
	prober *Prober
	probe  probe

	mu  sync.Mutex // protects the fields running and next of each worker
	all []*worker
}

// worker runs the rounds for one sentinel, one after the other.
type worker struct {
	name string // unique within the prober; short, because it is the value of a label

	running bool
	next    *round // the next round; nil if no caller waits for it

	// Only the running round uses the fields below, so they need no lock.
	count     int  // rounds so far
	exists    bool // the sentinel exists on the server
	hasWorked bool // a round has succeeded
	stalled   int  // rounds that have timed out since then
	rewrites  int  // updates that the current round has repeated; see probe.canBeLost
	// unsupported is the reason why the probe does not work on this server, or nil. Once it is set,
	// the worker sleeps instead of running rounds.
	unsupported error
}

// timeout returns the maximum duration of the next round.
func (w *worker) timeout() time.Duration {
	if w.stalled >= maxStalled {
		return stalledTimeout
	}
	return effectTimeout
}

// round is one write to a sentinel, the marker object of a probe, and the wait until the API
// server's cache has that write.
type round struct {
	done chan struct{}
	err  error // read it only after done is closed
}

// wait waits for the end of a round that starts after this call.
func (w *workerPool) wait(ctx context.Context) error {
	mine := w.join()
	select {
	case <-mine.done:
		return mine.err
	case <-ctx.Done():
		return fmt.Errorf("wait until changes of %s are in effect: %w", w.probe.name, context.Cause(ctx))
	}
}

// join returns a round that has not started yet. If a worker is idle, join gives it a new round.
// Otherwise it returns the next round of a busy worker, which several callers can share.
func (w *workerPool) join() *round {
	w.mu.Lock()
	defer w.mu.Unlock()
	chosen := w.all[0]
	for _, candidate := range w.all {
		if !candidate.running {
			chosen = candidate
			break
		}
		if candidate.next != nil {
			chosen = candidate
		}
	}
	if chosen.next == nil {
		chosen.next = &round{done: make(chan struct{})}
	}
	mine := chosen.next
	if !chosen.running {
		if err := w.prober.start(func() { w.run(chosen) }); err != nil {
			chosen.next = nil
			mine.err = fmt.Errorf("wait until changes of %s are in effect: %w", w.probe.name, err)
			close(mine.done)
			return mine
		}
		chosen.running = true
	}
	return mine
}

// run runs the worker's rounds until no caller waits for another one.
func (w *workerPool) run(worker *worker) {
	defer utilruntime.HandleCrash()
	for {
		w.mu.Lock()
		r := worker.next
		worker.next = nil
		if r == nil {
			worker.running = false
			w.mu.Unlock()
			return
		}
		w.mu.Unlock()
		r.err = w.runOrPause(worker)
		close(r.done)
	}
}

// runOrPause runs a round, or sleeps if the probe does not work on this server. The probes for
// namespaces, roles, params and CRDs need features that an incomplete API server may lack. If such
// a probe has never worked, the run continues, so that failing cases can show what is missing.
func (w *workerPool) runOrPause(worker *worker) error {
	if worker.unsupported == nil {
		kind := w.nextWrite(worker)
		err := w.runRound(w.prober.ctx, worker, worker.timeout())
		if err == nil {
			worker.hasWorked, worker.stalled = true, 0
			w.prober.noteEffect(w.probe, kind)
			for range worker.rewrites { // only now: in a round that fails, the probe itself may not work
				w.prober.monitor.Report(reports.LostUpdate, w.probe.name)
			}
			return nil
		}
		hasTimedOut := errors.Is(err, cluster.ErrNoEffect) || errors.Is(err, errOtherResponse)
		if hasTimedOut {
			worker.stalled++
		}
		if hasTimedOut && w.prober.hasSeenEffect(w.probe, kind) {
			return fmt.Errorf("%w: changes of %s took effect earlier, but now, %v", // not %w: it blames the server
				cluster.ErrTooSlow, w.probe.name, err)
		}
		isUnsupported := hasTimedOut || isRejection(err) || errors.Is(err, errNoWebhooks)
		if !isUnsupported || worker.hasWorked || w.probe.mechanism != "" {
			return fmt.Errorf("wait until changes of %s are in effect: %w", w.probe.name, err)
		}
		worker.unsupported = fmt.Errorf("the check that changes of %s are in effect, which failed (%v): %w",
			w.probe.name, err,
			cluster.ErrUnconfirmed)
	}
	time.Sleep(unconfirmedPause)
	return worker.unsupported
}

// errOtherResponse means that a round timed out, and that the last response showed neither the old
// nor the new state of the sentinel.
var errOtherResponse = errors.New("the suite's test request did not get the expected response")

// runRound runs one round. If the round fails while the API server is down, runRound tries once
// more, because such a failure does not show whether the probe works.
func (w *workerPool) runRound(ctx context.Context, worker *worker, timeout time.Duration) (err error) {
	for range 2 {
		hasSeenOutage := w.prober.monitor.WatchOutages(ctx)
		err = w.tryRound(ctx, worker, timeout)
		if err == nil || !hasSeenOutage() {
			return cmp.Or(w.prober.monitor.Err(), err)
		}
	}
	return fmt.Errorf("the API server became unavailable twice: %v", err) // not %w: the cause is unknown
}

// tryRound writes the sentinel and waits until it is in effect.
func (w *workerPool) tryRound(ctx context.Context, worker *worker, timeout time.Duration) error {
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, errOtherResponse)
	defer cancel()
	worker.rewrites = 0
	names := []string{worker.name}
	if worker.exists && w.probe.discard != nil && w.prober.monitor.IsExistingCluster() {
		second := fmt.Sprint(worker.name, "-", worker.count)
		names = append(names, second)
		defer func() { _ = w.probe.discard(ctx, second) }() // the final cleanup retries, and reports errors
	}
	err := w.prober.sentinels.createNamespace(ctx)
	if err == nil && w.probe.writeTwice && !worker.exists {
		err = w.probeOnce(ctx, worker, names)
	}
	if err == nil {
		worker.exists = true
		err = w.probeOnce(ctx, worker, names)
	}
	if err == nil && w.probe.remove != nil {
		worker.exists = false
		err = w.probe.remove(ctx, worker.name)
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) && err != nil {
		return fmt.Errorf("after %v, %w", timeout.Round(time.Second), err)
	}
	return err
}

// probeOnce writes a new token into the sentinel for each of names, and waits until all of these
// sentinels are in effect.
func (w *workerPool) probeOnce(ctx context.Context, worker *worker, names []string) error {
	worker.count++
	// All tokens have the same length, so that no token is a prefix of another.
	token := fmt.Sprintf("round-%06d", worker.count)
	for _, name := range names {
		if err := w.probe.write(ctx, name, token); err != nil {
			return err
		}
	}
	check := func() (isEffective bool, response string) {
		for _, name := range names {
			if isEffective, response = w.probe.check(ctx, name, token); !isEffective {
				break
			}
		}
		return isEffective, response
	}
	writtenAt := time.Now()
	return pollUntil(ctx, func() (bool, string) {
		isEffective, response := check()
		for i := 0; i < w.prober.confirmations && isEffective; i++ {
			time.Sleep(confirmationPause)
			isEffective, response = check()
		}
		if w.prober.monitor.Err() != nil { // stop polling; runRound returns this error
			return true, response
		}
		if !isEffective && w.probe.canBeLost && time.Since(writtenAt) > rewriteDelay {
			worker.rewrites++
			// Keep the token, so that the first write still counts on a server that is merely slow.
			// Ignore an error: the write is repeated after the next rewriteDelay.
			_ = w.probe.write(ctx, worker.name, token)
			writtenAt = time.Now()
		}
		return isEffective, response
	})
}

// pollUntil calls check until it returns true.
func pollUntil(ctx context.Context, check func() (done bool, response string)) error {
	var last string
	for pause := probePause; ; pause = min(2*pause, probePauseMax) {
		start := time.Now()
		done, response := check()
		switch {
		case done:
			return nil
		case ctx.Err() == nil || time.Since(start) > effectTimeout/2: // skip a check that the deadline cut short
			last = response
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			cause := context.Cause(ctx)
			if errors.Is(ctx.Err(), context.DeadlineExceeded) && isOld(last) {
				cause = cluster.ErrNoEffect
			}
			return fmt.Errorf("%w; its last response: %s", cause, last)
		}
	}
}

// poolFor returns the worker pool of the probe, and creates it on the first call.
func (p *Prober) poolFor(probe probe) *workerPool {
	p.mu.Lock()
	defer p.mu.Unlock()
	w, found := p.pools[probe.name]
	if !found {
		w = &workerPool{prober: p, probe: probe}
		for n := range max(1, probe.workers) {
			w.all = append(w.all, &worker{name: fmt.Sprintf("%d-%d", len(p.pools), n)})
		}
		p.pools[probe.name] = w
	}
	return w
}

// start calls run in a goroutine that Close waits for. It returns errStopped after Close.
func (p *Prober) start(run func()) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ctx.Err() != nil {
		return errStopped
	}
	p.rounds.Go(run)
	return nil
}

var errStopped = errors.New("the target was already stopped")
