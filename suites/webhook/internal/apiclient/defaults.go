package apiclient

import (
	"context"
	"net/http"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
)

// AddDefaults creates the objects that controllers add to each namespace in a cluster, such as the
// ServiceAccount "default", unless they exist.
func (c *Client) AddDefaults(ctx context.Context, namespace string) error {
	for _, object := range workloads.DefaultObjects(namespace, c.target.RESTConfig().CAData) {
		r := c.ResourceOf(object)
		created := c.Do(ctx, http.MethodPost, r.CollectionPath(object), object)
		if created.Code == 0 { // no response; a denial is fine, because a cluster would deny the object too
			return created.Err()
		}
		if created.Succeeded() {
			c.defaults[r.ObjectPath(object)] = object
		}
	}
	return nil
}

// IsDefault reports whether AddDefaults created the object at a URL path.
func (c *Client) IsDefault(path string) bool { return c.defaults[path] != nil }

// KeepDefault protects the object that AddDefaults created at a URL path from being replaced by a
// user's object of the same name.
func (c *Client) KeepDefault(path string) { delete(c.defaults, path) }

// RemoveDefault deletes the object at a URL path if AddDefaults created it, so that a request can
// create an object of the same name. restore recreates the default object if the name is still
// free.
func (c *Client) RemoveDefault(ctx context.Context, path string) (restore func()) {
	c.removeDefault(ctx, path)
	return func() { c.restoreDefault(ctx, path) }
}

// removeDefault deletes the object at a URL path if AddDefaults created it, such as the
// ServiceAccount "default", so that a user's object can replace it.
func (c *Client) removeDefault(ctx context.Context, path string) {
	if object := c.defaults[path]; object != nil {
		c.Do(ctx, http.MethodDelete, path, nil)
		c.replaced[path] = object
		delete(c.defaults, path)
	}
}

// restoreDefault undoes removeDefault, unless another object is at the path.
func (c *Client) restoreDefault(ctx context.Context, path string) {
	if object := c.replaced[path]; object != nil {
		c.Fail(c.AddDefaults(ctx, edit.NamespaceOf(object)))
	}
}
