package apiclient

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
func (c *Client) Read(ctx context.Context, object Object) (Object, error) {
	response := c.Do(ctx, http.MethodGet, c.PathOf(object), nil)
	return response.Fields(), response.Err()
}

// List returns the objects at a path.
func (c *Client) List(ctx context.Context, path string) (objects []Object, _ error) {
	response := c.Do(ctx, http.MethodGet, path, nil)
	items, _ := response.Fields()["items"].([]any)
	for _, item := range items {
		objects = append(objects, item.(Object))
	}
	return objects, response.Err()
}

// DataOf returns the content of a ConfigMap or a Secret, and whether it exists.
func (c *Client) DataOf(ctx context.Context, kind, namespace, name string) (map[string][]byte, bool) {
	path := fmt.Sprintf("/api/v1/namespaces/%s/%ss/%s", namespace, strings.ToLower(kind), url.PathEscape(name))
	response, data := c.Do(ctx, http.MethodGet, path, nil), map[string][]byte{}
	for _, field := range []string{"data", "binaryData"} {
		entries, _ := response.Fields()[field].(Object)
		for key, value := range entries {
			text, _ := value.(string)
			data[key] = []byte(text)
			if kind == pod.Secret || field == "binaryData" {
				data[key], _ = base64.StdEncoding.DecodeString(text) // the API server has encoded it
			}
		}
	}
	return data, response.Err() == nil
}

// Create stores an object with its status.
func (c *Client) Create(ctx context.Context, object Object) *client.Response {
	r := c.ResourceOf(object)
	if r == nil {
		message := fmt.Sprintf("it does not serve the kind %v of %v", object["kind"], object["apiVersion"])
		return &client.Response{Code: http.StatusNotFound, Body: []byte(message)}
	}
	c.removeDefault(ctx, r.ObjectPath(object))
	cleanUp := c.GuardCreation(ctx, object)
	created := c.Do(ctx, http.MethodPost, r.CollectionPath(object), object)
	cleanUp(created)
	if created.Err() != nil {
		c.restoreDefault(ctx, r.ObjectPath(object))
	}
	if created.Err() != nil || !r.Has("status") || edit.IsZero(object["status"]) {
		return created
	}
	return c.Do(ctx, http.MethodPatch, r.ObjectPath(created.Fields())+"/status", Object{"status": object["status"]})
}

// GuardCreation prepares for the creation of an object. Pass the response to cleanUp, which removes the
// object if the request has stored it and then failed. That happens if its conversion for the response
// fails.
func (c *Client) GuardCreation(ctx context.Context, object Object) (cleanUp func(*client.Response)) {
	r := c.ResourceOf(object)
	mayBeLeft := r != nil && r.HasConversionWebhook() && edit.NameOf(object) != "" &&
		c.Do(ctx, http.MethodGet, inStorageVersion(r).ObjectPath(object), nil).Code == http.StatusNotFound
	return func(response *client.Response) {
		if mayBeLeft && response.Code >= http.StatusInternalServerError {
			c.Fail(c.Remove(ctx, object))
		}
	}
}

// inStorageVersion returns the version of a resource whose requests need no conversion webhook, which
// may be broken.
func inStorageVersion(r *check.Resource) *check.Resource {
	r = new(*r)
	if r.CRD != nil {
		for _, version := range r.CRD.Spec.Versions {
			if version.Storage && version.Served {
				r.Version = version.Name
			}
		}
	}
	return r
}

// Install creates an object and its namespace, unless they exist.
func (c *Client) Install(ctx context.Context, object Object) error {
	if namespace, _ := edit.Get(object, "metadata", "namespace").(string); namespace != "" {
		if err := c.Install(ctx, edit.NewNamespace(namespace, nil)); err != nil {
			return err
		}
	}
	created := c.Create(ctx, object)
	switch {
	case created.Status().Reason == metav1.StatusReasonAlreadyExists:
		return nil
	case created.Err() != nil || object["kind"] != "Namespace":
		return created.Err()
	}
	return c.AddDefaults(ctx, created.Field("metadata", "name"))
}

// CreateAsUser creates an object as an administrator would, so that the webhooks mutate and
// validate it. It is not an error if the object exists.
func (c *Client) CreateAsUser(ctx context.Context, object Object) error {
	path := c.ResourceOf(object).CollectionPath(object)
	response := c.Send(ctx, NewRequest(*check.Administrator(), http.MethodPost, path, object))
	if response.Status().Reason == metav1.StatusReasonAlreadyExists {
		return nil
	}
	return response.Err()
}

// DeleteNow returns the DeleteOptions for a deletion without a grace period.
func DeleteNow() Object {
	return Object{"apiVersion": "v1", "kind": "DeleteOptions", "gracePeriodSeconds": 0, "propagationPolicy": "Background"}
}

