package undertest

import (
	"cmp"
	"context"
	"net/http"
	"reflect"

	corev1 "k8s.io/api/core/v1"

	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// Prepare creates the namespace of a step and lets its user do everything, for steps whose namespaces and users
// were not known to Use. It reports whether the API server accepts the namespace.
func (c *cluster) Prepare(ctx context.Context, step check.Step) bool {
	c.authorize(ctx, step.User)
	return c.prepareNamespace(ctx, step)
}

// prepareNamespace creates the namespace of a step, and gives it the labels and annotations that the step needs.
// It reports whether the API server accepts that.
func (c *cluster) prepareNamespace(ctx context.Context, step check.Step) bool {
	name, _ := cmp.Or(get(step.Old, "metadata", "namespace"), get(step.Body, "metadata", "namespace")).(string)
	if name == "" {
		return true
	}
	wanted, current := c.Namespace(name), c.labeled[name]
	for _, override := range step.Overrides {
		if override["kind"] == "Namespace" {
			wanted = edit.With(override, name, "metadata", "name")
		}
	}
	if reflect.DeepEqual(wanted, current) {
		return true
	}
	c.beforeWrite(ctx)
	if current == nil {
		current = c.Namespace(name)
		if c.install(ctx, current) != nil {
			return false
		}
	}
	c.labeled[name] = current
	patch := edit.MergePatch(current, wanted)
	if len(patch) == 0 {
		return true
	}
	if c.prepare(ctx, http.MethodPatch, objectPath(c.ResourceOf(wanted), wanted), patch).Err() != nil {
		return false
	}
	c.labeled[name] = wanted
	c.err = cmp.Or(c.err, c.target.WaitUntilEffective(ctx, corev1.Resource("namespaces")))
	return true
}

// authorize lets a user do everything.
func (c *cluster) authorize(ctx context.Context, user *check.User) {
	if user == nil || user.Username == "" || c.users.Has(user.Username) {
		return
	}
	c.users.Insert(user.Username)
	c.beforeWrite(ctx)
	binding := newBinding("cluster-admin", Object{"kind": "User", "name": user.Username})
	binding["metadata"] = Object{"generateName": ownPrefix}
	c.err = cmp.Or(c.err, c.install(ctx, binding), c.waitUntilInEffect(ctx))
}

// Namespace returns the namespace with a name, as steps without an override have it.
func (c *cluster) Namespace(name string) Object {
	if known := c.namespaces[name]; known != nil {
		return known
	}
	return newNamespace(name, nil)
}
