package cases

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

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/samples"
)

// expectedWrite is an allowed create or update request of a case. If the case passes, it shows that
// the author intends the webhook to allow such requests.
type expectedWrite struct {
	resource schema.GroupVersionResource
	check.CaseWrite
	// namespace is the object's Namespace at the time of the write. isInOwnNamespace means that the
	// name of the namespace was generated for the case.
	namespace        Object
	isInOwnNamespace bool
}

// addWrite records the result of a step in c.writes if it is an allowed create or update request.
// old is the object before an update, or nil.
func (c *caseRun) addWrite(ctx context.Context, request runner.Request, r check.Result, old Object) {
	if !r.Allowed() || c.isAnswerEnough || request.Method == http.MethodGet || request.Method == http.MethodDelete {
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
		write.Whole = c.runner.api.Do(ctx, http.MethodGet, request.Object, nil).Fields()
	}
	if name, _ := edit.Get(write.Whole, "metadata", "namespace").(string); name != "" {
		// Ignore the error: at worst, a finding is reported although the case expects the behavior.
		write.namespace, _ = c.runner.api.Read(ctx, edit.NewNamespace(name, nil))
		write.isInOwnNamespace = strings.Contains(name, request.Case)
	}
	c.writes = append(c.writes, write)
}

// ExpectedLike implements check.Environment.ExpectedLike.
func (r *Runner) ExpectedLike(ctx context.Context, step check.Step) (writes []check.CaseWrite) {
	resource, user := cmp.Or(r.api.ResourceOf(step.Old), r.api.ResourceOf(step.Body)), cmp.Or(step.User, r.api.User())
	for _, write := range r.log.writes() {
		isSameRequest := write.resource == resource.GroupVersionResource && write.Subresource == step.Subresource &&
			write.Verb == step.Verb
		isSameUser := write.User.Username == user.Username &&
			sets.New(write.User.Groups...).Equal(sets.New(user.Groups...))
		if isSameRequest && isSameUser {
			write.Namespaces = r.namespacesFor(ctx, write)
			writes = append(writes, write.CaseWrite)
		}
	}
	return writes
}

// namespacesFor returns the namespaces in which a check can repeat the write of a case. If the labels
// of the original namespace have changed since, there are two: the original namespace, and a new
// one with the original labels.
func (r *Runner) namespacesFor(ctx context.Context, write expectedWrite) []check.CaseNamespace {
	if write.namespace == nil {
		return []check.CaseNamespace{{}}
	}
	contentOf := func(namespace Object, name string) Object {
		labels, _ := edit.Get(namespace, "metadata", "labels").(Object)
		content := edit.NewNamespace(name, edit.Without(labels, corev1.LabelMetadataName))
		return edit.With(content, edit.Get(namespace, "metadata", "annotations"), "metadata", "annotations")
	}
	name, otherName := edit.NameOf(write.namespace), check.Namespace+"-case"
	withName := check.CaseNamespace{Namespace: name, Setup: []Object{contentOf(write.namespace, name)}}
	withLabels := check.CaseNamespace{Namespace: otherName, Setup: []Object{contentOf(write.namespace, otherName)}}
	stored, err := r.api.Read(ctx, write.namespace)
	switch {
	case write.isInOwnNamespace:
		return []check.CaseNamespace{withLabels}
	case err != nil, slices.ContainsFunc(r.sender.Setup(), edit.IsSameAs(write.namespace)):
		return []check.CaseNamespace{withName}
	case reflect.DeepEqual(contentOf(stored, name), withName.Setup[0]):
		return []check.CaseNamespace{{Namespace: name}}
	}
	return []check.CaseNamespace{{Namespace: name}, withLabels}
}

// deniedSteps returns the steps of some cases that expect a denial or an error.
func deniedSteps(cases []*format.LoadedCase) (denied []format.Step) {
	for _, c := range cases {
		for _, step := range c.KnownSteps() {
			if step.Expect.Denied != nil || step.Expect.Error != nil {
				denied = append(denied, step)
			}
		}
	}
	return denied
}

// ExpectsDenial implements check.Environment.IsExpectedDenial.
func (r *Runner) ExpectsDenial(step check.Step) bool {
	return slices.ContainsFunc(r.denials, func(other format.Step) bool {
		if step.Subresource == "" {
			return other.Delete["kind"] == step.Old["kind"]
		}
		kind := cmp.Or(other.Create["kind"], other.Update["kind"], other.Patch["kind"])
		isSameKind := kind != nil && (kind == step.Old["kind"] || kind == step.Body["kind"])
		return isSameKind && other.Subresource == step.Subresource
	})
}
