package check

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/suites/internal/generate"
)

// state is what steps have stored on the API server, besides the manifests.
type state struct {
	setup      []Object
	object     Object // at most one, so that inputs do not affect each other
	stored     Object // as the API server has answered
	isDeleting bool
	isChanged  bool // by a real request, so object is only good for its name
}

// informerDelay is the time that the informers of a webhook get to see a change.
const informerDelay = 50 * time.Millisecond

// Sleep waits for some time, or until ctx is done.
func Sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// do makes a step. If awaitsInformers is true, it lets the webhook's informers and its output catch up.
// An error of the environment is kept in e.err, and makes all later steps do nothing.
func (e *Env) do(ctx context.Context, step Step, awaitsInformers bool) *Result {
	r := &Result{Step: step, hider: e.hider}
	awaitsInformers = awaitsInformers && e.Policies == nil
	if e.err != nil || e.restartError != nil || step.Verb != Create && nameOf(step.Old) == "" ||
		!e.arrange(ctx, step, awaitsInformers) {
		return r
	}
	e.bind(ctx, step.Without == 0)
	e.Requests++
	r.Previous = e.state.stored
	user, object, body := *cmp.Or(step.User, &e.user), step.Old, step.Body
	if step.Verb == Create {
		object, body = body, e.withToken(body)
	}
	resource := e.ResourceOf(object)
	method, path := http.MethodPost, resource.path(object)
	subresource, options, _ := strings.Cut(step.Subresource, "?")
	query, _ := url.ParseQuery(options) // the checks write it
	switch step.Verb {
	case Create:
		path = resource.collection(object)
	case Patch:
		method = http.MethodPatch
	case Apply:
		method, query = http.MethodPatch, url.Values{"fieldManager": {"kubectl"}, "force": {"true"}}
	case Delete:
		method, body = http.MethodDelete, deleteNow()
	case DeleteCollection:
		method, path, body = http.MethodDelete, resource.collection(object), deleteNow()
		query.Set("fieldSelector", "metadata.name="+nameOf(object))
	}
	if step.IsStrict && method != http.MethodDelete {
		query.Set("fieldValidation", metav1.FieldValidationStrict)
	}
	isDryRun := body != nil && (step.Mode == DryRun || step.Mode == Auto && !e.needsRealWrites)
	switch {
	case isDryRun && method == http.MethodDelete:
		body["dryRun"] = []string{metav1.DryRunAll}
	case isDryRun:
		query.Set("dryRun", metav1.DryRunAll)
	}
	path = strings.TrimSuffix(strings.TrimSuffix(path+"/"+subresource, "/")+"?"+query.Encode(), "?")
	answer := e.record(ctx, r, user, method, path, body, awaitsInformers)
	r.isConflict = step.Verb == Create && answer.status.Reason == metav1.StatusReasonAlreadyExists
	if !isDryRun {
		e.state.isChanged = true
		if step.Verb == Create && r.Code/100 == 2 {
			e.state.object = r.Object
		}
	}
	return r
}

// record sends a request, and fills in its result.
func (e *Env) record(
	ctx context.Context, r *Result, user User, method, path string, body any, awaitsInformers bool,
) response {
	if e.Policies != nil {
		answer := e.send(ctx, user, method, path, body)
		e.fill(r, method+" "+path, answer)
		r.addDecisions(e.target, answer.auditID)
		return answer
	}
	output, requests := e.Server.Follow(), e.Proxy.Follow()
	stop := e.forwarder.record(r, user)
	answer := e.send(ctx, user, method, path, body)
	stop()
	r.APIRequests = requests()
	e.fill(r, method+" "+path, answer)
	r.classify()
	hasNoAnswer := slices.ContainsFunc(r.Calls, func(c *Call) bool { return c.Err != nil })
	if awaitsInformers && !r.Allowed() {
		Sleep(ctx, informerDelay)
	}
	if hasNoAnswer && e.Recover(ctx) && r.Broken != nil {
		r.Problem = "the webhook's process ends"
	}
	r.Output = e.hider.Hide(output())
	return answer
}

// fill adds a request and its answer to a result.
func (e *Env) fill(r *Result, request string, answer response) {
	r.Request, r.Code, r.Object = request, answer.code, answer.object
	r.Warnings = e.hider.HideEach(answer.warnings)
	isOwnTimeout := answer.status.Reason == metav1.StatusReasonTimeout && len(r.Calls) == 0
	if answer.code == 0 || isOwnTimeout {
		e.err = answer.err
	}
	safe := e.hider.Status(answer.status, r.IsSecret())
	if r.Patcher() != nil { // the API server may quote what a webhook has written
		safe.Message = e.hider.Hide(safe.Message)
	}
	r.Message, r.safeMessage = answer.status.Message, safe.Message
	if safe.Details != nil {
		r.Causes = safe.Details.Causes
	}
}

// withToken is asInCluster, unless OmitsTokens is set.
func (e *Env) withToken(object Object) Object {
	if e.OmitsTokens {
		return object
	}
	return asInCluster(object)
}

// asInCluster returns an object as webhooks get it in a cluster.
func asInCluster(object Object) Object {
	if object["apiVersion"] == "v1" && object["kind"] == "Pod" {
		return generate.WithToken(object)
	}
	return object
}

