package runner

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"runtime/debug"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/compare"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/webhookserver"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
)

// errUnchecked means that a step got a response, but ended before all expectations were checked. A
// retry could hide a mismatch.
var errUnchecked = errors.New("an error ended the step before all its expectations were checked")

// panicError is a panic in Gatehouse's own code while it ran a case. It ends only that case.
type panicError struct {
	reason any
	stack  string
}

func (e *panicError) Error() string {
	return fmt.Sprint("internal error: please report it: ", e.reason)
}

func (e *panicError) Unwrap() error { return errUnchecked }

// recoverAs turns a panic into an error. Defer it.
func recoverAs(err *error) {
	if reason := recover(); reason != nil {
		*err = &panicError{reason, string(debug.Stack())}
	}
}

// run is the state of one running case. It is not safe for concurrent use.
type run struct {
	// hasNamespace means that the namespace was created before the run.
	hasNamespace bool

	runner   *Runner
	dialect  dialect
	c        *format.LoadedCase
	vars     format.Vars
	journal  *journal
	webhooks *webhookserver.Servers
	users    *users
	effects  *pendingEffects
	left     *leftovers
	// staticFiles lists the static admission manifests that the case has written, relative to the
	// target's StaticDir. cleanUp removes them.
	staticFiles sets.Set[string]
	// staticOrder is the field staticOrder of the last step that restarted the API server. If it is
	// set, cleanUp restarts the server with the default.
	staticOrder format.StaticOrder
	// isSetUp means that the setup is in effect, so the steps have begun.
	isSetUp bool
	// last is the request of the running step or of the setup, or nil.
	last *lastRequest
}

// dialect contains the operations that differ between the two types of cases: conformance cases,
// which test the API server (see fixture), and cases in a user's table (see userCase).
type dialect interface {
	// beforeSetup is called after the case's namespace is created and before the setup objects are.
	// It gets the labels and annotations that the case sets on its namespace.
	beforeSetup(context.Context, format.Namespace) error
	// beforeSetupOf runs before the setup creates an object.
	beforeSetupOf(context.Context, format.Object)
	// afterSetupOf runs for each object that the setup has created. m is its manifest, or nil.
	afterSetupOf(_ context.Context, _ *action, m *manifest.Object) error
	// prepare returns the request of a step.
	prepare(context.Context, format.Step) (*action, error)
	// notServed decides whether a kind that the server does not serve fails the case, and returns
	// that failure. If isFailure is false, the case ends with an error instead.
	notServed(context.Context, *client.NotServedError) (_ reports.Failure, isFailure bool)
	// exchange sends a request. It returns the API server's response and, if a user's webhooks are
	// under test, their responses.
	exchange(context.Context, *action) (*client.Response, Responses, error)
	// storeRaw calls store, which writes an object directly to the store of the API server.
	storeRaw(_ context.Context, _ client.Resource, _ format.Object, store func() error) error
	// afterCreate runs for each object that a request has created.
	afterCreate(_ context.Context, path string, got *client.Response) error
	// checkEnvironment returns an error if a request failed because of the environment, such as an
	// overloaded server, so that its response must not be compared with the expectations.
	checkEnvironment(context.Context, format.Expect, *client.Response) error
	// check compares a response with the step's expectations. It also returns the response as it
	// was compared, for example without the warnings of the cluster's own webhooks and policies.
	check(context.Context, format.Step, *client.Response) (*client.Response, []reports.Failure, error)
	// assertedIn returns a decoded review or object as expectations see it: without the labels and
	// annotations that the cluster's own webhooks and policies may have added.
	assertedIn(value any) any
}

// lastRequest is the most recent request of a case, with its expectations and its response. It is
// kept to explain a failure.
type lastRequest struct {
	action *action
	expect format.Expect
	// got is the response, or nil if there was none. Once it is checked, it lacks the labels,
	// annotations and warnings that the cluster's own webhooks and policies added.
	got *client.Response
	// calls lists the admission webhook calls that the request caused, without conversion calls.
	calls []compare.Call
}

// newRun returns the state for one run of a case. The caller must set the field dialect.
func newRun(s *Runner, c *format.LoadedCase) *run { return newNamedRun(s, c, uniqueName(c.ID)) }

// newNamedRun is like newRun, with a value for ${case}.
func newNamedRun(s *Runner, c *format.LoadedCase, name string) *run {
	left := &leftovers{namespace: name + "-ns", caseName: name, onChange: func(all []string) {
		if s.OnLeftovers != nil {
			s.OnLeftovers(c.ID, all)
		}
	}}
	effects := newPendingEffects(s, c.Needs)
	return &run{
		runner: s, c: c, left: left, effects: effects, staticFiles: sets.New[string](),
		journal: &journal{
			c: c, part: "namespace", secretParts: sets.New[string](),
			redactor: func() secrets.Redactor { return Redactor(c) },
		},
		users: &users{runner: s, caseName: name, left: left, effects: effects},
		vars: format.Vars{
			Case: name, Namespace: left.namespace,
			Webhooks: map[string]format.WebhookAddress{}, Steps: map[string]map[string]any{},
		},
	}
}

