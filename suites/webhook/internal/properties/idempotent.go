package properties

import (
	"reflect"
	"slices"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/utils/ptr"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

func idempotentChecks() []*check.Check {
	return []*check.Check{{
		Rule: reports.Rule{
			ID: "contract.idempotent", Level: reports.LevelFailure,
			Statement: "The webhooks allow an object that they have changed, and do not change it again.",
			Effect: "Objects change again or are denied when the webhook gets them a second time: " +
				"for example, they get a second sidecar container.",
			Fix: "Check whether the object already has the change before you make it, and allow your own changes: " +
				"the webhook gets the changed object in updates, with reinvocationPolicy IfNeeded, and when a user " +
				"restores it from a backup.",
			Source: "k8s.io/api admissionregistration/v1 MutatingWebhook.reinvocationPolicy",
		},
		Scope: check.Inputs, IsKeyedByInput: true, Run: idempotent,
	}}
}

// ownResult is the id of the step that creates an object that the webhooks have already mutated.
// validResult ignores this step, because idempotent reports its invalid patches.
const ownResult = "create-result"

func idempotent(p *check.Pass) check.Outcome {
	first := p.Created()
	if !first.IsChanged() {
		return withoutPatch(p)
	}
	if !first.Allowed() || first.Mutated == nil {
		return NotAllowed(p)
	}
	second := p.Do(check.Creation(first.Stored()).Named(ownResult, "CREATE of the webhook's own result"))
	finding := func(problem string) check.Finding {
		f := check.Finding{Result: second, Message: "the webhook " + problem}
		if !second.Allowed() {
			f.Reason = second.ReasonWithoutName()
		}
		if !getsOwnResult(p, first.Patcher().Webhook) {
			f.Level = reports.LevelWarning
			f.Effect = "If a user restores or copies an object, it is changed again or rejected. With these webhook " +
				"rules and this reinvocationPolicy, that is the only way in which the webhook gets its own result."
		}
		return f
	}
	const changesAgain = "changes an object again that it has already changed"
	switch {
	case second.Denied():
		return check.Failed(finding("denies an object that it has allowed and changed before"))
	case isMadeInvalid(p, second):
		return check.Failed(p.BlameRejection(finding(changesAgain + ", and then it is rejected")))
	case second.Allowed():
		changes := changedAgain(p, first, second)
		return check.Join(check.Passed(first), check.Each(changes, func(c edit.Change) check.Outcome {
			f := finding(changesAgain + ": " + c.String()).Blame(c)
			f.Field = fieldOf(c)
			f.KeyPart = ownResult + " " + f.Field
			return check.Failed(f)
		}))
	case second.Rejected():
		return check.NotCheckedf("the API server rejects the patched object when Gatehouse creates it again: %s",
			second.ReasonWithoutName())
	}
	return check.Passed(first)
}

// fieldOf returns the field to name in a finding about c. For an added or removed entry, it returns
// the parent, because the entry's key may be random.
func fieldOf(c edit.Change) string {
	if c.Old == nil || c.New == nil {
		return c.Path[:len(c.Path)-1].Field().String()
	}
	return c.Path.Field().String()
}

// changedAgain returns the changes that the webhooks made in second, which sent the mutated object
// of first. It ignores fields that differ between equal requests, such as timestamps. To find them,
// it repeats first with the object name of second.
func changedAgain(p *check.Pass, first, second *check.Result) []edit.Change {
	// A webhook may remove again what the API server has added again, such as default tolerations.
	// The API server drops the status of a new object.
	isHarmless := func(change edit.Change) bool {
		isDropped := change.Path[0] == "status" && p.ResourceOf(first.Body).Has("status")
		return isDropped || reflect.DeepEqual(change.Path.Get(first.Mutated), change.Path.Get(second.Mutated))
	}
	changes := slices.DeleteFunc(p.Diff(second.Sent, second.Mutated), isHarmless)
	if len(changes) == 0 {
		return nil
	}
	step := first.Step
	step.Body = edit.With(step.Body, edit.Get(second.Body, "metadata", "name"), "metadata", "name")
	third := p.Repeat(step)
	if !third.Allowed() {
		return changes
	}
	return slices.DeleteFunc(Lasting(p, second.Sent, second.Mutated, p.Diff(first.Mutated, third.Mutated)), isHarmless)
}

// getsOwnResult reports whether API servers call a webhook with an object that it has changed.
func getsOwnResult(p *check.Pass, h *installation.Webhook) bool {
	isReinvoked := ptr.Deref(h.ReinvocationPolicy, "") == admissionregistrationv1.IfNeededReinvocationPolicy
	return isReinvoked || h.MatchesResource(p.ResourceOf(p.Sample.Object).GroupVersionResource, "UPDATE")
}
