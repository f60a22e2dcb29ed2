package properties

import (
	"slices"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/generate"
)

// This file checks webhooks that read other objects. Users create, change and delete these in any order.

func referenceChecks() []*check.Check {
	return []*check.Check{{
		Rule: reports.Rule{
			ID: "contract.removable.references", Level: reports.LevelFailure,
			Statement: "An object can be removed after the objects that it needs (the setup of its " +
				"case) were deleted.",
			Effect: "Some objects can never be removed, nor can their namespaces: Kubernetes deletes the " +
				"objects of a namespace in any order.",
			Fix:    allowRemovals,
			Source: "https://kubernetes.io/docs/concepts/overview/working-with-objects/finalizers/",
		},
		Expect:  Succeeds,
		Applies: getsRemovals, Run: withoutReferences,
	}}
}

// AllowedSamples returns the samples that reach a webhook and are allowed, grouped by their setups.
func AllowedSamples(p *check.Pass) [][]*check.Sample {
	return check.GroupBySetup(p.Samples, func(s *check.Sample) bool {
		if s.Source == check.Denied {
			return false
		}
		r := p.Do(s.Creation())
		return r.Allowed() && r.HasReached()
	})
}

func withoutReferences(p *check.Pass) check.Outcome {
	return check.Each(AllowedSamples(p), func(samples []*check.Sample) check.Outcome {
		if len(samples[0].Setup) == 0 {
			return check.NotApplicable("the sample has no setup")
		}
		outcome := removeLast(p, samples)
		if p.IsObserved() {
			varySetup(p, samples)
		}
		return outcome
	})
}

// varySetup creates samples while an object in their setup is absent or lacks a field. Other checks
// observe whether the webhook crashes.
func varySetup(p *check.Pass, samples []*check.Sample) {
	for _, s := range samples {
		step := s.Creation().Named("create-without-setup", "CREATE without the setup")
		step.Setup, step.Timing = []object{}, check.Early
		p.Do(step)
	}
	setup := samples[0].Setup
	for i, other := range setup {
		for _, e := range generate.FirstRemovals(other) {
			step := check.Creation(e.Apply(other))
			step.Setup, step.Namespaces = slices.Delete(slices.Clone(setup), i, i+1), samples[0].Namespaces
			varied := asAdmitted(p, step)
			if varied == nil {
				continue
			}
			for _, s := range samples {
				p.Do(afterRemoval(s.CreationWith(i, varied), e))
			}
		}
	}
}

// afterRemoval gives a step an id and a title that say which field was removed from one of its
// setup objects.
func afterRemoval(step check.Step, removal edit.Edits) check.Step {
	return step.Named("create-with-setup"+removal.Paths(), "CREATE with an object in the setup "+removal.String())
}

// asAdmitted returns the object of a creation with the defaults that admission gives it. It returns
// nil if the object is not allowed.
func asAdmitted(p *check.Pass, creation check.Step) object {
	if !p.Matches(p.ResourceOf(creation.Body), "", "CREATE") {
		return creation.Body
	}
	creation.Timing = check.Early
	r := p.DoUnobserved(creation.Named("create-varied-setup", "CREATE of a setup object that lacks a field"))
	if !r.Allowed() {
		return nil
	}
	return r.Stored()
}

// removal is a step that removes a sample, and is allowed while its setup exists.
type removal struct {
	sample *check.Sample
	step   check.Step
	// deletable are the objects of the setup that users can delete first, by their kinds.
	deletable map[string][]object
	// harmless are the deletable objects of the kinds without which the step is still allowed.
	harmless [][]object
}

