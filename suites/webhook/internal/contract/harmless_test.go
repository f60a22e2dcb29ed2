package contract

import (
	"net/http"
	"strings"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

func harmlessFaults() []fault {
	return []fault{
		{rule: "harmless-update", name: "considers an optional field always changed",
			key:  "validate.example.com update-annotation example.com/v1 Widget small spec.lid",
			want: "the lid cannot change",
			validate: func(r *review) {
				r.denyIf(r.Operation == "UPDATE" && r.get("spec", "lid") != nil && !r.isFixed, "the lid cannot change")
			}},
		{rule: "harmless-update", name: "denies the status to all, or only to users",
			key: "validate.example.com status example.com/v1 Widget small", want: "controller writes the status",
			replace: []string{"[widgets]", "[widgets, widgets/status]"},
			validate: func(r *review) {
				isController := r.UserInfo.Username == "system:serviceaccount:webhook:default"
				r.denyIf(r.SubResource == "status" && !(isController && r.isFixed), "only the controller writes the status")
			}},
		{rule: "harmless-update", name: "takes a Scale for a widget without a color",
			key: "validate.example.com scale example.com/v1 Widget small", want: "scaling to the same number",
			replace: []string{"[widgets]", "[widgets, widgets/scale]"}, admitted: strings.Replace(widget, "size", "replicas", 1),
			validate: func(r *review) { r.denyIf(r.SubResource == "scale" && !r.isFixed, "the color is missing") }},
		{rule: "harmless-update", name: "moves a field, and denies objects with both",
			key: "mutate.example.com apply example.com/v1 Widget small", want: "of size and replicas",
			mutate: func(r *review) {
				if r.get("spec", "size") != nil {
					r.denyIf(r.get("spec", "replicas") != nil && r.Operation == "UPDATE" && !r.isFixed, "set only one of size and replicas")
					r.set(r.get("spec", "size"), "spec", "replicas")
					r.object = edit.Without(r.object, "spec", "size")
				}
			}},
		{rule: "harmless-update", name: "cannot decode a Binding, or denies it on purpose",
			key: "validate.example.com binding v1 Pod web", want: "each request for binding with the code 400",
			replace: []string{widgets, strings.Replace(pods, "[pods]", "[pods, pods/binding]", 1)}, admitted: pod,
			validate: func(r *review) {
				if r.Kind.Kind != "Pod" {
					r.denyWith(map[bool]int32{false: http.StatusBadRequest, true: http.StatusForbidden}[r.isFixed], "no pod")
				}
			}},
	}
}
