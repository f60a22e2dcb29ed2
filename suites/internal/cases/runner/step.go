package runner

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/compare"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

const (
	// eventuallyTimeout is how long steps with eventually: true are repeated.
	eventuallyTimeout = 30 * time.Second
	// eventuallyInterval is the time between two attempts.
	eventuallyInterval = 200 * time.Millisecond
	// auditTimeout is how long it may take until a request's audit events are available.
	auditTimeout = 10 * time.Second
)

// step runs the step at index.
func (r *run) step(ctx context.Context, index int) error {
	r.last = nil
	step, err := r.c.ResolveStep(index, r.vars)
	if err != nil {
		r.journal.fail(reports.Failure{Message: err.Error()})
		return nil
	}
	if reason := r.runner.missingNeeds(step.Needs); reason != "" {
		r.journal.leaveOut("%s", reason)
		return nil
	}
	if step.Restart {
		r.journal.addAction("(restart of the API server)", "")
		r.staticOrder = step.StaticOrder
		return r.runner.target.Restart(ctx, step.StaticOrder)
	}
	if step.StaticFile != nil {
		return r.changeStaticFile(ctx, step)
	}
	if step.Raw != nil {
		return r.storeRaw(ctx, step)
	}
	if err := r.users.grant(ctx, step.User); err != nil {
		return err
	}
	a, err := r.dialect.prepare(ctx, step)
	if err != nil {
		return r.failUnlessServed(ctx, err)
	}
	// If the server wrongly stores an invalid object, it may never take effect, or block the wait.
	a.noWait = step.NoWait || step.Expect.Fails()
	if r.webhooks != nil {
		r.webhooks.SetWriter(r.writerFor(a))
		defer r.webhooks.SetWriter(nil)
	}
	got, failures, err := r.attempt(ctx, step, a)
	if step.Eventually {
		got, failures, err = r.retry(ctx, step, a, got, failures, err)
	}
	if err == nil || !step.Eventually { // a later attempt might have met the expectations
		r.journal.fail(failures...)
	}
	if err != nil {
		return err
	}
	if len(failures) == 0 {
		if err := r.noteWording(step.Expect, got); err != nil {
			return err
		}
	}
	if len(failures) == 0 && r.runner.CheckAllowed != nil && got.Succeeded() {
		failures, err := r.runner.CheckAllowed(ctx, Allowed{Case: r.c, Index: index, Expect: step.Expect, Got: got})
		if err != nil {
			return fmt.Errorf("%w: %w", errUnchecked, err)
		}
		r.journal.fail(failures...)
	}
	if step.ID != "" {
		r.vars.Steps[step.ID] = compare.Variables(got)
	}
	return r.waitForEffects(ctx)
}

// noteWording records where a response that met the expectations is worded differently than
// kube-apiserver's. These differences do not fail the case.
func (r *run) noteWording(expect format.Expect, got *client.Response) error {
	if r.runner.Strictness == format.Exact || (expect.Error == nil && expect.Warnings == nil) {
		return nil
	}
	differences, err := compare.Response(expect, got, format.Exact)
	for _, d := range differences {
		r.journal.wording = append(r.journal.wording, r.journal.failure(d))
	}
	return err
}

// attempt sends the step's request once and compares the result with the expectations. It also
// returns the failures that it found before an error.
func (r *run) attempt(ctx context.Context, step format.Step, a *action) (*client.Response, []reports.Failure, error) {
	metrics, err := readMetrics(ctx, r.runner.client, step.Expect.Metrics)
	if err != nil {
		return nil, nil, err
	}
	r.last = &lastRequest{action: a, expect: step.Expect}
	start := time.Now()
	got, err := r.send(ctx, a)
	// An API server may abort a request whose timeout parameter expires while it writes the
	// response. A busy server does so several times in a row, so send such a request again.
	const maxResent = 4
	for resent := 0; resent < maxResent && cluster.IsAborted(err) && isOverdue(a.request, time.Since(start)); resent++ {
		r.journal.addRetry(err.Error())
		if _, _, err := r.drain(ctx, step.User); err != nil {
			return nil, nil, err
		}
		r.journal.dropRequest()
		start = time.Now()
		got, err = r.send(ctx, a)
	}
	r.last.got = got
	if err != nil && got != nil { // the write did not take effect, perhaps because it should have been rejected
		failures, _ := compare.Response(step.Expect, got, r.runner.Strictness) // report err, not this error
		return got, failures, fmt.Errorf("%w: %w", errUnchecked, err)
	}
	if err != nil {
		return nil, nil, err
	}
	if !step.Eventually {
		if err := r.dialect.checkEnvironment(ctx, step.Expect, got); err != nil {
			return nil, nil, err
		}
	}
	calls, conversions, err := r.drain(ctx, step.User)
	if err != nil {
		return nil, nil, fmt.Errorf("%w: %w", errUnchecked, err)
	}
	step.Expect = step.Expect.For(got.Succeeded())
	got, failures, err := r.dialect.check(ctx, step, got)
	r.last.got, r.last.calls = got, calls
	var found compare.Results
	found.Add(compare.Reviews(slices.Concat(calls, conversions)), nil)
	found.Add(failures, err)
	found.Add(compare.Calls(step.Expect.Calls, compare.LastAttempts(calls)))
	found.Add(compare.Conversions(step.Expect.Conversions, conversions))
	found.Add(r.checkStored(ctx, step.Expect.Stored, a, got))
	found.Add(r.checkAudit(ctx, step.Expect, got.AuditID))
	found.Add(checkMetrics(ctx, r.runner.client, step.Expect.Metrics, metrics))
	return got, found.Failures, found.Err
}

