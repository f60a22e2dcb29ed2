// Package samples finds the objects from which the checks make their inputs: the author's samples,
// the objects of the cases, the pods of workloads, and generated ones. A [Sampler] owns these
// samples with their setups and their namespaces.
//
// Start reading at [Sampler.Prepare], which returns a [Set].
package samples

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"reflect"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/apiclient"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/generate"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/program"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/sender"
)

// Object is a Kubernetes object as decoded JSON.
type Object = edit.Object

// Sampler finds the samples of a webhook, each with the objects that it needs.
type Sampler struct {
	project *project.Project
	api     *apiclient.Client
	program *program.Program
	sender  *sender.Sender

	// written has copies of the author's samples.
	written    []*Written
	usable     []*check.Sample
	namespaces namespaces
	moved      sets.Set[string]
}

// NewSampler returns a sampler for a running program.
func NewSampler(p *project.Project, api *apiclient.Client, program *program.Program, sender *sender.Sender) *Sampler {
	s := &Sampler{
		project: p, api: api, program: program, sender: sender, namespaces: namespaces{}, moved: sets.New[string](),
	}
	for _, sample := range p.Written {
		s.written = append(s.written, &Written{Sample: new(*sample)})
	}
	return s
}

// Prepare collects the author's samples, those of the cases and generated ones. It creates the
// namespaces and the permissions that they need. After an error of the environment, the set is
// incomplete.
//
// Call it again if the webhooks have changed. The author's samples then keep their namespaces and
// their identity, so that the requests of both passes count for them.
func (s *Sampler) Prepare(ctx context.Context) (Set, error) {
	err := s.collect(ctx)
	set := Set{Usable: s.usable, Moved: sets.List(s.moved), namespaces: maps.Clone(s.namespaces)}
	for _, sample := range s.written {
		set.Written = append(set.Written, *sample)
	}
	return set, err
}

func (s *Sampler) collect(ctx context.Context) error {
	s.sender.Clear(ctx)
	shared, err := s.placeWritten(ctx)
	if err != nil {
		return err
	}
	var written []*check.Sample
	for _, sample := range s.written {
		if sample.Role == Usable {
			sample.Setup = shared
			written = append(written, sample.Sample)
		}
	}
	groups := [][]*check.Sample{written}
	reserved := append(slices.Collect(maps.Keys(s.namespaces)), metav1.NamespaceSystem, s.project.Manifests.Namespace)
	for _, set := range groupsOf(s.project.Tables.Tables, reserved) {
		s.moved.Insert(set.Moved...)
		groups = append(groups, s.seedsOf(ctx, set))
	}
	s.usable = slices.Concat(groups...)
	if err := s.authorizeUsers(ctx); err != nil {
		return err
	}
	s.chooseSeeds(ctx, groups)
	for _, sample := range slices.Concat(s.generatedSamples(s.usable), s.pods(ctx, s.usable)) {
		var known []Object
		if sample.Source == check.OwnPod {
			known = []Object{edit.NewNamespace(edit.NamespaceOf(sample.Object), nil)}
		}
		s.installNamespace(ctx, sample.Object, known)
		if sample.Workload == nil {
			sample.Setup = slices.Concat(shared, sample.Setup)
		}
		s.usable = append(s.usable, sample)
	}
	if err := s.authorizeUsers(ctx); err != nil {
		return err
	}
	s.resolvePods(ctx, written)
	s.moveDeniedSamples(ctx)
	s.stopVaryingBarePods(ctx)
	return nil
}

// chooseSeeds completes the setups in each group of samples, and chooses those of the cases that get variations.
func (s *Sampler) chooseSeeds(ctx context.Context, groups [][]*check.Sample) {
	seen := sets.New[string]()
	for _, group := range groups {
		results := s.resolve(ctx, group)
		for _, sample := range group {
			if r := results[sample]; r != nil && r.Allowed() && s.mayReach(r) && !seen.HasAll(traits(r)...) {
				sample.Source = check.Admitted
				seen.Insert(traits(r)...)
			}
		}
	}
}

// mayReach reports whether a webhook has got a created object, or waits for other requests about it.
func (s *Sampler) mayReach(created *check.Result) bool {
	return created.HasReached() || !s.project.Matches(s.api.ResourceOf(created.Body), "", "CREATE")
}

