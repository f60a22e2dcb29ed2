// Package undertest runs a [Webhook] behind an API server and a forwarder, as a [check.UnderTest].
package undertest

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/generate"
)

// Object is a Kubernetes object as decoded JSON.
type Object = check.Object

// cluster is an API server on which steps are made.
type cluster struct {
	// Requests is the number of steps that were made.
	Requests int
	*api

	target          runner.APIServer
	needsRealWrites bool
	state           state
	setUpAt         time.Time // when the setup has last got an object
	hider           secrets.Hider
	err             error

	// namespaces has those of the samples, by name.
	namespaces map[string]Object
}

// Err returns the first error of the environment.
func (c *cluster) Err() error { return c.err }

// state is what steps have stored on the API server, besides the manifests.
type state struct {
	setup      []Object
	object     Object // at most one, so that inputs do not affect each other
	stored     Object // as the API server has answered
	isDeleting bool
	isChanged  bool // by a real request, so object is only good for its name
	// gap says why a valid object could not be stored.
	gap reports.Gap
}

// makeRequest sends the request of a step with a function, and notes what it has stored. The API server must
// have the state that the step needs.
func (c *cluster) makeRequest(r *check.Result, send func(*client.Request) *client.Response) {
	step := r.Step
	c.Requests++
	object, body := step.Old, step.Body
	if step.Verb == check.Create {
		object, body = body, asInCluster(body)
	}
	resource := c.ResourceOf(object)
	method, path := http.MethodPost, objectPath(resource, object)
	subresource, options, _ := strings.Cut(step.Subresource, "?")
	query, _ := url.ParseQuery(options) // the checks write it
	switch step.Verb {
	case check.Create:
		path = collectionPath(resource, object)
	case check.Patch:
		method = http.MethodPatch
	case check.Put:
		method = http.MethodPut
	case check.Apply:
		method, query = http.MethodPatch, url.Values{"fieldManager": {"kubectl"}, "force": {"true"}}
	case check.Delete:
		method, body = http.MethodDelete, deleteNow()
	case check.DeleteCollection:
		method, path, body = http.MethodDelete, collectionPath(resource, object), deleteNow()
		query.Set("fieldSelector", "metadata.name="+nameOf(object))
	}
	isDryRun := body != nil && (step.Mode == check.DryRun || step.Mode == check.Auto && !c.needsRealWrites)
	switch {
	case isDryRun && method == http.MethodDelete:
		body["dryRun"] = []string{metav1.DryRunAll}
	case isDryRun:
		query.Set("dryRun", metav1.DryRunAll)
	}
	path = strings.TrimSuffix(strings.TrimSuffix(path+"/"+subresource, "/")+"?"+query.Encode(), "?")
	answer := send(newRequest(*cmp.Or(step.User, new(userOfCases())), method, path, body))
	r.IsConflict = step.Verb == check.Create && answer.Status().Reason == metav1.StatusReasonAlreadyExists
	if !isDryRun {
		c.state.isChanged = true
		if step.Verb == check.Create && r.Code/100 == 2 {
			c.state.object = r.Object
		}
	}
}

// fill adds a request and its answer to a result.
func (c *cluster) fill(r *check.Result, request string, answer *client.Response) {
	r.Request, r.Code, r.Object = request, answer.Code, answer.Fields()
	r.Warnings = c.hider.HideEach(answer.Warnings)
	isOwnTimeout := answer.Status().Reason == metav1.StatusReasonTimeout && len(r.Calls) == 0
	if answer.Code == 0 || isOwnTimeout {
		c.err = answer.Err()
	}
	safe := c.hider.Status(answer.Status(), r.IsSecret())
	if r.Patcher() != nil { // the API server may quote what a webhook has written
		safe.Message = c.hider.Hide(safe.Message)
	}
	r.Message, r.SafeMessage = answer.Status().Message, safe.Message
	if safe.Details != nil {
		r.Causes = safe.Details.Causes
	}
}

// asInCluster returns an object as webhooks get it in a cluster.
func asInCluster(object Object) Object {
	if object["apiVersion"] == "v1" && object["kind"] == "Pod" {
		return generate.WithToken(object)
	}
	return object
}

// canSend reports whether a step can be made. Some checks leave Old empty if they have nothing to try.
func (c *cluster) canSend(step check.Step) bool {
	return c.err == nil && (step.Verb == check.Create || nameOf(step.Old) != "")
}

// hasSetup reports whether the API server has the setup of a step.
func (c *cluster) hasSetup(step check.Step) bool {
	return slices.EqualFunc(step.Setup, c.state.setup, func(a, b Object) bool { return reflect.DeepEqual(a, b) })
}

// isArranged reports whether the API server has the state that a step needs.
func (c *cluster) isArranged(step check.Step) bool {
	return c.hasSetup(step) && !c.state.isChanged && reflect.DeepEqual(step.Old, c.state.object) &&
		step.IsDeleting == c.state.isDeleting
}

