package properties

import (
	"net/http"
)

func removableFaults() []fault {
	return []fault{
		{rule: "removable", name: "does not let go of finalizers", want: "removes the last finalizers",
			validate: func(r *review) { r.denyIf(r.isDeleting() && !r.isFixed, "the object is being deleted") }},
		{rule: "removable", name: "adds its finalizer again", want: "adds a finalizer again",
			mutate: func(r *review) {
				if r.get("metadata", "finalizers") == nil && !(r.isDeleting() && r.isFixed) {
					r.set([]any{"example.com/own"}, "metadata", "finalizers")
				}
			}},
		{rule: "removable", name: "needs the name of a deleted object", want: "DELETE of a collection",
			validate: func(r *review) {
				r.denyIf(r.Operation == "DELETE" && r.Name == "" && !r.isFixed, "the name is missing")
			}},
		{rule: "removable", name: "protects an object with code 500", want: "answers the deletion with an error",
			validate: func(r *review) {
				if r.denyIf(r.Operation == "DELETE", "it is protected"); r.Operation == "DELETE" && !r.isFixed {
					r.response.Result.Code = http.StatusInternalServerError
				}
			}},
		{rule: "removable.older", name: "validates objects that are being deleted", want: "Widget finalize;",
			validate: func(r *review) {
				r.denyIf(r.get("spec", "size") == int64(-1) && !(r.isDeleting() && r.isFixed), "the size is negative")
			}},
		{rule: "removable.older", name: "validates the old object", want: "users cannot correct an object",
			validate: func(r *review) {
				isNegative := r.get("spec", "size") == int64(-1) ||
					get(r.old, "spec", "size") == int64(-1) && !r.isFixed
				r.denyIf(isNegative && r.object != nil && !r.isDeleting(), "the size is negative")
			}},
		{rule: "removable.protected", name: "protects all objects, or only some", want: "and of all its variations",
			validate: func(r *review) {
				r.denyIf(r.Operation == "DELETE" && (get(r.old, "spec", "color") != nil || !r.isFixed), "it is in use")
			}},
	}
}
