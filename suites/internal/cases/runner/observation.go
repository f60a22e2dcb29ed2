package runner

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"

	"golang.org/x/net/http2"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

// Observation is what one run of a case has seen. Each wrong answer in it is a failure.
type Observation struct {
	// Case has the outcome Pass, Fail or Error. It has NotRun if the server lacks something that the case needs, or if
	// one of the cluster's own rules is proven to have disturbed it.
	reports.Case
	Ending Ending
	// ErrorCode is that of the last response if the case did not expect such an error, or if it is a
	// 500 that names no webhook and no policy. Otherwise it is 0.
	ErrorCode int
	// IsLast means that the case must not run again: its objects are still there, or another run could hide
	// a mismatch.
	IsLast bool
	// HasWaited means that the case has made a write that API servers apply with a delay.
	HasWaited bool
	// HasSeenOutage means that an existing cluster was not ready for a part of the run.
	HasSeenOutage bool
}

// Ending says how a run of a case has ended.
type Ending string

const (
	// Passed means that all expectations have held.
	Passed Ending = "passed"
	// Mismatch means that an expectation has not held.
	Mismatch Ending = "mismatch"
	// Crash means an unexpected 500 that names no webhook and no policy, a reset stream, or a write without effect.
	Crash Ending = "crash"
	// Panic means a response which says that the server panicked.
	Panic Ending = "panic"
	// Dropped means that the server closed the connection, answered 503 itself, or answered 504 for a
	// slow test webhook, but then answered a control request.
	Dropped Ending = "dropped"
	// NoResponse means any other closed or refused connection, the code 429, 502, 503 or 504, an error in an outage,
	// expired credentials, or an interruption.
	NoResponse Ending = "no answer"
	// OtherError means any other error, such as a request that hangs or a response that is not HTTP.
	OtherError Ending = "other error"
)

// These errors come before that of a request, and say what its control request has shown.
var (
	errOnlyWithCase = errors.New("the API server aborts a request that it answers without the case's configurations")
	errAlsoWithout  = errors.New("a request is aborted, also without the case's configurations")
	errOnlyThis     = errors.New("the API server answers other requests")
)

// Observe is like UserTables.Run, for a fixture. It also returns how the case has ended.
func Observe(ctx context.Context, s *Runner, c *format.LoadedCase, owner Owner) Observation {
	result, canRun := s.begin(ctx, c, owner.Denial())
	if !canRun { // a missing mechanism is a mismatch
		return Observation{Case: result, Ending: Mismatch, IsLast: true}
	}
	ctx = cluster.ForCase(ctx, c.ID)
	r := newRun(s, c)
	defer r.close()
	f := &fixture{run: r, owner: owner, hasSeenOutage: s.monitor.WatchOutages(ctx)}
	r.dialect = f
	err := f.execute(ctx)

	rejection, rule := r.journal.rejection(err), ""
	if err != nil || len(r.journal.failures) > 0 {
		fatal := f.waitForServer(ctx, err)
		r.journal.addDecisions(s.target)
		rule = f.findOwner(ctx, err)
		err = explainError(ctx, f.explainAbortion(ctx, err), fatal)
	}
	var left error
	if !isLost(err) {
		left = r.cleanUp(ctx)
	}

	o := Observation{Case: result, HasSeenOutage: f.hasSeenOutage()}
	hasMismatch := len(r.journal.failures) > 0
	if o.HasSeenOutage && !hasMismatch && !errors.Is(err, cluster.ErrOutage) {
		// Even a pass does not count: the case may have caused the outage.
		err = cluster.JoinErrors(err, cluster.ErrOutage)
	}
	if cause, reason := whyNotRun(s, rule, err); reason != "" && left == nil {
		o.Cause, o.Reason = cause, reason
		return o
	}
	if hasMismatch {
		o.Ending, o.ErrorCode = endingOfMismatch(r.last)
	} else {
		o.Ending = endingOfError(err, left)
	}
	isIncomplete := errors.Is(err, errUnchecked) || (err != nil && hasMismatch)
	isExplained := o.HasSeenOutage || errors.Is(err, cluster.ErrRenewed) || (hasMismatch && o.Ending != Mismatch)
	o.IsLast = left != nil || (isIncomplete && !isExplained)
	o.HasWaited = r.effects.hasAny || len(r.users.known) > 0
	err = cluster.JoinErrors(err, left)
	r.addTo(&o.Case, err)
	if o.Ending != Passed && o.Failures[0].Cause == "" {
		o.Failures[0].Cause = causeOf(r, err, cmp.Or(rejection, r.journal.rejection(err)))
	}
	return o
}

// whyNotRun returns why a run says nothing about the server, or "": rule has disturbed it, or err means that an
// existing cluster lacks a built-in kind.
func whyNotRun(s *Runner, rule string, err error) (reports.NotRunCause, string) {
	missing, isMissing := errors.AsType[*client.NotServedError](err)
	switch {
	case rule != "":
		return reports.CauseClusterRule, rule
	case !isMissing, !s.target.IsExistingCluster(), errors.Is(err, ErrCannotWait), errors.Is(err, cluster.ErrOutage):
	case scheme.Scheme.IsGroupRegistered(missing.Group), missing.Group == customResourceDefinitions.Group:
		return reports.CauseKind, missing.Error()
	}
	return "", ""
}

// endingOfMismatch returns the ending of a run with failures, and the value of ErrorCode.
func endingOfMismatch(last *lastRequest) (_ Ending, errorCode int) {
	if last == nil || last.got == nil || last.got.Succeeded() {
		return Mismatch, 0
	}
	got := last.got
	_, rule := cluster.RuleIn(got.Problem())
	isInternal := rule == "" && (got.Code == http.StatusInternalServerError || is503OfServer(got))
	switch {
	case cluster.IsPanic(got):
		return Panic, got.Code
	case isInternal && isUnexpected(last.expect, got):
		return Crash, got.Code
	case isInternal, isUnexpected(last.expect, got): // an error of the storage can have the expected code
		return Mismatch, got.Code
	}
	return Mismatch, 0
}

// endingOfError returns the ending of a run without failures. left is the error of its cleanup.
func endingOfError(err, left error) Ending {
	isAny := func(kinds ...error) bool {
		return slices.ContainsFunc(kinds, func(kind error) bool { return errors.Is(err, kind) })
	}
	isReset := errors.As(err, new(http2.StreamError))
	switch {
	case err == nil && left == nil:
		return Passed
	case isAny(cluster.ErrOutage, cluster.ErrRenewed, cluster.ErrLoggedOut, errInterrupted):
		return NoResponse
	case isAny(cluster.ErrNoEffect), isReset && !isAny(errAlsoWithout):
		return Crash
	case isAny(errOnlyWithCase, errOnlyThis):
		return Dropped
	case cluster.IsClosed(err), utilnet.IsConnectionRefused(err), cluster.IsUnavailable(cluster.CodeOf(err)):
		return NoResponse
	}
	return OtherError
}
