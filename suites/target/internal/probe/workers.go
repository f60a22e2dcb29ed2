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
	// stalledTimeout replaces it after maxStalled rounds in a row have timed out, until one succeeds.
	// Otherwise a server that has stopped reacting would keep the run going for many hours.
	stalledTimeout, maxStalled = 10 * time.Second, 3
	// probePause is the first pause between two checks of a sentinel. Each pause is twice as long
	// as the one before, up to probePauseMax.
	probePause    = time.Millisecond
	probePauseMax = 50 * time.Millisecond

	// rewriteDelay is the time after which a write of a sentinel may have been lost.
	rewriteDelay = 2 * time.Second

	confirmationPause = 125 * time.Millisecond
	// unconfirmedPause replaces the rounds of a probe that does not work on a server.
	unconfirmedPause = 2 * time.Second
)

// workerPool run the rounds of one probe. Each lane has its own sentinel and runs one round at a time.
// For probes with long rounds there are several lanes, so that callers can start a round earlier
// than the end of the current one.
type workerPool struct {
	prober *Prober
	probe  probe

	mu  sync.Mutex // protects the fields running and next of each lane
	all []*worker
}

// worker is a sequence of rounds with one sentinel.
type worker struct {
	name string // unique within the prober; short, because it is the value of a label

	running bool
	next    *round // the next round; nil if no caller waits for it

	// only the running round uses these fields
	count     int  // rounds so far
	exists    bool // the sentinel exists on the server
	hasWorked bool // a round has succeeded
	stalled   int  // rounds that have timed out since then
	// unsupported says why the lane only pauses, or is nil.
	unsupported error
}

// timeout returns the maximum duration of the next round.
func (l *worker) timeout() time.Duration {
	if l.stalled >= maxStalled {
		return stalledTimeout
	}
	return effectTimeout
}

// round is one change of a sentinel and the wait until it is in effect.
type round struct {
	done chan struct{}
	err  error // read it only after done is closed
}

// wait waits until a round has ended that started after this call.
func (l *workerPool) wait(ctx context.Context) error {
	mine := l.join()
	select {
	case <-mine.done:
		return mine.err
	case <-ctx.Done():
		return fmt.Errorf("wait until changes of %s are in effect: %w", l.probe.name, context.Cause(ctx))
	}
}

// join returns a round that has not started yet. It starts one in a free lane if there is any;
// otherwise it returns the next round of a busy lane, which several callers can share.
func (l *workerPool) join() *round {
	l.mu.Lock()
	defer l.mu.Unlock()
	chosen := l.all[0]
	for _, candidate := range l.all {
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
		if err := l.prober.start(func() { l.run(chosen) }); err != nil {
			chosen.next = nil
			mine.err = fmt.Errorf("wait until changes of %s are in effect: %w", l.probe.name, err)
			close(mine.done)
			return mine
		}
		chosen.running = true
	}
	return mine
}

// run runs the lane's rounds until no caller waits for another one.
func (l *workerPool) run(worker *worker) {
	defer utilruntime.HandleCrash()
	for {
		l.mu.Lock()
		r := worker.next
		worker.next = nil
		if r == nil {
			worker.running = false
			l.mu.Unlock()
			return
		}
		l.mu.Unlock()
		r.err = l.runOrPause(worker)
		close(r.done)
	}
}

// runOrPause runs a round. The probes for namespaces, roles, params and CRDs need features that an unfinished
// server may lack. If such a probe has never worked, a pause replaces it, and the cases show what is wrong.
func (l *workerPool) runOrPause(worker *worker) error {
	if worker.unsupported == nil {
		err := l.runRound(l.prober.ctx, worker, worker.timeout())
		if err == nil {
			worker.hasWorked, worker.stalled = true, 0
			return nil
		}
		hasTimedOut := errors.Is(err, cluster.ErrNoEffect) || errors.Is(err, errOtherResponse)
		if hasTimedOut {
			worker.stalled++
		}
		isUnsupported := hasTimedOut || isRejection(err)
		if !isUnsupported || worker.hasWorked || l.probe.mechanism != "" {
			return fmt.Errorf("wait until changes of %s are in effect: %w", l.probe.name, err)
		}
		worker.unsupported = fmt.Errorf("the probe for %s, which does not work (%v): %w", l.probe.name, err,
			cluster.ErrUnconfirmed)
	}
	time.Sleep(unconfirmedPause)
	return worker.unsupported
}

