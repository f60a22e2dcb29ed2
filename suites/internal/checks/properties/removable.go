package properties

import (
	"net/http"
	"slices"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

const allowRemovals = "Allow DELETE requests, and updates of objects with a deletionTimestamp that do not change the " +
	"spec. Do not validate the object then: it may be older than the validation, or refer to a deleted object."

func removableChecks() []*check.Check {
	const source = "https://kubernetes.io/docs/concepts/overview/working-with-objects/finalizers/"
	return []*check.Check{{
		Rule: reports.Rule{
			ID: "contract.removable", Level: reports.LevelFailure,
			Statement: "An object that the webhook has allowed can be removed, also by the controllers of Kubernetes.",
			Effect:    "Some objects can never be removed, nor can their namespaces.",
			Change:    allowRemovals + " If the webhook denies a deletion on purpose, answer with code 403.",
			Source:    source,
		},
		Scope: check.Inputs, IsKeyedByInput: true, Run: removable,
	}, {
		Rule: reports.Rule{
			ID: "contract.removable.older", Level: reports.LevelNote,
			Statement: "An object that is older than the webhook can be corrected and removed.",
			Effect:    "Objects that are older than a validation may be impossible to correct or to remove.",
			Change:    allowRemovals + " In other updates, validate the new object, and use the old one to see what changes.",
			Source:    source,
		},
		Scope: check.Inputs, Run: removableIfOlder,
	}, {
		Rule: reports.Rule{
			ID: "contract.removable.protected", Level: reports.LevelWarning,
			Statement: "The webhook does not deny the deletion of every object of a kind.",
			Effect:    "Nobody can delete these objects, nor their namespaces.",
			Change: "For DELETE, read request.oldObject, because request.object is null. Ignore this warning if the " +
				"webhook protects all of these objects on purpose.",
			Source: "k8s.io/api admission/v1 AdmissionRequest.oldObject",
		},
		Scope: check.Samples, Run: someAreDeletable,
	}}
}

func policyRemovableCheck() *check.Check {
	return &check.Check{
		Rule: reports.Rule{
			ID: "policy.removable", Level: reports.LevelWarning, Source: policyGuide,
			Statement: "An object that is older than a policy can be deleted.",
			Change:    "Remove DELETE from the operations, or let the validation be true for it.",
		},
		Scope: check.Inputs, Run: deletableIfOlder,
	}
}

func deleting(old object) check.Step {
	return check.Step{ID: "delete", Title: "DELETE", Verb: check.Delete, Old: old}
}

func deletingAll(old object) check.Step {
	return check.Step{ID: "delete-collection", Title: "DELETE of a collection", Verb: check.DeleteCollection, Old: old,
		User: check.ServiceAccount("kube-system", "namespace-controller")}
}

// finalizing returns the update with which a controller removes the finalizers of a deleted object.
func finalizing(p *check.Pass, old object) check.Step {
	step := check.Step{
		ID: "finalize", Title: "UPDATE that removes the last finalizers", Verb: check.Patch, IsDeleting: true,
		Body: object{"metadata": object{"finalizers": nil}}, User: controller(p),
	}
	if old != nil {
		finalizers := edit.Path{"metadata", "finalizers"}
		step.Old = edit.Edits{
			{Op: edit.Append, Path: finalizers, Value: "example.com/first"},
			{Op: edit.Append, Path: finalizers, Value: "example.com/second"},
		}.Apply(old)
	}
	return step
}

// finalizingOne returns the update with which the garbage collector removes one of several finalizers.
func finalizingOne(p *check.Pass, old object) check.Step {
	step := named("finalize-one", "UPDATE that removes one of several finalizers", finalizing(p, old))
	if all, _ := get(step.Old, "metadata", "finalizers").([]any); len(all) > 0 {
		step.Body, step.User = edit.With(step.Body, all[:len(all)-1], "metadata", "finalizers"), garbageCollector()
	}
	return step
}

// correcting returns the update that takes back the edits of a stored input.
func correcting(p *check.Pass, old object) check.Step {
	base := p.Base().Stored()
	if base == nil || !p.IsEdited() || p.Edits.Touch("metadata", "name") || p.Edits.Touch("metadata", "namespace") {
		return check.Step{Verb: check.Patch}
	}
	return check.Update("update-correct", "UPDATE to the sample from an object", old, base)
}

// isProtected reports whether the deletion of an object is denied, so that nobody has to remove its finalizers.
func isProtected(p *check.Pass, old object) bool {
	return p.Matches(p.ResourceOf(old), "", "DELETE") && p.Do(deleting(old)).Denied()
}

// deniedFinalizing returns the result of a denied update that removes a finalizer, or nil.
func deniedFinalizing(p *check.Pass, old object) *check.Result {
	if !p.Matches(p.ResourceOf(old), "", "UPDATE") || isProtected(p, old) {
		return nil
	}
	for _, step := range []check.Step{finalizing(p, old), finalizingOne(p, old)} {
		if r := p.Do(step); r.Denied() {
			return r
		}
	}
	return nil
}

func removable(p *check.Pass) {
	created := p.Created()
	if !created.Allowed() || p.Edits.Touch("status") || p.Sample.Source == check.Denied {
		return
	}
	old, resource := created.Stored(), p.ResourceOf(p.Sample.Object)
	if !p.IsEdited() && p.Matches(resource, "", "UPDATE") {
		finalizable(p, old)
	}
	if !p.Matches(resource, "", "DELETE") {
		return
	}
	byUser := p.Do(deleting(old))
	if byUser.Denied() && byUser.Denial.Status().Code >= http.StatusInternalServerError {
		p.Reportf(byUser, "the webhook answers the deletion with an error: %s", byUser.Reason())
	}
	// The webhook may protect an object, but then its owner must not be the reason.
	if p.IsEdited() && !p.Edits.Touch("metadata", "ownerReferences") || !p.Do(deleting(p.Base().Stored())).Allowed() {
		return
	}
	byCollector := named("delete-by-collector", "DELETE by the garbage collector", deleting(old))
	byCollector.User = garbageCollector()
	for _, step := range []check.Step{byCollector, deletingAll(old)} {
		if r := p.Do(step); r.Denied() {
			p.Reportf(r, "the webhook lets a user delete the sample, but denies this request of a controller: %s",
				r.Reason())
			return
		}
	}
}

// finalizable checks that controllers can remove the finalizers of an allowed object.
func finalizable(p *check.Pass, old object) {
	if r := deniedFinalizing(p, old); r != nil && isValidated(p, r) {
		p.Reportf(r, "the object stays forever if it has a finalizer, because the webhook denies the update that "+
			"removes it: %s", r.Reason())
	}
	r := p.Do(finalizing(p, old))
	if r.Allowed() && r.Patcher() != nil && !isProtected(p, old) && hasFinalizers(r) &&
		!hasFinalizers(p.Control(r.Step, check.AllWebhooks)) {
		p.Reportf(r, "the object stays forever, because the webhook adds a finalizer again during its deletion")
	}
}

func removableIfOlder(p *check.Pass) {
	created, resource := p.Created(), p.ResourceOf(p.Sample.Object)
	report := func(r *check.Result, problem string) {
		p.Report(check.Finding{Result: r, Cause: resource.Kind + " " + r.ID, Message: problem + ": " + r.Reason()})
	}
	if !p.IsEdited() && p.Matches(resource, "", "UPDATE") {
		if r := p.Do(annotatingOlder(p)); r.Denied() && p.Do(annotating(created.Stored())).Allowed() {
			report(r, "an object that lacks the changes of the mutating webhook cannot be updated")
		}
	}
	// The webhook may deny a generated sample for each user, and for any reason.
	isInvalid := created.Denied() && (p.Sample.Source == check.Denied || p.IsEdited() && p.Base().Allowed())
	if !isInvalid && !p.Edits.Touch("status") {
		return
	}
	old := stored(p)
	if old == nil {
		return
	}
	if r := deniedFinalizing(p, old); r != nil {
		report(r, "a stored object that the webhook would not allow now stays forever if it has a finalizer or is "+
			"deleted in the foreground, as Argo CD does, because the webhook denies the update that removes the finalizer")
	}
	if !isInvalid {
		return
	}
	deletableIfOlder(p)
	if p.IsEdited() && p.Matches(resource, "", "UPDATE") {
		if r := p.Do(correcting(p, old)); r.Denied() && r.Reason() == created.Reason() {
			report(r, "users cannot correct an object that is older than this validation, because the webhook also "+
				"validates the old object")
		}
	}
}

// deletableIfOlder checks that the deletion of a denied object is not denied for the same reason.
func deletableIfOlder(p *check.Pass) {
	created, resource := p.Created(), p.ResourceOf(p.Sample.Object)
	if !created.Denied() || !p.Matches(resource, "", "DELETE") {
		return
	}
	if r := p.Do(deleting(created.Stored())); r.Denied() && r.Reason() == created.Reason() {
		_, reason := denier(r)
		p.Report(check.Finding{Result: r, Cause: resource.Kind + " " + r.ID, Expect: "allowed",
			Message: "nobody can delete an object that is older than this validation" + reason})
	}
}

func someAreDeletable(p *check.Pass) {
	created := p.Created()
	if !created.Allowed() || !p.Matches(p.ResourceOf(created.Body), "", "DELETE") {
		return
	}
	r := p.Do(deleting(created.Stored()))
	if !r.Denied() {
		return
	}
	const tries = 50
	inputs := p.Variations(tries)
	if len(inputs) > 0 && !slices.ContainsFunc(inputs, func(in check.Input) bool {
		return p.Do(deleting(in.Edits.Apply(created.Stored()))).Allowed()
	}) {
		p.Report(check.Finding{Result: r, Cause: p.ResourceOf(created.Body).Kind,
			Message: "the webhook denies the deletion of this object and of all its variations: " + r.Reason()})
	}
}

func hasFinalizers(r *check.Result) bool {
	return !edit.IsZero(get(r.Object, "metadata", "finalizers"))
}
