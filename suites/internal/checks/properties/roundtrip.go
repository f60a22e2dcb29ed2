package properties

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/undertest"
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
	}, {
		Rule: reports.Rule{
			ID: "contract.round-trip.lists", Level: reports.LevelWarning,
			Statement: "The conversion webhook converts a review with several objects.",
			Effect:    "Lists fail on an API server that converts several objects at once, as it may.",
			Change:    "Convert each item of request.objects, and keep their order.",
			Source:    source,
		},
		Scope: check.Samples, Run: convertsLists,
	}}
}

// convertible returns the input as the API server decodes it, or nil if there is nothing to convert or
// admission does not allow it.
func convertible(p *check.Pass) object {
	if undertest.WebhookOf(p).Converter(p.ResourceOf(p.Sample.Object)) == nil {
		return nil
	}
	isValid := func(r *check.Result) bool {
		return r.Allowed() || failsInConversion(r) && p.Control(r.Step, check.OtherVersions).Allowed()
	}
	switch created := p.Created(); {
	case !isValid(created) || p.Edits.Touch("status") && !isValid(p.Do(editing(p))):
		return nil
	case created.Allowed():
		return created.Stored()
	}
	return p.Input.Object()
}

// failsInConversion reports whether an error of the API server may come from the conversion webhook.
func failsInConversion(r *check.Result) bool {
	return r.Rejected() && r.Code >= 500 && len(r.Calls) > 0 && r.Calls[len(r.Calls)-1].Webhook.IsConversion
}

func converts(p *check.Pass) {
	original := convertible(p)
	if original == nil {
		return
	}
	resource := p.ResourceOf(original)
	fails := func(r *check.Result) bool {
		if r.Code != 0 {
			p.Checked()
		}
		if r.Code >= 500 {
			p.Reportf(r, "%s", conversionProblem(r))
		}
		return !r.Allowed()
	}
	for _, version := range resource.Versions() {
		there := p.Convert(original, version)
		if fails(there) || fails(p.Convert(there.Object, resource.Version)) {
			return
		}
	}
}

// convertsLists sends a review with two objects directly, because today's API servers send them one by one.
func convertsLists(p *check.Pass) {
	original := convertible(p)
	for _, version := range p.ResourceOf(p.Sample.Object).Versions() {
		r := p.Convert(original, version)
		if !r.Allowed() || len(r.Calls) == 0 {
			continue
		}
		var review, answer object
		_ = utiljson.Unmarshal(r.Calls[0].Review, &review) // the API server has encoded it
		first, _ := get(review, "request", "objects", edit.Index(0)).(object)
		review = edit.With(review, []any{first, edit.With(first, "second", "metadata", "name")}, "request", "objects")
		body, _ := json.Marshal(review)
		sent := undertest.WebhookOf(p).Post(p.Context(), http.MethodPost, r.Calls[0], body)
		_ = utiljson.Unmarshal(sent.Body, &answer) // another answer has no second object
		p.Checked()
		if get(answer, "response", "convertedObjects", edit.Index(1), "metadata", "name") != "second" {
			reportCall(p, r, sent, directStep{"two-objects", "review with two objects"}, "the answer lacks the second of two objects", "")
		}
	}
}

func conversionProblem(r *check.Result) string {
	for _, c := range r.Calls {
		if problem := c.Problem(); problem != "" {
			return problem
		}
	}
	return strings.ReplaceAll(r.Reason(), "Internal error occurred: ", "")
}

func roundTrip(p *check.Pass) {
	original := convertible(p)
	if original == nil {
		return
	}
	resource := p.ResourceOf(original)
	for _, version := range resource.Versions() {
		there := p.Convert(original, version)
		if !there.Allowed() {
			continue
		}
		back := p.Convert(there.Object, resource.Version)
		if !back.Allowed() {
			continue
		}
		p.Checked()
		back = new(*back)
		back.Old = original
		back.ID, back.Title = "round-trip-"+version, fmt.Sprintf("conversion from %s to %s and back", resource.Version,
			version)
		for _, change := range losses(p, original, back.Object) {
			p.Report(check.Finding{
				Result: back, Webhook: undertest.WebhookOf(p).Converter(resource),
				Cause: fmt.Sprint(min(resource.Version, version), "-", max(resource.Version, version), " ",
					change.Path.Field()),
				Message: fmt.Sprintf("in the %s, %s", back.Title, back.Conceal(change)),
			})
		}
	}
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