// errOtherResponse means that a probe has got neither the old nor the new answer until its deadline.
var errOtherResponse = errors.New("the probe has not got the expected answer")

// runRound runs one round. If that fails during an outage, it says nothing about the probe, and runs again.
func (l *workerPool) runRound(ctx context.Context, worker *worker, timeout time.Duration) (err error) {
	for range 2 {
		hasSeenOutage := l.prober.monitor.WatchOutages(ctx)
		err = l.tryRound(ctx, worker, timeout)
		if err == nil || !hasSeenOutage() {
			return cmp.Or(l.prober.monitor.Err(), err)
		}
	}
	return fmt.Errorf("two outages have interrupted the probe: %v", err) // not %w: the cause is unknown
}

// tryRound writes the sentinel and waits until it is in effect.
func (l *workerPool) tryRound(ctx context.Context, worker *worker, timeout time.Duration) error {
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, errOtherResponse)
	defer cancel()
	names := []string{worker.name}
	if worker.exists && l.probe.discard != nil && l.prober.monitor.IsExistingCluster() {
		second := fmt.Sprint(worker.name, "-", worker.count)
		names = append(names, second)
		defer func() { _ = l.probe.discard(ctx, second) }() // the end of the run tries again, and reports the error
	}
	err := l.prober.sentinels.createNamespace(ctx)
	if err == nil && l.probe.writeTwice && !worker.exists {
		err = l.probeOnce(ctx, worker, names)
	}
	if err == nil {
		worker.exists = true
		err = l.probeOnce(ctx, worker, names)
	}
	if err == nil && l.probe.remove != nil {
		worker.exists = false
		err = l.probe.remove(ctx, worker.name)
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) && err != nil {
		return fmt.Errorf("after %v, %w", timeout.Round(time.Second), err)
	}
	return err
}

// probeOnce writes the sentinels of some lanes with a new token, and waits until all are in effect.
func (l *workerPool) probeOnce(ctx context.Context, worker *worker, names []string) error {
	worker.count++
	// All tokens have the same length, so that no token is a prefix of another.
	token := fmt.Sprintf("round-%06d", worker.count)
	for _, name := range names {
		if err := l.probe.write(ctx, name, token); err != nil {
			return err
		}
	}
	check := func() (isEffective bool, response string) {
		for _, name := range names {
			if isEffective, response = l.probe.check(ctx, name, token); !isEffective {
				break
			}
		}
		return isEffective, response
	}
	writtenAt := time.Now()
	return pollUntil(ctx, func() (bool, string) {
		isEffective, response := check()
		for i := 0; i < l.prober.confirmations && isEffective; i++ {
			time.Sleep(confirmationPause)
			isEffective, response = check()
		}
		if l.prober.monitor.Err() != nil { // runRound returns it
			return true, response
		}
		if !isEffective && l.probe.canBeLost && time.Since(writtenAt) > rewriteDelay {
			l.prober.monitor.Report(reports.LostUpdate, l.probe.name)
			// The token stays, so a slow server needs only the first write. If this one fails, the next one follows.
			_ = l.probe.write(ctx, worker.name, token)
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
		case ctx.Err() == nil || time.Since(start) > effectTimeout/2: // not if the deadline has cut a prompt answer
			last = response
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			cause := context.Cause(ctx)
			if errors.Is(ctx.Err(), context.DeadlineExceeded) && isOld(last) {
				cause = cluster.ErrNoEffect
			}
			return fmt.Errorf("%w; its last answer: %s", cause, last)
		}
	}
}

// poolFor returns the lanes of the probe, and creates them on the first call.
func (p *Prober) poolFor(probe probe) *workerPool {
	p.mu.Lock()
	defer p.mu.Unlock()
	l, found := p.pools[probe.name]
	if !found {
		l = &workerPool{prober: p, probe: probe}
		for n := range max(1, probe.workers) {
			l.all = append(l.all, &worker{name: fmt.Sprintf("%d-%d", len(p.pools), n)})
		}
		p.pools[probe.name] = l
	}
	return l
}

// start runs a lane, unless the prober has been closed.
func (p *Prober) start(run func()) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ctx.Err() != nil {
		return errStopped
	}
	p.rounds.Go(run)
	return nil
}

var errStopped = errors.New("the target has been stopped")