// execute runs the case until a step does not meet its expectations. It adds the differences to
// r.journal.failures. An error means that the suite or the environment failed.
func (r *run) execute(ctx context.Context) (err error) {
	defer recoverAs(&err)
	if r.c.UsesParams {
		if r.vars.Params, err = r.runner.params(ctx); err != nil {
			return err
		}
	}
	namespace, err := r.c.ResolveNamespace(r.vars)
	if err != nil {
		return err
	}
	r.left.set(nil)
	if !r.hasNamespace {
		if err := r.runner.createNamespace(ctx, r.vars.Namespace, namespace); err != nil {
			return err
		}
	}
	if err := r.openWebhookServers(ctx); err != nil {
		return err
	}
	if err := r.prepareUsers(ctx); err != nil {
		return err
	}
	if err := r.setUp(ctx, namespace); err != nil || len(r.journal.failures) > 0 {
		return err
	}
	r.isSetUp = true
	for i := range r.c.Steps {
		r.journal.part = fmt.Sprintf("steps[%d]", i)
		if err := r.step(ctx, i); err != nil || len(r.journal.failures) > 0 {
			return err
		}
	}
	return nil
}

// openWebhookServers starts the case's webhook servers.
func (r *run) openWebhookServers(ctx context.Context) error {
	r.journal.part = "webhooks"
	webhooks, err := r.c.ResolveWebhooks(r.vars)
	if err != nil || len(webhooks) == 0 {
		return err
	}
	if r.runner.webhooks == nil {
		return errors.New("the API server cannot call Gatehouse's test webhooks")
	}
	routes, err := r.runner.routesFor(ctx, r.c)
	if err != nil {
		return err
	}
	if r.webhooks, err = r.runner.webhooks.Open(r.vars.Case, webhooks); err != nil {
		return err
	}
	for name, config := range r.webhooks.ClientConfigs() {
		if routes.urlErr != nil {
			config.URL = ""
		}
		r.vars.Webhooks[name] = format.WebhookAddress{
			URL: config.URL, CABundle: config.CABundle, Host: config.Host, Port: config.Port, Path: config.Path,
			Service: routes.service,
		}
	}
	return r.webhooks.Script(webhooks)
}

// prepareUsers gives the users of all steps their permissions. It runs before the case creates
// webhook configurations and policies, because those could match these requests.
func (r *run) prepareUsers(ctx context.Context) error {
	for i := range r.c.Steps {
		r.journal.part = fmt.Sprintf("steps[%d].user", i)
		step, err := r.c.ResolveStep(i, r.vars)
		if err != nil || r.runner.missingNeeds(step.Needs) != "" {
			continue
		}
		if err := r.users.grant(ctx, step.User); err != nil {
			return err
		}
	}
	return nil
}

// failUnlessServed records a failure and returns nil if err says that the server does not serve a
// kind that it must serve. It returns any other error unchanged.
func (r *run) failUnlessServed(ctx context.Context, err error) error {
	if missing, isMissing := errors.AsType[*client.NotServedError](err); isMissing {
		if failure, isFailure := r.dialect.notServed(ctx, missing); isFailure {
			r.journal.fail(failure)
			return nil
		}
	}
	return err
}

// waitForEffects waits until all writes are in effect, and discards the webhook calls that the wait
// caused.
func (r *run) waitForEffects(ctx context.Context) error {
	if err := r.effects.wait(ctx); err != nil {
		return err
	}
	return r.discardCalls(ctx)
}

// discardCalls drops the webhook calls that were recorded so far, so that they do not count for the
// next request.
func (r *run) discardCalls(ctx context.Context) error {
	if r.webhooks == nil {
		return nil
	}
	_, err := r.webhooks.Drain(ctx)
	return err
}

// send sends a request, and adds it to the transcript. After a successful write, it calls addWrite.
// If addWrite fails, send returns both the response and the error.
func (r *run) send(ctx context.Context, a *action) (*client.Response, error) {
	if err := r.addLabels(a); err != nil {
		return nil, err
	}
	path := a.objectPath(nil)
	creates := a.object != nil && a.request.Method != http.MethodPut
	forget := func() {}
	if a.writes && (creates || r.left.inOwnNamespace(path)) { // any write can add a finalizer
		forget = r.left.addExpected(path)
	}
	got, err := r.exchange(ctx, a)
	if err != nil {
		return nil, err
	}
	mayBeStored := got.Code >= http.StatusInternalServerError && !r.left.inOwnNamespace(path)
	if !mayBeStored {
		forget()
	}
	if !a.writes || !got.Succeeded() {
		return got, nil
	}
	return got, r.addWrite(ctx, a, got)
}