// arrange gives the API server the state that a step needs. It reports whether that is possible: the
// API server may reject the objects.
func (c *cluster) arrange(ctx context.Context, step check.Step) bool {
	if c.isArranged(step) {
		return true
	}
	c.removeObject(ctx)
	isArranged := c.hasSetup(step) || c.replaceSetup(ctx, step.Setup) == nil
	if step.Old != nil && isArranged {
		isArranged = c.store(ctx, step.Old, step.IsDeleting)
	}
	return isArranged && c.err == nil
}

// store stores the object of a step, and reports whether the API server has accepted it.
func (c *cluster) store(ctx context.Context, object Object, isDeleting bool) bool {
	answer := c.create(ctx, asInCluster(object))
	if answer.Status().Reason == metav1.StatusReasonAlreadyExists { // it belongs to the manifests or to a controller
		c.state.gap = reports.Gap{
			Key: "name", Reason: "a sample cannot be stored, because another object has its name",
			Remedy: "Give the sample another name, or leave the other object out.",
		}
		return false
	}
	if answer.Code >= http.StatusInternalServerError {
		c.state.gap = reports.Gap{
			Key: "store", Reason: "the API server fails to store an object that a request needs",
			Remedy: "Check the conversions of its kind.",
		}
	}
	c.state.stored = answer.Fields()
	if answer.Err() == nil && isDeleting {
		answer = c.prepare(ctx, http.MethodDelete, objectPath(c.ResourceOf(object), object), deleteNow())
	}
	c.state.object, c.state.isDeleting, c.state.isChanged = object, isDeleting, answer.Err() != nil
	return answer.Err() == nil
}

// removeObject removes the object that the last step has stored.
func (c *cluster) removeObject(ctx context.Context) {
	if object := c.state.object; object != nil {
		if c.needsRealWrites && !c.state.isDeleting { // the webhook may have to undo its side effects
			c.send(ctx, userOfCases(), http.MethodDelete, objectPath(c.ResourceOf(object), object), deleteNow())
		}
		c.err = cmp.Or(c.err, c.remove(ctx, object))
	}
	c.state = state{setup: c.state.setup}
}

// replaceSetup replaces the objects to which samples may refer.
func (c *cluster) replaceSetup(ctx context.Context, setup []Object) error {
	contains := func(list []Object, object Object) bool {
		return slices.ContainsFunc(list, func(other Object) bool { return reflect.DeepEqual(object, other) })
	}
	for _, object := range slices.Backward(c.state.setup) {
		if !contains(setup, object) {
			c.err = cmp.Or(c.err, c.remove(ctx, object))
		}
	}
	var errs []error
	var installed []Object
	for _, object := range setup {
		var err error
		if !contains(c.state.setup, object) {
			err = c.install(ctx, object)
			c.setUpAt = time.Now()
		}
		if err == nil {
			installed = append(installed, object)
		}
		errs = append(errs, err)
	}
	c.state.setup = installed
	return errors.Join(errs...)
}

// Hide returns a text of the webhook without the values of Secrets.
func (c *cluster) Hide(text string) string { return c.hider.Hide(text) }

// waitUntilInEffect waits until all that was installed affects new requests.
func (c *cluster) waitUntilInEffect(ctx context.Context) error {
	var resources []schema.GroupResource
	for _, name := range []string{
		"mutatingwebhookconfigurations.admissionregistration.k8s.io",
		"validatingwebhookconfigurations.admissionregistration.k8s.io",
		"validatingadmissionpolicybindings.admissionregistration.k8s.io",
		"customresourcedefinitions.apiextensions.k8s.io", "clusterrolebindings.rbac.authorization.k8s.io", "namespaces",
	} {
		resources = append(resources, schema.ParseGroupResource(name))
	}
	return c.target.WaitUntilEffective(ctx, resources...)
}

// inNamespace returns an object with a namespace, if its kind needs one.
func (c *cluster) inNamespace(object Object, fallback string) Object {
	if !c.ResourceOf(object).IsNamespaced {
		return edit.Without(object, "metadata", "namespace")
	}
	namespace, _ := get(object, "metadata", "namespace").(string)
	return edit.With(object, cmp.Or(namespace, fallback), "metadata", "namespace")
}

// Namespace returns the namespace with a name.
func (c *cluster) Namespace(name string) Object {
	if known := c.namespaces[name]; known != nil {
		return known
	}
	return newNamespace(name, nil)
}

// objectsOf returns the objects of samples.
func objectsOf(samples []*check.Sample) (objects []Object) {
	for _, s := range samples {
		objects = append(objects, s.Object)
	}
	return objects
}

func get(object Object, path ...string) any { return edit.Path(path).Get(object) }

func nameOf(object Object) string {
	name, _ := get(object, "metadata", "name").(string)
	return name
}
