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

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/compare"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

// Owner stands for the webhooks, policies and quotas that an existing cluster has of its own. One Owner is for one
// case.
type Owner interface {
	// Denial returns why they keep the case from running, or "".
	Denial() string
	// Remember is called with each webhook configuration, policy or binding that the case has written.
	Remember(configuration any)
	// WithoutKeys returns a decoded value without the labels and annotations that they have added.
	WithoutKeys(value any, vars format.Vars) any
	// WithoutWarnings returns a copy of Evidence.Got without their warnings.
	WithoutWarnings(context.Context, Evidence) *client.Response
	// FindRule describes the one that is proven to have caused the failures or the error of the case, or returns "".
	FindRule(context.Context, Evidence) string
}

// NoOwner is the Owner of a server without rules of its own.
type NoOwner struct{}

func (NoOwner) Denial() string                            { return "" }
func (NoOwner) Remember(any)                              {}
func (NoOwner) WithoutKeys(value any, _ format.Vars) any  { return value }
func (NoOwner) FindRule(context.Context, Evidence) string { return "" }

func (NoOwner) WithoutWarnings(_ context.Context, e Evidence) *client.Response { return new(*e.Got) }

// Evidence is what a run of a case has seen so far. The objects of the case still exist.
type Evidence struct {
	Vars       format.Vars
	Transcript []reports.Step
	// Sent has the objects that the case has tried to create.
	Sent     []format.Object
	Failures []reports.Failure
	// Err is the error in which the case has ended, or nil.
	Err error
	// Rejection is the message of the request that has failed, or else that of Err, or "".
	Rejection string

	// Resource, Expect and Got are those of the last request. Got is nil if there is no response.
	Resource client.Resource
	Expect   format.Expect
	Got      *client.Response
	// SendControl deletes the configurations of the case, and sends the last request again. It returns no response
	// if the server has still called a webhook of the case.
	SendControl func(context.Context) (*client.Response, error)
}

// fixture is the dialect of one run of a conformance case.
type fixture struct {
	run   *run
	owner Owner
	// hasSeenOutage reports whether an outage of the cluster has begun since the start of the run.
	hasSeenOutage func() bool
	sent          []format.Object // see Evidence
}

// execute is like run.execute. A serial case first waits until the deletions of earlier cases are in effect.
func (f *fixture) execute(ctx context.Context) error {
	if f.run.c.Serial {
		if err := f.run.runner.WaitForConfigurations(ctx); err != nil {
			return err
		}
	}
	return f.run.execute(ctx)
}

// waitForServer gives the server time to recover from what has ended a run. Its error is that of CheckAlive.
func (f *fixture) waitForServer(ctx context.Context, err error) error {
	if last := f.run.last; err != nil && last != nil && last.got != nil {
		cluster.Sleep(ctx, last.got.RetryAfter)
	}
	return f.run.runner.CheckAlive(ctx)
}

func (f *fixture) beforeSetup(context.Context, format.Namespace) error           { return nil }
func (f *fixture) beforeSetupOf(context.Context, format.Object)                  {}
func (f *fixture) afterSetupOf(context.Context, *action, *manifest.Object) error { return nil }
func (f *fixture) afterCreate(context.Context, string, *client.Response) error   { return nil }

func (f *fixture) prepare(ctx context.Context, step format.Step) (*action, error) {
	if err := f.run.effects.wait(ctx); err != nil {
		return nil, err
	}
	return prepare(ctx, f.run.runner.client, step, f.run.vars.Namespace)
}

func (f *fixture) notServed(_ context.Context, missing *client.NotServedError) (reports.Failure, bool) {
	failure := reports.Failure{Message: missing.Error(), Cause: missing.Error()}
	return failure, missing.Group == admissionregistrationv1.GroupName
}

