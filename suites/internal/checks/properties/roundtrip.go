package properties

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/deploy/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

func roundTripChecks() []*check.Check {
	const source = "https://kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definition-versioning/"
	return []*check.Check{{
		Rule: reports.Rule{
			ID: "contract.round-trip", Level: reports.LevelFailure,
			Statement: "Converting an object to each served version and back gives the same object, with its status " +
				"and its metadata.",
			Effect: "Objects lose data when a user or a controller writes them in another version.",
			Change: "Convert every field, also those of the status. Keep a field that the other version lacks in an " +
				"annotation, and restore it on the way back.",
			Source: source,
		},
		Scope: check.Inputs, Run: roundTrip,
	}, {
		Rule: reports.Rule{
			ID: "contract.round-trip.answers", Level: reports.LevelFailure,
			Statement: "The conversion webhook converts every object that admission allows.",
			Effect:    "One such object makes all requests fail that list the resource in another version.",
			Change: "Optional fields may be absent. Keep the name and the uid of the object. If a value cannot be " +
				"converted, deny it in admission or in the schema.",
			Source: source,
		},
		Scope: check.Inputs, IsKeyedByInput: true,
		Run: converts,
	}}
}

// InOtherVersions evaluates the conversions of the input to the other served versions. The Old of each
// result is the input as the API server decodes it.
func InOtherVersions(p *check.Pass, evaluate func(*check.Result) check.Outcome) check.Outcome {
	resource := p.ResourceOf(p.Sample.Object)
	if converterOf(p) == nil || len(resource.Versions()) == 0 {
		return check.NotApplicable("no webhook converts the kind")
	}
	isValid := func(r *check.Result) bool {
		return r.Allowed() || r.FailsInConversion() && p.Control(r.Step, check.OtherVersions).Allowed()
	}
	created, name := p.Created(), check.WebhookItem(converterOf(p)).Name
	if !isValid(created) || p.Edits.Touch("status") && !isValid(p.Do(Editing(p))) {
		return notAllowed(p).For(name)
	}
	original := p.Input.Object()
	if created.Allowed() {
		original = created.Stored()
	}
	var outcome check.Outcome
	for _, version := range resource.Versions() {
		outcome = check.Join(outcome, evaluate(p.Convert(original, version)))
	}
	return outcome.For(name)
}

// converterOf returns the conversion webhook for the input, or nil.
func converterOf(p *check.Pass) *manifests.Webhook {
	all := p.Surroundings().Webhooks
	if i := slices.IndexFunc(all, p.ResourceOf(p.Sample.Object).IsConvertedBy); i >= 0 {
		return all[i]
	}
	return nil
}

// withoutConversion returns the outcome of a rule that needs a conversion which has not succeeded.
func withoutConversion(r *check.Result) check.Outcome {
	if r.Code == 0 {
		return check.NotApplicable("the API server does not store the object")
	}
	return notConverted()
}

func notConverted() check.Outcome {
	return check.NotChecked(reports.Gap{Key: "conversion", Reason: "a conversion fails", Remedy: "Correct that first."})
}

func converts(p *check.Pass) check.Outcome {
	hasFailed := false
	return InOtherVersions(p, func(r *check.Result) check.Outcome {
		if r.Allowed() {
			r = p.Convert(r.Object, p.ResourceOf(r.Old).Version)
		}
		switch {
		case r.Allowed():
			return check.Passed(r)
		case r.Code < http.StatusInternalServerError, hasFailed: // other versions often have the same cause
			return withoutConversion(r)
		}
		hasFailed = true
		return check.Failedf(r, "%s", conversionProblem(r))
	})
}

func conversionProblem(r *check.Result) string {
	for _, c := range r.Calls {
		if problem := c.Problem(); problem != "" {
			return problem
		}
	}
	return strings.ReplaceAll(r.Reason(), "Internal error occurred: ", "")
}

func roundTrip(p *check.Pass) check.Outcome {
	return InOtherVersions(p, func(there *check.Result) check.Outcome {
		if !there.Allowed() {
			return withoutConversion(there)
		}
		from, to := p.ResourceOf(there.Old).Version, there.Version
		back := *p.Convert(there.Object, from)
		if back.Code == 0 && !p.IsEdited() {
			return check.NotChecked(reports.Gap{
				Reason: "the API server rejects the sample after its conversion to " + to,
				Remedy: "Add a sample that is valid in all versions.",
			})
		}
		if !back.Allowed() {
			return withoutConversion(&back)
		}
		back.Old = there.Old
		back.Step = back.Named("round-trip-"+to, fmt.Sprintf("conversion from %s to %s and back", from, to))
		outcome := check.Passed(there, &back)
		for _, change := range losses(p, there.Old, back.Object) {
			outcome = check.Join(outcome, check.Failed(check.Finding{
				Result: &back, Webhook: converterOf(p),
				Cause:   fmt.Sprint(min(from, to), "-", max(from, to), " ", change.Path.Field()),
				Message: fmt.Sprintf("in the %s, %s", back.Title, back.Conceal(change)),
			}))
		}
		return outcome
	})
}

// losses returns the values that an object has lost. If a whole spec or status is lost, it returns its fields.
func losses(p *check.Pass, original, converted object) []edit.Change {
	for _, name := range []string{"spec", "status"} {
		if converted[name] == nil {
			converted = edit.With(converted, object{}, name)
		}
	}
	var lost []edit.Change
	for _, change := range p.Diff(original, converted) {
		if change.Old != nil && !edit.IsZero([]any{change.Old, change.New}) && change.Old != "" {
			lost = append(lost, change)
		}
	}
	return lost
}
