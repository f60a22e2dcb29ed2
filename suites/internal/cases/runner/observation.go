package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/http2"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/compare"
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

// Observe is like Run, but also returns how the case has ended, and the evidence on the cause.
// earlier are the earlier runs of the case. An unexpected 503 is an error, but a failure if the
// same request has got it before.
func Observe(ctx context.Context, s *Runner, c *format.LoadedCase, earlier ...Observation) Observation {
	o := Observation{Case: Describe(c), Ending: Skipped}
	o.Start, o.Outcome = time.Now(), reports.NotRun
	o.Cause, o.Reason = s.whyNotRun(ctx, c)
	if o.Reason != "" {
		return o
	}
	o.Missing, o.Failures = s.missingMechanisms(c)
	if len(o.Missing) > 0 {
		o.Outcome, o.Ending, o.IsLast = reports.Fail, Mismatch, true
		return o
	}
	r := newRun(s, c)
	r.earlier, r.hasSeenOutage = earlier, s.monitor.WatchOutages(ctx)
	err := r.execute(ctx)
	rejection := r.rejection(err)
	fatal := r.waitForServer(ctx, err)
	if len(r.failures) > 0 || err != nil {
		r.addDecisions()
		o.Owner, o.Control = r.findOwner(ctx, err), r.controlAbortion(ctx, err)
	}
	err = explainError(ctx, err, fatal)
	left := r.cleanUp(ctx, err)
	if left != nil {
		o.Owner = "" // no rule explains that
	}
	o.HasSeenOutage, o.IsCutOff = r.hasSeenOutage(), s.monitor.Err() != nil
	if o.HasSeenOutage && len(r.failures) == 0 && !errors.Is(err, cluster.ErrOutage) {
		err = cluster.JoinErrors(err, cluster.ErrOutage) // even a pass does not count: the case may have caused the outage
	}
	o.Err = cluster.JoinErrors(err, left)
	isIncomplete := errors.Is(err, errUnchecked) || (err != nil && len(r.failures) > 0)
	isExplained := o.HasSeenOutage || errors.Is(err, cluster.ErrRenewed) || r.ending(err) == InternalError
	o.IsLast = left != nil || (isIncomplete && !isExplained)
	o.HasWaited = r.effects.hasAny || len(r.users.known) > 0
	o.Duration = time.Since(o.Start)
	o.LeftOut, o.Retries, o.Wording = append(r.leftOut, r.effects.unconfirmed...), r.retries, r.wording
	if r.last != nil && r.last.got != nil && is503OfServer(r.last.got) {
		o.unavailableAt = r.part
	}
	if missing := r.missingBuiltInKind(err); missing != nil && left == nil && !o.HasSeenOutage {
		o.Cause, o.Reason = reports.CauseKind, missing.Error()
		return o
	}
	o.Outcome, o.Ending = reports.Pass, r.ending(o.Err)
	if o.Ending != Passed {
		r.addProblems(&o.Case, o.Err, rejection)
	}
	return o
}

// missingBuiltInKind returns the error if it means that an existing cluster does not serve a built-in kind.
func (r *run) missingBuiltInKind(err error) error {
	missing, isMissing := errors.AsType[*client.NotServedError](err)
	if !isMissing || len(r.failures) > 0 || !r.runner.target.IsExistingCluster() || errors.Is(err, ErrCannotWait) {
		return nil
	}
	if scheme.Scheme.IsGroupRegistered(missing.Group) || missing.Group == customResourceDefinitions.Group {
		return missing
	}
	return nil
}

// waitForServer gives the server time to recover from what has ended a run. Its error is that of CheckAlive.
func (r *run) waitForServer(ctx context.Context, err error) error {
	if err != nil && r.last != nil && r.last.got != nil {
		cluster.Sleep(ctx, r.last.got.RetryAfter)
	}
	mayBeOutage := len(r.failures) > 0 && r.runner.target.IsExistingCluster()
	if err == nil && !mayBeOutage {
		return nil
	}
	return r.runner.CheckAlive(ctx)
}