func (f *fixture) exchange(ctx context.Context, a *action) (*client.Response, Responses, error) {
	if f.hasSeenOutage() { // a server that starts gives wrong answers
		return nil, Responses{}, cluster.ErrOutage
	}
	if a.object != nil && a.request.Method == http.MethodPost {
		f.sent = append(f.sent, a.object)
	}
	got, err := doWhenKindIsKnown(ctx, f.run.runner, a.request)
	if err == nil && a.resource.Group == admissionregistrationv1.GroupName && a.request.Method != http.MethodGet {
		f.owner.Remember(got.Object)
	}
	return got, Responses{}, err
}

// doWhenKindIsKnown sends a request. It repeats it while a mutating policy of the cluster's owner may
// lack the schema of a new kind, which kube-apiserver looks for every five seconds.
func doWhenKindIsKnown(ctx context.Context, s *Runner, request *client.Request) (*client.Response, error) {
	deadline := time.Now().Add(eventuallyTimeout)
	for {
		got, err := s.client.Do(cluster.SendOnce(ctx), request)
		isEarly := err == nil && got.Code == http.StatusServiceUnavailable &&
			strings.Contains(got.Problem(), cluster.UnknownKind)
		if !isEarly || len(s.target.Info().Cluster.Mutating) == 0 || time.Now().After(deadline) {
			return got, err
		}
		time.Sleep(eventuallyInterval) // the next request ends if ctx is done
	}
}

func (f *fixture) assertedIn(value any) any { return f.owner.WithoutKeys(value, f.run.vars) }

func (f *fixture) check(
	ctx context.Context, step format.Step, _ *client.Response,
) (*client.Response, []reports.Failure, error) {
	got := f.owner.WithoutWarnings(ctx, f.evidence())
	got.Object = f.assertedIn(got.Object)
	failures, err := f.run.checkResponse(step.Expect, got)
	return got, failures, err
}

// evidence returns all fields but Err and Rejection.
func (f *fixture) evidence() Evidence {
	j := f.run.journal
	e := Evidence{
		Vars: f.run.vars, Transcript: j.transcript, Sent: f.sent, Failures: j.failures, SendControl: f.sendControl,
	}
	if last := f.run.last; last != nil {
		e.Resource, e.Expect, e.Got = last.action.resource, last.expect, last.got
	}
	return e
}

// findOwner describes the cluster's own rule that has caused the failures or the error of a case. It returns "" if it
// finds no evidence. It may delete the configurations of the case.
func (f *fixture) findOwner(ctx context.Context, err error) string {
	e := f.evidence()
	if denied, isDenied := errors.AsType[*cluster.UndeletableError](err); isDenied && len(e.Failures) == 0 {
		return denied.Error()
	}
	if errors.Is(err, ErrCannotWait) {
		return ""
	}
	e.Err, e.Rejection = err, f.run.journal.rejection(err)
	return f.owner.FindRule(ctx, e)
}

// explainAbortion sends the control request if err means that the server has aborted the last request, and adds the
// result to err.
func (f *fixture) explainAbortion(ctx context.Context, err error) error {
	r := f.run
	if r.last == nil || r.last.got != nil || !cluster.IsAborted(err) || len(r.left.configurations()) == 0 {
		return err
	}
	switch control, controlErr := f.sendControl(ctx); {
	case control != nil && !cluster.IsUnavailable(control.Code):
		return fmt.Errorf("%w: %w", errOnlyWithCase, err)
	case cluster.IsAborted(controlErr):
		return fmt.Errorf("%w: %w", errAlsoWithout, err)
	}
	return err
}

// sendControl deletes the configurations of the case, and sends its last request again. It returns no response
// if the server has still called a webhook of the case.
func (f *fixture) sendControl(ctx context.Context) (*client.Response, error) {
	r := f.run
	defer func(part string) { r.journal.part = part }(r.journal.part)
	r.journal.part = "control"
	if err := f.removeConfigurations(ctx); err != nil {
		return nil, err
	}
	if err := r.discardCalls(ctx); err != nil {
		return nil, err
	}
	got, err := r.send(ctx, r.last.action)
	if err != nil {
		return nil, err
	}
	if calls, _, err := r.drain(ctx, nil); err != nil || len(calls) > 0 {
		return nil, err
	}
	return got, nil
}

