package undertest

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
	"github.com/gatehouse-dev/gatehouse/suites/target"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// collectionPath returns the URL path of the objects in the namespace of an object.
func collectionPath(r *check.Resource, object Object) string {
	return r.Path(namespaceOf(object), "", "")
}

// objectPath returns the URL path of an object.
func objectPath(r *check.Resource, object Object) string {
	return r.Path(namespaceOf(object), nameOf(object), "")
}

func namespaceOf(object Object) string {
	namespace, _ := get(object, "metadata", "namespace").(string)
	return cmp.Or(namespace, metav1.NamespaceDefault)
}

// api is a client of the API server.
type api struct {
	target target.Target
	// err is the first error of the environment.
	err       error
	client    *client.Client
	resources map[schema.GroupVersionKind]*check.Resource
	schemas   client.Schemas
	writes    *writeTimes
	// user makes the requests that name none.
	user *check.User
	// defaults has the default objects of namespaces by their paths, and replaced those that a user's object replaces.
	defaults, replaced map[string]Object
	// unconverted are the names of the CRDs whose conversion webhooks are not under test.
	unconverted []string
}

func newAPI(t target.Target) (*api, error) {
	writes := &writeTimes{}
	c, err := client.New(writes.record(t.RESTConfig()))
	return &api{target: t, client: c, writes: writes, defaults: map[string]Object{}, replaced: map[string]Object{}}, err
}

// discover reads which resources the API server serves.
func (a *api) discover(ctx context.Context, crds []*apiextensionsv1.CustomResourceDefinition) error {
	all, err := a.client.Resources(ctx)
	if err != nil {
		return err
	}
	a.resources = map[schema.GroupVersionKind]*check.Resource{}
	for _, listed := range all {
		r := &check.Resource{Served: listed}
		for _, crd := range crds {
			if crd.Name == r.GroupResource().String() {
				r.CRD = crd
			}
		}
		if r.CRD != nil && slices.Contains(a.unconverted, r.CRD.Name) { // checks must not compare its versions
			r.CRD = new(*r.CRD)
			r.CRD.Spec.Conversion = nil
			r.CRD.Spec.Versions = []apiextensionsv1.CustomResourceDefinitionVersion{r.DefinedVersion()}
		}
		a.resources[r.GroupVersion().WithKind(r.Kind)] = r
	}
	return nil
}

// ResourceOf returns the resource of an object, or nil if the API server does not serve its kind.
func (a *api) ResourceOf(object Object) *check.Resource {
	return a.resources[(&unstructured.Unstructured{Object: object}).GroupVersionKind()]
}

// SchemaOf returns the schema of an object. It is empty if the API server publishes none.
func (a *api) SchemaOf(object Object) *edit.Schema {
	r := a.ResourceOf(object)
	if r == nil {
		return &edit.Schema{}
	}
	if defined := r.DefinedVersion().Schema; defined != nil {
		return defined.OpenAPIV3Schema
	}
	return a.schemas.Get(a.client, r.GroupVersion().WithKind(r.Kind))
}

// send sends a request as a user.
func (a *api) send(ctx context.Context, user check.User, method, path string, body any) *client.Response {
	return a.client.Send(ctx, newRequest(user, method, path, body))
}

// newRequest returns a request of a user. The body of a PATCH request is a merge patch, unless the URL has a
// field manager.
func newRequest(user check.User, method, path string, body any) *client.Request {
	var data []byte
	if fields, isObject := body.(Object); body != nil && (!isObject || fields != nil) {
		data, _ = json.Marshal(body) // no error for API types
	}
	contentType := "application/json"
	if strings.Contains(path, "fieldManager=") {
		contentType = string(types.ApplyYAMLPatchType)
	} else if method == http.MethodPatch {
		contentType = string(types.MergePatchType)
	}
	return &client.Request{Method: method, Path: path, ContentType: contentType, Body: data, User: &user}
}

// prepare sends a request that no webhook sees.
func (a *api) prepare(ctx context.Context, method, path string, body any) *client.Response {
	return a.send(ctx, setupUser(), method, path, body)
}

