package properties

import (
	"slices"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/generate"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// This file checks webhooks that read other objects. Users create, change and delete these in any order.

func referenceChecks() []*check.Check {
	return []*check.Check{{
		Rule: reports.Rule{
			ID: "contract.removable.references", Level: reports.LevelFailure,
			Statement: "An object can be removed after the objects in samples.setup were deleted.",
			Effect:    "Some objects can never be removed, nor can their namespaces, which delete objects in any order.",
			Change:    allowRemovals,
			Source:    "https://kubernetes.io/docs/concepts/overview/working-with-objects/finalizers/",
		},
		Run: withoutReferences,
	}}
}

// AllowedSamples returns the results of creating the samples that webhooks get and allow.
func AllowedSamples(p *check.Pass) []*check.Result {
	var results []*check.Result
	for _, s := range p.Samples {
		if r := p.Do(s.Creation()); r.Allowed() && len(r.Calls) > 0 && s.Source != check.Denied {
			results = append(results, r)
		}
	}
	return results
}

func withoutReferences(p *check.Pass) check.Outcome {
	if len(p.Surroundings().Setup) == 0 {
		return check.NotApplicable("samples.setup is empty")
	}
	samples := AllowedSamples(p)
	outcome := check.Each(samples, func(created *check.Result) check.Outcome { return removeLast(p, created.Stored()) })
	varySetup(p, samples)
	return outcome
}

// varySetup creates samples while an object in samples.setup is absent or lacks a field. Other checks
// observe whether the webhook crashes.
func varySetup(p *check.Pass, samples []*check.Result) {
	complete := p.Surroundings().Setup
	create := func(id, title string, setup []object) {
		for _, created := range samples {
			p.Do(check.Step{ID: id, Title: title, Body: created.Body, User: created.User, Setup: setup})
		}
	}
	create("create-without-setup", "CREATE without samples.setup", []object{})
	const perObject = 4
	for i, other := range complete {
		edits := slices.DeleteFunc(generate.Variations(other, nil), func(edits edit.Edits) bool {
			return edits[0].Op != edit.Remove || len(edits) > 1
		})
		for _, e := range edits[:min(len(edits), perObject)] {
			setup := slices.Clone(complete)
			setup[i] = e.Apply(other)
			creation := check.Step{Body: setup[i], Setup: slices.Delete(slices.Clone(setup), i, i+1)}
			if p.DoUnobserved(creation).Denied() { // no cluster has such an object
				continue
			}
			create("create-with-setup"+e.Paths(), "CREATE with an object in samples.setup "+e.String(), setup)
		}
	}
}

// removeLast removes a stored object after those in samples.setup whose deletion the webhook allows while it exists.
func removeLast(p *check.Pass, old object) check.Outcome {
	setup := p.Surroundings().Setup
	if p.Do(Deleting(old)).Denied() {
		return check.NotApplicable("the object cannot be deleted")
	}
	var removals []check.Step // those that are allowed while the objects exist
	for _, step := range []check.Step{finalizing(p, old), Deleting(old)} {
		if r := p.Do(step); r.Allowed() && len(r.Calls) > 0 {
			removals = append(removals, step)
		}
	}
	protected := []object{}
	for i, other := range setup {
		step := Deleting(other)
		step.Setup = append(slices.Delete(slices.Clone(setup), i, i+1), old)
		if removals != nil && p.Matches(p.ResourceOf(other), "", "DELETE") && p.DoUnobserved(step).Denied() {
			protected = append(protected, other)
		}
	}
	return check.Each(removals, func(step check.Step) check.Outcome {
		step = step.Named(step.ID+"-without-setup", step.Title+", after samples.setup was deleted")
		step.Setup = protected
		r := p.Do(step)
		if r.Denied() {
			return failedForKind(p, r, "the object stays forever if another object is deleted first")
		}
		return check.Passed(r)
	})
}
