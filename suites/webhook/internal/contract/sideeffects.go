package contract

import (
	"maps"
	"slices"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/apiproxy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/properties"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/undertest"
)

func sideEffectChecks(w *undertest.Webhook) []*check.Check {
	const source = "k8s.io/api admissionregistration/v1 MutatingWebhook.sideEffects"
	return []*check.Check{{
		Rule: reports.Rule{
			ID: "contract.no-side-effects", Level: reports.LevelFailure,
			Statement: "The webhook writes nothing during a dry run.",
			Effect:    "The cluster changes during a dry run, such as kubectl diff.",
			Change:    "Do not write anything if request.dryRun is true.",
			Source:    source,
		},
		Needs: check.NeedProxy, Scope: check.Samples,
		Run: on(w, func(p *pass) check.Outcome { return findWrites(p, check.DryRun, "during a dry run") }),
	}, {
		Rule: reports.Rule{
			ID: "contract.no-side-effects.declared", Level: reports.LevelWarning,
			Statement: "A webhook with sideEffects None writes nothing.",
			Effect:    "What the webhook wrote for a request remains after the request is rejected.",
			Change:    "Do not write anything during a review. Or declare sideEffects: NoneOnDryRun.",
			Source:    source,
		},
		Needs: check.NeedProxy, Scope: check.Samples,
		Run: on(w, func(p *pass) check.Outcome { return findWrites(p, check.Real, "although sideEffects is None") }),
	}}
}

// writeSteps returns a CREATE, an UPDATE and a DELETE of the input, as far as webhooks match them.
func writeSteps(p *pass, mode check.Mode) []check.Step {
	resource, old := p.ResourceOf(p.Sample.Object), p.Created().Stored()
	steps := []check.Step{check.Creation(p.Sample.Object)}
	if p.Matches(resource, "", "UPDATE") {
		steps = append(steps, properties.Annotating(old))
	}
	if p.Matches(resource, "", "DELETE") {
		steps = append(steps, properties.Deleting(old))
	}
	for i := range steps {
		steps[i].Mode = mode
	}
	return steps
}

// findWrites reports the writes that a request causes. Controllers in the same process write too, so a
// write counts only if it occurs during each of several calls, and never between them.
func findWrites(p *pass, mode check.Mode, when string) check.Outcome {
	const repetitions = 5
	w := p.webhook
	declaresEffects := func(c *check.Call) bool { return c.Webhook.HasSideEffects() }
	return check.Each(writeSteps(p, mode), func(step check.Step) check.Outcome {
		r := p.Do(step)
		if mode == check.Real && slices.ContainsFunc(r.Calls, declaresEffects) {
			return check.Passed(r)
		}
		writes := writesDuring(r)
		for i := 0; i < repetitions && len(writes) > 0; i++ {
			w.Program.WaitUntilIdle(p.Context())
			requests := w.Program.Proxy.Follow()
			w.Waits.Sleep(p.Context(), w.Waits.Interval)
			between := writesIn(requests())
			release := w.Program.Proxy.HoldEvents() // so that controllers do not react to the stored object
			during := writesDuring(p.Repeat(step))
			release()
			maps.DeleteFunc(writes, func(kind, _ string) bool { return during[kind] == "" || between[kind] != "" })
		}
		if len(writes) == 0 {
			return check.Passed(r)
		}
		return check.Each(slices.Sorted(maps.Keys(writes)), func(kind string) check.Outcome {
			return check.Failed(check.Finding{Result: r, Cause: kind, Fault: kind,
				Message: "the webhook writes to the API server " + when + ": " + writes[kind]})
		})
	})
}

func writesDuring(r *check.Result) map[string]string {
	if len(r.Calls) == 0 {
		return nil
	}
	return writesIn(r.APIRequests)
}

// writesIn returns one write of each method and resource.
func writesIn(requests []apiproxy.Request) map[string]string {
	writes := map[string]string{}
	for _, request := range requests {
		if request.IsWrite() {
			writes[request.Resource()] = request.String()
		}
	}
	return writes
}
