package forwarder

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"strings"
	"sync"
	"sync/atomic"

	admissionv1 "k8s.io/api/admission/v1"
	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/crash"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/traces"
)

// ownRequests observes the calls that belong to no step. Controllers in the webhook's process cause most of them.
// It is safe for concurrent use.
type ownRequests struct {
	username string // of the program
	detector *crash.Detector
	waits    project.Waits

	// These count the searches for stack traces, each of which delays a result.
	searchesBegun, searchesEnded atomic.Int64
	// disturbances counts the checks and the restarts that disturb the webhook now.
	disturbances atomic.Int32

	mu sync.Mutex
	// failed has the crashes and the denials for the program's requests, while a check wants them.
	failed   []*check.Result
	isWanted bool
}

func newOwnRequests(username string, detector *crash.Detector, waits project.Waits) *ownRequests {
	return &ownRequests{username: username, detector: detector, waits: waits}
}

// observe makes a call, and returns its result with an assessment. output returns what the
// program prints from now on.
func (o *ownRequests) observe(ctx context.Context, output func() string, call func() *check.Call) *check.Result {
	wasDisturbed := o.disturbances.Load() > 0
	c := call()
	r := &check.Result{Calls: []*check.Call{c}, Problem: c.Problem(), Assessment: check.OwnRequest}
	switch {
	case c.Err != nil && (ctx.Err() != nil || !c.HasConnected()): // the process starts or ends
		return r
	case c.Request.UserInfo.Username != o.username:
		r.Assessment = check.OutsideSteps
	case wasDisturbed || o.disturbances.Load() > 0:
		r.Assessment = check.Disturbed
	}
	if o.detector.InspectOther(r) && r.Assessment == check.OwnRequest {
		o.searchesBegun.Add(1)
		defer o.searchesEnded.Add(1)
		p := crash.LearnedPatience
		if o.isCollecting() {
			p = crash.FullPatience
		}
		o.detector.InspectOwn(ctx, c, output, p)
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
	if o.isWanted && len(o.failed) < maxFailed {
		o.failed = append(o.failed, r)
	}
}

func (o *ownRequests) isCollecting() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.isWanted
}

// take waits for the searches that have begun, and removes the failed requests so far.
func (o *ownRequests) take(ctx context.Context) []*check.Result {
	begun := o.searchesBegun.Load()
	o.waits.Until(ctx, o.waits.Answer, func() bool { return o.searchesEnded.Load() >= begun })
	o.mu.Lock()
	defer o.mu.Unlock()
	failed := o.failed
	o.failed = nil
	return failed
}

func (o *ownRequests) setWanted(isWanted bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.failed, o.isWanted = nil, isWanted
}

// CollectOwn collects the program's requests that crash a webhook or are denied, until stop is
// called. take returns those since its last call.
func (s *Server) CollectOwn() (take func(context.Context) []*check.Result, stop func()) {
	s.own.setWanted(true)
	return s.own.take, func() { s.own.setWanted(false) }
}

// Disturb says that the program's own requests may fail because of a check, until end is called.
func (s *Server) Disturb() (end func()) {
	s.own.disturbances.Add(1)
	return func() { s.own.disturbances.Add(-1) }
}
