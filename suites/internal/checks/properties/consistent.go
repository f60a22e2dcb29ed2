package properties

import (
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
)

func consistentChecks() []*check.Check {
	return []*check.Check{{
		Rule: reports.Rule{
			ID: "contract.consistent", Level: reports.LevelFailure,
			Statement: "A request gets the same decision as a dry run, when it is repeated, and in another version.",
			Effect:    "The same object is sometimes allowed and sometimes denied.",
			Change: "Decide only by the request and by stored data. Answer a dry run like the real request, and omit " +
				"only the side effects. Validate all versions of a resource in the same way.",
			Source: goodPractices,
		},
		Scope: check.Samples, Run: sameDecision,
	}, {
		Rule: reports.Rule{
			ID: "contract.consistent.patches", Level: reports.LevelWarning,
			Statement: "An object gets the same changes in a dry run, and when the request is repeated.",
			Effect:    "The same object gets different values each time, and kubectl diff shows another result.",
			Change:    "Make the same patch for the same object, also in a dry run. Do not use random values or the time.",
			Source:    goodPractices,
		},
		Scope: check.Samples, Run: samePatch,
	}}
}

// repetitions is how often an equal request is made.
const repetitions = 5

// dryAndReal creates the input as a dry run, and then for real.
func dryAndReal(p *check.Pass) (dry, stored *check.Result) {
	return p.Do(check.Step{ID: "create-dry-run", Title: "CREATE as a dry run", Body: p.Sample.Object, Mode: check.DryRun}),
		p.Do(check.Step{ID: "create-real", Title: "CREATE that is no dry run", Body: p.Sample.Object,
			User: p.Sample.User, Mode: check.Real})
}

func sameDecision(p *check.Pass) {
	compare := func(a, b *check.Result, otherwise string) bool {
		if b.Denied() {
			a, b = b, a
		}
		if a.Denied() && b.Allowed() {
			p.Reportf(a, "the webhook denies this request, but allows it %s: %s", otherwise, a.Reason())
		}
		return a.Denied() && b.Allowed()
	}
	dry, stored := dryAndReal(p)
	deletion := deleting(dry.Stored())
	deletion.Mode = check.DryRun
	for _, step := range []check.Step{dry.Step, deletion} {
		if step.Verb == check.Delete && !p.Matches(p.ResourceOf(dry.Body), "", "DELETE") {
			continue
		}
		first := p.Do(step)
		for range repetitions {
			if compare(first, p.Repeat(step), "another time") {
				return
			}
		}
	}
	if compare(dry, stored, "if only dryRun differs") || !dry.Allowed() {
		return
	}
	for _, version := range p.ResourceOf(dry.Body).Versions() {
		if converted := p.Convert(dry.Stored(), version); converted.Allowed() {
			other := p.Do(named("create-in-"+version, "CREATE in version "+version, check.Creation(converted.Object)))
			// The object may be denied because it already has the changes of the webhooks.
			compare(other, p.Do(named("create-result", "CREATE of the webhook's own result", check.Creation(dry.Stored()))),
				"in another version")
		}
	}
}

func samePatch(p *check.Pass) {
	dry, stored := dryAndReal(p)
	if !dry.Allowed() {
		return
	}
	for _, other := range []*check.Result{p.Repeat(dry.Step), stored} {
		if changes := p.Diff(dry.Mutated, other.Mutated); other.Allowed() && len(changes) > 0 {
			p.Report(check.Finding{Result: other, Cause: changes[0].Path.Field().String(),
				Message: "the result differs from that of an earlier dry run in " + changes[0].Path.String()})
			return
		}
	}
}
