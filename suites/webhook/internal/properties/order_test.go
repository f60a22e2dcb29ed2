package properties_test

import (
	"strconv"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	. "github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

func orderBugs() []Bug {
	return []Bug{
		{Rule: "order", Name: "denies changes after its own",
			Key: "mutate.example.com create-after-peer", Want: "called again after Gatehouse's",
			Mutate: func(r *Review) {
				labels, _ := r.Get("metadata", "labels").(object)
				r.DenyIf(labels["seen"] != nil && len(labels) > 1 && !r.IsFixed, "somebody has changed the object")
				r.Set("yes", "metadata", "labels", "seen")
			}},
		{Rule: "order", Name: "denies changes after its own, beside a validator that denies init containers",
			Key: "mutate.example.com create-before-peer", Want: "called again after Gatehouse's",
			Admitted: Pod, Replace: ForPods,
			Mutate: func(r *Review) {
				labels, _ := r.Get("metadata", "labels").(object)
				r.DenyIf(labels["was-alone"] == "true" && len(labels) > 1 && !r.IsFixed, "somebody has added a label")
				r.Set(strconv.FormatBool(len(labels) == 0), "metadata", "labels", "was-alone")
			},
			Validate: func(r *Review) { r.DenyIf(r.Get("spec", "initContainers") != nil, "no init containers") }},
		{Rule: "order.result", Name: "is not called again",
			Key: "mutate.example.com create-before-peer", Want: "spec.containers[1].workingDir",
			Admitted: Pod,
			Replace:  []string{Widgets, Pods, "IfNeeded", "Never"}, Fix: []string{"Never", "IfNeeded"},
			Mutate: func(r *Review) {
				for i := range r.Get("spec", "containers").([]any) {
					r.Set("/work", "spec", "containers", edit.Index(i), "workingDir")
				}
			}},
	}
}