// arrange gives the API server the state that a step needs. It reports whether that is possible: the
// API server may reject the objects.
func (e *Env) arrange(ctx context.Context, step Step, awaitsInformers bool) bool {
	setup := step.Setup
	if setup == nil {
		setup = e.Setup
	}
	isSame := reflect.DeepEqual
	if isSame(setup, e.state.setup) && !e.state.isChanged && isSame(step.Old, e.state.object) &&
		step.IsDeleting == e.state.isDeleting {
		return true
	}
	e.bind(ctx, false)
	e.removeObject(ctx)
	isArranged := true
	if !isSame(setup, e.state.setup) {
		isArranged, awaitsInformers = e.replaceSetup(ctx, setup) == nil, e.Policies == nil
	}
	if step.Old != nil && isArranged {
		isArranged = e.store(ctx, step.Old, step.IsDeleting)
	}
	if awaitsInformers {
		Sleep(ctx, informerDelay)
	}
	return isArranged && e.err == nil
}

// store stores the object of a step, and reports whether the API server has accepted it.
func (e *Env) store(ctx context.Context, object Object, isDeleting bool) bool {
	answer := e.create(ctx, e.withToken(object))
	if answer.status.Reason == metav1.StatusReasonAlreadyExists { // it belongs to the manifests or to a controller
		return false
	}
	e.state.stored = answer.object
	if answer.err == nil && isDeleting {
		answer = e.prepare(ctx, http.MethodDelete, e.ResourceOf(object).path(object), deleteNow())
	}
	e.state.object, e.state.isDeleting, e.state.isChanged = object, isDeleting, answer.err != nil
	return answer.err == nil
}

// removeObject removes the object that the last step has stored.
func (e *Env) removeObject(ctx context.Context) {
	if object := e.state.object; object != nil {
		if e.needsRealWrites && !e.state.isDeleting { // the webhook may have to undo its side effects
			e.send(ctx, e.user, http.MethodDelete, e.ResourceOf(object).path(object), deleteNow())
		}
		e.err = cmp.Or(e.err, e.remove(ctx, object))
	}
	e.state = state{setup: e.state.setup}
}

// replaceSetup replaces the objects to which samples may refer.
func (e *Env) replaceSetup(ctx context.Context, setup []Object) error {
	contains := func(list []Object, object Object) bool {
		return slices.ContainsFunc(list, func(other Object) bool { return reflect.DeepEqual(object, other) })
	}
	for _, object := range slices.Backward(e.state.setup) {
		if !contains(setup, object) {
			e.err = cmp.Or(e.err, e.remove(ctx, object))
		}
	}
	var errs []error
	for _, object := range setup {
		if !contains(e.state.setup, object) {
			errs = append(errs, e.install(ctx, object))
		}
	}
	e.state.setup = setup
	return errors.Join(errs...)
}

// Convert stores an object and reads it in another version of its kind. The Object of the result has no
// metadata that the API server sets. Its Code is 0 if the API server rejects the object itself.
func (p *Pass) Convert(object Object, version string) *Result {
	step := Step{ID: "get-" + version, Title: "GET in version " + version, Old: object}
	return p.remember(step, func() *Result { return p.convert(step, version) })
}

func (p *Pass) convert(step Step, version string) *Result {
	e, ctx, object, r := p.Env, p.ctx, step.Old, &Result{Step: step, hider: p.hider}
	if nameOf(object) == "" || !e.arrange(ctx, Step{}, false) {
		return r
	}
	defer e.Proxy.HoldEvents()() // so that controllers do not change the object
	from := e.ResourceOf(object)
	to := *from
	to.Version = version
	e.state.object, e.state.isChanged = object, true
	defer e.removeObject(ctx)
	defer e.count(r, p.Input)
	// A conversion can already fail while the object is written.
	written := e.record(ctx, r, setupUser(), http.MethodPost, from.collection(object), object, p.awaitsInformers)
	if written.err == nil && from.Has("status") && !generate.IsZero(object["status"]) {
		status := Object{"status": object["status"]}
		written = e.record(ctx, r, setupUser(), http.MethodPatch, from.path(object)+"/status", status, p.awaitsInformers)
	}
	if written.status.Reason == metav1.StatusReasonAlreadyExists {
		e.state.object = nil // it belongs to somebody else
	}
	if written.code/100 == 4 {
		return &Result{Step: step}
	}
	if written.err != nil ||
		e.record(ctx, r, setupUser(), http.MethodGet, to.path(object), nil, p.awaitsInformers).err != nil {
		return r
	}
	const revision = "resourceVersion"
	if get(r.Object, "metadata", revision) != get(written.object, "metadata", revision) {
		p.Skipf("a controller changes the objects while they are converted")
		return &Result{Step: step}
	}
	r.Object = AsWritten(r.Object)
	return r
}

// Post sends a body directly to a webhook. It is for what no API server would send. It is safe for
// concurrent use.
func (p *Pass) Post(method string, to *Call, body []byte) *Call {
	path := fmt.Sprintf("%s?timeout=%s", to.Webhook.Path(), to.Webhook.Timeout())
	c := p.forwarder.call(p.ctx, to.Webhook, method, path, body)
	c.Request = to.Request
	return c
}
