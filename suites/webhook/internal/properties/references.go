package properties

import (
	"slices"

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
		Run: withoutReferences,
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
	protected := []object{}
	for i, other := range setup {
		step := Deleting(other)
		step.Setup, step.Namespaces = append(slices.Delete(slices.Clone(setup), i, i+1), old), s.Namespaces
		if removals != nil && p.Matches(p.ResourceOf(other), "", "DELETE") && p.DoUnobserved(step).Denied() {
			protected = append(protected, other)
		}
	}
	return check.Each(removals, func(step check.Step) check.Outcome {
		step = step.Named(step.ID+"-without-setup", step.Title+", after the setup was deleted")
		step.Setup = protected
		r := p.Do(step)
		if !r.Denied() {
			return check.Passed(r)
		}
		stays := "stays forever"
		if step.IsDeleting {
			own := s.Complete(finalizingOwn(p, s, old))
			own.Setup, own.Timing = protected, check.AfterCaches
			stays = staysWith(p.DoUnobserved(own))
		}
		return failedForKind(p, r, "if the objects of its setup are deleted first, the object "+stays)
	})
}
