package samples

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// This file decides which objects of the cases get variations. Each distinct one does, because a webhook
// can read any value.

// byContent returns samples in an order that depends neither on their positions nor, unless they are
// otherwise equal, on their names. Whatever takes the first of them is then independent of both.
func byContent(samples []*check.Sample) []*check.Sample {
	keys := map[*check.Sample]string{}
	for _, s := range samples {
		unnamed := edit.Without(edit.Without(s.Object, "metadata", "name"), "metadata", "generateName")
		keys[s] = fmt.Sprint(unnamed, s.User, s)
	}
	return slices.SortedStableFunc(slices.Values(samples), func(a, b *check.Sample) int {
		return cmp.Compare(keys[a], keys[b])
	})
}

// varyAllowedCases completes the setup of each sample, and gives variations to each object of a case
// that can be created and can reach a webhook.
func (s *Sampler) varyAllowedCases(ctx context.Context, groups []group) {
	for _, g := range groups {
		for sample, created := range s.resolve(ctx, g.samples) {
			switch {
			case !sample.IsFromCase || !created.Allowed():
			case s.mayReach(created):
				sample.Source = check.Admitted
			default:
				sample.Source = check.Unvaried
			}
		}
	}
}

// mayReach reports whether variations of a created object can reach a webhook: either the CREATE
// reached one, or the webhooks match only other requests for the resource, such as UPDATE.
func (s *Sampler) mayReach(created *check.Result) bool {
	return created.HasReached() || !s.project.Matches(s.api.ResourceOf(created.Body), "", "CREATE")
}

// stopVaryingRepeats turns off the variations of each object of a case that repeats one of the
// author's samples, or an object of another case.
func (s *Sampler) stopVaryingRepeats(ctx context.Context, written group, cases []group) {
	type varied struct {
		*check.Sample
		setup sets.Set[string]
	}
	seen := map[string][]varied{}
	for _, sample := range written.variedAmong(s.usable) {
		// A case can also name only the object, without the settings of the namespace.
		for _, settings := range []format.Namespace{written.settings, {}} {
			key := written.keyOf(sample, settings)
			seen[key] = append(seen[key], varied{sample, written.setupOf(sample)})
		}
	}
	for _, g := range cases {
		for _, sample := range g.variedAmong(s.usable) {
			key, setup := g.keyOf(sample, g.settings), g.setupOf(sample)
			isRepeated := func(first varied) bool { // a case may have only the samples that it needs
				hasSetup := first.setup.Equal(setup) || (!first.IsFromCase && first.setup.IsSuperset(setup))
				return hasSetup && s.areAdmittedAlike(ctx, first.Sample, sample)
			}
			if slices.ContainsFunc(seen[key], isRepeated) {
				sample.Source = check.Unvaried
			} else {
				seen[key] = append(seen[key], varied{sample, setup})
			}
		}
	}
}

// areAdmittedAlike reports whether two samples are allowed, reach the same webhooks, and get patches
// for the same fields. Equal objects may not, because only the author's samples get the other samples
// as their setup, and a namespace that the webhooks select.
func (s *Sampler) areAdmittedAlike(ctx context.Context, a, b *check.Sample) bool {
	first := s.sender.Send(ctx, a.Creation().InMode(check.DryRun))
	second := s.sender.Send(ctx, b.Creation().InMode(check.DryRun))
	return isAsGood(first, second) && isAsGood(second, first)
}

// variedAmong returns the varied samples that belong to the group, or are pods of its workloads.
func (g group) variedAmong(all []*check.Sample) []*check.Sample {
	return slices.DeleteFunc(slices.Clone(all), func(s *check.Sample) bool {
		return !s.IsVaried() || !slices.Contains(g.samples, cmp.Or(s.Workload, s))
	})
}

// keyOf returns a string that is equal for samples with the same object, user and namespace settings.
func (g group) keyOf(sample *check.Sample, settings format.Namespace) string {
	return g.textOf([]any{sample.Object, sample.User, sample.Namespaces, settings})
}

// setupOf returns a string for each object in the setup of a sample.
func (g group) setupOf(sample *check.Sample) sets.Set[string] {
	originals, texts := g.originals, sets.New[string]()
	if sample.Workload != nil {
		originals = slices.Concat([]Object{sample.Workload.Object}, originals)
	}
	for _, object := range sample.Setup {
		if !isNamespace(object) { // those of the cases exist for all samples
			texts.Insert(g.textOf(originalOf(object, originals))) // a patch may add a timestamp
		}
	}
	return texts
}

// textOf returns a value as a text that does not depend on the name of the group's namespace.
func (g group) textOf(value any) string {
	text, _ := json.Marshal(value) // no error for plain data
	return strings.ReplaceAll(string(text), g.namespace, check.Namespace)
}
