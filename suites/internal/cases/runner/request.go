package runner

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	genericrequest "k8s.io/apiserver/pkg/endpoints/request"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
)

// defaultFieldManager is the field manager for server-side apply if the step does not set one.
const defaultFieldManager = "gatehouse"

// defaultWatchSeconds is the timeout of a watch that does not set timeoutSeconds.
const defaultWatchSeconds = "10"

// action is a step as an HTTP request, with what the runner needs to know about it.
type action struct {
	request *client.Request
	// resource is the requested resource. It is empty if an http step does not request a resource.
	resource client.Resource
	// namespace and name identify the step's object. The name is empty for collections and
	// generated names.
	namespace, name string
	// object is the object that a create, an update or an apply sends, or nil for other verbs.
	object format.Object
	// writes reports whether the request changes stored objects if it succeeds.
	writes bool
	// noWait means that the runner does not wait until the write is in effect.
	noWait bool
}

// objectPath returns the path of the step's object, or "" if the step does not have one. It takes a
// generated name from the response.
func (a *action) objectPath(got *client.Response) string {
	name := a.name
	if name == "" && got != nil && a.request.Method == http.MethodPost {
		name = got.Field("metadata", "name")
	}
	if name == "" || a.resource.Resource == "" {
		return ""
	}
	return a.resource.Path(a.namespace, name, "")
}

// prepare returns the request for a step. The namespace argument is the case's own namespace.
func prepare(ctx context.Context, c *client.Client, step format.Step, namespace string) (*action, error) {
	if step.HTTP != nil {
		return prepareHTTP(step)
	}
	p := preparation{client: c, step: step, namespace: namespace}
	switch {
	case step.Create != nil:
		return p.write(ctx, http.MethodPost, step.Create)
	case step.Update != nil:
		return p.write(ctx, http.MethodPut, step.Update)
	case step.Patch != nil:
		return p.patch(ctx)
	case step.Delete != nil:
		a, err := p.forObject(ctx, step.Delete)
		if err != nil {
			return nil, err
		}
		if a.name == "" { // a reference to a response can be empty
			return nil, errors.New("delete: metadata.name is empty, so the request would delete the whole collection")
		}
		return a, p.remove(a, url.Values{})
	case step.DeleteCollection != nil:
		a, query, err := p.forCollection(ctx, step.DeleteCollection)
		if err != nil {
			return nil, err
		}
		return a, p.remove(a, query)
	case step.Get != nil:
		a, err := p.forObject(ctx, step.Get)
		if err != nil {
			return nil, err
		}
		return a, p.complete(a, http.MethodGet, url.Values{})
	case step.List != nil:
		a, query, err := p.forCollection(ctx, step.List)
		if err != nil {
			return nil, err
		}
		return a, p.complete(a, http.MethodGet, query)
	case step.Watch != nil:
		a, query, err := p.forCollection(ctx, step.Watch)
		if err != nil {
			return nil, err
		}
		query.Set("watch", "true")
		a.request.Watch = true
		if err := p.complete(a, http.MethodGet, query); err != nil {
			return nil, err
		}
		if !query.Has("timeoutSeconds") {
			query.Set("timeoutSeconds", defaultWatchSeconds)
		}
		return a, nil
	case step.Connect != nil:
		a, err := p.forObject(ctx, step.Connect)
		if err != nil {
			return nil, err
		}
		method := step.Method
		if method == "" {
			method = http.MethodPost
		}
		return a, p.complete(a, method, url.Values{})
	}
	return nil, fmt.Errorf("the step has no verb")
}

type preparation struct {
	client    *client.Client
	step      format.Step
	namespace string
}

// forObject returns the action for a request to a single object. The caller sets the HTTP method.
func (p *preparation) forObject(ctx context.Context, object format.Object) (*action, error) {
	u := object.Unstructured()
	r, err := p.find(ctx, u.GetAPIVersion(), u.GetKind())
	if err != nil {
		return nil, err
	}
	a := &action{resource: r, namespace: p.namespaceOf(u.GetNamespace()), name: u.GetName(),
		request: &client.Request{User: p.step.User.Info()}}
	a.request.Path = r.Path(a.namespace, a.name, p.step.Subresource)
	return a, nil
}

