package undertest

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/samples"
)

// This file turns the author's samples and cases into samples with their setups.

// isNamed reports whether a webhook may get an object of this kind, or the pods of this workload.
func (w *Webhook) isNamed(object Object) bool {
	r, pods := w.ResourceOf(object), w.ResourceOf(Object{"apiVersion": "v1", "kind": "Pod"})
	if r == nil {
		return false
	}
	return w.Names(r) || slices.ContainsFunc(w.Manifests.Conversions, r.IsConvertedBy) ||
		workloads.Is(schema.GroupKind{Group: r.Group, Kind: r.Kind}) && w.Matches(pods, "", "CREATE")
}

// placeWritten gives the author's samples their namespaces. It returns those that are only setup.
func (w *Webhook) placeWritten(ctx context.Context) (shared []Object, err error) {
	home := "" // of the first sample that names none
	for _, s := range w.Written {
		s.Source = ""
		if !w.isNamed(s.Object) {
			continue
		}
		r := w.ResourceOf(s.Object)
		if r.IsNamespaced && get(s.Object, "metadata", "namespace") == nil {
			home = cmp.Or(home, w.namespaceFor(r))
		}
		s.Source, s.Object = check.Admitted, w.inNamespace(s.Object, w.namespaceFor(r))
	}
	for _, s := range w.Written {
		if w.ResourceOf(s.Object) == nil {
			return nil, unservedSample(s)
		}
		s.Object = w.inNamespace(s.Object, cmp.Or(home, check.Namespace))
		if err := w.decode(ctx, s.Object); err != nil {
			return nil, w.rejection(s.Object, s.Position, err)
		}
		w.installNamespace(ctx, s.Object, objectsOf(w.Written))
		if s.Source != "" {
			continue
		}
		if shared, err = w.addToSetup(ctx, shared, s.Object); err != nil {
			return nil, w.rejection(s.Object, s.Position, err)
		}
	}
	return shared, nil
}

// installNamespace creates the namespace of an object, unless it exists: as one of some objects has it, or
// else with the labels that the selectors ask for.
func (w *Webhook) installNamespace(ctx context.Context, object Object, known []Object) {
	name, _ := get(object, "metadata", "namespace").(string)
	if name == "" || w.namespaces[name] != nil {
		return
	}
	namespace := w.NewNamespace(name)
	if i := slices.IndexFunc(known, isSameAs(namespace)); i >= 0 {
		namespace = known[i]
	}
	w.namespaces[name] = namespace
	_ = w.install(ctx, namespace) // the API server then rejects the object, and a check reports that
}

// addToSetup creates an object. It adds it to a setup, from which steps can remove it, unless it contains
// other objects or belongs to the manifests.
func (w *Webhook) addToSetup(ctx context.Context, setup []Object, object Object) ([]Object, error) {
	path := objectPath(w.ResourceOf(object), object)
	isInside := func(s *check.Sample) bool { return get(s.Object, "metadata", "namespace") == nameOf(object) }
	switch {
	case nameOf(object) == "":
		return setup, w.install(ctx, object)
	case w.prepare(ctx, http.MethodGet, path, nil).Err() == nil: // users may add labels to objects of the manifests
		return setup, w.prepare(ctx, http.MethodPatch, path, object).Err()
	case object["kind"] == "Namespace" && slices.ContainsFunc(w.Written, isInside):
		return setup, w.install(ctx, object)
	}
	setup = append(slices.Clone(setup), object)
	return setup, w.replaceSetup(ctx, setup)
}

// isSameAs returns a function that reports whether an object has the kind, the namespace and the name of another.
func isSameAs(a Object) func(Object) bool {
	return func(b Object) bool {
		return a["kind"] == b["kind"] && namespaceOf(a) == namespaceOf(b) && nameOf(a) == nameOf(b)
	}
}

// AsSample returns an object of a setup as the author has written it.
func (w *Webhook) AsSample(object Object) Object {
	for _, s := range w.Written {
		if isSameAs(object)(s.Object) && s.Object["apiVersion"] == object["apiVersion"] {
			return s.Object
		}
	}
	return object
}

// seedsOf returns the samples of some cases that a webhook may get, with the setup of these cases.
func (w *Webhook) seedsOf(ctx context.Context, set *samples.Group) (seeds []*check.Sample) {
	place := func(object Object) Object {
		object = w.inNamespace(object, nameOf(set.Namespace))
		plain := newNamespace(namespaceOf(object), nil)
		w.installNamespace(ctx, object, slices.Concat(set.Objects, []Object{set.Namespace, plain}))
		return object
	}
	for _, s := range set.Samples {
		if w.isNamed(s.Object) {
			s.Object = place(s.Object)
			seeds = append(seeds, s)
		}
	}
	var setup []Object
	for _, object := range set.Objects {
		switch {
		case w.ResourceOf(object) == nil: // the case reports it
		case w.Manifests.Has(object): // steps would remove it
		case object["kind"] == "Namespace":
			_ = w.install(ctx, object) // the case reports an error
		default:
			setup = append(setup, w.mutated(ctx, place(object), setup))
		}
	}
	for _, s := range seeds {
		s.Setup = setup
	}
	return seeds
}

