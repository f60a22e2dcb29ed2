package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"runtime/debug"
	"slices"
	"sync"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/compare"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/webhookserver"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

// Run runs one case on the server and deletes its objects, even if the case failed or ctx was
// canceled. The outcome is reports.Error if the suite or the environment failed. If the case found
// a fault before that, the outcome is reports.Fail, and the last failure is the error.
func Run(ctx context.Context, s *Runner, c *format.LoadedCase) reports.Case {
	return Observe(ctx, s, c).Case
}

// addProblems adds the failures and the error of a case to its result, with their requests and lines.
func (r *run) addProblems(result *reports.Case, err error, rejection string) {
	result.Outcome, result.Transcript, result.Failures = reports.Fail, r.transcript, r.failures
	if len(r.failures) == 0 {
		result.Outcome = reports.Error
	}
	if err != nil {
		failure := r.failure(reports.Failure{Message: err.Error()})
		if crash, isCrash := errors.AsType[*panicError](err); isCrash {
			failure.Actual = crash.stack
		}
		if dead := (*cluster.DeadError)(nil); errors.As(err, &dead) {
			failure.Actual = dead.Log
		}
		result.Failures = append(result.Failures, failure)
		rejection = cmp.Or(rejection, r.rejection(err))
	}
	if first := &result.Failures[0]; first.Cause == "" {
		first.Cause = r.causeOf(*first, rejection)
	}
	var parts []string
	var lines []int
	for _, failure := range result.Failures {
		parts, lines = append(parts, failure.Step), append(lines, failure.Line)
	}
	result.Fixture = r.c.Excerpts(parts, lines)
	r.redact(result)
}

// errUnchecked means that a step got a response, but ended before all expectations were checked. A
// retry could hide a mismatch.
var errUnchecked = errors.New("the step was not checked completely")

// panicError is a panic of the suite in a case. The other cases go on.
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
	runner   *Runner
	c        *format.LoadedCase
	vars     format.Vars
	webhooks *webhookserver.Servers
	users    *users
	effects  *pendingEffects
	left     *leftovers
	// namespace has the labels and the annotations of the case's namespace.
	namespace format.Namespace
	// undoLabels has a patch for the path of each other namespace that has got them.
	undoLabels map[string]*client.Request
	// earlier are the earlier runs of the case.
	earlier []Observation
	// hasSeenOutage reports whether an outage of the cluster has begun since the start of the run.
	hasSeenOutage func() bool
	// staticFiles are the files that the case has changed, relative to the target's StaticDir.
	staticFiles sets.Set[string]

	part       string // the running part of the case, such as namespace, setup[0] or steps[1]
	isSetUp    bool
	answers    Answers // to the last request
	failures   []reports.Failure
	retries    []reports.Failure // the errors after which a request was sent again
	wording    []reports.Failure // the differences that are only in wording
	leftOut    []string
	transcript []reports.Step
	// last is the request of the running step or of the setup, or nil.
	last *lastRequest
	// vocabulary returns the texts of the case.
	vocabulary func() vocabulary
	// creations are the requests that have tried to create an object.
	creations []*action
	// secretParts are the parts whose requests are about Secrets.
	secretParts sets.Set[string]
}

// lastRequest is a request with its expectations.
type lastRequest struct {
	action *action
	expect format.Expect
	// got is the response without the additions of the cluster's owner, or nil if the server has not answered.
	got *client.Response
	// calls are those of admission webhooks.
	calls []compare.Call
}

func newRun(s *Runner, c *format.LoadedCase) *run {
	name := uniqueName(c.ID)
	left := &leftovers{namespace: name + "-ns", caseName: name, onChange: func(all []string) {
		if s.OnLeftovers != nil {
			s.OnLeftovers(c.ID, all)
		}
	}}
	effects := newPendingEffects(s, c.Needs)
	r := &run{
		runner: s, c: c, left: left, effects: effects, part: "namespace", hasSeenOutage: func() bool { return false },
		users: &users{runner: s, caseName: name, left: left, effects: effects}, staticFiles: sets.New[string](),
		secretParts: sets.New[string](), undoLabels: map[string]*client.Request{},
		vars: format.Vars{
			Case: name, Namespace: left.namespace,
			Webhooks: map[string]format.WebhookAddress{}, Steps: map[string]map[string]any{},
		},
	}
	r.vocabulary = sync.OnceValue(func() vocabulary { return newVocabulary(c, r.vars) })
	return r
}

