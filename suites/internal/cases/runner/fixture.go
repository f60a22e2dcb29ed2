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
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/compare"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

// Owner recognizes the effects of an existing cluster's own webhooks, policies and quotas, so that
// they are not reported as bugs of the API server. Each case has its own Owner.
type Owner interface {
	// SkipReason returns why the case cannot run on this cluster, for example because the cluster
	// denies all pods, or "" if it can run.
	SkipReason() string
	// Remember is called with each webhook configuration, policy or binding that the case writes,
	// so that the Owner does not mistake it for one of the cluster's own.
	Remember(configuration any)
	// WithoutKeys returns a decoded object or review without the labels and annotations that the
	// cluster's own webhooks and policies may have added.
	WithoutKeys(value any, vars format.Vars) any
	// WithoutWarnings returns a copy of Evidence.Got without the warnings of the cluster's own
	// webhooks and policies.
	WithoutWarnings(context.Context, Evidence) *client.Response
	// FindInterference describes the cluster's own webhook, policy or quota that provably caused
	// the failures or the error of the case. It returns "" if there is no such proof.
	FindInterference(context.Context, Evidence) string
}

// NoOwner is the Owner for a server that has no webhooks, policies or quotas of its own.
type NoOwner struct{}

func (NoOwner) SkipReason() string                                { return "" }
func (NoOwner) Remember(any)                                      {}
func (NoOwner) WithoutKeys(value any, _ format.Vars) any          { return value }
func (NoOwner) FindInterference(context.Context, Evidence) string { return "" }

func (NoOwner) WithoutWarnings(_ context.Context, e Evidence) *client.Response { return new(*e.Got) }

// Evidence is what a running case has sent and received so far. An Owner gets it before the
// cleanup, so the objects of the case still exist.
type Evidence struct {
	Vars       format.Vars
	Transcript []reports.Step
	// Sent has the objects that the case has tried to create.
	Sent     []format.Object
	Failures []reports.Failure
	// Err is the error that ended the case, or nil.
	Err error
	// Rejection is the error message of the failed request, or else the text of Err, or "".
	Rejection string

	// Resource, Expect and Got are the resource, the expectations and the response of the last
	// request. Got is nil if there was no response.
	Resource client.Resource
	Expect   format.Expect
	Got      *client.Response
	// SendControl deletes the case's webhook configurations and policies, and sends the last
	// request again, to show how the cluster responds without them. The response is nil if the
	// server still called a webhook of the case.
	SendControl func(context.Context) (*client.Response, error)
}

// fixture implements the dialect interface for conformance cases, which test the API server itself.
// It serves one run of one case.
type fixture struct {
	run   *run
	owner Owner
	// hasSeenOutage reports whether an outage of the cluster has begun since the start of the run.
	hasSeenOutage func() bool
	sent          []format.Object // see Evidence
	// untested lists the behaviors that the run did not get to test; see reports.Case.Untested.
	untested []string
}

// execute is like run.execute. A serial case first waits until the deletions of earlier cases are in effect.
func (f *fixture) execute(ctx context.Context) (err error) {
	r := f.run
	if r.c.Serial {
		err = r.runner.WaitForConfigurations(ctx)
	}
	if err == nil {
		err = r.execute(ctx)
	}
	switch {
	case errors.Is(err, errOnlyFirstVersion) && len(r.journal.failures) > 0: // the mismatch of the step stands
		return nil
	case errors.Is(err, errOnlyFirstVersion):
		r.journal.fail(unservedVersion(r.runner.target.Info().Cluster))
		f.untested = behaviorsExcept(r.c, eachVersionBehavior)
		return nil
	case !r.isSetUp:
		f.untested = r.c.Behaviors
	}
	return err
}