// create stores an object with its status.
func (a *api) create(ctx context.Context, object Object) *client.Response {
	r := a.ResourceOf(object)
	if r == nil {
		message := fmt.Sprintf("it does not serve the kind %v of %v", object["kind"], object["apiVersion"])
		return &client.Response{Code: http.StatusNotFound, Body: []byte(message)}
	}
	a.removeDefault(ctx, objectPath(r, object))
	created := a.prepare(ctx, http.MethodPost, collectionPath(r, object), object)
	if created.Err() != nil {
		a.restoreDefault(ctx, objectPath(r, object))
	}
	if created.Err() != nil || !r.Has("status") || edit.IsZero(object["status"]) {
		return created
	}
	return a.prepare(ctx, http.MethodPatch, objectPath(r, created.Fields())+"/status", Object{"status": object["status"]})
}

// install creates an object and its namespace, unless they exist.
func (a *api) install(ctx context.Context, object Object) error {
	if namespace, _ := get(object, "metadata", "namespace").(string); namespace != "" {
		if err := a.install(ctx, newNamespace(namespace, nil)); err != nil {
			return err
		}
	}
	created := a.create(ctx, object)
	switch {
	case created.Status().Reason == metav1.StatusReasonAlreadyExists:
		return nil
	case created.Err() != nil || object["kind"] != "Namespace":
		return created.Err()
	}
	return a.addDefaults(ctx, created.Field("metadata", "name"))
}

// addDefaults creates the default objects that a namespace lacks.
func (a *api) addDefaults(ctx context.Context, namespace string) error {
	for _, object := range workloads.DefaultObjects(namespace, a.target.RESTConfig().CAData) {
		r := a.ResourceOf(object)
		created := a.prepare(ctx, http.MethodPost, collectionPath(r, object), object)
		if created.Code == 0 { // what a policy of the manifests denies is also absent in a cluster
			return created.Err()
		}
		if created.Succeeded() {
			a.defaults[objectPath(r, object)] = object
		}
	}
	return nil
}

// removeDefault deletes the object at a path if it is a default object, so that a user's object can replace it.
func (a *api) removeDefault(ctx context.Context, path string) {
	if object := a.defaults[path]; object != nil {
		a.prepare(ctx, http.MethodDelete, path, nil)
		a.replaced[path] = object
		delete(a.defaults, path)
	}
}

// restoreDefault takes back removeDefault, unless another object is at the path.
func (a *api) restoreDefault(ctx context.Context, path string) {
	if object := a.replaced[path]; object != nil {
		a.err = cmp.Or(a.err, a.addDefaults(ctx, namespaceOf(object)))
	}
}

func newNamespace(name string, labels Object) Object {
	return Object{"apiVersion": "v1", "kind": "Namespace", "metadata": Object{"name": name, "labels": labels}}
}

// deleteNow is the body of a DELETE request.
func deleteNow() Object {
	return Object{"apiVersion": "v1", "kind": "DeleteOptions", "gracePeriodSeconds": 0, "propagationPolicy": "Background"}
}

// remove deletes an object in spite of its finalizers, and waits until it is gone.
func (a *api) remove(ctx context.Context, object Object) error {
	r := new(*a.ResourceOf(object))
	if r.CRD != nil { // the conversion webhook may be broken
		for _, version := range r.CRD.Spec.Versions {
			if version.Storage && version.Served {
				r.Version = version.Name
			}
		}
	}
	last := &client.Response{}
	var refusal error
	isGone := func(ctx context.Context) (bool, error) {
		last = a.prepare(ctx, http.MethodDelete, objectPath(r, object), deleteNow())
		if last.Code == 0 || last.Code == http.StatusNotFound || last.Fields()["kind"] == "Status" {
			return true, nil
		}
		release := Object{"metadata": Object{"finalizers": nil}}
		patched := a.prepare(ctx, http.MethodPatch, objectPath(r, object), release)
		if patched.Status().Reason == metav1.StatusReasonInvalid { // the object may be valid only in its own version
			patched = a.prepare(ctx, http.MethodPatch, objectPath(a.ResourceOf(object), object), release)
		}
		refusal = cmp.Or(refusal, last.Err(), patched.Err())
		if r.Has("finalize") {
			a.prepare(ctx, http.MethodPut, objectPath(r, object)+"/finalize", newNamespace(nameOf(object), nil))
		}
		return a.prepare(ctx, http.MethodGet, objectPath(r, object), nil).Code == http.StatusNotFound, nil
	}
	err := wait.PollUntilContextTimeout(ctx, 10*time.Millisecond, 30*time.Second, true, isGone)
	if err != nil || last.Code == 0 {
		return fmt.Errorf("remove %s: %w", objectPath(r, object), cmp.Or(refusal, last.Err(), err))
	}
	a.restoreDefault(ctx, objectPath(r, object))
	return nil
}