// exchange sends a request, and adds it to the transcript.
func (r *run) exchange(ctx context.Context, a *action) (*client.Response, error) {
	j := r.journal
	if a.resource.GroupResource() == corev1.Resource("secrets") {
		j.secretParts.Insert(j.part)
	}
	j.transcript = append(j.transcript,
		reports.Step{Step: j.part, Request: a.request.Line(), Body: string(a.request.Body)})
	got, responses, err := r.dialect.exchange(ctx, a)
	if err != nil {
		return nil, err
	}
	entry := &j.transcript[len(j.transcript)-1]
	entry.Code, entry.Response, entry.Warnings = got.Code, string(got.Body), got.Warnings
	entry.AuditID, entry.Duration, entry.Decision = got.AuditID, got.Duration, responses.Explanation
	if r.runner.OnResponse != nil {
		r.runner.OnResponse(r.c.ID, *entry)
	}
	if got.IsReplayed {
		j.addRetry("the server closed the connection")
	}
	return got, nil
}

// addWrite records a successful write, so that the cleanup deletes any object that it created, and
// the case waits until the write is in effect.
func (r *run) addWrite(ctx context.Context, a *action, got *client.Response) error {
	path, isCreated := a.objectPath(got), got.Code == http.StatusCreated
	if !isCreated && !r.left.owns(path) {
		r.runner.hasChangedOthers.Store(true)
	}
	if isCreated || (len(cluster.Finalizers(got.Object)) > 0 && r.left.owns(path)) {
		r.left.add(path, got.Object)
	}
	if isCreated {
		if err := r.dialect.afterCreate(ctx, path, got); err != nil {
			return err
		}
	}
	if a.noWait {
		return nil
	}
	return r.effects.add(ctx, a, got)
}

// drain returns the admission and conversion webhook calls since the last drain, and adds them to
// the transcript. It drops the calls that controllers caused. sender is the step's user.
// Except in built-in cases, it returns an error if a webhook server could not respond as
// configured.
func (r *run) drain(ctx context.Context, sender *format.User) (calls, conversions []compare.Call, err error) {
	if r.webhooks == nil {
		return nil, nil, nil
	}
	recorded, err := r.webhooks.Drain(ctx)
	if err != nil {
		return nil, nil, fmt.Errorf("wait for webhook calls to end: %w", err)
	}
	for _, c := range recorded {
		review, err := compare.Normalize(c.Review)
		if err != nil {
			return nil, nil, fmt.Errorf("webhook server %s: decode the AdmissionReview: %w", c.Webhook, err)
		}
		decoded, _ := r.dialect.assertedIn(review).(map[string]any)
		switch isForeign, err := r.runner.isFromController(ctx, decoded, sender); {
		case err != nil:
			return nil, nil, fmt.Errorf("find the suite's user name: %w", err)
		case isForeign:
			continue
		case c.Err != nil && r.c.Origin != format.OriginBuiltin:
			return nil, nil, fmt.Errorf("webhook server %s: %w", c.Webhook, c.Err)
		}
		received := compare.Call{Webhook: c.Webhook, Review: decoded, Headers: client.LowerCase(c.Headers), URL: c.URL,
			Protocol: c.Protocol, ServerName: c.ServerName, ClientName: c.ClientName, Err: c.Err}
		if c.Conversion {
			conversions = append(conversions, received)
		} else {
			calls = append(calls, received)
		}
		if n := len(r.journal.transcript); n > 0 {
			entry := &r.journal.transcript[n-1]
			entry.Calls = append(entry.Calls, reports.Call{Hook: c.Webhook, Review: string(c.Raw),
				Response: string(c.Response)})
		}
	}
	return calls, conversions, nil
}

// cleanUp deletes the case's objects, even if ctx was canceled.
func (r *run) cleanUp(ctx context.Context) (err error) {
	defer recoverAs(&err)
	paths := r.left.all()
	if r.runner.KeepNamespaces {
		paths = paths[:len(paths)-1]
	}
	err = removeStaticFiles(r.runner.target.StaticDir(), r.staticFiles)
	ctx = context.WithoutCancel(ctx)
	if r.staticOrder != "" { // other cases expect the default
		err = cluster.JoinErrors(err, r.runner.target.Restart(ctx, ""))
	}
	return cluster.JoinErrors(err, r.runner.Remove(ctx, paths))
}

// close closes the webhook servers. Call it after cleanUp, because the API server may call the
// webhooks until their configurations are deleted.
func (r *run) close() {
	if r.webhooks != nil {
		r.webhooks.Close()
	}
}

// addTo fills in the outcome and the details of the case's result. err is the error that ended the
// case, or nil.
func (r *run) addTo(result *reports.Case, err error) {
	r.journal.addTo(result, err)
	result.LeftOut = append(result.LeftOut, r.effects.unconfirmed...)
}

// isLost reports whether an error means that the server is gone or rejects the suite's credentials,
// so that a cleanup is pointless.
func isLost(err error) bool {
	return errors.As(err, new(*cluster.DeadError)) || errors.Is(err, cluster.ErrLoggedOut)
}

var errInterrupted = errors.New(reports.Interrupted)

// explainError returns the error to report for a case that ended with err. If ctx is done, it
// reports the interruption instead. Otherwise it adds fatal, the result of Runner.CheckAlive.
func explainError(ctx context.Context, err, fatal error) error {
	switch {
	case err != nil && ctx.Err() != nil:
		return fmt.Errorf("%w (%w)", errInterrupted, context.Cause(ctx))
	case errors.Is(err, fatal):
		return err
	}
	return cluster.JoinErrors(err, fatal)
}
