package samples

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/generate"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
)

// This file generates samples for the kinds for which the author wrote none.

// generatedSamples generates a sample for each resource that a webhook matches and that has no
// sample yet. lasting are the webhooks that are registered while no setup objects exist. groups[0]
// holds the author's samples.
func (s *Sampler) generatedSamples(
	ctx context.Context, lasting []*installation.Webhook, groups []group,
) []*check.Sample {
	plain := plainSamples(s.project)
	generated := s.missingSamples(ctx, s.needsOf(lasting, plain), groups[0].setup, s.usable)
	met := sets.New[string]()
	for _, g := range groups {
		var needs []need
		for _, n := range s.needsOf(g.added, plain) {
			// The program can add the same webhook rule for many setups. One sample is enough to
			// cover the resource.
			key := fmt.Sprint(n.Configuration, n.Title(), n.resource.GroupVersionResource)
			if !met.Has(key) || g.mayHavePolicyFor(n.resource.Kind) {
				needs = append(needs, n)
			}
			met.Insert(key)
		}
		generated = append(generated, s.missingSamples(ctx, needs, g.setup, g.samples)...)
	}
	return generated
}

// need is a webhook together with a resource that it matches or converts, and for which it
// therefore needs a sample. plain is a generated object of that resource.
type need struct {
	project.Selection
	resource *check.Resource
	plain    *check.Sample
}

// needsOf pairs each webhook that the program serves with each of the plain samples whose resource
// it matches or converts.
func (s *Sampler) needsOf(webhooks []*installation.Webhook, plain []*check.Sample) (needs []need) {
	for _, sample := range plain {
		for _, h := range webhooks {
			n := need{project.Selection{Webhook: h}, s.api.ResourceOf(sample.Object), sample}
			if n.resource != nil && (n.Names(n.resource) || n.resource.IsConvertedBy(h)) && s.project.Serves(h) {
				needs = append(needs, n)
			}
		}
	}
	return needs
}

// missingSamples generates a sample for each pair of webhook and resource in needs that no existing
// sample covers. The new samples get the given setup.
func (s *Sampler) missingSamples(
	ctx context.Context, needs []need, setup []Object, existing []*check.Sample,
) (generated []*check.Sample) {
	for _, n := range needs {
		meets := func(sample *check.Sample) bool {
			return sample.IsVaried() && s.api.ResourceOf(sample.Object) == n.resource && s.selects(ctx, n, sample)
		}
		if slices.ContainsFunc(slices.Concat(existing, generated), meets) {
			continue
		}
		sample := s.converted(ctx, n, existing)
		if sample == nil {
			sample = &check.Sample{Object: s.selectedObject(ctx, n), Source: n.plain.Source, Setup: setup}
		}
		if !slices.ContainsFunc(generated, func(other *check.Sample) bool { return reflect.DeepEqual(sample, other) }) {
			generated = append(generated, sample)
		}
	}
	return generated
}

// converted converts the author's allowed samples to the version of n, and returns the first usable result,
// or nil. A result is usable if the webhook selects it, and either allows it or reveals a bug.
func (s *Sampler) converted(ctx context.Context, n need, existing []*check.Sample) *check.Sample {
	const maxAttempts = 5
	isOther := func(sample *check.Sample) bool {
		r := s.api.ResourceOf(sample.Object)
		return sample.Source != check.Admitted || r == n.resource || r.GroupResource() != n.resource.GroupResource()
	}
	originals := slices.DeleteFunc(slices.Clone(existing), isOther)
	for _, original := range originals[:min(len(originals), maxAttempts)] {
		created := s.sender.Send(ctx, original.Creation().InMode(check.DryRun))
		if !created.Allowed() {
			continue
		}
		read := s.sender.Send(ctx, original.Complete(check.Reading(created.Stored(), n.resource.Version)))
		if !read.Allowed() {
			continue
		}
		sample := &check.Sample{
			Object: edit.Without(read.Object, "status"), Name: generatedName(n.resource), Source: check.Converted,
			User: original.User, Setup: original.Setup, Namespaces: original.Namespaces,
		}
		if !s.selects(ctx, n, sample) {
			continue
		}
		if r := s.sender.Send(ctx, sample.Creation().InMode(check.DryRun)); r.Allowed() || r.MayBeWrong() {
			return sample
		}
	}
	return nil
}

func generatedName(r *check.Resource) string { return "gatehouse-" + r.Resource + "-" + r.Version }

// selectedObject returns the object of n.plain with a name, and with a namespace and labels that
// match the webhook's selectors. It creates that namespace.
func (s *Sampler) selectedObject(ctx context.Context, n need) Object {
	r := n.resource
	named := n.WithLabels(edit.With(n.plain.Object, generatedName(r), "metadata", "name"), r)
	in := func(namespace string) Object {
		object := s.api.InNamespace(named, namespace)
		s.installNamespace(ctx, object, nil)
		return object
	}
	if usual := in(n.Namespace()); s.selects(ctx, n, &check.Sample{Object: usual}) {
		return usual
	}
	return in(n.OwnNamespace())
}

// selects reports whether a webhook selects a sample in its namespace.
func (s *Sampler) selects(ctx context.Context, n need, sample *check.Sample) bool {
	if !n.resource.IsNamespaced {
		return n.Selects(sample.Object, nil)
	}
	namespace := s.storedNamespace(ctx, edit.NamespaceOf(sample.Object))
	return namespace != nil && n.Selects(sample.Object, asLabeledFor(sample, namespace))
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
