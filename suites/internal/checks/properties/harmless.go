package properties

import (
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/generate"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

func harmlessChecks() []*check.Check {
	return []*check.Check{{
		Rule: reports.Rule{
			ID: "contract.harmless-update", Level: reports.LevelFailure,
			Statement: "If an object is allowed, so are a new annotation, a status, and applying the object again.",
			Effect:    "Users and controllers cannot update an object that the webhook has allowed.",
			Change: "In an UPDATE, deny only what has changed. Compare values, not their texts or addresses. Allow a " +
				"manifest that is applied again: it has the old values of the fields that the webhook changed.",
			Source: goodPractices,
		},
		Scope: check.Inputs, IsKeyedByInput: true,
		Run: harmlessUpdate,
	}}
}

// writingStatus returns the update with which a controller says that an object is ready.
func writingStatus(p *check.Pass, old object) check.Step {
	return check.Step{ID: "status", Title: "request for status", Verb: check.Patch, Subresource: "status", Old: old,
		Body: object{"status": generate.Status(p.SchemaOf(old), "Ready")}, User: controller(p)}
}

// applying returns the request of kubectl apply --server-side with the manifest of a stored sample.
func applying(p *check.Pass, old object) check.Step {
	return check.Step{ID: "apply", Title: "UPDATE that applies the same manifest again", Verb: check.Apply, Old: old,
		Body: edit.With(edit.Without(p.Sample.Object, "status"), get(old, "metadata", "name"), "metadata", "name")}
}

// annotatingOlder returns an update of a sample that is older than the mutating webhooks.
func annotatingOlder(p *check.Pass) check.Step {
	step := named("update-older", "UPDATE of an object that is older than the webhook", annotating(nil))
	if created := p.Created(); created.Allowed() && created.IsChanged() {
		step.Old = edit.With(created.Body, get(created.Stored(), "metadata", "name"), "metadata", "name")
	}
	return step
}

// isValidated reports whether the webhook that denies an update has also seen the creation of the input.
// If not, the object may be invalid.
func isValidated(p *check.Pass, update *check.Result) bool {
	return p.Created().Called(update.Denial.Webhook) || !p.IsEdited() && p.Sample.Source == check.Admitted
}

func harmlessUpdate(p *check.Pass) {
	created, resource := p.Created(), p.ResourceOf(p.Sample.Object)
	if !created.Allowed() || p.Edits.Touch("status") || p.Sample.Source == check.Denied {
		return
	}
	old := created.Stored()
	if !p.IsEdited() && p.Matches(resource, "status", "UPDATE") && resource.Has("status") {
		// Users that may not write the status are no fault, so one of two must be allowed.
		step := writingStatus(p, old)
		r := p.Do(step)
		step.User = nil
		if r.Denied() && p.Do(step).Denied() && p.Sample.Source != check.FromSchema {
			p.Reportf(r, "the webhook denies the status that a controller writes: %s", r.Reason())
		}
	}
	if !p.Matches(resource, "", "UPDATE") {
		return
	}
	if r := p.Do(annotating(old)); r.Denied() && isValidated(p, r) {
		p.Reportf(r, "the webhook denies an update that only adds an annotation: %s", r.Reason())
		return
	}
	if p.IsEdited() {
		return
	}
	if r := p.Do(applying(p, old)); r.Denied() && isValidated(p, r) {
		p.Reportf(r, "the webhook denies the manifest with which the object was created: %s", r.Reason())
	}
}
