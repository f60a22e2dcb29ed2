package properties

import (
	"reflect"
	"slices"
	"strings"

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
			Statement: "The webhooks allow an object that they have changed, and do not change it again. If another " +
				"webhook has put containers before and after theirs, they do not add their own parts again.",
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

// The ids of the steps that create an object that the webhooks have already mutated: as it is, and
// with the containers of another webhook.
const (
	ownResult          = "create-result"
	ownResultWithPeers = "create-result-with-peers"
)

// isForIdempotent reports whether it is up to idempotent to report an invalid patch for a request.
func isForIdempotent(p *check.Pass, r *check.Result) bool {
	return r.ID == ownResult || (r.ID == ownResultWithPeers && len(addedAgain(p, r)) > 0)
}

func idempotent(p *check.Pass) check.Outcome {
	first := p.Created()
	if !first.IsChanged() {
		return withoutPatch(p)
	}
	if !first.Allowed() || first.Mutated == nil {
		return NotAllowed(p)
	}
	second := p.Do(check.Creation(first.Stored()).Named(ownResult, "CREATE of the webhook's own result"))
	const changesAgain = "changes an object again that it has already changed"
	switch {
	case second.Denied():
		return check.Failed(repetition(p, second, "denies an object that it has allowed and changed before"))
	case isMadeInvalid(p, second):
		return check.Failed(p.BlameRejection(repetition(p, second, changesAgain+", and then it is rejected")))
	case second.Allowed():
		changes := changedAgain(p, first, second)
		if len(changes) > 0 {
			return forEachChange(repetition(p, second, changesAgain), changes)
		}
		return check.Join(check.Passed(first), amongPeers(p, "containers"), amongPeers(p, "initContainers"))
	case second.Rejected():
		return check.NotCheckedf("the API server rejects the patched object when Gatehouse creates it again: %s",
			second.ReasonWithoutName())
	}
	return check.Passed(first)
}

// repetition returns a finding about r, a request with the webhooks' own result for the input.
// problem says what the webhook does.
func repetition(p *check.Pass, r *check.Result, problem string) check.Finding {
	f := check.Finding{Result: r, Message: "the webhook " + problem}
	if !r.Allowed() {
		f.Reason = r.ReasonWithoutName()
	}
	if !getsOwnResult(p, p.Created().Patcher().Webhook) {
		f.Level = reports.LevelWarning
		f.Effect = "If a user restores or copies an object, it is changed again or rejected. With these webhook " +
			"rules and this reinvocationPolicy, that is the only way in which the webhook gets its own result."
	}
	return f
}

// forEachChange returns a copy of a finding for each change in its request.
func forEachChange(general check.Finding, changes []edit.Change) check.Outcome {
	return check.Each(changes, func(c edit.Change) check.Outcome {
		f := general.Blame(c)
		f.Message += ": " + c.String()
		f.Field = fieldOf(c)
		f.KeyPart = f.Result.ID + " " + f.Field
		return check.Failed(f)
	})
}

// amongPeers sends the webhooks their result for the input, with another webhook's containers at both
// ends of a list in the pod spec. They may change or deny those, but must recognize their own parts.
func amongPeers(p *check.Pass, list string) check.Outcome {
	first := p.Created()
	spec := podSpecPath(p.ResourceOf(first.Body))
	peers := peerContainers(first, spec, list, list)
	if peers == nil || spec.Child(list).Get(first.Mutated) == nil {
		return check.Join()
	}
	step := check.Creation(peers.Apply(first.Stored()))
	r := p.Do(step.Named(ownResultWithPeers, "CREATE of the webhook's own result, with more "+list))
	changes := addedAgain(p, r)
	if len(changes) == 0 {
		return check.Join()
	}
	f := repetition(p, r, "adds its own parts again if another webhook has added containers")
	f.Fix = "Look for each part by its name before you add it. Other webhooks can add containers before and " +
		"after yours."
	switch {
	case r.Allowed():
		atOnce := check.Creation(peers.Apply(first.Body)).Named("create-with-peers", "CREATE with more "+list)
		return forEachChange(f, onlyIn(p, r, p.Do(atOnce), changes))
	case isMadeInvalid(p, r):
		return check.Failed(p.BlameRejection(f))
	}
	return check.Join()
}

// onlyIn returns those changes of r that are not in the result of a control, whose object had the
// other containers from the start. A webhook may repeat something for each container, such as a flag
// of its sidecar.
func onlyIn(p *check.Pass, r, control *check.Result, changes []edit.Change) []edit.Change {
	if !control.Allowed() {
		return changes
	}
	extra := p.Diff(control.Mutated, r.Mutated)
	return slices.DeleteFunc(changes, func(c edit.Change) bool {
		return !slices.ContainsFunc(extra, func(other edit.Change) bool {
			return slices.Equal(other.Path.Field(), c.Path.Field()) && reflect.DeepEqual(other.New, c.New)
		})
	})
}

// addedAgain returns the changes for a request of amongPeers that add what the object already has:
// a list item that is equal to an existing one or has its name, or a part of a string.
func addedAgain(p *check.Pass, r *check.Result) []edit.Change {
	if r.Mutated == nil {
		return nil
	}
	return slices.DeleteFunc(p.Diff(r.Sent, r.Mutated), func(c edit.Change) bool {
		if items, isItem := c.Path[:len(c.Path)-1].Get(r.Sent).([]any); isItem && c.Old == nil {
			return !edit.HasItemLike(items, c.New)
		}
		return !repeatsText(c)
	})
}

// repeatsText reports whether a change extends a string by words that it already has, such as an
// option in JAVA_TOOL_OPTIONS.
func repeatsText(c edit.Change) bool {
	old, _ := c.Old.(string)
	text, _ := c.New.(string)
	added, isExtended := strings.CutPrefix(text, old)
	if !isExtended {
		added, isExtended = strings.CutSuffix(text, old)
	}
	words := strings.Trim(added, " ,:;")
	return isExtended && words != "" && words != added && strings.Contains(old, words)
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
