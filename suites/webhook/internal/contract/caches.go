package contract

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/properties"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/undertest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

func cacheCheck(w *undertest.Webhook) *check.Check {
	return &check.Check{
		Rule: reports.Rule{
			ID: "contract.consistent.caches", Level: reports.LevelWarning,
			Statement: "An object gets the same result if its namespace and the objects in samples.setup are new.",
			Effect:    "If users create objects together, as kubectl apply and helm install do, some are denied or not changed.",
			Change: "If the cache of the webhook does not have an object, read it from the API server before you " +
				"decide: informers see new objects with a delay.",
			Source: properties.GoodPractices,
		},
		Needs: check.NeedProxy, Run: on(w, withNewReferences),
	}
}

func withNewReferences(p *pass) check.Outcome {
	w, samples := p.webhook, properties.AllowedSamples(p.Pass)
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
	outcome := beforeEvents(p, "namespace", "its namespace", inNew)
	if len(related) > 0 {
		p.Do(check.Step{ID: "create-without-setup", Title: "CREATE without samples.setup", Body: related[0].Body,
			Setup: []object{}})
	}
	return check.Join(outcome, beforeEvents(p, "setup", "samples.setup", related))
}

// beforeEvents makes steps before the webhook's informers see the objects that they need, and again later.
func beforeEvents(p *pass, id, needed string, steps []check.Step) check.Outcome {
	if len(steps) == 0 {
		return check.NotApplicable("no allowed sample needs a new object")
	}
	waits, release := p.webhook.Waits, p.webhook.Proxy.HoldEvents()
	defer waits.Clock.AfterFunc(waits.Caches, release).Stop() // some webhooks wait for their informers
	var early []*check.Result
	for _, step := range steps {
		early = append(early, p.Repeat(step.Named("create-right-after-"+id, "CREATE right after "+needed)))
	}
	release()
	waits.Sleep(p.Context(), 2*waits.Reaction)
	return check.Each(early, func(r *check.Result) check.Outcome {
		later := p.Repeat(r.Named("create-after-"+id, "CREATE a moment after "+needed))
		change, isChanged := properties.Structural(p.Diff(r.Mutated, later.Mutated))
		switch {
		case !later.Allowed():
			return check.NotApplicable("the object is not allowed later either")
		case r.Denied():
			return check.Failedf(r, "the webhook denies the object, but allows it a moment later: %s", r.Reason())
		case r.Allowed() && isChanged:
			return check.Failedf(r, "the object lacks a change that the webhook makes a moment later: %s",
				r.Conceal(change))
		}
		return check.Passed(r)
	})
}
