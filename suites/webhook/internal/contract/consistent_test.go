package contract

import (
	"slices"
)

func consistentFaults() []fault {
	return []fault{
		{rule: "consistent", name: "denies dry runs",
			key: "validate.example.com create-dry-run", want: "if only dryRun differs",
			validate: func(r *review) { r.denyIf(*r.DryRun && !r.isFixed, "no dry runs") }},
		{rule: "consistent", name: "denies a repeated deletion",
			key:  "validate.example.com delete",
			want: "the webhook denies this request, but allows it another time",
			validate: func(r *review) {
				if r.Operation == "DELETE" && *r.DryRun {
					_, isRepeated := r.shared.LoadOrStore(get(r.old, "metadata", "uid"), true)
					r.denyIf(isRepeated && !r.isFixed, "it is gone")
				}
			}},
		{rule: "consistent", name: "is stricter in another version",
			key: "validate.example.com create-in-v2", want: "in another version",
			replace: slices.Concat(twoVersions, []string{"apiVersions: [v1]", "apiVersions: [v1, v2]"}),
			validate: func(r *review) {
				r.denyIf(r.Kind.Version == "v2" && r.get("spec", "color") != nil && !r.isFixed, "no colors")
			}},
	}
}
