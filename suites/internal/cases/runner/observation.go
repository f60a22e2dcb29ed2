package runner

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"

	"golang.org/x/net/http2"
	utilnet "k8s.io/apimachinery/pkg/util/net"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

// Observation is the raw result of one run of a case. It lists every wrong response as a failure;
// the conformance suite decides later whether to waive it or to run the case again.
type Observation struct {
	// Case has the outcome Pass, Fail or Error. The outcome is NotRun if the server lacks something
	// that the case needs, or if one of the cluster's own webhooks, policies or quotas provably
	// interfered.
	reports.Case
	Ending Ending
	// ErrorCode is the HTTP status code of the last response of a failed case, if the case did not
	// expect such an error, or if it is a 500 or 503 of the server that names no webhook or policy.
	// Otherwise it is 0.
	ErrorCode int
	// IsLast means that the case must not run again: its objects could not be deleted, or a step
	// was only partly checked, so that a later pass could hide a mismatch.
	IsLast bool
	// HasWaited means that the case has made a write that API servers apply with a delay.
	HasWaited bool
	// HasSeenOutage means that an existing cluster was not ready for a part of the run.
	HasSeenOutage bool
}

// Ending says how a run of a case ended.
type Ending string

const (
	// Passed means that all expectations were met.
	Passed Ending = "passed"
	// Mismatch means that an expectation was not met.
	Mismatch Ending = "mismatch"
	// Crash means that the server failed internally: it returned an unexpected 500 that names no
	// webhook or policy, reset the HTTP/2 stream, or accepted a write that never took effect.
	Crash Ending = "crash"
	// Panic means a response which says that the server panicked.
	Panic Ending = "panic"
	// Dropped means that the server gave up on this request although it answered another one right
	// afterward: it closed the connection, returned 503 itself, or returned 504 because of a slow
	// test webhook.
	Dropped Ending = "dropped"
	// NoResponse means that the run shows nothing about the server, because of an outage, expired
	// credentials or an interruption. It also covers closed or refused connections and the codes
	// 429, 502, 503 and 504, unless they count as Dropped.
	NoResponse Ending = "no response"
	// OtherError means any other error, such as a request that hangs or a response that is not HTTP.
	OtherError Ending = "other error"
)

// When a request is aborted or gets a 503 or 504, the runner sends a second request to find out
// why. These errors state the result, and are put before the error of the first request.
var (
	errOnlyWithCase = errors.New("the API server aborts a request that it answers without the case's configurations")
	errAlsoWithout  = errors.New("the API server aborts a request even without the case's configurations")
	errOnlyThis     = errors.New("the API server answers other requests")
)

// Observe runs a conformance case once and deletes its objects. It is like UserTables.Run, but also
// returns how the case ended, so that the caller can decide whether to run it again.
func Observe(ctx context.Context, s *Runner, c *format.LoadedCase, owner Owner) Observation {
	result, canRun := s.begin(ctx, c, owner.SkipReason())
	if !canRun { // a missing mechanism is a mismatch
		return Observation{Case: result, Ending: Mismatch, IsLast: true}
	}
	ctx = cluster.ForCase(ctx, c.ID)
	r := newRun(s, c)
	defer r.close()
	f := &fixture{run: r, owner: owner, hasSeenOutage: s.monitor.WatchOutages(ctx)}
	r.dialect = f
	err := f.execute(ctx)

	rejection, interference := r.journal.rejection(err), ""
	if err != nil || len(r.journal.failures) > 0 {
		fatal := f.waitForServer(ctx, err)
		r.journal.addDecisions(s.target)
		interference = f.findInterference(ctx, err)
		err = explainError(ctx, f.explainAbort(ctx, err), fatal)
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
	skipped := whyNotRun(s, interference, err)
	if skipped.reason != "" && left == nil {
		skipped.addTo(&o.Case)
		return o
	}
	if skipped.reason != "" { // the cluster explains what went wrong in the steps, so only the failed cleanup counts
		r.journal.failures, hasMismatch, err, rejection = nil, false, nil, ""
	}
	if !hasMismatch && err == nil {
		r.last = nil // its response is not the cause of a failed cleanup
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
	o.Untested = f.untested
	if o.Ending != Passed && o.Failures[0].Cause == "" {
		rejection = r.journal.redactor().Text(cmp.Or(rejection, r.journal.rejection(err)))
		o.Failures[0].Cause = causeOf(r, err, rejection)
		if cause := o.Failures[0].Cause; cause == "" || cause == o.TableCause() {
			o.Failures[0].Symptom = symptomOf(r, o.Failures[0])
		}
	}
	if errors.Is(err, cluster.ErrTooSlow) {
		o.Failures[len(o.Failures)-1].Fix = "use fewer --procs"
	}
	return o
}

// whyNotRun returns why a case that has started must be reported as not run. Either the
// cluster's own webhooks, policies or quotas got in the way, as interference describes, or err says
// that an existing cluster does not serve a built-in kind.
func whyNotRun(s *Runner, interference string, err error) skip {
	missing, isMissing := errors.AsType[*client.NotServedError](err)
	switch {
	case interference != "":
		return skip{cause: reports.CauseClusterRule, reason: interference}
	case !isMissing, !s.target.IsExistingCluster(), errors.Is(err, ErrCannotWait), errors.Is(err, cluster.ErrOutage):
	case manifest.IsBuiltIn(missing.Group):
		return skip{cause: reports.CauseKind, reason: missing.Error(), lacks: missing.GroupResource.String()}
	}
	return skip{}
}

// endingOfMismatch returns Observation.Ending and Observation.ErrorCode for a run in which an
// expectation was not met.
func endingOfMismatch(last *lastRequest) (_ Ending, errorCode int) {
	if last == nil || last.got == nil || last.got.Succeeded() {
		return Mismatch, 0
	}
	got := last.got
	_, denier := cluster.WebhookOrPolicyIn(got.Problem())
	isInternal := denier == "" && (got.Code == http.StatusInternalServerError || is503OfServer(got))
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

// endingOfError returns Observation.Ending for a run in which no expectation failed. err is the
// error that ended the run, and left is the error of its cleanup. Both may be nil.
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
