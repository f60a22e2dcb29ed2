package runner

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilrand "k8s.io/apimachinery/pkg/util/rand"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/version"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
)

// namespaceTimeout is how long the server may take to create the default objects in a new
// namespace.
const namespaceTimeout = 30 * time.Second

// uniqueName returns a DNS label for ${case}: the end of the case's id, which makes it readable,
// and a random suffix.
func uniqueName(id string) string {
	name := strings.ToLower(id[strings.LastIndex(id, "/")+1:])
	name = strings.Trim(strings.Map(func(r rune) rune {
		if (r >= 'a' && r <= 'z') || (r >= '0' && r <= '9') {
			return r
		}
		return '-'
	}, name), "-")
	if len(name) > 20 {
		name = strings.TrimRight(name[:20], "-")
	}
	if name == "" || name[0] < 'a' {
		name = "c" + name
	}
	return name + "-" + utilrand.String(6)
}

// createNamespace creates the case's namespace and waits until controllers have created the default
// objects in it. Otherwise, the case could observe their creation.
func (s *Runner) createNamespace(ctx context.Context, name string, settings format.Namespace) error {
	labels := map[string]string{cluster.ManagedByLabel: cluster.Manager}
	if s.release.Binary.LessThan(version.MajorMinor(1, 21)) { // later servers add this label themselves
		labels[corev1.LabelMetadataName] = name
	}
	maps.Copy(labels, s.target.Info().Cluster.NamespaceLabels)
	maps.Copy(labels, s.target.Labels())
	maps.Copy(labels, settings.Labels)
	namespace := corev1.Namespace{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "Namespace"},
		ObjectMeta: metav1.ObjectMeta{Name: name, Labels: labels, Annotations: settings.Annotations},
	}
	if _, err := s.client.Post(ctx, "/api/v1/namespaces", namespace); err != nil {
		return fmt.Errorf("create the case's namespace: %w", err)
	}
	defaultObjects, err := s.defaultObjects(ctx)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, namespaceTimeout)
	defer cancel()
	for _, path := range defaultObjects {
		err := wait.PollUntilContextCancel(ctx, 50*time.Millisecond, true, func(ctx context.Context) (bool, error) {
			return s.exists(ctx, "/api/v1/namespaces/"+name+path)
		})
		if err != nil {
			return fmt.Errorf("wait for %s in the case's namespace: %w", path, err)
		}
	}
	if s.waitsLong {
		time.Sleep(time.Second) // the controllers of the owner may add more
	}
	return nil
}

// addDefaultObjects gives namespaces of a user's case what controllers would create there, except the objects that
// the case creates itself. It skips a namespace that does not exist.
func (r *run) addDefaultObjects(ctx context.Context, namespaces ...string) error {
	own := r.ownObjects()
	for _, namespace := range namespaces {
		for _, object := range workloads.DefaultObjects(namespace, r.runner.target.RESTConfig().CAData) {
			if slices.Contains(own, r.idOf(object)) {
				continue
			}
			a, err := prepare(ctx, r.runner.client, format.Step{Create: object}, namespace)
			if err != nil {
				return err
			}
			if r.runner.Tested == nil { // policies may exempt controllers
				a.request.User = workloads.CreatorOf(object)
			}
			switch got := r.runner.client.Send(ctx, a.request); got.Code {
			case 0:
				return got.Err()
			case http.StatusCreated:
				r.left.add(a.objectPath(nil), object)
			case http.StatusConflict, http.StatusNotFound:
			default: // a policy denies it
				r.leftOut = append(r.leftOut, fmt.Sprintf("%s: the default %s of a namespace: %s", r.part,
					object["kind"], got.Problem()))
			}
		}
	}
	return nil
}

// usedNamespaces returns the namespaces of the case's objects and requests.
func (r *run) usedNamespaces() []string {
	names := sets.New(r.c.OtherNamespaces(r.vars)...).Insert(r.vars.Namespace)
	for _, id := range r.ownObjects() {
		names.Insert(id.Namespace)
	}
	return sets.List(names)
}

