package contract

import (
	"net/http"

	"github.com/gatehouse-dev/gatehouse/reports"
)

func removableFaults() []fault {
	return []fault{
		{rule: "removable", name: "does not let go of finalizers",
			key: "validate.example.com finalize example.com/v1 Widget small", want: "object is being deleted",
			validate: func(r *review) { r.denyIf(r.isDeleting() && !r.isFixed, "the object is being deleted") }},
		{rule: "removable", name: "adds its finalizer again",
			key: "mutate.example.com finalize example.com/v1 Widget small", want: "adds a finalizer again",
			mutate: func(r *review) {
				if r.get("metadata", "finalizers") == nil && !(r.isDeleting() && r.isFixed) {
					r.set([]any{"example.com/own"}, "metadata", "finalizers")
				}
			}},
		{rule: "removable", name: "needs the name of a deleted object",
			key:  "validate.example.com delete-collection example.com/v1 Widget small",
			want: "the name is missing",
			validate: func(r *review) {
				r.denyIf(r.Operation == "DELETE" && r.Name == "" && !r.isFixed, "the name is missing")
			}},
		{rule: "removable", name: "protects an object with code 500",
			key:  "validate.example.com delete example.com/v1 Widget small",
			want: "answers the deletion with an error",
			validate: func(r *review) {
				r.denyIf(r.Operation == "DELETE", "it is protected")
				if r.Operation == "DELETE" && !r.isFixed {
					r.response.Result.Code = http.StatusInternalServerError
				}
			}},
		{rule: "removable.older", name: "validates objects that are being deleted",
			key: "validate.example.com Widget finalize", want: "the size is negative",
			validate: func(r *review) {
				r.denyIf(r.get("spec", "size") == int64(-1) && !(r.isDeleting() && r.isFixed), "the size is negative")
			}},
		{rule: "removable.older", name: "adds a finalizer, and validates its removal", level: reports.LevelWarning,
			key: "validate.example.com Widget finalize", want: "the finalizer that the operator puts on it",
			mutate: func(r *review) {
				if r.Operation == "CREATE" {
					r.set([]any{"example.com/own"}, "metadata", "finalizers")
				}
			},
			validate: func(r *review) {
				r.denyIf(r.get("spec", "size") == int64(-1) && !(r.isDeleting() && r.isFixed), "the size is negative")
			}},
		{rule: "removable.older", name: "validates the old object",
			key: "validate.example.com Widget update-correct", want: "users cannot correct an object",
			validate: func(r *review) {
				isNegative := r.get("spec", "size") == int64(-1) ||
					(get(r.old, "spec", "size") == int64(-1) && !r.isFixed)
				r.denyIf(isNegative && r.object != nil && !r.isDeleting(), "the size is negative")
			}},
		{rule: "removable.protected", name: "protects all objects, or only some",
			key: "validate.example.com Widget", want: "and of all its variations",
			validate: func(r *review) {
				r.denyIf(r.Operation == "DELETE" && (get(r.old, "spec", "color") != nil || !r.isFixed), "it is in use")
			}},
	}
}
