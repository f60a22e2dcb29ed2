package undertest

import (
	"cmp"
	"context"
	"net/http"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/samples"
)

// expectedWrite is a creation or an update that a step of a case has made.
type expectedWrite struct {
	resource schema.GroupVersionResource
	check.CaseWrite
	// namespace is that of the object at that time. isInOwnNamespace means that its name was made for the case.
	namespace        Object
	isInOwnNamespace bool
}

// addWrite keeps the result of a step if it is an allowed creation, or an allowed update of an old object.
func (c *caseRun) addWrite(ctx context.Context, request runner.Request, r check.Result, old Object) {
	if !r.Allowed() || request.Method == http.MethodGet || request.Method == http.MethodDelete {
		return
	}
	r.Step = check.Step{Verb: check.Create, Subresource: subresourceOf(request), Old: old, User: new(*request.User)}
	if old != nil {
		r.Verb = check.Patch
	}
	r.User.Username = strings.ReplaceAll(r.User.Username, request.Case, samples.CaseName)
	write := expectedWrite{resource: request.Resource.GroupVersionResource, CaseWrite: check.CaseWrite{Result: &r}}
	write.Whole = r.Object
	if r.Subresource != "" {
		write.Whole = c.runner.api.prepare(ctx, http.MethodGet, request.Object, nil).Fields()
	}
	if name, _ := edit.Get(write.Whole, "metadata", "namespace").(string); name != "" {
		write.namespace, _ = c.runner.api.Read(ctx, edit.NewNamespace(name, nil)) // without it, the case settles nothing
		write.isInOwnNamespace = strings.Contains(name, request.Case)
	}
	c.writes = append(c.writes, write)
}

// expectedLike implements check.Surroundings.ExpectedLike.
func (w *Runner) expectedLike(ctx context.Context, step check.Step) (writes []check.CaseWrite) {
	resource, user := cmp.Or(w.api.ResourceOf(step.Old), w.api.ResourceOf(step.Body)), cmp.Or(step.User, w.api.user)
	for _, write := range w.log.writes() {
		isSameRequest := write.resource == resource.GroupVersionResource && write.Subresource == step.Subresource &&
			write.Verb == step.Verb
		isSameUser := write.User.Username == user.Username &&
			sets.New(write.User.Groups...).Equal(sets.New(user.Groups...))
		if isSameRequest && isSameUser {
			write.Places = w.placesFor(ctx, write)
			writes = append(writes, write.CaseWrite)
		}
	}
	return writes
}

// placesFor returns the namespaces that stand for that of a write. If its name has other labels by now, there is one
// with the name and one with the labels.
func (w *Runner) placesFor(ctx context.Context, write expectedWrite) []check.Place {
	if write.namespace == nil {
		return []check.Place{{}}
	}
	contentOf := func(namespace Object, name string) Object {
		labels, _ := edit.Get(namespace, "metadata", "labels").(Object)
		content := edit.NewNamespace(name, edit.Without(labels, corev1.LabelMetadataName))
		return edit.With(content, edit.Get(namespace, "metadata", "annotations"), "metadata", "annotations")
	}
	name, otherName := edit.NameOf(write.namespace), check.Namespace+"-case"
	withName := check.Place{Namespace: name, Setup: []Object{contentOf(write.namespace, name)}}
	withLabels := check.Place{Namespace: otherName, Setup: []Object{contentOf(write.namespace, otherName)}}
	stored, err := w.api.Read(ctx, write.namespace)
	switch {
	case write.isInOwnNamespace:
		return []check.Place{withLabels}
	case err != nil, slices.ContainsFunc(w.sender.storage.state.setup, edit.IsSameAs(write.namespace)):
		return []check.Place{withName}
	case reflect.DeepEqual(contentOf(stored, name), withName.Setup[0]):
		return []check.Place{{Namespace: name}}
	}
	return []check.Place{{Namespace: name}, withLabels}
}