// Validate returns the error of the API server for a manifest, as kubectl apply gets it, or nil.
func (a *api) Validate(ctx context.Context, object Object) error {
	if a.ResourceOf(object) == nil {
		return fmt.Errorf("API servers do not serve %v", object["apiVersion"])
	}
	if answer := a.tryCreate(ctx, object); answer.Status().Reason != metav1.StatusReasonAlreadyExists {
		return answer.Err()
	}
	return nil
}

// decode returns the error of the API server for an object with unknown fields or wrong types, or nil.
func (a *api) decode(ctx context.Context, object Object) error {
	if answer := a.tryCreate(ctx, object); answer.Code == http.StatusBadRequest {
		return answer.Err()
	}
	return nil
}

func (a *api) tryCreate(ctx context.Context, object Object) *client.Response {
	return a.prepare(ctx, http.MethodPost, collectionPath(a.ResourceOf(object), object)+"?dryRun=All&fieldValidation=Strict",
		edit.Without(object, "metadata", "resourceVersion"))
}

// Resources returns the resources that the API server serves, sorted by group, name and version.
func (a *api) Resources() []*check.Resource {
	var all []*check.Resource
	for _, r := range a.resources {
		all = append(all, r)
	}
	slices.SortFunc(all, func(a, b *check.Resource) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Resource, b.Resource),
			cmp.Compare(a.Version, b.Version))
	})
	return all
}

// list returns the objects at a path.
func (a *api) list(ctx context.Context, path string) (objects []Object, _ error) {
	answer := a.prepare(ctx, http.MethodGet, path, nil)
	items, _ := answer.Fields()["items"].([]any)
	for _, item := range items {
		objects = append(objects, item.(Object))
	}
	return objects, answer.Err()
}

// Read returns the stored form of an object.
func (a *api) Read(ctx context.Context, object Object) (Object, error) {
	answer := a.prepare(ctx, http.MethodGet, objectPath(a.ResourceOf(object), object), nil)
	return answer.Fields(), answer.Err()
}

// Object is a Kubernetes object as decoded JSON.
type Object = check.Object

// waitUntilInEffect waits until all that was installed affects new requests.
func (a *api) waitUntilInEffect(ctx context.Context) error {
	var resources []schema.GroupResource
	for _, name := range []string{
		"mutatingwebhookconfigurations.admissionregistration.k8s.io",
		"validatingwebhookconfigurations.admissionregistration.k8s.io",
		"validatingadmissionpolicybindings.admissionregistration.k8s.io",
		"customresourcedefinitions.apiextensions.k8s.io", "clusterrolebindings.rbac.authorization.k8s.io", "namespaces",
	} {
		resources = append(resources, schema.ParseGroupResource(name))
	}
	return a.target.WaitUntilEffective(ctx, resources...)
}

// inNamespace returns an object with a namespace, if its kind needs one.
func (a *api) inNamespace(object Object, fallback string) Object {
	if !a.ResourceOf(object).IsNamespaced {
		return edit.Without(object, "metadata", "namespace")
	}
	namespace, _ := get(object, "metadata", "namespace").(string)
	return edit.With(object, cmp.Or(namespace, fallback), "metadata", "namespace")
}

func get(object Object, path ...string) any { return edit.Path(path).Get(object) }

func nameOf(object Object) string {
	name, _ := get(object, "metadata", "name").(string)
	return name
}
