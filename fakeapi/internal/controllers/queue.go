package controllers

import (
	"context"
	"fmt"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/klog/v2"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/admission/webhook"
)

const (
	// The time between a failure and the next attempt doubles from firstRetry to lastRetry.
	firstRetry = 50 * time.Millisecond
	lastRetry  = 30 * time.Second
	// maxDepth limits a chain of rounds in which each round's write triggers the next round. A
	// mutating policy can make such a chain endless. Beyond this length, clients no longer wait for
	// the rounds, and each round is delayed by firstRetry.
	maxDepth = 32
	// maxConflicts is the number of consecutive conflicts that are retried without a backoff. Most
	// conflicts mean that a client wrote the object at the same time, but a webhook can also deny
	// every attempt with 409.
	maxConflicts = 3
	// stopGrace is the time that the running rounds get to end when the queue stops. Kubernetes'
	// handlers log a canceled write to klog, past the server's logger.
	stopGrace = time.Second
)

// task is the work of a controller on one object.
type task struct {
	controller      string
	namespace, name string
}

// queue runs tasks, each in a goroutine of its own, so that a slow webhook delays only the tasks
// whose writes it matches. A task never runs twice at the same time. After an error, it runs again
// later.
//
// Unlike with a workqueue, the caller that adds a task can wait for it, and for all tasks that it
// causes.
type queue struct {
	sync    func(context.Context, task) error
	backoff workqueue.TypedRateLimiter[task]

	// ctx is the context of the rounds.
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu      sync.Mutex
	workers map[task]*worker
	retries map[task]*time.Timer
	// isStopped means that no further round is added.
	isStopped bool
}

// worker is the goroutine that runs the rounds of a task.
type worker struct {
	// next is the round that has not started yet, or nil. The mutex of the queue guards it.
	next *round
	// callsWebhook is closed when the worker calls a webhook for the first time.
	callsWebhook chan struct{}
}

// round is one run of a task.
type round struct {
	task   task
	worker *worker
	// depth is the length of the chain of rounds that caused this one.
	depth int
	done  chan struct{}

	// The mutex of the queue guards these fields. caused lists the rounds that the writes of this
	// round triggered. isRepeated is true if these writes triggered the same task again.
	caused     []*round
	isRepeated bool
}

type roundKey struct{}

// roundOf returns the round that a context belongs to, or nil.
func roundOf(ctx context.Context) *round {
	r, _ := ctx.Value(roundKey{}).(*round)
	return r
}

func newQueue(ctx context.Context, sync func(context.Context, task) error) *queue {
	q := &queue{
		sync: sync, backoff: workqueue.NewTypedItemExponentialFailureRateLimiter[task](firstRetry, lastRetry),
		workers: map[task]*worker{}, retries: map[task]*time.Timer{},
	}
	q.ctx, q.cancel = context.WithCancel(ctx)
	return q
}

// stop returns when all goroutines have ended. Later calls of add do nothing.
func (q *queue) stop() {
	q.mu.Lock()
	q.isStopped = true
	for _, timer := range q.retries {
		timer.Stop()
	}
	q.mu.Unlock()
	defer q.cancel()
	defer time.AfterFunc(stopGrace, q.cancel).Stop()
	q.running.Wait()
}

// add schedules a round of a task. cause is the round whose write triggered the task, or nil. add
// returns the scheduled round, or nil if there is nothing to wait for.
func (q *queue) add(t task, cause *round) *round {
	q.mu.Lock()
	defer q.mu.Unlock()
	if cause != nil && cause.task == t {
		cause.isRepeated = true // work repeats the task when the round ends, after a backoff if it fails
		return nil
	}
	return q.addLocked(t, cause)
}

func (q *queue) addLocked(t task, cause *round) *round {
	if q.isStopped {
		return nil
	}
	if timer, ok := q.retries[t]; ok {
		timer.Stop()
		delete(q.retries, t)
	}
	w, ok := q.workers[t]
	if !ok {
		w = &worker{callsWebhook: make(chan struct{})}
		q.workers[t] = w
		q.running.Go(func() { q.work(t, w) })
	}
	if w.next == nil {
		w.next = &round{task: t, worker: w, done: make(chan struct{})}
		if cause != nil {
			w.next.depth = cause.depth + 1
		}
	}
	if cause != nil && w.next.depth <= maxDepth && !slices.Contains(cause.caused, w.next) {
		cause.caused = append(cause.caused, w.next)
	}
	return w.next
}

// retry makes a task run later, as if it had failed.
func (q *queue) retry(t task) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.retryLocked(t)
}

func (q *queue) retryLocked(t task) {
	if q.retries[t] == nil && !q.isStopped {
		q.retries[t] = time.AfterFunc(q.backoff.When(t), func() { q.add(t, nil) })
	}
}

// failed returns the tasks that wait for their next attempt.
func (q *queue) failed() []task {
	q.mu.Lock()
	defer q.mu.Unlock()
	var tasks []task
	for t := range q.retries {
		tasks = append(tasks, t)
	}
	return tasks
}

// wait waits for a round, which can be nil, and for the rounds that it triggers. Unless
// throughWebhooks is true, it stops waiting for a task as soon as the task calls a webhook. The
// webhook may be slow, or may itself be the client whose request is waiting here.
func (q *queue) wait(ctx context.Context, r *round, throughWebhooks bool) {
	if r == nil {
		return
	}
	callsWebhook := r.worker.callsWebhook
	if throughWebhooks {
		callsWebhook = nil
	}
	select {
	case <-r.done:
	case <-callsWebhook:
	case <-ctx.Done():
		return
	}
	q.mu.Lock()
	caused := r.caused
	q.mu.Unlock()
	for _, next := range caused {
		q.wait(ctx, next, throughWebhooks)
	}
}

// work runs the rounds of a task until there are no more.
func (q *queue) work(t task, w *worker) {
	ctx := webhook.WithBeforeCall(q.ctx, sync.OnceFunc(func() { close(w.callsWebhook) }))
	q.mu.Lock()
	defer q.mu.Unlock()
	conflicts := 0
	for w.next != nil {
		r := w.next
		w.next = nil
		q.mu.Unlock()
		err := q.run(ctx, r)
		q.mu.Lock()
		conflicts++
		if !apierrors.IsConflict(err) {
			conflicts = 0
		}
		isNewConflict := 0 < conflicts && conflicts <= maxConflicts && q.backoff.NumRequeues(t) == 0
		switch {
		case isNewConflict, err == nil && r.isRepeated:
			q.addLocked(t, r)
		case err == nil:
			q.backoff.Forget(t)
		case w.next == nil:
			q.retryLocked(t)
		}
		close(r.done)
	}
	delete(q.workers, t)
}

func (q *queue) run(ctx context.Context, r *round) (err error) {
	logger := klog.FromContext(ctx)
	defer func() {
		if reason := recover(); reason != nil { // as in the handler of a request
			err = fmt.Errorf("panic: %v", reason)
			logger.Error(err, "A controller panicked", "controller", r.task.controller, "stack", string(debug.Stack()))
		}
	}()
	if r.depth > maxDepth {
		select {
		case <-time.After(firstRetry):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	if err = q.sync(context.WithValue(ctx, roundKey{}, r), r.task); err != nil {
		logger.V(2).Info("Trying again", "controller", r.task.controller,
			"object", klog.KRef(r.task.namespace, r.task.name), "err", err)
	}
	return err
}
