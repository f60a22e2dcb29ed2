package runner

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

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
		r.fail(reports.Failure{Message: err.Error()})
		return nil
	}
	if reason := r.runner.missingNeeds(step.Needs); reason != "" {
		r.leftOut = append(r.leftOut, r.part+": "+reason)
		return nil
	}
	if step.Restart {
		r.transcript = append(r.transcript, reports.Step{Step: r.part, Request: "(restart of the API server)",
			Code: http.StatusOK})
		return r.runner.target.Restart(ctx)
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
	if err := cmp.Or(r.labelNamespaces(ctx), r.effects.wait(ctx)); err != nil {
		return err
	}
	if r.runner.Tested != nil {
		r.runner.Tested.WaitForCaches(ctx)
	}
	if r.isOfUserTable() {
		if err := r.adaptLikeKubectl(ctx, &step); err != nil {
			return r.failUnlessServed(err)
		}
	}
	a, err := prepare(ctx, r.runner.client, step, r.vars.Namespace)
	if err != nil {
		return r.failUnlessServed(err)
	}
	if r.hasNamespaceSettings() && !a.resource.IsNamespaced {
		r.leftOut = append(r.leftOut, fmt.Sprintf("%s: the field namespace, because %s are cluster-scoped", r.part,
			a.resource.Resource))
	}
	a.noWait = step.NoWait
	if r.webhooks != nil {
		r.webhooks.SetWriter(r.writerFor(a))
		defer r.webhooks.SetWriter(nil)
	}
	got, failures, err := r.attempt(ctx, step, a)
	if step.Eventually {
		got, failures, err = r.retry(ctx, step, a, got, failures, err)
	}
	if err == nil || !step.Eventually { // a later attempt might have met the expectations
		r.fail(failures...)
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
		r.fail(failures...)
	}
	if step.ID != "" {
		r.vars.Steps[step.ID] = compare.Variables(got)
	}
	return r.waitForEffects(ctx)
}

// noteWording notes where the wording differs in an answer that has met the expectations.
func (r *run) noteWording(expect format.Expect, got *client.Response) error {
	if r.runner.Strictness == format.Exact || (expect.Error == nil && expect.Warnings == nil) {
		return nil
	}
	differences, err := compare.Answer(expect, got, format.Exact)
	for _, d := range differences {
		r.wording = append(r.wording, r.failure(d))
	}
	return err
}

// adaptLikeKubectl changes a step as kubectl does: unknown fields are errors, and an update without
// a resourceVersion gets that of the stored object.
func (r *run) adaptLikeKubectl(ctx context.Context, step *format.Step) error {
	const validation = "fieldValidation"
	if (step.Create != nil || step.Update != nil || step.Patch != nil) && step.Options[validation] == nil {
		step.Options = maps.Clone(step.Options)
		if step.Options == nil {
			step.Options = format.Object{}
		}
		step.Options[validation] = metav1.FieldValidationStrict
	}
	object := step.Update.Unstructured()
	if step.Update == nil || object.GetResourceVersion() != "" {
		return nil
	}
	get := format.Step{Get: step.Update, Resource: step.Resource, Namespace: step.Namespace}
	read, err := prepare(ctx, r.runner.client, get, r.vars.Namespace)
	if err != nil {
		return err
	}
	stored, err := r.runner.client.Do(ctx, read.request)
	if err != nil || !stored.Succeeded() {
		return err // without a stored object, the update fails
	}
	object = object.DeepCopy()
	object.SetResourceVersion(stored.Field("metadata", "resourceVersion"))
	step.Update = object.Object
	return nil
}