// isOverdue reports whether a request took at least as long as its query parameter "timeout"
// allows. It is false if there is no such parameter.
func isOverdue(request *client.Request, took time.Duration) bool {
	_, query, _ := strings.Cut(request.Line(), "?")
	options, _ := url.ParseQuery(query) // the server also ignores malformed parameters
	timeout, err := time.ParseDuration(options.Get("timeout"))
	return err == nil && took >= timeout
}

// retry repeats a step until it meets its expectations, the server panics, or the time is over. The transcript keeps
// only the last attempt.
func (r *run) retry(
	ctx context.Context, step format.Step, a *action, got *client.Response, failures []reports.Failure, err error,
) (*client.Response, []reports.Failure, error) {
	deadline := time.Now().Add(eventuallyTimeout)
	for err == nil && len(failures) > 0 && time.Now().Before(deadline) {
		if cluster.IsPanic(got) {
			return got, failures, nil
		}
		if got.Code == http.StatusInternalServerError {
			r.runner.monitor.Report(reports.Eventually, r.c.ID+" "+r.journal.part)
		}
		select {
		case <-ctx.Done():
			return nil, nil, ctx.Err()
		case <-time.After(eventuallyInterval):
		}
		r.journal.dropRequest()
		got, failures, err = r.attempt(ctx, step, a)
	}
	for i := range failures {
		failures[i].Message += fmt.Sprintf(" (after retries for %s)", eventuallyTimeout)
	}
	return got, failures, err
}

// checkStored compares the stored object with the expectation: true, false, or some fields of the
// object.
func (r *run) checkStored(
	ctx context.Context, expected any, a *action, got *client.Response,
) ([]reports.Failure, error) {
	if expected == nil {
		return nil, nil
	}
	if fields, ok := expected.(map[string]any); ok && fields["apiVersion"] != nil {
		version := format.Object(fields).Unstructured().GroupVersionKind().Version
		inVersion := *a
		inVersion.resource.Version, a = version, &inVersion
	}
	path := a.objectPath(got)
	if path == "" {
		return nil, fmt.Errorf("expect.stored: the step does not have an object with a name")
	}
	get := &client.Request{Method: http.MethodGet, Path: path}
	stored, responses, err := r.dialect.exchange(ctx, &action{request: get, resource: a.resource})
	if err != nil {
		return nil, err
	}
	if responses.Problem != "" {
		return []reports.Failure{{Path: "expect.stored", Message: responses.Problem}}, nil
	}
	stored.Object = r.dialect.assertedIn(stored.Object)
	return compare.Stored(path, expected, stored)
}

// storeRaw writes an object directly to the store. If a namespaced object does not name its
// namespace, it uses the case's own.
func (r *run) storeRaw(ctx context.Context, step format.Step) error {
	create := format.Step{Create: step.Raw, Resource: step.Resource, Namespace: step.Namespace}
	a, err := prepare(ctx, r.runner.client, create, r.vars.Namespace)
	if err != nil {
		return err
	}
	object := step.Raw.Unstructured().DeepCopy()
	if a.resource.IsNamespaced && object.GetNamespace() == "" {
		object.SetNamespace(a.namespace)
	}
	body, err := json.Marshal(object.Object)
	if err != nil {
		return err
	}
	path := a.objectPath(nil)
	r.journal.addAction("(store) "+path, string(body))
	forget := r.left.addExpected(path)
	store := func() error { return r.runner.target.StoreRaw(ctx, body) }
	if err := r.dialect.storeRaw(ctx, a.resource, object.Object, store); err != nil {
		return fmt.Errorf("write the object directly to storage: %w", err)
	}
	forget()
	r.left.add(path, object.Object)
	if err := r.effects.add(ctx, a, &client.Response{Code: http.StatusOK, Object: object.Object}); err != nil {
		return err
	}
	return r.waitForEffects(ctx)
}
