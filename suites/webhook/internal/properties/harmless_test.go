package properties_test

import (
	"net/http"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	. "github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

func harmlessBugs() []Bug {
	return []Bug{
		{Rule: "harmless-update", Name: "considers an optional field always changed",
			Edit: "spec.lid: {}", IsIdleIfFixed: true,
			Key:  "validate.example.com update-annotation example.com/v1 Widget spec.lid",
			Want: "the lid cannot change",
			Validate: func(r *Review) {
				r.DenyIf(r.Operation == "UPDATE" && r.Get("spec", "lid") != nil && !r.IsFixed, "the lid cannot change")
			}},
		{Rule: "harmless-update", Name: "denies the status to all, or only to users",
			Key: "validate.example.com status example.com/v1 Widget", Want: "controller writes the status",
			Rules: Rule("CREATE, UPDATE, DELETE", "example.com/v1", "widgets, widgets/status"),
			Validate: func(r *Review) {
				isController := r.UserInfo.Username == "system:serviceaccount:webhook:default"
				r.DenyIf(r.SubResource == "status" && !(isController && r.IsFixed), "only the controller writes the status")
			}},
		{Rule: "harmless-update", Name: "takes a Scale for a widget without a color",
			Key: "validate.example.com scale example.com/v1 Widget", Want: "scaling to the same number",
			Rules: Rule("CREATE, UPDATE, DELETE", "example.com/v1", "widgets, widgets/scale"), Admitted: With(Widget, "{spec: {size: null, replicas: 3}}"),
			Validate: func(r *Review) { r.DenyIf(r.SubResource == "scale" && !r.IsFixed, "the color is missing") }},
		{Rule: "harmless-update", Name: "moves a field, and denies objects with both",
			Key: "mutate.example.com apply example.com/v1 Widget", Want: "of size and replicas",
			Mutate: func(r *Review) {
				if r.Get("spec", "size") != nil {
					r.DenyIf(r.Get("spec", "replicas") != nil && r.Operation == "UPDATE" && !r.IsFixed, "set only one of size and replicas")
					r.Set(r.Get("spec", "size"), "spec", "replicas")
					r.Object = edit.Without(r.Object, "spec", "size")
				}
			}},
		{Rule: "harmless-update", Name: "cannot decode a Binding, or denies it on purpose",
			FailsCaseIfFixed: true,
			Key:              "validate.example.com binding v1 Pod", Want: "each request for binding with the code 400",
			Rules: Rule("CREATE", "v1", "pods, pods/binding"), Admitted: Pod,
			Validate: func(r *Review) {
				if r.Kind.Kind != "Pod" {
					r.DenyWith(map[bool]int32{false: http.StatusBadRequest, true: http.StatusForbidden}[r.IsFixed], "no pod")
				}
			}},
	}
}