// mutated returns an object as it is stored if only the mutating webhooks get it.
func (w *Webhook) mutated(ctx context.Context, object Object, setup []Object) Object {
	if !w.Names(w.ResourceOf(object)) && nameOf(object) != "" {
		return object
	}
	r := w.Send(ctx, check.Step{Body: object, Setup: setup, Mode: check.DryRun, Without: check.ValidatingWebhooks})
	if stored := r.Stored(); stored != nil {
		return stored
	}
	return object
}

// resolve adds to the setup of each sample the earlier samples without which it is not allowed. It returns
// the result for each sample that is meant to be allowed.
func (w *Webhook) resolve(ctx context.Context, all []*check.Sample) map[*check.Sample]*check.Result {
	results := map[*check.Sample]*check.Result{}
	var earlier []Object
	for _, s := range all {
		if s.Source == check.Denied {
			continue
		}
		earlier = slices.DeleteFunc(earlier, isSameAs(s.Object))
		r := w.findSetup(ctx, s, earlier)
		if r.Allowed() && !r.IsConflict && r.Stored() != nil {
			earlier = append(earlier, r.Stored())
		}
		s.Setup, results[s] = r.Setup, r
	}
	return results
}

// findSetup creates a sample with its setup, then also with as few earlier samples as possible, and then alone. It
// returns the first result that is allowed, or else the one with the most objects.
func (w *Webhook) findSetup(ctx context.Context, s *check.Sample, earlier []Object) *check.Result {
	create := func(setup ...[]Object) *check.Result {
		return w.Send(ctx, check.Step{Body: s.Object, User: s.User, Setup: slices.Concat(setup...), Mode: check.DryRun})
	}
	r := create(s.Setup)
	if r.Allowed() || r.Defect != 0 {
		return r
	}
	if complete := create(s.Setup, earlier); complete.Code != 0 {
		r = complete
	}
	if !r.Allowed() {
		if alone := create(); alone.Allowed() && !s.IsFromCase && w.staysAllowed(ctx, alone) {
			return alone
		}
		return r
	}
	smallest := r
	for i := len(earlier) - 1; i >= 0 && len(earlier) > 1; i-- {
		fewer := slices.Delete(slices.Clone(earlier), i, i+1)
		if smaller := create(s.Setup, fewer); smaller.Allowed() {
			earlier, smallest = fewer, smaller
		}
	}
	if smallest != r && w.staysAllowed(ctx, smallest) {
		return smallest
	}
	return r
}

// staysAllowed reports whether a request is still allowed when the caches have lost the removed objects.
func (w *Webhook) staysAllowed(ctx context.Context, r *check.Result) bool {
	w.arrange(ctx, r.Step)
	w.waitForCaches(ctx, w.Waits.Caches)
	return w.Send(ctx, r.Step).Allowed()
}

// traits returns the fields of a created object, the webhooks that it has reached, and the fields that these
// have changed. The variations of a case show little if other cases have all of its traits.
func traits(r *check.Result) (all []string) {
	add := func(trait ...any) { all = append(all, fmt.Sprint(r.Body["apiVersion"], r.Body["kind"], trait)) }
	for _, path := range edit.Leaves(r.Body) {
		add(path.Field())
	}
	for _, c := range r.Calls {
		add(c.Webhook)
		for _, change := range c.Changes() {
			add(c.Webhook, change.Path.Field())
		}
	}
	return all
}

func unservedSample(s *check.Sample) error {
	return &reports.InputError{Err: fmt.Errorf("%s: the API server does not serve the kind %v of %v: "+
		"add its CustomResourceDefinition to the manifests", s.Position, s.Object["kind"], s.Object["apiVersion"])}
}

// namespaceFor returns the namespace for a sample of a resource that names none. It is check.Namespace, unless the
// webhooks for the resource select others by their names.
func (w *Webhook) namespaceFor(r *check.Resource) string {
	name := check.Namespace
	for _, s := range w.selections() {
		if s.Names(r) && s.namespace() == check.Namespace {
			return check.Namespace
		} else if s.Names(r) && name == check.Namespace {
			name = s.namespace()
		}
	}
	return name
}