// waitForServer lets the server recover after a case failed: it honors the Retry-After header of
// the last response if err is not nil, and then returns the result of Runner.CheckAlive.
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
	if f.hasSeenOutage() { // the responses of a server that is starting are unreliable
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

// doWhenKindIsKnown sends a request, and repeats it while it gets a 503 because one of the
// cluster's own mutating policies does not know the schema of a new CRD yet. kube-apiserver looks
// for new schemas only every five seconds.
func doWhenKindIsKnown(ctx context.Context, s *Runner, request *client.Request) (got *client.Response, err error) {
	isFinal := func(context.Context) (bool, error) {
		got, err = s.client.Do(cluster.SendOnce(ctx), request)
		isEarly := err == nil && got.Code == http.StatusServiceUnavailable &&
			strings.Contains(got.Problem(), cluster.UnknownKind)
		return !isEarly || len(s.target.Info().Cluster.Mutating) == 0, nil
	}
	// After a timeout, the last response counts. If ctx is done, the next request returns its error.
	_ = wait.PollUntilContextTimeout(context.WithoutCancel(ctx), eventuallyInterval, eventuallyTimeout, true, isFinal)
	return got, err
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

// evidence returns the Evidence of the case so far. It leaves the fields Err and Rejection empty.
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

// findInterference describes the cluster's own webhook, policy or quota that caused the failures or
// the error of the case. It returns "" if it finds no evidence. It may delete the configurations of
// the case.
func (f *fixture) findInterference(ctx context.Context, err error) string {
	e := f.evidence()
	if denied, isDenied := errors.AsType[*cluster.UndeletableError](err); isDenied && len(e.Failures) == 0 {
		return denied.Error()
	}
	if errors.Is(err, ErrCannotWait) || errors.Is(err, cluster.ErrTooSlow) {
		return ""
	}
	e.Err, e.Rejection = err, f.run.journal.rejection(err)
	return f.owner.FindInterference(ctx, e)
}

// explainAbort checks whether the case's configurations made the server abort the last request. If
// err is such an abort, it repeats the request without the configurations, and adds to err whether
// that request was aborted too. It returns other errors unchanged.
func (f *fixture) explainAbort(ctx context.Context, err error) error {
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

// sendControl implements Evidence.SendControl: it deletes the configurations of the case, and sends
// the last request again. The response is nil if the server still called a webhook of the case.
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

// checkEnvironment returns an error if a request failed because of the environment: the API server
// is unavailable, or cannot connect to a webhook server that is listening. Any other failed webhook
// call is a normal response, which the step compares with its expectations.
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

// is503OfServer reports whether a response is a 503 from the API server itself. A 503 from a proxy
// has no Status object in its body.
func is503OfServer(got *client.Response) bool {
	return got.Code == http.StatusServiceUnavailable && got.Field("kind") == "Status"
}

// isOfServer reports whether a 503 or a 504 results from how the API server handled this request,
// rather than from an overload or a proxy. A correct server on a slow machine also answers 504, so
// a 504 counts only if a test webhook was slow on purpose and the request's timeout had not expired
// yet.
func (f *fixture) isOfServer(got *client.Response) bool {
	const writeTimeout = 34 * time.Second // kube-apiserver's limit for each write
	if got.Code != http.StatusGatewayTimeout {
		return is503OfServer(got)
	}
	hasSlowWebhook := f.run.webhooks != nil && f.run.webhooks.WasSlow()
	isEarly := got.Duration < writeTimeout && !isOverdue(f.run.last.action.request, got.Duration)
	return got.Field("kind") == "Status" && hasSlowWebhook && isEarly
}

// answersOthers reports whether got is a 503 or 504 from the API server itself while another
// request, a GET of the case's namespace, succeeds. It is false for the temporary 503 of a mutating
// policy that does not know the schema of a new CRD yet.
func (f *fixture) answersOthers(ctx context.Context, got *client.Response) bool {
	isEarly := strings.Contains(got.Problem(), cluster.UnknownKind) &&
		!manifest.IsBuiltIn(f.run.last.action.resource.Group)
	if !f.isOfServer(got) || isEarly {
		return false
	}
	isAnswered, _ := f.run.runner.exists(cluster.SendOnce(ctx), "/api/v1/namespaces/"+f.run.vars.Namespace)
	return isAnswered // false after an error
}

// isAskedFor reports whether a step expects the response got, whose code (such as 503) would
// otherwise mean that the server is unavailable. An expect.error without a code matches almost any
// error, so it counts only if the exact wording matches too, or if the API server itself caused the
// error.
func (f *fixture) isAskedFor(expect format.Expect, got *client.Response) bool {
	if expect.Error == nil || expect.Error.Code != 0 {
		return !isUnexpected(expect, got)
	}
	differences, _ := compare.Error(expect.Error, got, format.Exact) // the step reports an invalid expectation
	return len(differences) == 0 || f.isOfServer(got)
}

// mayShowFault reports whether the case lists the running step for a known fault that this release
// may have. Even a code such as 503 can then be that fault, and not a problem of the environment.
func (f *fixture) mayShowFault() bool {
	isInStep := func(place string) bool { return strings.HasPrefix(place, f.run.journal.part) }
	return slices.ContainsFunc(f.run.c.FaultAt, isInStep) && f.run.runner.target.Info().Waives(*f.run.c.Fault)
}

// isUnexpected reports whether a request failed although it should succeed, or failed in a
// different way than the step expects.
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

// namesOpenPort reports whether message is a dial error for one of the case's webhook servers that
// is listening. It ignores the servers that refuse connections on purpose.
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

func (f *fixture) storeRaw(_ context.Context, _ client.Resource, _ format.Object, store func() error) error {
	return store()
}
