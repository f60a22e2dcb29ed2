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

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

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
	if !l.inOwnNamespace(path) || len(cluster.Finalizers(object)) > 0 {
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

// all returns the paths in order of deletion: by cluster.DeletionRank, and then newer objects first.
// The case's own namespace is the last one.
func (l *leftovers) all() []string {
	paths := slices.Clone(l.paths)
	slices.Reverse(paths)
	slices.SortStableFunc(paths, func(a, b string) int { return cluster.DeletionRank(a) - cluster.DeletionRank(b) })
	return append(paths, "/api/v1/namespaces/"+l.namespace)
}

// Remove deletes the objects at these URL paths, in order. To clean up after a case, pass it the
// paths that OnLeftovers received. The error names all objects
// that it could not delete.
func (s *Runner) Remove(ctx context.Context, paths []string) error {
	return cluster.Remove(ctx, s.client, paths)
}

// WaitUntilGone waits until the objects at these paths no longer exist. Namespaces and CRDs still exist
// for some time after their deletion. If no controller finishes the deletion of namespaces, WaitUntilGone
// does. Objects that are still in such a namespace then remain in the store.
func (s *Runner) WaitUntilGone(ctx context.Context, paths []string) error {
	ctx, cancel := context.WithTimeout(ctx, cluster.CleanupTimeout)
	defer cancel()
	for _, path := range paths {
		if cluster.IsNamespace(path) && !s.can.Has(format.NeedControllers) {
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

// configurations returns the paths of the webhook configurations, the policies and the bindings of the case.
func (l *leftovers) configurations() []string {
	return slices.DeleteFunc(l.all(), func(path string) bool {
		return !strings.HasPrefix(path, "/apis/"+admissionregistrationv1.GroupName+"/")
	})
}
