package properties

import (
	"slices"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

func orderChecks() []*check.Check {
	return []*check.Check{{
		Rule: reports.Rule{
			ID: "contract.order", Level: reports.LevelFailure,
			Statement: "A mutating webhook allows an object whether another webhook changes it before or after.",
			Effect:    "Requests are denied in clusters that have another mutating webhook.",
			Change: "Decide only by the fields that your webhook needs: with reinvocationPolicy IfNeeded, it gets its " +
				"own result with the changes of other webhooks.",
			Source: "k8s.io/api admissionregistration/v1 MutatingWebhook.reinvocationPolicy",
		},
		Scope: check.Samples, Run: toleratesOthers,
	}, {
		Rule: reports.Rule{
			ID: "contract.order.result", Level: reports.LevelWarning,
			Statement: "The final object does not depend on whether another webhook is called before or after.",
			Effect:    "What other webhooks add later, such as a container, does not get the changes of this webhook.",
			Change: "Set reinvocationPolicy: IfNeeded. Check each container, instead of a label or an annotation that " +
				"says that the object is complete.",
			Source: "k8s.io/api admissionregistration/v1 MutatingWebhook.reinvocationPolicy",
		},
		Scope: check.Samples, Run: sameInAnyOrder,
	}}
}

// inBothOrders creates the input while another webhook changes it before, and after those under test. It
// returns nil if the first request fails.
func inBothOrders(p *check.Pass) (before, after *check.Result) {
	created := p.Created()
	if !created.Allowed() ||
		!slices.ContainsFunc(created.Calls, func(c *check.Call) bool { return c.Webhook.Mutating }) {
		return nil, nil
	}
	edits := edit.Edits{
		{Op: edit.Set, Path: edit.Path{"metadata", "labels", "peer.gatehouse.example.com/seen"}, Value: "yes"},
		{Op: edit.Set, Path: edit.Path{"metadata", "annotations", "peer.gatehouse.example.com/touched"}, Value: "yes"},
	}
	if first, _ := get(created.Sent, "spec", "containers", edit.Index(0)).(object); first != nil && created.Sent["kind"] == "Pod" {
		added := object{"terminationMessagePolicy": "File"}
		for _, name := range []string{ // so that policies allow it, and API servers add no defaults
			"image", "resources", "securityContext", "imagePullPolicy", "terminationMessagePath",
		} {
			if first[name] != nil {
				added[name] = first[name]
			}
		}
		edits = append(edits,
			edit.Edit{Op: edit.Append, Path: edit.Path{"spec", "containers"},
				Value: edit.With(added, "peer", "name")},
			edit.Edit{Op: edit.Prepend, Path: edit.Path{"spec", "initContainers"},
				Value: edit.With(added, "peer-first", "name")})
	}
	before = p.Do(check.Step{ID: "create-after-peer", Title: "CREATE after another webhook", Body: created.Body,
		Before: edits})
	if !before.Allowed() {
		return nil, nil
	}
	return before, p.Do(check.Step{ID: "create-before-peer", Title: "CREATE before another webhook",
		Body: created.Body, After: edits})
}

func toleratesOthers(p *check.Pass) {
	if _, after := inBothOrders(p); after != nil && after.Denied() && after.Denial.Webhook.Mutating {
		p.Reportf(after, "the webhook denies the object when it is called again after another webhook: %s", after.Reason())
	}
}

func sameInAnyOrder(p *check.Pass) {
	before, after := inBothOrders(p)
	switch {
	case after == nil:
	case after.Denied() && !after.Denial.Webhook.Mutating:
		p.Reportf(after, "the object is denied only if another webhook changes it later: %s", after.Reason())
	case after.Allowed():
		changes := p.Diff(before.Mutated, after.Mutated)
		if len(changes) > 0 && len(p.Diff(before.Mutated, p.Repeat(before.Step).Mutated)) == 0 {
			p.Reportf(after, "the result differs if another webhook is called after this one, not before: %s",
				after.Conceal(changes[0]))
		}
	}
}