// attempt sends the step's request once and compares the result with the expectations. It also
// returns the failures that it found before an error.
func (r *run) attempt(ctx context.Context, step format.Step, a *action) (*client.Response, []reports.Failure, error) {
	metrics, err := r.runner.readMetrics(ctx, step.Expect.Metrics)
	if err != nil {
		return nil, nil, err
	}
	r.last = &lastRequest{action: a, expect: step.Expect}
	start := time.Now()
	got, err := r.send(ctx, a)
	// API servers may abort a request whose own deadline passes while they write the answer. A busy one
	// does so several times in a row.
	const maxResent = 4
	for resent := 0; resent < maxResent && cluster.IsAborted(err) && isOverdue(a.request, time.Since(start)); resent++ {
		r.retries = append(r.retries, r.failure(reports.Failure{Message: err.Error()}))
		if _, _, err := r.drain(ctx, step.User); err != nil {
			return nil, nil, err
		}
		r.transcript = r.transcript[:len(r.transcript)-1]
		start = time.Now()
		got, err = r.send(ctx, a)
	}
	r.last.got = got
	if err != nil && got != nil { // the write did not take effect, perhaps because it should have been rejected
		failures, _ := compare.Answer(step.Expect, got, r.runner.Strictness) // report err, not this error
		return got, failures, fmt.Errorf("%w: %w", errUnchecked, err)
	}
	if err != nil {
		return nil, nil, err
	}
	if err := r.checkEnvironment(ctx, step.Expect, got); err != nil && !step.Eventually {
		return nil, nil, err
	}
	calls, conversions, err := r.drain(ctx, step.User)
	if err != nil {
		return nil, nil, fmt.Errorf("%w: %w", errUnchecked, err)
	}
	if r.isOfUserTable() && step.Connect != nil && step.Expect.Error == nil {
		got = withoutConnectionError(got)
	}
	got = r.withoutAdditions(ctx, step.Expect, got)
	r.last.got, r.last.calls = got, calls
	var found compare.Results
	found.Add(compare.Reviews(slices.Concat(calls, conversions)), nil)
	found.Add(r.checkResponse(step.Expect, got))
	found.Add(compare.Calls(step.Expect.Calls, compare.LastAttempts(calls)))
	found.Add(compare.Conversions(step.Expect.Conversions, conversions))
	found.Add(r.checkSkipped(step.Expect.Skipped, got.AuditID), nil)
	found.Add(r.checkStored(ctx, step.Expect.Stored, a, got))
	found.Add(r.checkAudit(ctx, step.Expect, got.AuditID))
	found.Add(r.runner.checkMetrics(ctx, step.Expect.Metrics, metrics))
	return got, found.Failures, found.Err
}

// nothingRuns matches the errors of a connect request that has passed admission, but finds no node and no running
// container. Their codes and reasons are also those of denials.
var nothingRuns = regexp.MustCompile(`^(pod \S+ does not have a host assigned$|no preferred addresses found;|` +
	`address not allowed$|no endpoints available for service |error trying to reach service: )`)

// withoutConnectionError returns a successful response for a connect request that only lacks a node or a container.
func withoutConnectionError(got *client.Response) *client.Response {
	if got.Succeeded() || !nothingRuns.MatchString(got.Problem()) {
		return got
	}
	allowed := *got
	allowed.Code, allowed.Object, allowed.Body = http.StatusOK, nil, nil
	return &allowed
}

// isOverdue reports whether a request has taken longer than its own parameter timeout allows.
func isOverdue(request *client.Request, took time.Duration) bool {
	_, query, _ := strings.Cut(request.Line(), "?")
	options, _ := url.ParseQuery(query) // the server also ignores malformed parameters
	timeout, err := time.ParseDuration(options.Get("timeout"))
	return err == nil && took >= timeout
}

// retry repeats a step until it meets its expectations or the time is over. The transcript keeps
// only the last attempt.
func (r *run) retry(
	ctx context.Context, step format.Step, a *action, got *client.Response, failures []reports.Failure, err error,
) (*client.Response, []reports.Failure, error) {
	deadline := time.Now().Add(eventuallyTimeout)
	for err == nil && len(failures) > 0 && time.Now().Before(deadline) {
		select {
		case <-ctx.Done():
			return nil, nil, ctx.Err()
		case <-time.After(eventuallyInterval):
		}
		r.transcript = r.transcript[:len(r.transcript)-1]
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
	stored, err := r.exchange(ctx, &action{request: get, resource: a.resource})
	if err != nil {
		return nil, err
	}
	if r.answers.Problem != "" {
		return []reports.Failure{{Path: "expect.stored", Message: r.answers.Problem}}, nil
	}
	stored.Object = r.withoutForeignKeys(stored.Object)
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
	r.transcript = append(r.transcript, reports.Step{Step: r.part, Request: "(store) " + path, Body: string(body),
		Code: http.StatusOK})
	forget := r.left.addExpected(path)
	if err := r.runner.target.StoreRaw(ctx, body); err != nil {
		return fmt.Errorf("write to the store: %w", err)
	}
	forget()
	r.left.add(path, object.Object)
	if err := r.effects.add(ctx, a, &client.Response{Code: http.StatusOK, Object: object.Object}); err != nil {
		return err
	}
	return r.waitForEffects(ctx)
}