// execute runs the case until a step does not meet its expectations. It adds the differences to
// r.failures. An error means that the suite or the environment failed.
func (r *run) execute(ctx context.Context) (err error) {
	defer recoverAs(&err)
	if r.c.UsesParams {
		if r.vars.Params, err = r.runner.params(ctx); err != nil {
			return err
		}
	}
	if r.namespace, err = r.c.ResolveNamespace(r.vars); err != nil {
		return err
	}
	if r.c.Serial && !r.isOfUserTable() { // for users' cases, the caller waits
		if err := r.runner.WaitForConfigurations(ctx); err != nil {
			return err
		}
	}
	r.left.set(nil)
	if err := r.runner.createNamespace(ctx, r.vars.Namespace, r.namespace); err != nil {
		return err
	}
	if err := r.openWebhookServers(ctx); err != nil {
		return err
	}
	if err := r.prepareUsers(ctx); err != nil {
		return err
	}
	if err := r.setUp(ctx); err != nil || len(r.failures) > 0 {
		return err
	}
	r.isSetUp = true
	for i := range r.c.Steps {
		r.part = fmt.Sprintf("steps[%d]", i)
		if err := r.step(ctx, i); err != nil || len(r.failures) > 0 {
			return err
		}
	}
	return nil
}

// openWebhookServers starts the case's webhook servers.
func (r *run) openWebhookServers(ctx context.Context) error {
	r.part = "webhooks"
	webhooks, err := r.c.ResolveWebhooks(r.vars)
	if err != nil || len(webhooks) == 0 {
		return err
	}
	if r.runner.webhooks == nil {
		return errors.New("the API server cannot call webhook servers")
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
		r.part = fmt.Sprintf("steps[%d].user", i)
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

// failUnlessServed makes the case fail if err means that a kind is not served, and the kind belongs
// to admission or the case is a user's. It returns all other errors.
func (r *run) failUnlessServed(err error) error {
	missing, isMissing := errors.AsType[*client.NotServedError](err)
	switch {
	case isMissing && r.isOfUserTable():
		r.fail(reports.Failure{
			Message: err.Error(),
			Advice:  "correct the apiVersion or the kind, or add the CustomResourceDefinition to the manifests",
		})
	case isMissing && missing.Group == admissionregistrationv1.GroupName:
		r.fail(reports.Failure{Message: err.Error(), Cause: err.Error()})
	default:
		return err
	}
	return nil
}

// waitForEffects waits until all writes are in effect, and discards the webhook calls that the wait
// caused.
func (r *run) waitForEffects(ctx context.Context) error {
	if err := r.effects.wait(ctx); err != nil {
		return err
	}
	return r.discardCalls(ctx)
}

// discardCalls forgets the webhook calls since the last drain.
func (r *run) discardCalls(ctx context.Context) error {
	if r.webhooks == nil {
		return nil
	}
	_, err := r.webhooks.Drain(ctx)
	return err
}

// send sends a request, and adds it to the transcript. It records what a write has created, and
// that the case must wait for it. If only that fails, it returns both the response and the error.
func (r *run) send(ctx context.Context, a *action) (*client.Response, error) {
	if r.hasSeenOutage() { // a server that starts gives wrong answers
		return nil, cluster.ErrOutage
	}
	if err := r.addLabels(a); err != nil {
		return nil, err
	}
	path := a.objectPath(nil)
	creates := a.object != nil && a.request.Method != http.MethodPut
	if a.object != nil && a.request.Method == http.MethodPost && !slices.Contains(r.creations, a) {
		r.creations = append(r.creations, a)
	}
	forget := func() {}
	if a.writes && (creates || r.left.inOwnNamespace(path)) { // any write can add a finalizer
		forget = r.left.addExpected(path)
	}
	if a.resource.GroupResource() == corev1.Resource("secrets") {
		r.secretParts.Insert(r.part)
	}
	r.transcript = append(r.transcript, reports.Step{Step: r.part, Request: a.request.Line(),
		Body: string(a.request.Body)})
	got, err := r.exchange(ctx, a)
	if err != nil {
		return nil, err
	}
	entry := &r.transcript[len(r.transcript)-1]
	entry.Code, entry.Answer, entry.Warnings = got.Code, string(got.Body), got.Warnings
	entry.AuditID, entry.Duration, entry.Decision = got.AuditID, got.Duration, r.answers.Explanation
	if r.runner.target.IsExistingCluster() {
		r.runner.addOwnRules(a, got)
	}
	if r.runner.OnAnswer != nil {
		r.runner.OnAnswer(r.c.ID, *entry)
	}
	if got.IsReplayed {
		r.retries = append(r.retries, r.failure(reports.Failure{Message: "the server closed the connection"}))
	}
	mayBeStored := got.Code >= http.StatusInternalServerError && !r.left.inOwnNamespace(path)
	if !mayBeStored {
		forget()
	}
	if !a.writes || !got.Succeeded() {
		return got, nil
	}
	path = a.objectPath(got)
	if got.Code != http.StatusCreated && !r.left.owns(path) {
		r.runner.hasChangedOthers.Store(true)
	}
	if got.Code == http.StatusCreated || (len(cluster.Finalizers(got.Object)) > 0 && r.left.owns(path)) {
		r.left.add(path, got.Object)
	}
	isUsersObject := r.isOfUserTable() && got.Code == http.StatusCreated
	if isUsersObject { // its namespace ends too late: the next case may need the same node port
		r.left.addExpected(path)
	}
	if isUsersObject && cluster.IsNamespace(path) {
		if err := r.addDefaultObjects(ctx, got.Field("metadata", "name")); err != nil {
			return got, err
		}
	}
	if a.noWait {
		return got, nil
	}
	return got, r.effects.add(ctx, a, got)
}

// drain adds the webhook calls since the last drain to the transcript. It returns admission calls
// and conversion calls separately. If the webhook server of a user's table could not respond as configured, that
// is an error. It drops the calls for requests of controllers; sender is the step's user.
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
			return nil, nil, fmt.Errorf("webhook server %s: the review: %w", c.Webhook, err)
		}
		decoded, _ := r.withoutForeignKeys(review).(map[string]any)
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
		if n := len(r.transcript); n > 0 {
			entry := &r.transcript[n-1]
			entry.Calls = append(entry.Calls, reports.Call{Hook: c.Webhook, Review: string(c.Raw),
				Answer: string(c.Answer)})
		}
	}
	return calls, conversions, nil
}