// explainError adds the reason to an error if the run was interrupted or has lost the server.
func explainError(ctx context.Context, err, fatal error) error {
	switch {
	case err != nil && ctx.Err() != nil:
		return fmt.Errorf("interrupted (%w)", context.Cause(ctx))
	case errors.Is(err, fatal):
		return err
	}
	return cluster.JoinErrors(err, fatal)
}

// ending returns how the run has ended. err is the error of its steps or of its cleanup.
func (r *run) ending(err error) Ending {
	switch {
	case len(r.failures) > 0:
		return r.kindOfMismatch()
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

func (r *run) kindOfMismatch() Ending {
	last := r.last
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

// checkEnvironment returns an error if a request of a fixture has failed because of the
// environment: the server is unavailable, or cannot connect to a webhook server that listens. Other
// failed calls of webhooks are answers.
func (r *run) checkEnvironment(ctx context.Context, expect format.Expect, got *client.Response) error {
	if got.Succeeded() || r.isOfUserTable() || r.mayShowFault() || compare.IsDenial(got.Problem()) {
		return nil
	}
	isUnreachable := isUnexpected(expect, got) && r.namesOpenPort(got.Problem())
	if isUnreachable || (cluster.IsUnavailable(got.Code) && !isAskedFor(expect, got) && !r.isRepeated503(ctx, got)) {
		return fmt.Errorf("the request failed with %w", got.CodeErr())
	}
	return nil
}

// is503OfServer reports whether a response is a 503 of the API server itself. A proxy sends no Status.
func is503OfServer(got *client.Response) bool {
	return got.Code == http.StatusServiceUnavailable && got.Field("kind") == "Status"
}

// isRepeated503 reports whether the server has answered the same request with 503 as in an earlier run, although
// it answers other requests. A mutating policy that still lacks the schema of a new kind is only late.
func (r *run) isRepeated503(ctx context.Context, got *client.Response) bool {
	isSameRequest := func(o Observation) bool { return o.unavailableAt == r.part }
	if !is503OfServer(got) || !slices.ContainsFunc(r.earlier, isSameRequest) ||
		strings.Contains(got.Problem(), cluster.UnknownKind) {
		return false
	}
	answersOthers, _ := r.runner.exists(cluster.SendOnce(ctx), "/api/v1/namespaces/"+r.vars.Namespace) // false after an error
	return answersOthers
}

// isAskedFor reports whether a step expects a response that otherwise means that the server is unavailable. An
// expectation without a code matches almost any error. It counts only if its exact wording matches too.
func isAskedFor(expect format.Expect, got *client.Response) bool {
	if expect.Error == nil || expect.Error.Code != 0 {
		return !isUnexpected(expect, got)
	}
	differences, _ := compare.Error(expect.Error, got, format.Exact) // the step reports an invalid expectation
	return len(differences) == 0 || is503OfServer(got)
}

// mayShowFault reports whether the running step may show a known fault of the server, which can have any code.
func (r *run) mayShowFault() bool {
	isInStep := func(place string) bool { return strings.HasPrefix(place, r.part) }
	return slices.ContainsFunc(r.c.FaultAt, isInStep) && r.runner.target.Info().Excuses(*r.c.Fault)
}

// isUnexpected reports whether a request has failed in another way than it should.
func isUnexpected(expect format.Expect, got *client.Response) bool {
	switch {
	case got.Succeeded():
		return false
	case cluster.IsPanic(got):
		return true
	case expect.Denied != nil:
		return !compare.IsDenial(got.Problem())
	case expect.Error != nil:
		return cmp.Or(expect.Error.Code, got.Code) != got.Code
	}
	return true
}

// namesOpenPort reports whether an error is that of a connection to a webhook server that listens.
func (r *run) namesOpenPort(message string) bool {
	webhooks, _ := r.c.ResolveWebhooks(r.vars) // openWebhookServers has reported any error
	for name, address := range r.vars.Webhooks {
		dial := "dial tcp " + net.JoinHostPort(address.Host, fmt.Sprint(address.Port)) + ":"
		if !webhooks[name].Refuse && strings.Contains(message, dial) {
			return true
		}
	}
	return false
}
