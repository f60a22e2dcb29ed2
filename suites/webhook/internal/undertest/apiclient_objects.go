package undertest

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/pod"
)

// Read returns the stored form of an object.
func (a *api) Read(ctx context.Context, object Object) (Object, error) {
	answer := a.prepare(ctx, http.MethodGet, a.PathOf(object), nil)
	return answer.Fields(), answer.Err()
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

// dataOf returns the content of a ConfigMap or a Secret, and whether it exists.
func (a *api) dataOf(ctx context.Context, kind, namespace, name string) (map[string][]byte, bool) {
	path := fmt.Sprintf("/api/v1/namespaces/%s/%ss/%s", namespace, strings.ToLower(kind), url.PathEscape(name))
	answer, data := a.prepare(ctx, http.MethodGet, path, nil), map[string][]byte{}
	for _, field := range []string{"data", "binaryData"} {
		entries, _ := answer.Fields()[field].(Object)
		for key, value := range entries {
			text, _ := value.(string)
			data[key] = []byte(text)
			if kind == pod.Secret || field == "binaryData" {
				data[key], _ = base64.StdEncoding.DecodeString(text) // the API server has encoded it
			}
		}
	}
	return data, answer.Err() == nil
}

// create stores an object with its status.
func (a *api) create(ctx context.Context, object Object) *client.Response {
	r := a.ResourceOf(object)
	if r == nil {
		message := fmt.Sprintf("it does not serve the kind %v of %v", object["kind"], object["apiVersion"])
		return &client.Response{Code: http.StatusNotFound, Body: []byte(message)}
	}
	a.removeDefault(ctx, r.ObjectPath(object))
	created := a.prepare(ctx, http.MethodPost, r.CollectionPath(object), object)
	if created.Err() != nil {
		a.restoreDefault(ctx, r.ObjectPath(object))
	}
	if created.Err() != nil || !r.Has("status") || edit.IsZero(object["status"]) {
		return created
	}
	return a.prepare(ctx, http.MethodPatch, r.ObjectPath(created.Fields())+"/status", Object{"status": object["status"]})
}

// install creates an object and its namespace, unless they exist.
func (a *api) install(ctx context.Context, object Object) error {
	if namespace, _ := edit.Get(object, "metadata", "namespace").(string); namespace != "" {
		if err := a.install(ctx, edit.NewNamespace(namespace, nil)); err != nil {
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

// createAsUser creates an object with the mutations and the validations of the webhook, as its installer would.
func (a *api) createAsUser(ctx context.Context, object Object) error {
	answer := a.send(ctx, *check.Administrator(), http.MethodPost, a.ResourceOf(object).CollectionPath(object), object)
	if answer.Status().Reason == metav1.StatusReasonAlreadyExists {
		return nil
	}
	return answer.Err()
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
		last = a.prepare(ctx, http.MethodDelete, r.ObjectPath(object), deleteNow())
		if last.Code == 0 || last.Code == http.StatusNotFound || last.Fields()["kind"] == "Status" {
			return true, nil
		}
		release := Object{"metadata": Object{"finalizers": nil}}
		patched := a.prepare(ctx, http.MethodPatch, r.ObjectPath(object), release)
		if patched.Status().Reason == metav1.StatusReasonInvalid { // the object may be valid only in its own version
			patched = a.prepare(ctx, http.MethodPatch, a.PathOf(object), release)
		}
		refusal = cmp.Or(refusal, last.Err(), patched.Err())
		if r.Has("finalize") {
			a.prepare(ctx, http.MethodPut, r.ObjectPath(object)+"/finalize", edit.NewNamespace(edit.NameOf(object), nil))
		}
		return a.prepare(ctx, http.MethodGet, r.ObjectPath(object), nil).Code == http.StatusNotFound, nil
	}
	err := wait.PollUntilContextTimeout(ctx, 10*time.Millisecond, 30*time.Second, true, isGone)
	if err != nil || last.Code == 0 {
		return fmt.Errorf("remove %s: %w", r.ObjectPath(object), cmp.Or(refusal, last.Err(), err))
	}
	a.restoreDefault(ctx, r.ObjectPath(object))
	return nil
}

// restore takes back the changes of an object, or its deletion.
func (a *api) restore(ctx context.Context, original Object) error {
	resource := a.ResourceOf(original)
	current, err := a.Read(ctx, original)
	if err == nil && edit.Get(current, "metadata", "deletionTimestamp") == nil {
		path, patch := resource.ObjectPath(original), edit.MergePatch(check.AsWritten(current), original)
		err = a.prepare(ctx, http.MethodPatch, path, patch).Err()
		if _, hasOtherStatus := patch["status"]; hasOtherStatus && resource.Has("status") {
			err = errors.Join(err, a.prepare(ctx, http.MethodPatch, path+"/status", patch).Err())
		}
		if err == nil {
			return nil
		}
	}
	return errors.Join(a.remove(ctx, original), a.install(ctx, original)) // no update takes some changes back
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
	return a.prepare(ctx, http.MethodPost, a.ResourceOf(object).CollectionPath(object)+"?dryRun=All&fieldValidation=Strict",
		edit.Without(object, "metadata", "resourceVersion"))
}

// rejection returns the error for a manifest that was not created. It is a *manifest.InvalidError, unless
// the API server has not answered.
func (a *api) rejection(redactor secrets.Redactor, object Object, at manifest.Position, err error) error {
	failure, hasAnswered := errors.AsType[*apierrors.StatusError](err)
	if hasAnswered {
		err = errors.New(redactor.Status(failure.ErrStatus, secrets.Is(object)).Message)
	} else if a.ResourceOf(object) != nil {
		return err
	}
	return &manifest.InvalidError{
		Position: at, Object: fmt.Sprint(object["kind"], " ", edit.NameOf(object)),
		Err: fmt.Errorf("the API server rejects the object: %w", err),
	}
}
