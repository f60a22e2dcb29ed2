package properties

import (
	"reflect"
	"slices"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

func orderChecks() []*check.Check {
	return []*check.Check{{
		Rule: reports.Rule{
			ID: "contract.order", Level: reports.LevelFailure,
			Statement: "A mutating webhook allows an object whether another webhook changes it before or after.",
			Effect:    "Requests are denied in clusters that have another mutating webhook.",
			Fix: "Decide only by the fields that your webhook needs: with reinvocationPolicy IfNeeded, it gets its " +
				"own result with the changes of other webhooks.",
			Source: "k8s.io/api admissionregistration/v1 MutatingWebhook.reinvocationPolicy",
		},
		Scope: check.Samples, Run: inBothOrders(toleratesOthers),
	}, {
		Rule: reports.Rule{
			ID: "contract.order.result", Level: reports.LevelWarning,
			Statement: "The final object does not depend on whether another webhook is called before or after.",
			Effect:    "What other webhooks add later, such as a container, does not get the changes of this webhook.",
			Fix: "Set reinvocationPolicy: IfNeeded. Check each container, instead of a label or an annotation that " +
				"says that the object is complete.",
			Source: "k8s.io/api admissionregistration/v1 MutatingWebhook.reinvocationPolicy",
		},
		Scope: check.Samples, Run: inBothOrders(sameInAnyOrder),
	}}
}

func reachesMutating(r *check.Result) bool {
	return slices.ContainsFunc(r.Calls, func(c *check.Call) bool { return c.Webhook.Mutating })
}

// inBothOrders returns a check that creates the input twice while a simulated webhook also mutates
// it: once before the webhooks under test, and once after them. compare evaluates the two results.
func inBothOrders(compare func(p *check.Pass, before, after *check.Result) check.Outcome) check.Func {
	return func(p *check.Pass) check.Outcome {
		created := p.Created()
		if !reachesMutating(created) {
			return notChanged()
		}
		if !created.Allowed() {
			return notAllowed(p)
		}
		first := check.Creation(created.Body).Named("create-after-peer", "CREATE after a simulated webhook")
		last := check.Creation(created.Body).Named("create-before-peer", "CREATE before a simulated webhook")
		first.Before, last.After = peerEdits(p, created), peerEdits(p, created)
		before := p.Do(first)
		if before.Denied() && isReinvocation(before, before.Denial) { // a later webhook has changed the object too
			return compare(p, before, before)
		}
		if !before.Allowed() {
			return check.NotApplicable("the request was rejected after Gatehouse's simulated webhook changed the " +
				"object, so the orders cannot be compared")
		}
		return compare(p, before, p.Do(last))
	}
}

// isReinvocation reports whether a call is not the first one of its webhook for a request.
func isReinvocation(r *check.Result, c *check.Call) bool {
	earlier := r.Calls[:slices.Index(r.Calls, c)]
	return slices.ContainsFunc(earlier, func(other *check.Call) bool { return other.Webhook == c.Webhook })
}

// peerEdits returns the changes that the simulated other webhook makes: it adds a label and an
// annotation and, if the object has a pod spec, a container and an init container.
func peerEdits(p *check.Pass, created *check.Result) edit.Edits {
	edits := edit.Edits{
		{Op: edit.Set, Path: edit.Path{"metadata", "labels", "peer.gatehouse.example.com/seen"}, Value: "yes"},
		{Op: edit.Set, Path: edit.Path{"metadata", "annotations", "peer.gatehouse.example.com/touched"}, Value: "yes"},
	}
	spec := podSpecPath(p.ResourceOf(created.Body))
	if model := changedContainer(created, spec); model != nil {
		added := object{"terminationMessagePolicy": "File"}
		// Copy these fields from an existing container, so that validating webhooks allow the new
		// one and the API server adds no defaults to it.
		for _, name := range []string{
			"image", "resources", "securityContext", "imagePullPolicy", "terminationMessagePath",
		} {
			if model[name] != nil {
				added[name] = model[name]
			}
		}
		edits = append(edits,
			edit.Edit{Op: edit.Append, Path: spec.Child("containers"),
				Value: edit.With(added, "peer", "name")},
			edit.Edit{Op: edit.Prepend, Path: spec.Child("initContainers"),
				Value: edit.With(added, "peer-first", "name")})
	}
	return edits
}

// changedContainer returns the first container that admission changes, or else the first one, or nil.
func changedContainer(created *check.Result, spec edit.Path) object {
	before, _ := spec.Child("containers").Get(created.Sent).([]any)
	after, _ := spec.Child("containers").Get(created.Mutated).([]any)
	if spec == nil || len(before) == 0 {
		return nil
	}
	container, _ := before[max(firstNotIn(before, after), 0)].(object)
	return container
}

// firstNotIn returns the index of the first item that another list lacks, or -1.
func firstNotIn(items, others []any) int {
	return slices.IndexFunc(items, func(item any) bool {
		return !slices.ContainsFunc(others, func(other any) bool { return reflect.DeepEqual(item, other) })
	})
}

func toleratesOthers(_ *check.Pass, _, after *check.Result) check.Outcome {
	if after.Denied() && after.Denial.Webhook.Mutating {
		return allows(after,
			"the webhook denies the object when it is called again after Gatehouse's simulated webhook changed it")
	}
	return check.Passed(after)
}

func sameInAnyOrder(p *check.Pass, before, after *check.Result) check.Outcome {
	if after.Denied() && !after.Denial.Webhook.Mutating {
		return allows(after,
			"the object is denied only if Gatehouse's simulated webhook changes it after your mutating webhook")
	}
	if !after.Allowed() {
		return check.NotCheckedf("the request fails if Gatehouse's simulated webhook runs after your mutating webhook")
	}
	if len(p.Diff(before.Mutated, after.Mutated)) == 0 {
		return check.Passed(after)
	}
	var varying []edit.Change // such as a time or a random name
	for _, first := range []*check.Result{before, after} {
		second := p.Repeat(first.Step)
		if !second.Allowed() {
			return check.NotCheckedf("the request was allowed once, but failed when Gatehouse repeated it")
		}
		varying = append(varying, p.Diff(first.Mutated, second.Mutated)...)
	}
	changes := edit.Except(p.Diff(before.Mutated, after.Mutated), varying)
	if len(changes) > 0 {
		return check.Failedf(after, "Gatehouse simulated another webhook that adds metadata and, in pod specs, "+
			"containers; the two orders give different objects: with that webhook last instead of first, %s",
			changes[0])
	}
	return check.Passed(after)
}
