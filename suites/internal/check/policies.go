package check

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/deploy/config"
	"github.com/gatehouse-dev/gatehouse/suites/internal/deploy/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/generate"
	"github.com/gatehouse-dev/gatehouse/suites/internal/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/secrets"
)

// Policies are admission policies and definitions of custom resources that an API server has. They
// take the place of the webhooks in an Env.
type Policies struct {
	// Matches are the rules and the selectors of the policies, in the form that webhooks have.
	Matches     []admissionregistrationv1.MutatingWebhook
	Definitions []*apiextensionsv1.CustomResourceDefinition
	// Bindings do not exist yet. The Env creates them, and removes them while it prepares a step.
	Bindings []Object
	Hints    *generate.Hints
	// KnowsOperation reports whether an expression reads oldObject, oldSelf or request. Otherwise, it has the
	// same result in an update as in a creation.
	KnowsOperation bool
}

// StartPolicies is like Start, for an Env that tests policies. All its fields may be zero. Call Use next.
func (e *Env) StartPolicies(ctx context.Context, t runner.Target, policies *Policies) (err error) {
	e.target, e.Policies, e.Config, e.counts = t, policies, &config.File{}, newCounts()
	e.Manifests = &manifests.Set{CRDs: policies.Definitions}
	for _, match := range policies.Matches {
		e.Manifests.Webhooks = append(e.Manifests.Webhooks, &manifests.Webhook{MutatingWebhook: match})
	}
	e.user, e.Vary, e.OmitsTokens = administrator(), policies.Hints.Variations, true
	if e.api, err = newAPI(t.RESTConfig(), e.Schemas); err != nil {
		return err
	}
	return e.discover(ctx, policies.Definitions)
}

// Use replaces the samples, lets their users do everything, and creates objects that the steps need. Namespaces
// that exist get the labels. The first namespace is that of the objects and the samples that have none.
func (e *Env) Use(ctx context.Context, namespaces, objects []Object, samples []*Sample) error {
	written := slices.Concat(e.objects(), objects)
	for _, s := range samples {
		written = append(written, s.Object)
	}
	e.hider = secrets.NewHider(written...)
	if e.forwarder != nil {
		e.forwarder.locked(func() { e.forwarder.hider = e.hider })
	}
	e.bind(ctx, false)
	errs, own := []error{e.err}, nameOf(namespaces[0])
	for _, object := range slices.Concat(namespaces, objects) {
		switch r := e.ResourceOf(object); {
		case r == nil || nameOf(object) == "":
		case object["kind"] == "Namespace":
			errs = append(errs, e.install(ctx, object), e.prepare(ctx, http.MethodPatch, r.path(object), object).err)
		default:
			e.Setup = append(slices.Clone(e.Setup), e.inNamespace(object, own))
		}
	}
	if err := e.replaceSetup(ctx, e.Setup); err != nil {
		errs = append(errs, &reports.InputError{Err: fmt.Errorf("the API server rejects an object that the rules need: %w", err)})
	}
	subjects, known := []Object{{"kind": "Group", "name": controllerGroup}}, sets.New("")
	for _, s := range samples {
		s.Object = e.inNamespace(s.Object, own)
		if name, _ := get(s.Object, "metadata", "namespace").(string); !known.Has(name) {
			errs = append(errs, e.install(ctx, newNamespace(name, nil)))
			known.Insert(name)
		}
		if s.User != nil {
			subjects = append(subjects, Object{"kind": "User", "name": s.User.Name})
		}
	}
	binding := newBinding("cluster-admin", subjects...)
	binding["metadata"] = Object{"generateName": ownPrefix}
	e.Samples, e.user = samples, administrator()
	return errors.Join(append(errs, e.install(ctx, binding), e.waitUntilInEffect(ctx))...)
}

// Release removes the bindings, and the objects of Use and of the steps, except namespaces.
func (e *Env) Release(ctx context.Context) error {
	e.Setup = nil
	e.arrange(ctx, Step{}, false)
	e.bind(ctx, false)
	return e.err
}

// bind creates or removes the bindings of the policies.
func (e *Env) bind(ctx context.Context, isOn bool) {
	if e.Policies == nil || e.isBound == isOn || e.err != nil {
		return
	}
	e.isBound = isOn
	changed := sets.New[schema.GroupResource]()
	for _, binding := range e.Policies.Bindings {
		var answer response
		if isOn {
			answer = e.create(ctx, binding)
		} else {
			answer = e.prepare(ctx, http.MethodDelete, e.ResourceOf(binding).path(binding), nil)
		}
		if answer.err != nil {
			e.err = fmt.Errorf("the binding %s: %w", nameOf(binding), answer.err)
			if answer.code/100 == 4 {
				e.err = &reports.InputError{Err: e.err}
			}
			return
		}
		changed.Insert(e.ResourceOf(binding).GroupResource())
	}
	if len(changed) > 0 {
		e.err = e.target.WaitUntilEffective(ctx, changed.UnsortedList()...)
	}
}

// Send makes a step outside of a check. The error is that of the environment.
func (e *Env) Send(ctx context.Context, step Step) (*Result, error) {
	r := e.do(ctx, step, false)
	e.count(r, Input{})
	return r, cmp.Or(e.err, e.restartError)
}

// Resources returns the resources that the API server serves, sorted by group, name and version.
func (a *api) Resources() []*Resource {
	var all []*Resource
	for _, r := range a.resources {
		all = append(all, r)
	}
	slices.SortFunc(all, func(a, b *Resource) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Resource, b.Resource),
			cmp.Compare(a.Version, b.Version))
	})
	return all
}

// Read returns the stored form of an object.
func (a *api) Read(ctx context.Context, object Object) (Object, error) {
	answer := a.prepare(ctx, http.MethodGet, a.ResourceOf(object).path(object), nil)
	return answer.object, answer.err
}

// MarkSimilar gives the source Similar to the admitted samples whose fields all occur in earlier samples
// of their kind. With hints, only the fields that the expressions read count.
func (e *Env) MarkSimilar(samples []*Sample, hints *generate.Hints) {
	seen := map[*Resource]sets.Set[string]{}
	for _, s := range samples {
		if s.Source != Admitted {
			continue
		}
		r, fields := e.ResourceOf(s.Object), hints.Fields(e.SchemaOf(s.Object), s.Object)
		if seen[r] != nil && seen[r].HasAll(fields...) {
			s.Source = Similar
		}
		seen[r] = seen[r].Union(sets.New(fields...))
	}
}
