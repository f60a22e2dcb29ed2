package properties

import (
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/runtime/schema"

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
		Expect: Succeeds,
		Run:    withoutReferences,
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
		outcome := check.Each(samples, func(s *check.Sample) check.Outcome { return removeLast(p, s) })
		varySetup(p, samples)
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

// removeLast checks that a stored sample can still be finalized and deleted after its setup objects
// are gone. A setup object stays if the webhook protects it from deletion while the sample exists.
func removeLast(p *check.Pass, s *check.Sample) check.Outcome {
	setup, old := s.Setup, p.Do(s.Creation()).Stored()
	deletion := s.Complete(Deleting(old))
	if afterCaches(p, deletion).Denied() {
		return check.NotApplicable("the object cannot be deleted")
	}
	var removals []check.Step // the steps that are allowed while the setup exists
	for _, step := range []check.Step{s.Complete(finalizing(p, old)), deletion} {
		if r := afterCaches(p, step); r.Allowed() && len(r.Calls) > 0 {
			removals = append(removals, r.Step)
		}
	}
	if removals == nil {
		return check.Join()
	}
	var deletable []object
	for i, other := range setup {
		step := Deleting(other)
		step.Setup, step.Namespaces = append(slices.Delete(slices.Clone(setup), i, i+1), old), s.Namespaces
		if !p.Matches(p.ResourceOf(other), "", "DELETE") || !p.DoUnobserved(step).Denied() {
			deletable = append(deletable, other)
		}
	}
	if deletable == nil {
		return check.Passed()
	}
	return check.Each(removals, func(removal check.Step) check.Outcome {
		return removeWithoutEachKind(p, s, removal, deletable)
	})
}

// removeWithoutEachKind sends a step that removes the sample s, while the deletable objects of one
// kind are gone from its setup. So one missing object hides no other. The kinds that are harmless
// alone are then left out together, because a webhook may need only one of them.
func removeWithoutEachKind(p *check.Pass, s *check.Sample, removal check.Step, deletable []object) check.Outcome {
	byKind := map[string][]object{}
	for _, other := range deletable {
		r := p.ResourceOf(other)
		kind := schema.GroupKind{Group: r.Group, Kind: r.Kind}.String()
		byKind[kind] = append(byKind[kind], other)
	}
	var outcome check.Outcome
	var harmless [][]object
	for _, kind := range slices.Sorted(maps.Keys(byKind)) {
		step := removal.Named(removal.ID+"-without-"+kind, removal.Title+", after each "+kind+" was deleted")
		alone := removeWithout(p, s, step, byKind[kind], "if each "+kind+" in its setup is deleted first")
		if !alone.HasFailed() {
			harmless = append(harmless, byKind[kind])
		}
		outcome = check.Join(outcome, alone)
	}
	if len(harmless) < 2 {
		return outcome
	}
	step := removal.Named(removal.ID+"-without-setup", removal.Title+", after the setup was deleted")
	together := removeWithout(p, s, step, slices.Concat(harmless...), "if the objects of its setup are deleted first")
	return check.Join(outcome, together)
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
