package contract

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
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
		Needs: check.NeedProxy, Run: on(w, dryRunsWriteNothing),
	}, {
		Rule: reports.Rule{
			ID: "contract.no-side-effects.declared", Level: reports.LevelWarning,
			Statement: "A webhook with sideEffects None writes nothing.",
			Effect:    "What the webhook wrote for a request remains after the request is rejected.",
			Change:    "Do not write anything during a review. Or declare sideEffects: NoneOnDryRun.",
			Source:    source,
		},
		Needs: check.NeedProxy, Run: on(w, declaresWrites),
	}}
}

// writeSteps returns a CREATE, an UPDATE and a DELETE of each sample, as far as webhooks match them.
func writeSteps(p *pass, mode check.Mode) (steps []check.Step) {
	for _, s := range p.Samples {
		resource, old := p.ResourceOf(s.Object), p.Do(s.Creation()).Stored()
		steps = append(steps, s.Creation())
		if p.Do(s.Creation()).IsConflict { // it cannot be stored, as the other rules say
			continue
		}
		if p.Matches(resource, "", "UPDATE") {
			steps = append(steps, s.Complete(properties.Annotating(old)))
		}
		if p.Matches(resource, "", "DELETE") {
			steps = append(steps, s.Complete(properties.Deleting(old)))
		}
	}
	for i := range steps {
		steps[i].Mode = mode
	}
	return steps
}

func declaresWrites(p *pass) check.Outcome {
	steps := writeSteps(p, check.Real)
	defer p.webhook.Program.Effects.Undo(p.Context())()
	search := writeSearch{pass: p, when: "although sideEffects is None", found: writers{}}
	return check.Each(steps, func(step check.Step) check.Outcome {
		r := p.Repeat(step)
		if slices.ContainsFunc(r.Calls, func(c *check.Call) bool { return c.Webhook.HasSideEffects() }) {
			return check.Passed(r)
		}
		return search.confirm(r)
	})
}

// dryRunsWriteNothing makes the dry runs for the samples, and then those again during which the webhook has written
// earlier in the run.
func dryRunsWriteNothing(p *pass) check.Outcome {
	steps, effects := writeSteps(p, check.DryRun), p.webhook.Program.Effects
	defer effects.Undo(p.Context())()
	search := writeSearch{pass: p, when: "during a dry run", found: writers{}}
	outcome := check.Each(steps, func(step check.Step) check.Outcome { return search.confirm(p.Repeat(step)) })

	search.needsWholeRun = true
	for _, s := range effects.Suspects() {
		isOfCase := s.Old == nil && p.ResourceOf(s.Body) == nil // it has no step
		if !isOfCase && search.found[s.Write.Resource()] == nil {
			effects.Undo(p.Context())
			p.webhook.Prepare(p.Context(), s.Step) // a controller shows its own writes now
			outcome = check.Join(outcome, search.confirm(p.Repeat(s.Step)))
		}
	}
	return check.Join(outcome, check.Each(effects.Suspects(), search.noteUnconfirmed))
}

// writeSearch looks for the writes that requests cause.
type writeSearch struct {
	*pass
	when          string // why they are wrong
	needsWholeRun bool
	found         writers
}

// writers has the webhooks for each method and resource.
type writers map[string]sets.Set[*manifests.Webhook]

// confirm reports the writes that a request has caused. Controllers in the same process write too, so a
// write counts only if it occurs during each of several calls, and never between them. The pauses are longer
// than the calls, or a controller that retries at short intervals would seem to write only during slow calls.
func (s writeSearch) confirm(r *check.Result) check.Outcome {
	const repetitions = 5
	ctx, program, writes := s.Context(), s.webhook.Program, writesDuring(r)
	maps.DeleteFunc(writes, func(kind, _ string) bool { return s.found[kind].Has(r.Deciding().Webhook) })
	pause := s.webhook.Waits.Interval
	for i := 0; i < repetitions && len(writes) > 0; i++ {
		program.Effects.Undo(ctx)
		program.WaitUntilIdle(ctx)
		requests := program.Proxy.Follow()
		s.webhook.Waits.Sleep(ctx, pause)
		between := writesIn(requests())
		release := program.Proxy.HoldEvents() // so that controllers do not react to the stored object
		start := time.Now()
		during := writesDuring(s.Repeat(r.Step))
		pause = max(pause, 2*time.Since(start))
		release()
		maps.DeleteFunc(writes, func(kind, _ string) bool { return during[kind] == "" || between[kind] != "" })
	}
	return check.Join(check.Passed(r), check.Each(slices.Sorted(maps.Keys(writes)), func(kind string) check.Outcome {
		s.found[kind] = s.found[kind].Union(sets.New(r.Deciding().Webhook))
		return check.Failed(check.Finding{
			Result: r, Cause: kind, Fault: kind, IsCertain: true, NeedsWholeRun: s.needsWholeRun,
			Message: "the webhook writes to the API server " + s.when + ": " + writes[kind],
		})
	}))
}

// noteUnconfirmed returns a note for a write during a dry run, unless it is reported.
func (s writeSearch) noteUnconfirmed(suspect undertest.Suspect) check.Outcome {
	kind := suspect.Write.Resource()
	if s.found[kind] != nil {
		return check.Join()
	}
	return check.Failed(check.Finding{
		Result: suspect.Result, Cause: kind + " unconfirmed", Fault: kind, Level: reports.LevelNote,
		IsCertain: true, NeedsWholeRun: true,
		Message: fmt.Sprintf("the process has sent %s during the dry run %s, but does not do so each time",
			suspect.Write, suspect.Request),
		Change: "Find out whether the webhook or a controller writes. The webhook must not if request.dryRun is true.",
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