// addDecisions adds the server's explanations of its decisions to the transcript.
func (r *run) addDecisions() {
	for i := range r.transcript {
		// The decision on a Secret shows parts of it.
		if step := r.transcript[i]; step.AuditID != "" && r.runner.Tested == nil && !r.secretParts.Has(step.Step) {
			r.transcript[i].Decision = r.runner.target.Explain(step.AuditID)
		}
	}
}

// cleanUp deletes the case's objects, even if ctx was canceled. It closes the webhook servers last,
// because configurations can be in effect until they are deleted. If the run has lost the server, it
// can delete nothing.
func (r *run) cleanUp(ctx context.Context, failed error) (err error) {
	defer recoverAs(&err)
	if r.webhooks != nil {
		defer r.webhooks.Close()
	}
	if errors.As(failed, new(*cluster.DeadError)) || errors.Is(failed, cluster.ErrLoggedOut) {
		return nil
	}
	err = r.runner.removeStaticFiles(r.staticFiles)
	if r.runner.Tested != nil {
		err = cluster.JoinErrors(err, r.runner.Tested.Undo(context.WithoutCancel(ctx)))
	}
	paths := r.left.all()
	if r.runner.KeepNamespaces {
		paths = paths[:len(paths)-1]
	}
	err = cluster.JoinErrors(err, r.runner.Remove(context.WithoutCancel(ctx), paths))
	return cluster.JoinErrors(err, r.restoreNamespaces(context.WithoutCancel(ctx)))
}

// fail adds failures of the running part.
func (r *run) fail(failures ...reports.Failure) {
	for _, f := range failures {
		r.failures = append(r.failures, r.failure(f))
	}
}

// failure adds the running part and its line in the fixture to a failure.
func (r *run) failure(f reports.Failure) reports.Failure {
	f.Step = r.part
	path := r.part
	if f.Path != "" {
		path += "." + f.Path
	}
	if r.c.ID != "" { // Install has no case
		f.Line = r.c.PositionOf(path).Line
	}
	return f
}