// Remove deletes an object in spite of its finalizers, and waits until it is gone.
func (c *Client) Remove(ctx context.Context, object Object) error {
	return c.RemoveAfter(ctx, object, func() {})
}

// RemoveAfter is like Remove. If finalizers keep the deleted object, it calls finalize before it
// removes them.
func (c *Client) RemoveAfter(ctx context.Context, object Object, finalize func()) error {
	r := inStorageVersion(c.ResourceOf(object))
	last := &client.Response{}
	var rejection error
	isGone := func(ctx context.Context) (bool, error) {
		last = c.Do(ctx, http.MethodDelete, r.ObjectPath(object), DeleteNow())
		if last.Code == 0 || last.Code == http.StatusNotFound || last.Fields()["kind"] == "Status" {
			return true, nil
		}
		if len(check.FinalizersOf(last.Fields())) > 0 {
			finalize()
		}
		release := Object{"metadata": Object{"finalizers": nil}}
		patched := c.Do(ctx, http.MethodPatch, r.ObjectPath(object), release)
		if patched.Status().Reason == metav1.StatusReasonInvalid { // the object may be valid only in its own version
			patched = c.Do(ctx, http.MethodPatch, c.PathOf(object), release)
		}
		rejection = cmp.Or(rejection, last.Err(), patched.Err())
		if r.Has("finalize") {
			c.Do(ctx, http.MethodPut, r.ObjectPath(object)+"/finalize", edit.NewNamespace(edit.NameOf(object), nil))
		}
		return c.Do(ctx, http.MethodGet, r.ObjectPath(object), nil).Code == http.StatusNotFound, nil
	}
	err := wait.PollUntilContextTimeout(ctx, 10*time.Millisecond, 30*time.Second, true, isGone)
	if err != nil || last.Code == 0 {
		return fmt.Errorf("remove %s: %w", r.ObjectPath(object), cmp.Or(rejection, last.Err(), err))
	}
	c.restoreDefault(ctx, r.ObjectPath(object))
	return nil
}

// Restore returns an object to its original state, and creates it again if it was deleted.
func (c *Client) Restore(ctx context.Context, original Object) error {
	resource := c.ResourceOf(original)
	current, err := c.Read(ctx, original)
	if err == nil && edit.Get(current, "metadata", "deletionTimestamp") == nil {
		path, patch := resource.ObjectPath(original), edit.MergePatch(check.AsWritten(current), original)
		err = c.Do(ctx, http.MethodPatch, path, patch).Err()
		if _, hasOtherStatus := patch["status"]; hasOtherStatus && resource.Has("status") {
			err = errors.Join(err, c.Do(ctx, http.MethodPatch, path+"/status", patch).Err())
		}
		if err == nil {
			return nil
		}
	}
	return errors.Join(c.Remove(ctx, original), c.Install(ctx, original)) // a patch cannot undo all changes
}

// Validate creates an object as a dry run with strict field validation, and returns the error of
// the API server. It is not an error if the object exists.
func (c *Client) Validate(ctx context.Context, object Object) error {
	if c.ResourceOf(object) == nil {
		return fmt.Errorf("API servers do not serve %v", object["apiVersion"])
	}
	if response := c.tryCreate(ctx, object); response.Status().Reason != metav1.StatusReasonAlreadyExists {
		return response.Err()
	}
	return nil
}

// Decode returns the error of the API server for an object with unknown fields or wrong types, or
// nil.
func (c *Client) Decode(ctx context.Context, object Object) error {
	if response := c.tryCreate(ctx, object); response.Code == http.StatusBadRequest {
		return response.Err()
	}
	return nil
}

func (c *Client) tryCreate(ctx context.Context, object Object) *client.Response {
	return c.Do(ctx, http.MethodPost, c.ResourceOf(object).CollectionPath(object)+"?dryRun=All&fieldValidation=Strict",
		edit.Without(object, "metadata", "resourceVersion"))
}

// Rejection turns the error from creating a manifest object into a redacted *manifest.InvalidError
// with the object's position. If the API server did not respond, the manifest is not to blame, and
// err is returned unchanged.
func (c *Client) Rejection(redactor secrets.Redactor, object Object, at manifest.Position, err error) error {
	failure, hasAnswered := errors.AsType[*apierrors.StatusError](err)
	if hasAnswered {
		err = errors.New(redactor.Status(failure.ErrStatus, secrets.Is(object)).Message)
	} else if c.ResourceOf(object) != nil {
		return err
	}
	return &manifest.InvalidError{
		Position: at, Object: fmt.Sprint(object["kind"], " ", edit.NameOf(object)),
		Err: fmt.Errorf("the API server rejects the object: %w", err),
	}
}