// forCollection returns the action for a request to a collection, and a query with the collection's
// selectors. The caller sets the HTTP method.
func (p *preparation) forCollection(ctx context.Context, c *format.Collection) (*action, url.Values, error) {
	r, err := p.find(ctx, c.APIVersion, c.Kind)
	if err != nil {
		return nil, nil, err
	}
	query := url.Values{}
	if c.LabelSelector != "" {
		query.Set("labelSelector", c.LabelSelector)
	}
	if c.FieldSelector != "" {
		query.Set("fieldSelector", c.FieldSelector)
	}
	a := &action{resource: r, namespace: p.namespaceOf(""), request: &client.Request{User: p.step.User.Info()}}
	a.request.Path = r.Path(a.namespace, "", p.step.Subresource)
	return a, query, nil
}

func (p *preparation) find(ctx context.Context, apiVersion, kind string) (client.Resource, error) {
	gv, err := schema.ParseGroupVersion(apiVersion)
	if err != nil {
		return client.Resource{}, fmt.Errorf("apiVersion: %w", err)
	}
	if p.step.Resource != "" {
		return p.client.ResourceNamed(ctx, p.step.Resource, gv)
	}
	r, err := p.client.ResourceOf(ctx, gv.WithKind(kind))
	isOtherKind := errors.As(err, new(*client.NotServedError)) || (err == nil && !r.Has(p.step.Subresource))
	if p.step.Subresource == "" || !isOtherKind {
		return r, err
	}
	// The object has the kind of the subresource, such as Eviction.
	switch parents := p.client.ResourcesWith(ctx, p.step.Subresource, gv.WithKind(kind).GroupKind()); len(parents) {
	case 0:
		return r, err
	case 1:
		return parents[0], nil
	default:
		return r, client.Ambiguous(gv.WithKind(kind), parents)
	}
}

func (p *preparation) namespaceOf(objectNamespace string) string {
	switch {
	case p.step.Namespace != nil:
		return *p.step.Namespace
	case objectNamespace != "":
		return objectNamespace
	}
	return p.namespace
}

// write returns the action of a create or an update.
func (p *preparation) write(ctx context.Context, method string, object format.Object) (*action, error) {
	a, err := p.forObject(ctx, object)
	if err != nil {
		return nil, err
	}
	if method == http.MethodPost && p.step.Subresource == "" {
		a.request.Path = a.resource.Path(a.namespace, "", "")
	}
	a.object, a.writes, a.request.ContentType = object, !p.step.DryRun, runtime.ContentTypeJSON
	if a.request.Body, err = json.Marshal(object); err != nil {
		return nil, err
	}
	return a, p.complete(a, method, url.Values{})
}

func (p *preparation) patch(ctx context.Context) (*action, error) {
	a, err := p.forObject(ctx, p.step.Patch)
	if err != nil {
		return nil, err
	}
	var patchType types.PatchType
	var body any
	query := url.Values{}
	switch step := p.step; {
	case step.JSON != nil:
		patchType, body = types.JSONPatchType, step.JSON
	case step.Merge != nil:
		patchType, body = types.MergePatchType, step.Merge
	case step.Strategic != nil:
		patchType, body = types.StrategicMergePatchType, step.Strategic
	case step.Apply != nil:
		patchType, body, a.object = types.ApplyYAMLPatchType, step.Apply, step.Apply
		query.Set("fieldManager", defaultFieldManager)
	default:
		return nil, fmt.Errorf("the patch has no body: set json, merge, strategic or apply")
	}
	if a.request.Body, err = json.Marshal(body); err != nil {
		return nil, err
	}
	a.request.ContentType, a.writes = string(patchType), !p.step.DryRun
	return a, p.complete(a, http.MethodPatch, query)
}

