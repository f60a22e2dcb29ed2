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
			Fix: "If reinvocationPolicy is not IfNeeded, set it to that. The webhook then gets its own result, so it " +
				"must be idempotent. In that second call, let it change what other webhooks have added too.",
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
			return NotAllowed(p)
		}
		spec := podSpecPath(p.ResourceOf(created.Body))
		metadata, containers := peerMetadata(), peerContainers(created, spec, "initContainers", "containers")
		before := afterPeer(p, slices.Concat(metadata, containers))
		var note check.Outcome
		if !isComparable(before) && !before.HasCrashed() && len(containers) > 0 {
			note = check.Failed(check.Diagnostic{
				Result: before, Level: reports.LevelNote, KeyPart: "containers",
				Message: "the simulated webhook adds only metadata, because its containers are not allowed: " +
					before.ReasonWithoutName(),
				Fix: "Nothing, if no other webhook may add containers.",
			})
			before = afterPeer(p, metadata)
		}
		if !isComparable(before) {
			return check.WentWrong(before, reports.Gap{
				Key:    "peer",
				Reason: "the request fails after a simulated webhook adds metadata: " + before.ReasonWithoutName(),
				Fix:    "Allow the labels and annotations of other webhooks.", IsNote: true,
			})
		}
		if before.Denied() {
			return compare(p, before, before)
		}
		last := check.Creation(created.Body).Named("create-before-peer", "CREATE before a simulated webhook")
		last.After = before.Before
		return check.Join(note, compare(p, before, p.Do(last)))
	}
}

// afterPeer creates the input, which a simulated webhook edits before the webhooks under test get it.
func afterPeer(p *check.Pass, edits edit.Edits) *check.Result {
	step := check.Creation(p.Object()).Named("create-after-peer", "CREATE after a simulated webhook")
	step.Before = edits
	return p.Do(step)
}

// isComparable reports whether the edits of the simulated webhook are acceptable in themselves. If
// only a reinvocation denies them, a later webhook has changed the object too.
func isComparable(r *check.Result) bool {
	return r.Allowed() || (r.Denied() && isReinvocation(r, r.Denial))
}

// isReinvocation reports whether a call is not the first one of its webhook for a request.
func isReinvocation(r *check.Result, c *check.Call) bool {
	earlier := r.Calls[:slices.Index(r.Calls, c)]
	return slices.ContainsFunc(earlier, func(other *check.Call) bool { return other.Webhook == c.Webhook })
}

// peerMetadata returns the label and the annotation that the simulated webhook adds.
func peerMetadata() edit.Edits {
	return edit.Edits{
		{Op: edit.Set, Path: edit.Path{"metadata", "labels", "peer.gatehouse.example.com/seen"}, Value: "yes"},
		{Op: edit.Set, Path: edit.Path{"metadata", "annotations", "peer.gatehouse.example.com/touched"}, Value: "yes"},
	}
}

// peerContainers returns the edits with which the simulated webhook adds two containers to the pod
// spec at a path. prependTo and appendTo are the names of their lists. It returns nil if the object
// has no pod spec.
func peerContainers(created *check.Result, spec edit.Path, prependTo, appendTo string) edit.Edits {
	model := changedContainer(created, spec)
	if model == nil {
		return nil
	}
	added := object{"terminationMessagePolicy": "File"}
	// Copy these fields from an existing container, so that validating webhooks allow the new one and
	// the API server adds no defaults to it.
	for _, name := range []string{
		"image", "resources", "securityContext", "imagePullPolicy", "terminationMessagePath",
	} {
		if model[name] != nil {
			added[name] = model[name]
		}
	}
	return edit.Edits{
		{Op: edit.Append, Path: spec.Child(appendTo), Value: edit.With(added, "peer", "name")},
		{Op: edit.Prepend, Path: spec.Child(prependTo), Value: edit.With(added, "peer-first", "name")},
	}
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
		return check.BeyondLimit("the request fails if Gatehouse's simulated webhook runs after your mutating webhook")
	}
	// As in SortedMutated, but only before.Sent has the containers of the simulated webhook.
	diff := func(a, b *check.Result) []edit.Change {
		return p.Diff(edit.SortAdded(before.Sent, a.Mutated), edit.SortAdded(before.Sent, b.Mutated))
	}
	changes := diff(before, after)
	if len(changes) == 0 {
		return check.Passed(after)
	}
	for _, first := range []*check.Result{before, after} {
		varying, isAllowed := Varying(changes, func() ([]edit.Change, bool) { // such as a time or a random name
			second := p.Repeat(first.Step)
			return diff(first, second), second.Allowed()
		})
		if !isAllowed {
			return check.NotCheckedf("the request was allowed once, but failed when Gatehouse repeated it")
		}
		changes = edit.Except(changes, varying)
	}
	if len(changes) > 0 {
		return check.Failed(check.Diagnostic{
			Result: after, Message: "Gatehouse simulated another webhook that adds metadata and, in pod specs, " +
				"containers; the two orders give different objects: with that webhook last instead of first, ",
		}.Quoting(changes[0]))
	}
	return check.Passed(after)
}
