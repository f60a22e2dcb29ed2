package policy

import (
	"cmp"
	"context"
	"errors"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/compare"
)

func orderRule() reports.Rule {
	return reports.Rule{
		ID: "policy.order", Level: reports.LevelWarning, Source: guide,
		Statement: "A case also passes if the mutating policies and their bindings run in the reverse order.",
		Effect:    "kube-apiserver runs mutating policies in no fixed order, so the result in a cluster can vary.",
		Fix: "Put mutations that need an order into one policy, or set a default only if the field is absent. " +
			"If the order does not matter to you, do not expect the fields that depend on it.",
	}
}

// hasSeveralMutations reports whether the order of mutating policies can matter for a request. A
// policy whose match conditions were false counts too, because the conditions see the changes of
// earlier policies.
func hasSeveralMutations(record decision.Record) bool {
	count := 0
	for _, step := range record.Steps {
		if compare.IsPolicy(step) && step.Phase == decision.Mutating && step.Round == 0 && len(step.Evaluations) > 0 {
			count++
		}
	}
	return count > 1
}

// runInReverse runs the cases in g.unordered again, on a server that applies mutating policies in
// reverse order. It adds a warning for each case that fails there.
func (r *run) runInReverse(ctx context.Context, g *group) (err error) {
	s := r.newInstaller()
	s.Options.ReverseMutatingPolicies = true
	defer func() { err = errors.Join(err, s.Stop()) }()
	for _, c := range g.unordered {
		if err := r.install(ctx, s, g); err != nil {
			return err
		}
		end := r.Sandbox.Begin("the case " + c.ID)
		result, err := s.Run(ctx, c)
		end()
		if err != nil || ctx.Err() != nil {
			return err
		}
		if result.Outcome != reports.Pass {
			g.warnings = append(g.warnings, warning{rule: orderRule(), causePart: c.ID, Finding: reports.Finding{
				Key: c.ID, Item: result.Item(), Position: c.Position,
				Message: "the case fails if the mutating policies run in the reverse order: " +
					cmp.Or(result.Finding().Message, result.Reason),
			}})
		}
	}
	return nil
}
