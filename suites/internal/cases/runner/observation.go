package runner

import (
	"cmp"
	"context"
	"errors"
	"net/http"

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
	// Case has the outcome Pass, Fail, Error or NotRun.
	reports.Case
	Ending Ending
	// Err is the error in which the run has ended, or nil.
	Err error
	// IsLast means that the case must not run again: its objects are still there, or another run could hide
	// a mismatch.
	IsLast bool
	// HasWaited means that the case has made a write that API servers apply with a delay.
	HasWaited bool
	// HasSeenOutage means that an existing cluster was not ready for a part of the run.
	HasSeenOutage bool
	// IsCutOff means that an existing cluster has stayed away, or no longer accepts the credentials.
	IsCutOff bool

	// Owner describes the rule of the cluster's owner that is proven to have caused the ending, or is "".
	Owner string
	// Control says what has happened to an aborted request without the configurations of the case.
	Control Control

	// unavailableAt is the last part of the run if the server itself has answered it with 503, or "".
	unavailableAt string
}

// Ending says how a run of a case has ended.
type Ending string

const (
	// Passed means that all expectations have held.
	Passed Ending = "passed"
	// Skipped means that the server lacks something that the case needs.
	Skipped Ending = "skipped"
	// Mismatch means that an expectation has not held.
	Mismatch Ending = "mismatch"
	// CallFailure is a Mismatch with an unexpected 500 or 503 that names a webhook or a policy.
	CallFailure Ending = "call failure"
	// InternalError is a Mismatch with any other unexpected 500 or 503.
	InternalError Ending = "internal error"
	// Reset means that the server has reset the stream of a request, as it does after a panic.
	Reset Ending = "reset"
	// NoAnswer means a closed or refused connection, an outage, expired credentials, or the code 429, 502,
	// 503 or 504. See isRepeated503 for the 503 that counts as an answer.
	NoAnswer Ending = "no answer"
	// OtherError means any other error, such as a request that hangs or a response that is not HTTP.
	OtherError Ending = "other error"
)

// Control is the result of a request that was sent again without the configurations of its case.
type Control int

// The results of a control request.
const (
	ControlNotSent Control = iota
	ControlAnswered
	ControlFailed
)

// Observe is like UserTables.Run, for a fixture. It also returns how the case has ended, and the evidence on the cause.
// earlier are the earlier runs of the case. An unexpected 503 is an error, but a failure if the
// same request has got it before.
func Observe(ctx context.Context, s *Runner, c *format.LoadedCase, owner Owner, earlier ...Observation) Observation {
	result, canRun := s.begin(ctx, c, owner.Denial())
	o := Observation{Case: result, Ending: Skipped}
	if len(o.Missing) > 0 {
		o.Ending, o.IsLast = Mismatch, true
	}
	if !canRun {
		return o
	}
	r := newRun(s, c)
	defer r.close()
	f := &fixture{run: r, owner: owner, earlier: earlier, hasSeenOutage: s.monitor.WatchOutages(ctx)}
	r.dialect = f
	var err, left error
	if c.Serial {
		err = s.WaitForConfigurations(ctx)
	}
	if err == nil {
		err = r.execute(ctx)
	}
	rejection := r.journal.rejection(err)
	fatal := f.waitForServer(ctx, err)
	if len(r.journal.failures) > 0 || err != nil {
		r.journal.addDecisions(s.target)
		o.Owner, o.Control = f.findOwner(ctx, err), f.controlAbortion(ctx, err)
	}
	err = explainError(ctx, err, fatal)
	if !isLost(err) {
		left = r.cleanUp(ctx)
	}
	if left != nil {
		o.Owner = "" // no rule explains that
	}
	o.HasSeenOutage, o.IsCutOff = f.hasSeenOutage(), s.monitor.Err() != nil
	if o.HasSeenOutage && len(r.journal.failures) == 0 && !errors.Is(err, cluster.ErrOutage) {
		err = cluster.JoinErrors(err, cluster.ErrOutage) // even a pass does not count: the case may have caused the outage
	}
	o.Err = cluster.JoinErrors(err, left)
	isIncomplete := errors.Is(err, errUnchecked) || (err != nil && len(r.journal.failures) > 0)
	isExplained := o.HasSeenOutage || errors.Is(err, cluster.ErrRenewed) || f.ending(err) == InternalError
	o.IsLast = left != nil || (isIncomplete && !isExplained)
	o.HasWaited = r.effects.hasAny || len(r.users.known) > 0
	if r.last != nil && r.last.got != nil && is503OfServer(r.last.got) {
		o.unavailableAt = r.journal.part
	}
	if missing := f.missingBuiltInKind(err); missing != nil && left == nil && !o.HasSeenOutage {
		o.Cause, o.Reason = reports.CauseKind, missing.Error()
		return o
	}
	o.Ending = f.ending(o.Err)
	r.addTo(&o.Case, o.Err)
	if o.Ending != Passed && o.Failures[0].Cause == "" {
		o.Failures[0].Cause = causeOf(r, o.Failures[0], cmp.Or(rejection, r.journal.rejection(o.Err)))
	}
	return o
}

// missingBuiltInKind returns the error if it means that an existing cluster does not serve a built-in kind.
func (f *fixture) missingBuiltInKind(err error) error {
	r := f.run
	missing, isMissing := errors.AsType[*client.NotServedError](err)
	if !isMissing || len(r.journal.failures) > 0 || !r.runner.target.IsExistingCluster() || errors.Is(err, ErrCannotWait) {
		return nil
	}
	if scheme.Scheme.IsGroupRegistered(missing.Group) || missing.Group == customResourceDefinitions.Group {
		return missing
	}
	return nil
}

// waitForServer gives the server time to recover from what has ended a run. Its error is that of CheckAlive.
func (f *fixture) waitForServer(ctx context.Context, err error) error {
	r := f.run
	if err != nil && r.last != nil && r.last.got != nil {
		cluster.Sleep(ctx, r.last.got.RetryAfter)
	}
	mayBeOutage := len(r.journal.failures) > 0 && r.runner.target.IsExistingCluster()
	if err == nil && !mayBeOutage {
		return nil
	}
	return r.runner.CheckAlive(ctx)
}

// ending returns how the run has ended. err is the error of its steps or of its cleanup.
func (f *fixture) ending(err error) Ending {
	r := f.run
	switch {
	case len(r.journal.failures) > 0:
		return kindOfMismatch(r.last)
	case err == nil:
		return Passed
	case errors.Is(err, cluster.ErrOutage), errors.Is(err, cluster.ErrRenewed), errors.Is(err, cluster.ErrLoggedOut):
		return NoAnswer
	case errors.As(err, new(http2.StreamError)):
		return Reset
	case cluster.IsClosed(err), utilnet.IsConnectionRefused(err), cluster.IsUnavailable(cluster.CodeOf(err)):
		return NoAnswer
	}
	return OtherError
}

func kindOfMismatch(last *lastRequest) Ending {
	if last == nil || last.got == nil || !isUnexpected(last.expect, last.got) {
		return Mismatch
	}
	if last.got.Code != http.StatusInternalServerError && !is503OfServer(last.got) {
		return Mismatch
	}
	if _, name := cluster.RuleIn(last.got.Problem()); name != "" && !cluster.IsPanic(last.got) {
		return CallFailure
	}
	return InternalError
}