// remove completes the request of a deletion. If the step has options, it sends them in the body.
func (p *preparation) remove(a *action, query url.Values) error {
	a.writes = !p.step.DryRun
	if len(p.step.Options) == 0 {
		return p.complete(a, http.MethodDelete, query)
	}
	options := maps.Clone(p.step.Options)
	if p.step.DryRun {
		options["dryRun"] = []any{metav1.DryRunAll}
	}
	for field, value := range map[string]string{"apiVersion": "v1", "kind": "DeleteOptions"} {
		if _, there := options[field]; !there {
			options[field] = value
		}
	}
	body, err := json.Marshal(options)
	a.request.Method, a.request.Query = http.MethodDelete, query
	a.request.Body, a.request.ContentType = body, runtime.ContentTypeJSON
	return err
}

// complete sets the method of a request and adds the step's options to the query.
func (p *preparation) complete(a *action, method string, query url.Values) error {
	if p.step.DryRun {
		query.Set("dryRun", metav1.DryRunAll)
	}
	if p.step.FieldManager != "" {
		query.Set("fieldManager", p.step.FieldManager)
	}
	a.request.Method, a.request.Query = method, query
	return addOptions(query, p.step.Options)
}

// addOptions adds options to a query. A list becomes a repeated parameter.
func addOptions(query url.Values, options format.Object) error {
	for _, name := range slices.Sorted(maps.Keys(options)) {
		values, isList := options[name].([]any)
		if !isList {
			values = []any{options[name]}
		}
		for _, v := range values {
			text, err := parameter(v)
			if err != nil {
				return fmt.Errorf("options.%s: %w", name, err)
			}
			query.Add(name, text)
		}
	}
	return nil
}

func parameter(v any) (string, error) {
	switch v := v.(type) {
	case string:
		return v, nil
	case bool:
		return strconv.FormatBool(v), nil
	case int64:
		return strconv.FormatInt(v, 10), nil
	case uint64:
		return strconv.FormatUint(v, 10), nil
	case int:
		return strconv.Itoa(v), nil
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64), nil
	}
	return "", fmt.Errorf("%v cannot be a query parameter: use a string, a number, a boolean or a list of them", v)
}

// prepareHTTP returns the request of an http step.
func prepareHTTP(step format.Step) (*action, error) {
	method := step.HTTP.Method
	if method == "" {
		method = http.MethodGet
	}
	r := &client.Request{Method: method, Path: step.HTTP.Path, Headers: step.HTTP.Headers, User: step.User.Info()}
	switch body := step.HTTP.Body.(type) {
	case nil:
	case string:
		r.Body = []byte(body)
	default:
		data, err := json.Marshal(body)
		if err != nil {
			return nil, err
		}
		r.Body, r.ContentType = data, runtime.ContentTypeJSON
	}
	a := &action{request: r, writes: method != http.MethodGet}
	if object, ok := step.HTTP.Body.(map[string]any); ok && method == http.MethodPost {
		a.object = object
	}
	return a, a.readPath()
}

// readPath sets the action's resource, namespace and name from the path of an http step.
func (a *action) readPath() error {
	target, err := url.Parse(a.request.Path)
	if err != nil {
		return err
	}
	factory := genericrequest.RequestInfoFactory{
		APIPrefixes: sets.NewString("api", "apis"), GrouplessAPIPrefixes: sets.NewString("api"),
	}
	info, err := factory.NewRequestInfo(&http.Request{Method: a.request.Method, URL: target})
	if err != nil {
		return err
	}
	if info.IsResourceRequest {
		namespaced := info.Namespace != "" && info.Resource != "namespaces"
		gvr := schema.GroupVersionResource{Group: info.APIGroup, Version: info.APIVersion, Resource: info.Resource}
		a.resource = client.Resource{GroupVersionResource: gvr, IsNamespaced: namespaced}
		a.namespace, a.name = info.Namespace, info.Name
	}
	return nil
}