// ownObjects returns the objects that the case creates, as far as they are known by now.
func (r *run) ownObjects() (ids []manifest.ID) {
	objects, _ := r.c.ResolveSetup(r.vars) // setUp reports the error
	for _, m := range r.c.Manifests {
		objects = append(objects, m.Object)
	}
	for i := range r.c.Steps {
		step, err := r.c.ResolveStep(i, r.vars)
		if err != nil || step.Create == nil || step.Subresource != "" {
			continue
		}
		if step.Namespace != nil {
			step.Create = edit.With(step.Create, *step.Namespace, "metadata", "namespace")
		}
		objects = append(objects, step.Create)
	}
	for _, object := range objects {
		ids = append(ids, r.idOf(object))
	}
	return ids
}

// idOf returns the id of an object. The default of its namespace is that of the case.
func (r *run) idOf(object format.Object) manifest.ID {
	id := (&manifest.Object{Unstructured: object.Unstructured()}).ID()
	id.Namespace = cmp.Or(id.Namespace, r.vars.Namespace)
	return id
}

// findDefaultObjects returns the objects that controllers create in every namespace, as paths below
// the namespace. It looks for them in kube-public, in which users hardly create objects.
func (s *Runner) findDefaultObjects(ctx context.Context) ([]string, error) {
	var found []string
	for _, path := range []string{"/serviceaccounts/default", "/configmaps/kube-root-ca.crt"} {
		there, err := s.exists(ctx, "/api/v1/namespaces/kube-public"+path)
		if err != nil {
			return nil, err
		}
		if there {
			found = append(found, path)
		}
	}
	return found, nil
}

func (s *Runner) exists(ctx context.Context, path string) (bool, error) {
	a, err := s.client.Do(ctx, &client.Request{Method: http.MethodGet, Path: path})
	if err != nil {
		return false, err
	}
	return a.Code == http.StatusOK, nil
}

// labelNamespaces gives the labels and the annotations of a user's case to the other namespaces of its requests,
// if they exist by now. After the setup, it does that only once for each, because a step may change them.
func (r *run) labelNamespaces(ctx context.Context) error {
	if !r.hasNamespaceSettings() {
		return nil
	}
	for _, name := range r.c.OtherNamespaces(r.vars) {
		path := "/api/v1/namespaces/" + url.PathEscape(name)
		if r.isSetUp && r.undoLabels[path] != nil {
			continue
		}
		before := r.runner.client.Send(ctx, &client.Request{Method: http.MethodGet, Path: path})
		if before.Code == http.StatusNotFound {
			continue
		}
		patch, _ := json.Marshal(map[string]any{"metadata": r.namespace}) // no error for strings
		after := r.runner.client.Send(ctx, cluster.MergePatch(path, string(patch)))
		if err := cmp.Or(before.Err(), after.Err()); err != nil {
			return fmt.Errorf("give the labels of the case to the namespace %s: %w", name, err)
		}
		for _, key := range r.namespace.Conflicts(before.Fields()) {
			r.leftOut = append(r.leftOut, fmt.Sprintf("%s: the value of %s in the Namespace %s, which the field "+
				"namespace replaces", r.part, key, name))
		}
		if r.undoLabels[path] == nil {
			r.undoLabels[path] = cluster.MergePatch(path, undoPatch(r.namespace, before))
		}
		r.effects.pending.Insert(corev1.Resource("namespaces"))
	}
	return nil
}

// hasNamespaceSettings reports whether a user's case has labels or annotations for its namespace.
func (r *run) hasNamespaceSettings() bool {
	return r.isOfUserTable() && len(r.namespace.Labels)+len(r.namespace.Annotations) > 0
}

// undoPatch returns the merge patch that gives the keys of the settings their values in a namespace.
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

// restoreNamespaces takes back what labelNamespaces has done. Call it after the deletion of the case's policies,
// which may deny that.
func (r *run) restoreNamespaces(ctx context.Context) error {
	if len(r.undoLabels) == 0 {
		return nil
	}
	if len(r.configurations()) > 0 {
		if err := r.runner.WaitForConfigurations(ctx); err != nil {
			return err
		}
	}
	for path, undo := range r.undoLabels {
		if got := r.runner.client.Send(ctx, undo); !got.Succeeded() && got.Code != http.StatusNotFound {
			return fmt.Errorf("restore the labels of %s: %w", path, got.Err())
		}
	}
	return r.effects.waitFor(ctx, corev1.Resource("namespaces"))
}
