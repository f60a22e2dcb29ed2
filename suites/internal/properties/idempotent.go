package properties

import (
	"reflect"
	"slices"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/generate"
)

func idempotentChecks() []*check.Check {
	return []*check.Check{{
		Rule: reports.Rule{
			ID: "contract.idempotent", Level: reports.LevelFailure,
			Statement: "The webhooks allow an object that they have changed, and do not change it again.",
			Effect: "Objects change again or are denied when the webhook gets them a second time: " +
				"for example, they get a second sidecar container.",
			Change: "Check whether the object already has the change before you make it, and allow your own changes: " +
				"the webhook gets the changed object in updates, with reinvocationPolicy IfNeeded, and when a user " +
				"restores it from a backup.",
			Source: "k8s.io/api admissionregistration/v1 MutatingWebhook.reinvocationPolicy",
		},
		Scope: check.Inputs, IsKeyedByInput: true, Run: idempotent,
	}}
}

func idempotent(p *check.Pass) {
	first := p.Created()
	if !first.Allowed() || first.Patcher() == nil || first.Mutated == nil {
		return
	}
	second := p.Do(named("create-result", "CREATE of the webhook's own result", check.Creation(first.Mutated)))
	if second.Denied() {
		p.Reportf(second, "the webhook denies an object that it has allowed and changed before: %s", second.Reason())
	}
	// A webhook may remove again what the API server has added again, such as default tolerations.
	changes := slices.DeleteFunc(generate.Diff(second.Sent, second.Mutated), func(change generate.Change) bool {
		return reflect.DeepEqual(change.Path.Get(first.Mutated), change.Path.Get(second.Mutated))
	})
	if change, found := structural(changes); found && second.Allowed() {
		p.Reportf(second, "the webhook changes an object again that it has already changed: %s", second.Conceal(change))
	}
}
