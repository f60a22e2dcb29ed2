package properties_test

import (
	"slices"
	"strconv"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	. "github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

func orderBugs() []Bug {
	const unsorted = "securityContext: {capabilities: {add: [NET_RAW, KILL]}}" // the simulated webhook copies it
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
			Admitted: Pod, Rules: Pods,
			Mutate: func(r *Review) {
				labels, _ := r.Get("metadata", "labels").(object)
				r.DenyIf(labels["was-alone"] == "true" && len(labels) > 1 && !r.IsFixed, "somebody has added a label")
				r.Set(strconv.FormatBool(len(labels) == 0), "metadata", "labels", "was-alone")
			},
			Validate: func(r *Review) { r.DenyIf(r.Get("spec", "initContainers") != nil, "no init containers") }},
		{Rule: "order.result", Name: "is not called again",
			Key: "mutate.example.com create-before-peer", Want: "spec.containers[1].workingDir",
			Admitted: Pod,
			Rules:    Pods, Reinvocation: "Never", Fix: func(f *Bug) { f.Reinvocation = "IfNeeded" },
			Mutate: func(r *Review) {
				for i := range r.Get("spec", "containers").([]any) {
					r.Set("/work", "spec", "containers", edit.Index(i), "workingDir")
				}
			}},
		{Rule: "order.result", Name: "counts the containers",
			Key: "mutate.example.com create-before-peer", Want: "spec.hostname changes",
			Admitted: podWith(unsorted),
			Rules:    Pods, Reinvocation: "Never",
			Mutate: func(r *Review) {
				count := strconv.Itoa(len(r.Get("spec", "containers").([]any)))
				r.Set(map[bool]string{false: count, true: "web"}[r.IsFixed], "spec", "hostname")
			}},
		{Rule: "order.result", Name: "reorders the user's list, or only its own items",
			Key: "mutate.example.com create-before-peer", Want: "spec.ports changes",
			Admitted:     With(Widget, "{spec: {ports: [{name: b}, {name: a}]}}"),
			Reinvocation: "Never", Bare: "the finding names the first webhook with a patch",
			Mutate: func(r *Review) {
				users, _ := r.Get("spec", "ports").([]any)
				own := []any{object{"name": "c"}, object{"name": "d"}}
				if r.Get("metadata", "annotations") != nil { // the simulated webhook was first
					slices.Reverse(map[bool][]any{false: users, true: own}[r.IsFixed])
				}
				r.Set(append(users, own...), "spec", "ports")
			}},
	}
}
