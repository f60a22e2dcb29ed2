package forwarder

import (
	"context"
	"fmt"
	"path"
	"strings"
	"sync"
	"sync/atomic"

	admissionv1 "k8s.io/api/admission/v1"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/crash"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
)

// ownRequests observes the webhook calls that Gatehouse's test requests did not cause. Most come
// from the API requests of controllers in the webhook's process. It is safe for concurrent use.
type ownRequests struct {
	username string // of the program
	detector *crash.Detector
	waits    project.Waits

	// disturbances counts the restarts and checks in progress that may make calls fail; see
	// Server.Disturb.
	disturbances atomic.Int32

	mu sync.Mutex
	// inspected has the results that the detector is working on. A search for a stack trace takes
	// seconds.
	inspected sets.Set[*check.Result]
	// failed holds the program's requests that crashed a webhook or were denied. It is filled only
	// while isCollecting is true; see Server.CollectOwn.
	failed       []*check.Result
	isCollecting bool
	// followed, if not nil, gets each call; see Server.OwnCallsDuring.
	followed *[]*check.Call
}

func newOwnRequests(username string, detector *crash.Detector, waits project.Waits) *ownRequests {
	return &ownRequests{username: username, detector: detector, waits: waits, inspected: sets.New[*check.Result]()}
}

// observe makes a call, and returns its result. output returns what the program prints from now on.
func (o *ownRequests) observe(ctx context.Context, output func() string, call func() *check.Call) *check.Result {
	wasDisturbed := o.disturbances.Load() > 0
	c := call()
	r := &check.Result{Calls: []*check.Call{c}, Circumstance: check.FromProgram}
	switch {
	case c.Err != nil && (ctx.Err() != nil || !c.HasConnected()): // the process is starting or stopping
		return r
	case c.Request.UserInfo.Username != o.username:
		r.Circumstance = check.FromOtherClient
	case wasDisturbed || o.disturbances.Load() > 0:
		r.Circumstance = check.FromDisturbedProgram
	}
	isCollected := o.beginInspection(r)
	defer o.endInspection(r)
	if isCollected && r.Circumstance == check.FromProgram {
		o.detector.Await(ctx, r, output)
	}
	o.detector.InspectCall(ctx, r, output)
	if r.Circumstance == check.FromProgram && (r.Broken != nil || r.Denied()) {
		r.Step, r.Output = ownStep(c.Request), output()
		o.add(r)
	}
	return r
}

// beginInspection marks a result as being inspected, so that take waits for it. It reports whether
// a check collects the result.
func (o *ownRequests) beginInspection(r *check.Result) (isCollected bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.inspected.Insert(r)
	if o.followed != nil {
		*o.followed = append(*o.followed, r.Calls...)
	}
	return o.isCollecting
}

func (o *ownRequests) endInspection(r *check.Result) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.inspected.Delete(r)
}

// inspectedNow returns the results that the detector is working on.
func (o *ownRequests) inspectedNow() sets.Set[*check.Result] {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.inspected.Clone()
}

// ownStep converts a request that the program made into a check.Step, so that a finding can show
// it.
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
	if o.isCollecting && len(o.failed) < maxFailed {
		o.failed = append(o.failed, r)
	}
}

// take waits for the inspections in progress, and then returns and clears the list of failed
// requests.
func (o *ownRequests) take(ctx context.Context) []*check.Result {
	begun := o.inspectedNow()
	o.waits.Until(ctx, o.waits.Response, func() bool { return len(begun.Intersection(o.inspectedNow())) == 0 })
	o.mu.Lock()
	defer o.mu.Unlock()
	failed := o.failed
	o.failed = nil
	return failed
}

func (o *ownRequests) startCollecting() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.isCollecting = true
}

func (o *ownRequests) stopCollecting() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.failed, o.isCollecting = nil, false
}

// CollectOwn collects the program's requests that crash a webhook or are denied, until stop is
// called. take returns those since its last call.
func (s *Server) CollectOwn() (take func(context.Context) []*check.Result, stop func()) {
	s.own.startCollecting()
	return s.own.take, s.own.stopCollecting
}

// OwnCallsDuring calls do, and returns the calls that have ended meanwhile and belong to no step.
func (s *Server) OwnCallsDuring(do func()) (calls []*check.Call) {
	s.own.follow(&calls)
	do()
	s.own.follow(nil)
	return calls
}

func (o *ownRequests) follow(calls *[]*check.Call) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.followed = calls
}

// Disturb marks the start of a period in which Gatehouse interferes with the webhook, for example
// by restarting it. Until end is called, failures of the program's own requests are not blamed on
// the webhook.
func (s *Server) Disturb() (end func()) {
	s.own.disturbances.Add(1)
	return func() { s.own.disturbances.Add(-1) }
}
