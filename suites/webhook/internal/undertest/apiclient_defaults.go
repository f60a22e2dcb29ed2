package undertest

import (
	"cmp"
	"context"
	"net/http"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
)

// addDefaults creates the default objects that a namespace lacks.
func (a *api) addDefaults(ctx context.Context, namespace string) error {
	for _, object := range workloads.DefaultObjects(namespace, a.target.RESTConfig().CAData) {
		r := a.ResourceOf(object)
		created := a.prepare(ctx, http.MethodPost, r.CollectionPath(object), object)
		if created.Code == 0 { // what a policy of the manifests denies is also absent in a cluster
			return created.Err()
		}
		if created.Succeeded() {
			a.defaults[r.ObjectPath(object)] = object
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
		a.err = cmp.Or(a.err, a.addDefaults(ctx, edit.NamespaceOf(object)))
	}
}
