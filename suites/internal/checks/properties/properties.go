// Package properties contains the checks that send requests: one file for each property that admission must
// have, and the checks of a webhook's samples and its process.
//
// With m for what admission makes of an object, the properties are: valid requests get valid answers;
// m(x) is valid; m(m(x)) = m(x); m keeps what users have set; the order of webhooks does not matter;
// equal requests get equal answers; dry runs write nothing; an allowed object can be updated and
// removed; a denied one cannot be reached in another way; and conversions lose nothing.
//
// [All] returns the checks for webhooks, and [Policies] those for admission policies and validation rules.
//
// A check does not know its inputs. To find more faults, add a value to package generate.
package properties

import (
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/undertest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// All returns the checks for webhooks. Those that run once are in the order in which they must run.
func All() []*check.Check {
	return slices.Concat(
		startChecks(), answerChecks(), sampleChecks(), validResultChecks(), idempotentChecks(), preservesChecks(),
		roundTripChecks(), bypassChecks(), harmlessChecks(), removableChecks(), orderChecks(), consistentChecks(),
		sideEffectChecks(), messageChecks(), referenceChecks(), directChecks(), processChecks())
}

// Policies returns the checks for admission policies and the validation rules of custom resources. They need a
// server that records its decisions.
func Policies(loops []check.Loop) []*check.Check {
	checks := []*check.Check{
		errorCheck(), policyBypassCheck(), immutableCheck(), costCheck(loops), policyIdempotentCheck(),
		policyValidResultCheck(), policyRemovableCheck(),
	}
	for _, c := range checks {
		c.Needs = check.NeedServer
	}
	return checks
}

// Sources that several checks have.
const (
	goodPractices = "https://kubernetes.io/docs/concepts/cluster-administration/admission-webhooks-good-practices/"
	policyGuide   = "suites/policy/README.md"
	reference     = "https://kubernetes.io/docs/reference/access-authn-authz/extensible-admission-controllers/"
)

type object = check.Object

func get(value any, path ...string) any { return edit.Path(path).Get(value) }

// creation returns the step that creates a sample, for checks that have no input.
func creation(s *check.Sample) check.Step {
	step := check.Creation(s.Object)
	step.User = s.User
	return step
}

// named returns a step with another id and title.
func named(id, title string, step check.Step) check.Step {
	step.ID, step.Title = id, title
	return step
}

// controller returns the user of the controllers in the webhook's process. Policies have none.
func controller(p *check.Pass) *check.User {
	w, isWebhook := p.UnderTest.(*undertest.Webhook)
	if !isWebhook {
		return nil
	}
	account := w.Manifests.WebhookAccount()
	return check.ServiceAccount(account.Namespace, account.Name)
}

func garbageCollector() *check.User {
	return check.ServiceAccount("kube-system", "generic-garbage-collector")
}

// denier returns what has denied a request, and why if only its message says so.
func denier(r *check.Result) (name, reason string) {
	if r.Denial == nil {
		return "the validation", ""
	}
	return "the webhook", ": " + r.Reason()
}

// denial returns the expectation of a case that an expression denies.
func denial(x check.Expression) string {
	if x.IsRule() {
		return "invalid"
	}
	return "denied"
}

// stored returns the input as it is stored, or nil if no cluster can have it.
func stored(p *check.Pass) object {
	created := p.Created()
	// The code 400 often means that the webhook cannot decode the object. Then its informers cannot either.
	if p.IsEdited() && created.Denial != nil && created.Denial.Status().Code == 400 ||
		p.Edits.Touch("status") && !p.Do(editing(p)).Allowed() {
		return nil
	}
	return created.Stored()
}

// editing returns the update that makes the edits of the input in its stored sample.
func editing(p *check.Pass) check.Step {
	old := p.Base().Stored()
	if old == nil || p.Edits.Touch("metadata", "name") || p.Edits.Touch("metadata", "namespace") {
		return check.Step{Verb: check.Patch}
	}
	step := check.Update("update", "UPDATE", old, p.Edits.Apply(old))
	if p.Edits.Touch("status") && p.ResourceOf(old).Has("status") {
		step = named("update-status", "UPDATE of the status", step)
		step.Subresource, step.User = "status", controller(p)
	}
	return step
}

// annotating returns the update that adds an annotation to a stored object.
func annotating(old object) check.Step {
	return check.Step{ID: "update-annotation", Title: "UPDATE that adds an annotation", Verb: check.Patch, Old: old,
		Body: edit.With(object{}, "yes", "metadata", "annotations", "example.com/reviewed")}
}

// structural returns the first change that does more than replace a text by an unrelated one, such as a
// time or a token.
func structural(changes []edit.Change) (edit.Change, bool) {
	for _, change := range changes {
		before, wasText := change.Old.(string)
		after, isText := change.New.(string)
		if !wasText || !isText || before != "" && strings.Contains(after, before) {
			return change, true
		}
	}
	return edit.Change{}, false
}
