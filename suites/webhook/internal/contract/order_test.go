package contract

import (
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

func orderFaults() []fault {
	return []fault{
		{rule: "order", name: "denies changes after its own",
			key: "mutate.example.com create-after-peer", want: "called again after another webhook",
			mutate: func(r *review) {
				labels, _ := r.get("metadata", "labels").(object)
				r.denyIf(labels["seen"] != nil && len(labels) > 1 && !r.isFixed, "somebody has changed the object")
				r.set("yes", "metadata", "labels", "seen")
			}},
		{rule: "order.result", name: "is not called again",
			key: "mutate.example.com create-before-peer", want: "spec.containers[1].workingDir",
			admitted: pod,
			replace:  []string{widgets, pods, "IfNeeded", "Never"}, fix: []string{"Never", "IfNeeded"},
			mutate: func(r *review) {
				for i := range r.get("spec", "containers").([]any) {
					r.set("/work", "spec", "containers", edit.Index(i), "workingDir")
				}
			}},
	}
}
