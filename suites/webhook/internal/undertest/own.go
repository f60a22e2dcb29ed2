package undertest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	admissionv1 "k8s.io/api/admission/v1"
	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/traces"
)

// ownRequests observes the calls that belong to no step. Controllers in the webhook's process cause most of them.
// It is safe for concurrent use.
type ownRequests struct {
	username string // of the program
	expected *expectedDenials
	tracer   *tracer // nil unless the program is a process

	// These count the searches for stack traces, each of which delays a result.
	searchesBegun, searchesEnded atomic.Int64
	// disturbances counts the checks and the restarts that disturb the webhook now.
	disturbances atomic.Int32

	mu sync.Mutex
	// failed has the crashes and the denials for the program's requests. It is nil unless a check wants them.
	failed *[]*check.Result
}

// observe makes a call, and returns its result with an assessment. output returns what the
// program prints from now on.
func (o *ownRequests) observe(ctx context.Context, output func() string, call func() *check.Call) *check.Result {
	wasDisturbed := o.disturbances.Load() > 0
	c := call()
	r := &check.Result{Calls: []*check.Call{c}, Problem: c.Problem(), Assessment: check.OwnRequest}
	switch {
	case c.Err != nil && (ctx.Err() != nil || !hasConnected(c)): // the process starts or ends
		return r
	case c.Request.UserInfo.Username != o.username:
		r.Assessment = check.OutsideSteps
	case wasDisturbed || o.disturbances.Load() > 0:
		r.Assessment = check.Disturbed
	}
	o.expected.setCrash(c)
	if o.tracer != nil && r.Assessment == check.OwnRequest && isSuspicious(r, c) && o.expected.needsTrace(c) {
		o.searchesBegun.Add(1)
		defer o.searchesEnded.Add(1)
		p := learnedPatience
		if o.isCollecting() {
			p = fullPatience
		}
		c.Traces = o.tracer.attribute(ctx, c, o.tracer.await(ctx, c, output, p), p)
		o.expected.setCrash(c)
	}
	r.Problem = cmp.Or(r.Problem, c.Crash)
	switch {
	case r.Problem != "":
		r.Broken = c
	case c.Denies():
		r.Denial = c
	default:
		return r
	}
	if r.Assessment == check.OwnRequest {
		r.Step, r.Output = ownStep(c.Request), traces.Excerpt(output())
		o.add(r)
	}
	return r
}

// hasConnected reports whether the review of a call has reached the program.
func hasConnected(c *check.Call) bool {
	operation, isNetwork := errors.AsType[*net.OpError](c.Err)
	isRefused := isNetwork && operation.Op == "dial"
	return !isRefused && !isUntrusted(c) && !errors.Is(c.Err, errNotReady)
}

// ownStep describes a request of the program.
func ownStep(request *admissionv1.AdmissionRequest) check.Step {
	var object, old Object
	_ = utiljson.Unmarshal(request.Object.Raw, &object) // a review may lack the object
	_ = utiljson.Unmarshal(request.OldObject.Raw, &old) // likewise
	step := check.Step{Body: object, Old: old}
	if request.Operation == admissionv1.Update {
		step = check.Update("", "", check.AsWritten(old), check.AsWritten(object))
	}
	what := fmt.Sprint(request.Operation, " ", path.Join(request.Resource.Resource, request.SubResource))
	return step.Named(strings.ToLower(what), what+" by the webhook's own process")
}

func (o *ownRequests) add(r *check.Result) {
	const maxFailed = 100
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.failed != nil && len(*o.failed) < maxFailed {
		*o.failed = append(*o.failed, r)
	}
}

func (o *ownRequests) isCollecting() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.failed != nil
}

func (o *ownRequests) collectIn(failed *[]*check.Result) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.failed = failed
}

// Disturb says that the program's own requests may fail because of a check, until end is called.
func (r *Registration) Disturb() (end func()) {
	r.forwarder.own.disturbances.Add(1)
	return func() { r.forwarder.own.disturbances.Add(-1) }
}

// Pause lets the program's own requests skip its admission webhooks, until resume is called.
func (r *Registration) Pause() (resume func()) { return r.forwarder.pause() }

// Reconcile lets the controllers of the program work on the object that create has stored, and then on its
// deletion. It returns their requests for this object that crashed a webhook, or were denied before the deletion.
func (w *Webhook) Reconcile(ctx context.Context, create func() *check.Result) []*check.Result {
	var before, after []*check.Result
	own := &w.Registration.forwarder.own
	awaitTraces := func() {
		begun := own.searchesBegun.Load()
		w.Waits.Until(ctx, w.Waits.Answer, func() bool { return own.searchesEnded.Load() >= begun })
	}
	own.collectIn(&before)
	object := create().Object
	if object != nil {
		w.Waits.Sleep(ctx, w.Waits.Caches)
		w.Program.WaitUntilIdle(ctx)
		awaitTraces()
		own.collectIn(&after)
		w.api.prepare(ctx, http.MethodDelete, objectPath(w.api.ResourceOf(object), object), deleteNow())
		w.Waits.Until(ctx, w.Waits.Idle, func() bool {
			_, err := w.api.Read(ctx, object)
			return err != nil
		})
	}
	awaitTraces()
	own.collectIn(nil)
	failed := slices.Concat(before, slices.DeleteFunc(after, (*check.Result).Denied))
	return slices.DeleteFunc(failed, func(r *check.Result) bool {
		var old Object
		_ = utiljson.Unmarshal(r.Calls[0].Request.OldObject.Raw, &old) // a creation has none
		return old == nil || uidOf(old) != uidOf(object)
	})
}
