package properties_test

import (
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	. "github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

func consistentBugs() []Bug {
	return []Bug{
		{Rule: "consistent", Name: "denies dry runs",
			Key: "validate.example.com create-dry-run", Want: "if only dryRun differs",
			Validate: func(r *Review) { r.DenyIf(*r.DryRun && !r.IsFixed, "no dry runs") }},
		{Rule: "consistent", Name: "denies a repeated deletion",
			HasNoCase: true,
			Key:       "validate.example.com delete",
			Want:      "the webhook denies this request, but allows it another time",
			Validate: func(r *Review) {
				if r.Operation == "DELETE" && *r.DryRun {
					_, isRepeated := r.Shared.LoadOrStore(edit.Get(r.Old, "metadata", "uid"), true)
					r.DenyIf(isRepeated && !r.IsFixed, "it is gone")
				}
			}},
		{Rule: "consistent", Name: "is stricter in another version",
			Key: "validate.example.com create-in-v2", Want: "in another version",
			Rules: Rule("CREATE, UPDATE, DELETE", "example.com/v1, example.com/v2", "widgets"),
			Validate: func(r *Review) {
				r.DenyIf(r.Kind.Version == "v2" && r.Get("spec", "color") != nil && !r.IsFixed, "no colors")
			}},
	}
}