// removeLast checks that stored samples can still be finalized and deleted after their common setup is
// gone. Each of its loops has the setups outside and the samples inside, because a new setup costs a wait.
func removeLast(p *check.Pass, samples []*check.Sample) check.Outcome {
	var removals []*removal
	outcome := check.Each(samples, func(s *check.Sample) check.Outcome {
		old := p.Do(s.Creation()).Stored()
		deletion := s.Complete(Deleting(old))
		if afterCaches(p, deletion).Denied() {
			return check.NotApplicable("the object cannot be deleted")
		}
		for _, step := range []check.Step{s.Complete(finalizing(p, old)), deletion} {
			if r := afterCaches(p, step); r.Allowed() && len(r.Calls) > 0 {
				removals = append(removals, &removal{sample: s, step: r.Step})
			}
		}
		return check.Join()
	})
	deletable := map[*check.Sample]map[string][]object{}
	for _, r := range removals {
		if deletable[r.sample] == nil {
			deletable[r.sample] = deletableBefore(p, r.sample)
		}
		if r.deletable = deletable[r.sample]; len(r.deletable) == 0 {
			outcome = check.Join(outcome, check.Passed())
		}
	}
	return check.Join(outcome, removeWithoutEachKind(p, removals))
}

// deletableBefore returns the objects in the setup of a sample, by their kinds, without those that the
// webhook protects from deletion while the sample exists.
func deletableBefore(p *check.Pass, s *check.Sample) map[string][]object {
	byKind, old := map[string][]object{}, p.Do(s.Creation()).Stored()
	for i, other := range s.Setup {
		step, r := Deleting(other), p.ResourceOf(other)
		step.Setup, step.Namespaces = append(slices.Delete(slices.Clone(s.Setup), i, i+1), old), s.Namespaces
		if !p.Matches(r, "", "DELETE") || !p.DoUnobserved(step).Denied() {
			kind := schema.GroupKind{Group: r.Group, Kind: r.Kind}.String()
			byKind[kind] = append(byKind[kind], other)
		}
	}
	return byKind
}

// removeWithoutEachKind sends removals while the deletable objects of one kind are gone from the setup. So
// one missing object hides no other. The kinds that are harmless alone are then left out together, because
// a webhook may need only one of them.
func removeWithoutEachKind(p *check.Pass, removals []*removal) (outcome check.Outcome) {
	kinds := sets.New[string]()
	for _, r := range removals {
		kinds = kinds.Union(sets.KeySet(r.deletable))
	}
	for _, kind := range sets.List(kinds) {
		for _, r := range removals {
			gone := r.deletable[kind]
			if gone == nil {
				continue
			}
			step := r.step.Named(r.step.ID+"-without-"+kind, r.step.Title+", after each "+kind+" was deleted")
			alone := removeWithout(p, r.sample, step, gone, "if each "+kind+" in its setup is deleted first")
			if !alone.HasFailed() {
				r.harmless = append(r.harmless, gone)
			}
			outcome = check.Join(outcome, alone)
		}
	}
	return check.Join(outcome, check.Each(removals, func(r *removal) check.Outcome {
		if len(r.harmless) < 2 {
			return check.Join()
		}
		step := r.step.Named(r.step.ID+"-without-setup", r.step.Title+", after the setup was deleted")
		return removeWithout(p, r.sample, step, slices.Concat(r.harmless...), "if the objects of its setup are deleted first")
	}))
}

// removeWithout sends a step that removes the sample s, while some objects of its setup are gone.
// condition says that in the message.
func removeWithout(p *check.Pass, s *check.Sample, step check.Step, gone []object, condition string) check.Outcome {
	step.Setup = slices.DeleteFunc(slices.Clone(s.Setup), func(other object) bool {
		return slices.ContainsFunc(gone, edit.IsSameAs(other))
	})
	r := p.Do(step)
	if !r.Denied() {
		return check.Passed(r)
	}
	stays := "stays forever"
	if step.IsDeleting {
		own := s.Complete(finalizingOwn(p, s, p.Do(s.Creation()).Stored()))
		own.Setup, own.Timing = step.Setup, check.AfterCaches
		stays = staysWith(p.DoUnobserved(own))
	}
	return failedForKind(p, r, condition+", the object "+stays)
}
