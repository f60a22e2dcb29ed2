package properties

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/generate"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/undertest"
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
	}, {
		Rule: reports.Rule{
			ID: "contract.consistent.caches", Level: reports.LevelWarning,
			Statement: "An object gets the same result if its namespace and the objects in samples.setup are new.",
			Effect:    "If users create objects together, as kubectl apply and helm install do, some are denied or not changed.",
			Change: "If the cache of the webhook does not have an object, read it from the API server before you " +
				"decide: informers see new objects with a delay.",
			Source: goodPractices,
		},
		Needs: check.NeedProxy, Run: withNewReferences,
	}}
}

// allowedSamples returns the results of creating the samples that webhooks get and allow.
func allowedSamples(p *check.Pass) []*check.Result {
	var results []*check.Result
	for _, s := range p.Samples {
		if r := p.Do(creation(s)); r.Allowed() && len(r.Calls) > 0 && s.Source != check.Denied {
			results = append(results, r)
		}
	}
	return results
}

func withoutReferences(p *check.Pass) {
	w := undertest.WebhookOf(p)
	if len(w.Setup) == 0 {
		return
	}
	samples := allowedSamples(p)
	for _, created := range samples {
		removeLast(p, created.Stored())
	}
	// Other checks observe whether the webhook crashes if an object is absent, or lacks a field.
	create := func(id, title string, setup []object) {
		for _, created := range samples {
			p.Do(check.Step{ID: id, Title: title, Body: created.Body, User: created.User, Setup: setup})
		}
	}
	create("create-without-setup", "CREATE without samples.setup", []object{})
	const perObject = 4
	for i, other := range w.Setup {
		edits := slices.DeleteFunc(generate.Variations(other, nil), func(edits edit.Edits) bool {
			return edits[0].Op != edit.Remove || len(edits) > 1
		})
		for _, e := range edits[:min(len(edits), perObject)] {
			setup := slices.Clone(w.Setup)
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
func removeLast(p *check.Pass, old object) {
	setup := undertest.WebhookOf(p).Setup
	if p.Do(deleting(old)).Denied() {
		return
	}
	var removals []check.Step // those that are allowed while the objects exist
	for _, step := range []check.Step{finalizing(p, old), deleting(old)} {
		if r := p.Do(step); r.Allowed() && len(r.Calls) > 0 {
			removals = append(removals, step)
		}
	}
	protected := []object{}
	for i, other := range setup {
		step := deleting(other)
		step.Setup = append(slices.Delete(slices.Clone(setup), i, i+1), old)
		if removals != nil && p.Matches(p.ResourceOf(other), "", "DELETE") && p.DoUnobserved(step).Denied() {
			protected = append(protected, other)
		}
	}
	for _, step := range removals {
		step = named(step.ID+"-without-setup", step.Title+", after samples.setup was deleted", step)
		step.Setup = protected
		if r := p.Do(step); r.Denied() {
			p.Report(check.Finding{Result: r, Cause: p.ResourceOf(old).Kind + " " + step.ID,
				Message: "the object stays forever if another object is deleted first: " + r.Reason()})
		}
	}
}

func withNewReferences(p *check.Pass) {
	w := undertest.WebhookOf(p)
	samples := allowedSamples(p)
	// early makes requests before the webhook's informers see the objects that they need, and again later.
	early := func(id, what string, steps []check.Step) {
		release := w.Proxy.HoldEvents()
		defer time.AfterFunc(time.Second, release).Stop() // some webhooks wait for their informers
		var results []*check.Result
		for _, step := range steps {
			results = append(results, p.Repeat(named("create-right-after-"+id, "CREATE right after "+what, step)))
		}
		release()
		check.Sleep(p.Context(), 100*time.Millisecond)
		for _, r := range results {
			later := p.Repeat(named("create-after-"+id, "CREATE a moment after "+what, r.Step))
			change, isChanged := structural(p.Diff(r.Mutated, later.Mutated))
			switch {
			case later.Allowed() && r.Denied():
				p.Reportf(r, "the webhook denies the object, but allows it a moment later: %s", r.Reason())
			case later.Allowed() && r.Allowed() && isChanged:
				p.Reportf(r, "the object lacks a change that the webhook makes a moment later: %s", r.Conceal(change))
			}
		}
	}
	name := "gatehouse-" + strings.ToLower(rand.Text()[:8])
	var inNew, related []check.Step
	for _, created := range samples {
		if get(created.Body, "metadata", "namespace") == undertest.Namespace {
			moved := edit.With(created.Body, name, "metadata", "namespace")
			inNew = append(inNew, check.Step{Body: moved, User: created.User,
				Setup: append(slices.Clone(w.Setup), w.NewNamespace(name))})
		}
		// Users create other objects long before, such as a policy for many objects.
		if slices.ContainsFunc(w.Setup, func(other object) bool {
			name := fmt.Sprint(get(other, "metadata", "name"))
			return other["kind"] != "Namespace" && strings.Contains(fmt.Sprint(created.Body), name)
		}) {
			related = append(related, created.Step)
		}
	}
	if len(inNew) > 0 {
		early("namespace", "its namespace", inNew)
	}
	if len(related) > 0 {
		p.Do(check.Step{ID: "create-without-setup", Title: "CREATE without samples.setup", Body: related[0].Body,
			Setup: []object{}})
		early("setup", "samples.setup", related)
	}
}
