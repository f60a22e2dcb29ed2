package runner

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
)

// cleanupTimeout is how long the deletion of a case's objects may take.
const cleanupTimeout = 30 * time.Second

// leftovers collects the paths of a case's objects that are not deleted together with its
// namespace.
type leftovers struct {
	namespace string // the case's namespace
	caseName  string
	paths     []string
	onChange  func(all []string) // called with the paths of all objects to delete, whenever they change
}

// addExpected adds the object that a request will write, in case its response gets lost. It only
// adds names that contain the name of the case, so that it is safe to delete them. The returned
// function takes the path off the list again.
func (l *leftovers) addExpected(path string) (forget func()) {
	if path == "" || slices.Contains(l.paths, path) || !l.owns(path) {
		return func() {}
	}
	l.set(append(l.paths, path))
	return func() { l.set(slices.DeleteFunc(l.paths, func(p string) bool { return p == path })) }
}

// add adds an object that the server has created. Objects in the case's namespace are only added if
// they have finalizers, which would block the deletion of the namespace.
func (l *leftovers) add(path string, object any) {
	if path == "" || slices.Contains(l.paths, path) {
		return
	}
	if !l.inOwnNamespace(path) || len(finalizers(object)) > 0 {
		l.set(append(l.paths, path))
	}
}

// owns reports whether the object at path belongs to the case, and not to the cluster.
func (l *leftovers) owns(path string) bool {
	return strings.Contains(path, l.caseName) || slices.Contains(l.paths, path)
}

func (l *leftovers) inOwnNamespace(path string) bool {
	return strings.Contains(path, "/namespaces/"+url.PathEscape(l.namespace)+"/")
}

func (l *leftovers) set(paths []string) {
	l.paths = paths
	l.onChange(l.all())
}

// all returns the paths in order of deletion: first configurations and policies, since they could
// reject the other deletions, and at the end namespaces, with the case's own as the last one.
// Otherwise, newer objects come first.
func (l *leftovers) all() []string {
	paths := slices.Clone(l.paths)
	slices.Reverse(paths)
	slices.SortStableFunc(paths, func(a, b string) int { return deletionRank(a) - deletionRank(b) })
	return append(paths, "/api/v1/namespaces/"+l.namespace)
}

func deletionRank(path string) int {
	switch {
	case strings.HasPrefix(path, "/apis/admissionregistration.k8s.io/"):
		return 0
	case isNamespace(path):
		return 2
	}
	return 1
}

func isNamespace(path string) bool {
	return strings.HasPrefix(path, "/api/v1/namespaces/") && strings.Count(path, "/") == 4
}

// Remove deletes the objects at these paths in order; see OnLeftovers. The error names all objects
// that it could not delete.
func (s *Runner) Remove(ctx context.Context, paths []string) error {
	return removeAll(ctx, s.client, paths)
}

// removeAll implements Remove. If it cannot delete an object, it goes on with the others.
func removeAll(ctx context.Context, c *client.Client, paths []string) error {
	deadline := time.Now().Add(cleanupTimeout)
	var all error
	for _, path := range paths {
		err := remove(ctx, c, path, deadline)
		if err != nil {
			all = joinErrors(all, fmt.Errorf("%s was not deleted: %w", path, err))
		}
		if ctx.Err() != nil || errors.Is(err, context.DeadlineExceeded) { // the other requests would fail too
			break
		}
	}
	return all
}

// WaitUntilGone waits until the objects at these paths no longer exist. Namespaces and CRDs still exist
// for some time after their deletion. If no controller finishes the deletion of namespaces, WaitUntilGone
// does. Objects that are still in such a namespace then remain in the store.
func (s *Runner) WaitUntilGone(ctx context.Context, paths []string) error {
	ctx, cancel := context.WithTimeout(ctx, cleanupTimeout)
	defer cancel()
	for _, path := range paths {
		if isNamespace(path) && !s.can.Has(format.NeedControllers) {
			if err := finalizeNamespace(ctx, s.client, path); err != nil {
				return fmt.Errorf("finish the deletion of %s: %w", path, err)
			}
		}
		err := wait.PollUntilContextCancel(ctx, 50*time.Millisecond, true, func(ctx context.Context) (bool, error) {
			there, err := s.exists(ctx, path)
			return !there, err
		})
		if err != nil {
			return fmt.Errorf("wait until %s no longer exists: %w", path, err)
		}
	}
	return nil
}

// finalizeNamespace removes the finalizers of a deleted namespace. It does nothing if the namespace
// does not exist.
func finalizeNamespace(ctx context.Context, c *client.Client, path string) error {
	a, err := c.Do(ctx, &client.Request{Method: http.MethodGet, Path: path})
	if err != nil || a.Code == http.StatusNotFound {
		return err
	}
	var namespace corev1.Namespace
	if err := json.Unmarshal(a.Body, &namespace); err != nil {
		return err
	}
	namespace.Spec.Finalizers = nil
	body, err := json.Marshal(namespace)
	if err != nil {
		return err
	}
	a, err = c.Do(ctx, &client.Request{
		Method: http.MethodPut, Path: path + "/finalize", ContentType: runtime.ContentTypeJSON, Body: body,
	})
	if err == nil && !a.Succeeded() && a.Code != http.StatusNotFound {
		err = a.CodeErr()
	}
	return err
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
		if err == nil && a.Succeeded() && len(finalizers(a.Object)) > 0 && !hasServerFinalizers(path) {
			action = "remove the finalizers"
			a, err = c.Do(ctx, mergePatch(path, `{"metadata":{"finalizers":null}}`))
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

func mergePatch(path, patch string) *client.Request {
	return &client.Request{
		Method: http.MethodPatch, Path: path, ContentType: string(types.MergePatchType), Body: []byte(patch),
	}
}

// hasServerFinalizers reports whether the finalizers of the object at this path belong to the API
// server itself.
func hasServerFinalizers(path string) bool {
	return isNamespace(path) || strings.HasPrefix(path, "/apis/apiextensions.k8s.io/")
}

func finalizers(object any) []any {
	m, _ := object.(map[string]any)
	metadata, _ := m["metadata"].(map[string]any)
	list, _ := metadata["finalizers"].([]any)
	return list
}
