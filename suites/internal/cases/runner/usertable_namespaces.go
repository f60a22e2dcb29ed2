package runner

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
)

// This file prepares the namespaces of a user's case: it creates the default objects that they
// would have in a cluster, and applies the case's labels and annotations.

// addDefaultObjects creates the objects that a cluster's controllers add to every namespace, such
// as the default service account. It skips the objects that the case creates itself, and namespaces
// that do not exist.
func (u *userCase) addDefaultObjects(ctx context.Context, namespaces ...string) error {
	r := u.run
	own := ownObjects(r.c, r.vars)
	for _, namespace := range namespaces {
		for _, object := range workloads.DefaultObjects(namespace, r.runner.target.RESTConfig().CAData) {
			if slices.Contains(own, idOf(object, namespace)) {
				continue
			}
			a, err := prepare(ctx, r.runner.client, format.Step{Create: object}, namespace)
			if err != nil {
				return err
			}
			if u.tables.Tested == nil { // policies may exempt controllers
				a.request.User = workloads.CreatorOf(object)
			}
			switch got := r.runner.client.Send(ctx, a.request); got.Code {
			case 0:
				return got.Err()
			case http.StatusCreated:
				r.left.add(a.objectPath(nil), object)
			case http.StatusConflict, http.StatusNotFound:
			default: // a policy denies it
				r.journal.leaveOut("the default %s of a namespace: %s", object["kind"], got.Problem())
			}
		}
	}
	return nil
}

// usedNamespaces returns the namespaces of the case's objects and requests.
func usedNamespaces(c *format.LoadedCase, vars format.Vars) []string {
	names := sets.New(c.OtherNamespaces(vars)...).Insert(vars.Namespace)
	for _, id := range ownObjects(c, vars) {
		names.Insert(id.Namespace)
	}
	return sets.List(names)
}

// ownObjects returns the ids of the objects that the case creates. It skips the steps that cannot
// be resolved yet, for example because they refer to the response of an earlier step.
func ownObjects(c *format.LoadedCase, vars format.Vars) (ids []manifest.ID) {
	objects, _ := c.ResolveSetup(vars) // setUp reports the error
	for _, m := range c.Manifests {
		objects = append(objects, m.Object)
	}
	for i := range c.Steps {
		step, err := c.ResolveStep(i, vars)
		if err != nil || step.Create == nil || step.Subresource != "" {
			continue
		}
		if step.Namespace != nil {
			step.Create = edit.With(step.Create, *step.Namespace, "metadata", "namespace")
		}
		objects = append(objects, step.Create)
	}
	for _, object := range objects {
		ids = append(ids, idOf(object, vars.Namespace))
	}
	return ids
}

// idOf returns the id of an object. It uses namespace if the object has no metadata.namespace.
func idOf(object format.Object, namespace string) manifest.ID {
	id := (&manifest.Object{Unstructured: object.Unstructured()}).ID()
	id.Namespace = cmp.Or(id.Namespace, namespace)
	return id
}

// labelNamespaces applies the labels and annotations in a case's field namespace to the other
// namespaces that its requests use, if they exist by now. After the setup, it skips any namespace
// that it has already labeled, because a step may have changed the labels on purpose.
func (u *userCase) labelNamespaces(ctx context.Context) error {
	if !u.hasNamespaceSettings() {
		return nil
	}
	r := u.run
	for _, name := range r.c.OtherNamespaces(r.vars) {
		path := "/api/v1/namespaces/" + url.PathEscape(name)
		if u.run.isSetUp && u.undoLabels[path] != nil {
			continue
		}
		before := r.runner.client.Send(ctx, &client.Request{Method: http.MethodGet, Path: path})
		if before.Code == http.StatusNotFound {
			continue
		}
		patch, _ := json.Marshal(map[string]any{"metadata": u.namespace}) // no error for strings
		after := r.runner.client.Send(ctx, cluster.MergePatch(path, string(patch)))
		if err := cmp.Or(before.Err(), after.Err()); err != nil {
			return fmt.Errorf("set the case's labels on the namespace %s: %w", name, err)
		}
		for _, key := range u.namespace.Conflicts(before.Fields()) {
			r.journal.leaveOut("the value of %s in the Namespace %s, which the field namespace replaces", key, name)
		}
		if u.undoLabels[path] == nil {
			u.undoLabels[path] = cluster.MergePatch(path, undoPatch(u.namespace, before))
		}
		r.effects.pending.Insert(corev1.Resource("namespaces"))
		u.noteNamespaceWrite()
	}
	return nil
}

func (u *userCase) noteNamespaceWrite() {
	if u.tables.Tested != nil {
		u.tables.Tested.NoteNamespaceWrite()
	}
}

// hasNamespaceSettings reports whether a user's case has labels or annotations for its namespace.
func (u *userCase) hasNamespaceSettings() bool {
	return len(u.namespace.Labels)+len(u.namespace.Annotations) > 0
}

// undoPatch returns the merge patch that resets the labels and annotations listed in settings to
// their values in the original Namespace, or removes them if they were absent.
func undoPatch(settings format.Namespace, original *client.Response) string {
	metadata := map[string]map[string]any{}
	for field, values := range map[string]map[string]string{
		"labels": settings.Labels, "annotations": settings.Annotations,
	} {
		metadata[field] = map[string]any{}
		for key := range values {
			metadata[field][key] = edit.Path{"metadata", field, key}.Get(original.Object)
		}
	}
	patch, _ := json.Marshal(map[string]any{"metadata": metadata}) // no error for strings
	return string(patch)
}

// restoreNamespaces reverts the changes of labelNamespaces. Call it after the case's policies are
// deleted, because they could deny the patches.
func (u *userCase) restoreNamespaces(ctx context.Context) error {
	if len(u.undoLabels) == 0 {
		return nil
	}
	r := u.run
	if len(r.left.configurations()) > 0 {
		if err := r.runner.WaitForConfigurations(ctx); err != nil {
			return err
		}
	}
	for path, undo := range u.undoLabels {
		if got := r.runner.client.Send(ctx, undo); !got.Succeeded() && got.Code != http.StatusNotFound {
			return fmt.Errorf("restore the labels of %s: %w", path, got.Err())
		}
	}
	return r.effects.waitFor(ctx, corev1.Resource("namespaces"))
}