// removeConfigurations deletes the configurations of the case, and waits for the effect.
func (f *fixture) removeConfigurations(ctx context.Context) error {
	r := f.run
	if err := r.runner.Remove(ctx, r.left.configurations()); err != nil || len(r.left.configurations()) == 0 {
		return err
	}
	patient, stop := r.runner.WithLongWaits()
	defer stop()
	return patient.WaitForConfigurations(ctx)
}

// checkEnvironment returns an error if a request of a fixture has failed because of the
// environment: the server is unavailable, or cannot connect to a webhook server that listens. Other
// failed calls of webhooks are answers.
func (f *fixture) checkEnvironment(ctx context.Context, expect format.Expect, got *client.Response) error {
	if got.Succeeded() || f.mayShowFault() || compare.IsDenial(got.Problem()) {
		return nil
	}
	isUnreachable := isUnexpected(expect, got) && f.namesOpenPort(got.Problem())
	if !isUnreachable && (!cluster.IsUnavailable(got.Code) || f.isAskedFor(expect, got)) {
		return nil
	}
	if f.answersOthers(ctx, got) {
		return fmt.Errorf("%w, but this one failed with %w", errOnlyThis, got.CodeErr())
	}
	return fmt.Errorf("the request failed with %w", got.CodeErr())
}

// is503OfServer reports whether a response is a 503 of the API server itself. A proxy sends no Status.
func is503OfServer(got *client.Response) bool {
	return got.Code == http.StatusServiceUnavailable && got.Field("kind") == "Status"
}

// isOfServer reports whether a 503 or a 504 shows how the API server works, and not that it is
// unavailable. A correct server on a slow machine also answers 504, so that counts only for a test
// webhook that is slow on purpose, and only before the timeout of the request.
func (f *fixture) isOfServer(got *client.Response) bool {
	const writeTimeout = 34 * time.Second // kube-apiserver's limit for each write
	if got.Code != http.StatusGatewayTimeout {
		return is503OfServer(got)
	}
	hasSlowWebhook := f.run.webhooks != nil && f.run.webhooks.WasSlow()
	isEarly := got.Duration < writeTimeout && !isOverdue(f.run.last.action.request, got.Duration)
	return got.Field("kind") == "Status" && hasSlowWebhook && isEarly
}

// answersOthers reports whether the server itself answered 503 or 504, although it answers other
// requests. A mutating policy that still lacks the schema of a new kind is only late.
func (f *fixture) answersOthers(ctx context.Context, got *client.Response) bool {
	if !f.isOfServer(got) || strings.Contains(got.Problem(), cluster.UnknownKind) {
		return false
	}
	isAnswered, _ := f.run.runner.exists(cluster.SendOnce(ctx), "/api/v1/namespaces/"+f.run.vars.Namespace)
	return isAnswered // false after an error
}

// isAskedFor reports whether a step expects a response that otherwise means that the server is unavailable. An
// expectation without a code matches almost any error. It counts only if its exact wording matches too.
func (f *fixture) isAskedFor(expect format.Expect, got *client.Response) bool {
	if expect.Error == nil || expect.Error.Code != 0 {
		return !isUnexpected(expect, got)
	}
	differences, _ := compare.Error(expect.Error, got, format.Exact) // the step reports an invalid expectation
	return len(differences) == 0 || f.isOfServer(got)
}

// mayShowFault reports whether the running step may show a known fault of the server, which can have any code.
func (f *fixture) mayShowFault() bool {
	isInStep := func(place string) bool { return strings.HasPrefix(place, f.run.journal.part) }
	return slices.ContainsFunc(f.run.c.FaultAt, isInStep) && f.run.runner.target.Info().Waives(*f.run.c.Fault)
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
func (f *fixture) namesOpenPort(message string) bool {
	webhooks, _ := f.run.c.ResolveWebhooks(f.run.vars) // openWebhookServers has reported any error
	for name, address := range f.run.vars.Webhooks {
		dial := "dial tcp " + net.JoinHostPort(address.Host, fmt.Sprint(address.Port)) + ":"
		if !webhooks[name].Refuse && strings.Contains(message, dial) {
			return true
		}
	}
	return false
}
