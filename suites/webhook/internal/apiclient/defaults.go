package apiclient

import (
	"context"
	"net/http"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
)

// AddDefaults creates the default objects that a namespace lacks.
func (c *Client) AddDefaults(ctx context.Context, namespace string) error {
	for _, object := range workloads.DefaultObjects(namespace, c.target.RESTConfig().CAData) {
		r := c.ResourceOf(object)
		created := c.Do(ctx, http.MethodPost, r.CollectionPath(object), object)
		if created.Code == 0 { // what a policy of the manifests denies is also absent in a cluster
			return created.Err()
		}
		if created.Succeeded() {
			c.defaults[r.ObjectPath(object)] = object
		}
	}
	return nil
}

// IsDefault reports whether the object at a path is a default object.
func (c *Client) IsDefault(path string) bool { return c.defaults[path] != nil }

// KeepDefault prevents that another object replaces the default object at a path.
func (c *Client) KeepDefault(path string) { delete(c.defaults, path) }

// RemoveDefault deletes the object at a path if it is a default object, so that a request can
// create another one. If that has not happened, restore brings the default object back.
func (c *Client) RemoveDefault(ctx context.Context, path string) (restore func()) {
	c.removeDefault(ctx, path)
	return func() { c.restoreDefault(ctx, path) }
}

// removeDefault deletes the object at a path if it is a default object, so that a user's object can
// replace it.
func (c *Client) removeDefault(ctx context.Context, path string) {
	if object := c.defaults[path]; object != nil {
		c.Do(ctx, http.MethodDelete, path, nil)
		c.replaced[path] = object
		delete(c.defaults, path)
	}
}

// restoreDefault takes back removeDefault, unless another object is at the path.
func (c *Client) restoreDefault(ctx context.Context, path string) {
	if object := c.replaced[path]; object != nil {
		c.Fail(c.AddDefaults(ctx, edit.NamespaceOf(object)))
	}
}
