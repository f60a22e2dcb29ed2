package contract

import (
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/properties"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/undertest"
)

func cacheCheck(w *undertest.Webhook) *check.Check {
	return &check.Check{
		Rule: reports.Rule{
			ID: "contract.consistent.caches", Level: reports.LevelNote,
			Statement: "An object gets the same result even if its namespace and the objects that it needs " +
				"were just created.",
			Effect: "If users create objects together, as kubectl apply and helm install do, some are denied or not changed.",
			Fix: "If the cache of the webhook does not have an object, read it from the API server before you " +
				"decide: informers see new objects with a delay.",
			Source: properties.GoodPractices,
		},
		Needs: check.NeedProxy, Run: disturbing(w, withNewReferences),
	}
}

func withNewReferences(p *pass) check.Outcome {
	return check.Each(properties.AllowedSamples(p.Pass), func(samples []*check.Sample) check.Outcome {
		return check.Join(inNewNamespaces(p, samples), afterNewSetup(p, samples))
	})
}

// inNewNamespaces checks that samples get their usual result in a namespace that was just created.
// It uses a copy of each namespace that Gatehouse chose for them. Samples that name their namespace
// are skipped.
func inNewNamespaces(p *pass, samples []*check.Sample) check.Outcome {
	byNamespace := map[string][]*check.Sample{}
	for _, s := range samples {
		if own := edit.NamespaceOf(s.Object); strings.HasPrefix(own, check.Namespace) {
			byNamespace[own] = append(byNamespace[own], s)
		}
	}
	return check.Each(slices.Sorted(maps.Keys(byNamespace)), func(original string) check.Outcome {
		name := "gatehouse-" + strings.ToLower(rand.Text()[:8])
		namespace := p.webhook.Samples().NamespaceFor(byNamespace[original][0], original)
		namespace = edit.With(namespace, name, "metadata", "name")
		var steps []check.Step
		for _, s := range byNamespace[original] {
			step := s.Creation()
			step.Body = edit.With(s.Object, name, "metadata", "namespace")
			step.Setup = append(slices.Clone(s.Setup), namespace)
			steps = append(steps, step)
		}
		return beforeEvents(p, "namespace", "its namespace", steps)
	})
}

// afterNewSetup checks that samples get their usual result when their setup objects were just
// created. It tries only samples that refer to a setup object by name. Other setup objects, such as
// a policy for many objects, usually exist long before.
func afterNewSetup(p *pass, samples []*check.Sample) check.Outcome {
	var steps []check.Step
	for _, s := range samples {
		isNamed := func(other object) bool {
			name := fmt.Sprint(edit.Get(other, "metadata", "name"))
			return other["kind"] != "Namespace" && strings.Contains(fmt.Sprint(s.Object), name)
		}
		if slices.ContainsFunc(s.Setup, isNamed) {
			steps = append(steps, s.Creation())
		}
	}
	if len(steps) > 0 {
		alone := steps[0].Named("create-without-setup", "CREATE without the setup")
		alone.Setup = []object{}
		p.Repeat(alone)
	}
	return beforeEvents(p, "setup", "its setup", steps)
}

// beforeEvents sends each step twice and compares the results: first while watch events are held
// back, so that the webhook's informers do not know the setup objects, and then after the events
// are delivered.
func beforeEvents(p *pass, id, needed string, steps []check.Step) check.Outcome {
	if len(steps) == 0 {
		return check.NotApplicable("no allowed sample needs a new object")
	}
	waits, release := p.webhook.Waits.For(project.ForCaches), p.webhook.Program.Proxy().HoldEvents()
	defer waits.Clock.AfterFunc(waits.Work(), release).Stop() // some webhooks wait for their informers
	var early []*check.Result
	for _, step := range steps {
		step.Timing = check.Early
		early = append(early, p.Repeat(step.Named("create-right-after-"+id, "CREATE right after "+needed)))
	}
	release()
	waits.Sleep(p.Context(), 2*waits.Reaction)
	p.webhook.Program.WaitForCaches(p.Context())
	return check.Each(early, func(r *check.Result) check.Outcome {
		later := p.Repeat(r.Named("create-after-"+id, "CREATE a moment after "+needed))
		var changes []edit.Change
		if r.Allowed() && later.Allowed() {
			changes = lastingChanges(p, r, later)
		}
		switch {
		case (later.Denied() || later.Rejected()) && id == "namespace":
			return check.NotApplicable("the object is not allowed in another namespace")
		case !later.Allowed():
			return check.WentWrong(later, reports.Gap{
				Reason: "an allowed sample is not allowed after its setup was created again: " + later.Reason(),
				Fix:    "If the webhook needs more time to see new objects, raise cacheWait in gatehouse.yaml.",
			})
		case r.Denied():
			return check.Failedf(r, "the webhook denies the object, but allows it a moment later: %s", r.Reason())
		case len(changes) > 0:
			return check.Failed(check.Diagnostic{
				Result: r, Message: "the object lacks a change that the webhook makes a moment later: ",
			}.Quoting(changes[0]))
		}
		return check.Passed(r)
	})
}

// lastingChanges returns how the mutated objects of two requests differ. It repeats the later one,
// and ignores the fields that still differ then, such as timestamps.
func lastingChanges(p *pass, early, later *check.Result) []edit.Change {
	changes := p.Diff(early.SortedMutated(), later.SortedMutated())
	if len(changes) == 0 {
		return nil
	}
	p.webhook.Waits.For(project.ForCaches).Sleep(p.Context(), p.webhook.Waits.Work())
	varying, _ := properties.Varying(changes, func() ([]edit.Change, bool) {
		repeated := p.DoUnobserved(later.Step)
		return p.Diff(later.SortedMutated(), repeated.SortedMutated()), repeated.Allowed()
	})
	return properties.Lasting(p.Pass, early.SortedMutated(), later.SortedMutated(), varying)
}
