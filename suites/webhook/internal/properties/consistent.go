package properties

import (
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

func consistentChecks() []*check.Check {
	return []*check.Check{{
		Rule: reports.Rule{
			ID: "contract.consistent", Level: reports.LevelFailure,
			Statement: "The decision does not change if a request is a dry run, is repeated, or uses " +
				"another API version.",
			Effect: "The same object is sometimes allowed and sometimes denied.",
			Fix: "Decide only by the request and by stored data. Answer a dry run like the real request, and omit " +
				"only the side effects. Validate all versions of a resource in the same way.",
			Source: GoodPractices,
		},
		Expect: isSteady,
		Scope:  check.Samples, Run: sameDecision,
	}}
}

// repetitions is how often a request is repeated to see whether the decision changes.
const repetitions = 5

const anotherTime = "another time"

// dryAndReal creates the input as a dry run, and then for real.
func dryAndReal(p *check.Pass) (dry, stored *check.Result) {
	return p.Do(check.Step{ID: "create-dry-run", Title: "CREATE as a dry run", Body: p.Sample.Object, Mode: check.DryRun}),
		p.Do(check.Step{ID: "create-real", Title: "CREATE that is not a dry run", Body: p.Sample.Object,
			User: p.Sample.User, Mode: check.Real})
}

func sameDecision(p *check.Pass) check.Outcome {
	dry, stored := dryAndReal(p)
	resource, steps := p.ResourceOf(dry.Body), []check.Step{dry.Step}
	if p.Matches(resource, "", "DELETE") {
		deletion := Deleting(dry.Stored())
		deletion.Mode = check.DryRun
		steps = append(steps, deletion)
	}
	var outcome check.Outcome
	for _, step := range steps {
		for range repetitions {
			outcome = check.Join(outcome, agree(p.Do(step), p.Repeat(step), anotherTime))
			if outcome.HasFailed() {
				return outcome
			}
		}
	}
	outcome = check.Join(outcome, agree(dry, stored, "if only dryRun differs"))
	if outcome.HasFailed() || !dry.Allowed() {
		return outcome
	}
	return check.Join(outcome, check.Each(resource.Versions(), func(version string) check.Outcome {
		return sameInVersion(p, dry.Stored(), version)
	}))
}

func sameInVersion(p *check.Pass, stored object, version string) check.Outcome {
	converted := p.Convert(stored, version)
	if !converted.Allowed() {
		return withoutConversion(p, converted)
	}
	other := p.Do(check.Creation(converted.Object).Named("create-in-"+version, "CREATE in version "+version))
	// Compare with the mutated object in its original version, not with the sample: it may be
	// denied just because it already contains the webhooks' changes.
	own := p.Do(check.Creation(stored).Named(ownResult, "CREATE of the webhook's own result"))
	return agree(other, own, "in another version")
}

// agree fails if one request is denied and the other one is allowed.
func agree(a, b *check.Result, otherwise string) check.Outcome {
	if b.Denied() {
		a, b = b, a
	}
	if a.Denied() && b.Allowed() {
		message := "the webhook denies this request, but allows it " + otherwise
		return check.Failed(check.Diagnostic{Result: a, CausePart: otherwise, Message: message, Reason: a.Reason()})
	}
	return check.Passed(a, b)
}
