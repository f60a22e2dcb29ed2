package contract

import (
	"encoding/json"

	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/properties"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/undertest"
)

func listCheck(w *undertest.Webhook) *check.Check {
	const source = "https://kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definition-versioning/"
	return &check.Check{
		Rule: reports.Rule{
			ID: "contract.round-trip.lists", Level: reports.LevelWarning,
			Statement: "The conversion webhook converts a review with several objects.",
			Effect:    "Lists fail on an API server that converts several objects at once, as it may.",
			Change:    "Convert each item of request.objects, and keep their order.",
			Source:    source,
		},
		Scope: check.Samples, Run: on(w, convertsLists),
	}
}

// convertsLists sends a review with two objects directly, because today's API servers send them one by one.
func convertsLists(p *pass) check.Outcome {
	return properties.InOtherVersions(p.Pass, func(r *check.Result) check.Outcome {
		if !r.Allowed() || len(r.Calls) == 0 {
			return check.NotCheckedf("the sample is not converted")
		}
		var review, answer object
		_ = utiljson.Unmarshal(r.Calls[0].Review, &review) // the API server has encoded it
		first, _ := get(review, "request", "objects", edit.Index(0)).(object)
		both := []any{first, edit.With(first, "second", "metadata", "name")}
		body, _ := json.Marshal(edit.With(review, both, "request", "objects")) // no error for decoded JSON
		sent := p.webhook.Registration.Post(p.Context(), r.Calls[0], body)
		_ = utiljson.Unmarshal(sent.Body, &answer) // another answer has no second object
		if get(answer, "response", "convertedObjects", edit.Index(1), "metadata", "name") == "second" {
			return check.Passed()
		}
		step := directStep{"two-objects", "review with two objects"}
		return failedCall(p, r, sent, step, "the answer lacks the second of two objects", "")
	})
}
