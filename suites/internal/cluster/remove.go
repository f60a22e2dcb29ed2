package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
)

// CleanupTimeout is how long the deletion of a case's objects may take.
const CleanupTimeout = 30 * time.Second

var customResourceDefinitions = apiextensionsv1.Resource("customresourcedefinitions")

// policyPath matches the API paths of admission policies and of their bindings.
var policyPath = regexp.MustCompile(`^/apis/admissionregistration\.k8s\.io/\w+/\w+admissionpolic`)

// DeletionRank returns the sort key for deleting the object at an API path. Policies and their
// bindings come first, because they could deny all other deletions. Webhook configurations come
// next, because they could deny the rest. Namespaces come last.
func DeletionRank(path string) int {
	switch {
	case policyPath.MatchString(path):
		return 0
	case strings.HasPrefix(path, "/apis/admissionregistration.k8s.io/"):
		return 1
	case IsNamespace(path):
		return 3
	}
	return 2
}

// IsNamespace reports whether an API path refers to a Namespace, such as /api/v1/namespaces/demo.
func IsNamespace(path string) bool {
	return strings.HasPrefix(path, "/api/v1/namespaces/") && strings.Count(path, "/") == 4
}

// Remove deletes the objects at these paths in order. The error names all that it could not delete.
func Remove(ctx context.Context, c *client.Client, paths []string) error {
	deadline := time.Now().Add(CleanupTimeout)
	var all error
	for _, path := range paths {
		err := remove(ctx, c, path, deadline)
		if err != nil {
			all = JoinErrors(all, fmt.Errorf("%s was not deleted: %w", path, err))
		}
		if ctx.Err() != nil || errors.Is(err, context.DeadlineExceeded) { // the other requests would fail too
			break
		}
	}
	return all
}

// remove deletes an object and its finalizers. Until the deadline, it retries while the server
// rejects the deletion, since deleted webhooks and policies can stay in effect for a moment.
func remove(ctx context.Context, c *client.Client, path string, deadline time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, max(time.Until(deadline), 0)+maxOutage)
	defer cancel()
	deletion := &client.Request{Method: http.MethodDelete, Path: path, Query: url.Values{
		"gracePeriodSeconds": {"0"}, "propagationPolicy": {"Background"},
	}}
	var rejection error
	err := wait.PollUntilContextCancel(ctx, 200*time.Millisecond, true, func(ctx context.Context) (bool, error) {
		action := "DELETE"
		a, err := c.Do(ctx, deletion)
		if err == nil && a.Succeeded() && len(Finalizers(a.Object)) > 0 && !hasServerFinalizers(path) {
			action = "remove the finalizers"
			a, err = c.Do(ctx, MergePatch(path, `{"metadata":{"finalizers":null}}`))
		}
		switch {
		case err != nil:
			return false, err
		case a.Succeeded() || a.Code == http.StatusNotFound:
			return true, nil
		}
		rejection = fmt.Errorf("%s: %w", action, a.CodeErr())
		if time.Now().After(deadline) {
			return false, rejection
		}
		return false, nil
	})
	if err != nil && rejection != nil {
		return rejection
	}
	return err
}

// MergePatch returns the request for a JSON merge patch.
func MergePatch(path, patch string) *client.Request {
	return &client.Request{
		Method: http.MethodPatch, Path: path, ContentType: string(types.MergePatchType), Body: []byte(patch),
	}
}

// hasServerFinalizers reports whether the finalizers of the object at this path belong to the API
// server itself.
func hasServerFinalizers(path string) bool {
	return IsNamespace(path) || strings.HasPrefix(path, "/apis/apiextensions.k8s.io/")
}

// Finalizers returns metadata.finalizers of an object that was decoded from JSON.
func Finalizers(object any) []any {
	m, _ := object.(map[string]any)
	metadata, _ := m["metadata"].(map[string]any)
	list, _ := metadata["finalizers"].([]any)
	return list
}