// moveDeniedSamples moves a generated custom resource to the webhook's own namespace if it is allowed only there.
func (s *Sampler) moveDeniedSamples(ctx context.Context) {
	for _, sample := range s.usable {
		if sample.Source != check.FromSchema || edit.Get(sample.Object, "metadata", "namespace") != check.Namespace {
			continue
		}
		moved := edit.With(sample.Object, s.project.Manifests.Namespace, "metadata", "namespace")
		if s.sender.Send(ctx, sample.Creation().InMode(check.DryRun)).Denied() &&
			s.sender.Send(ctx, sample.Complete(check.Creation(moved)).InMode(check.DryRun)).Allowed() {
			sample.Object = moved
		}
	}
}

// generatedSamples returns a sample of each kind that a webhook needs and that has none.
func (s *Sampler) generatedSamples(written []*check.Sample) (generated []*check.Sample) {
	for _, plain := range plainSamples(s.project) {
		r := s.api.ResourceOf(plain.Object)
		if r == nil {
			continue
		}
		for _, h := range s.project.Manifests.AllWebhooks() {
			selection := project.Selection{Webhook: h}
			isNeeded := selection.Names(r) || r.IsConvertedBy(h)
			if isNeeded && !s.hasSampleFor(selection, r, slices.Concat(written, generated)) {
				generated = append(generated, s.selectedForm(selection, plain))
			}
		}
	}
	return generated
}

// hasSampleFor reports whether a sample of a resource has the namespace and the labels that a selection
// asks for. Only samples that get variations count.
func (s *Sampler) hasSampleFor(selection project.Selection, r *check.Resource, samples []*check.Sample) bool {
	namespace, labels := selection.Namespace(), sets.KeySet(selection.Labels(r))
	return slices.ContainsFunc(samples, func(sample *check.Sample) bool {
		if !sample.IsVaried() || s.api.ResourceOf(sample.Object) != r {
			return false
		}
		isInNamespace := !r.IsNamespaced || namespace == check.Namespace || namespace == edit.NamespaceOf(sample.Object)
		ownLabels, _ := edit.Get(sample.Object, "metadata", "labels").(Object)
		return isInNamespace && sets.KeySet(ownLabels).IsSuperset(labels)
	})
}

// selectedForm returns a plain sample with a name, and with the namespace and the labels of a selection.
func (s *Sampler) selectedForm(selection project.Selection, plain *check.Sample) *check.Sample {
	r := s.api.ResourceOf(plain.Object)
	object := edit.With(plain.Object, "gatehouse-"+r.Resource+"-"+r.Version, "metadata", "name")
	object = s.api.InNamespace(object, selection.Namespace())
	for key, value := range selection.Labels(r) {
		object = edit.With(object, value, "metadata", "labels", key)
	}
	return &check.Sample{Object: object, Source: plain.Source}
}

// authorizeUsers lets the users of steps read and write the resources of the samples. It grants nothing
// else, because webhooks may ask what a user can do.
func (s *Sampler) authorizeUsers(ctx context.Context) error {
	var rules []any
	subjects := []Object{{"kind": "User", "name": check.PlainUser}, {"kind": "Group", "name": check.ControllerGroup}}
	for _, sample := range s.usable {
		if sample.User != nil {
			subjects = append(subjects, Object{"kind": "User", "name": sample.User.Username})
		}
		r := s.api.ResourceOf(sample.Object)
		resources := []string{r.Resource}
		for _, subresource := range r.Subresources {
			resources = append(resources, r.Resource+"/"+subresource)
		}
		rule := Object{"apiGroups": []string{r.Group}, "resources": resources, "verbs": []string{"*"}}
		if !slices.ContainsFunc(rules, func(other any) bool { return reflect.DeepEqual(rule, other) }) {
			rules = append(rules, rule)
		}
	}
	const role = "gatehouse-samples"
	granted := Object{"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole",
		"metadata": Object{"name": role}, "rules": rules}
	binding := apiclient.NewBinding(role, subjects...)
	return errors.Join(
		s.api.Install(ctx, granted),
		s.api.Do(ctx, http.MethodPatch, s.api.PathOf(granted), granted).Err(),
		s.api.Install(ctx, binding),
		s.api.Do(ctx, http.MethodPatch, s.api.PathOf(binding), binding).Err(),
		s.api.WaitUntilInEffect(ctx))
}

// plainSamples returns an object of each common built-in kind, and of each version of each CRD.
func plainSamples(o *project.Project) (samples []*check.Sample) {
	for _, object := range generate.Builtin() {
		samples = append(samples, &check.Sample{Object: object.Object, Source: check.Builtin})
	}
	for _, crd := range o.Manifests.CRDs {
		for _, version := range generate.ServedVersions(crd) {
			object := generate.Custom(crd, version).Object
			samples = append(samples, &check.Sample{Object: object, Source: check.FromSchema})
		}
	}
	return samples
}
