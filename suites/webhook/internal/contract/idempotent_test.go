package contract

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

func idempotentFaults() []fault {
	return []fault{
		{rule: "idempotent", name: "adds a port each time",
			key: "mutate.example.com create-result spec.ports example.com/v1 Widget small", want: `is added: {"name":"admin"}`,
			mutate: func(r *review) {
				if ports, _ := r.get("spec", "ports").([]any); len(ports) == 0 || !r.isFixed {
					r.set(append(ports, object{"name": "admin"}), "spec", "ports")
				}
			}},
		{rule: "idempotent", name: "adds a prefix each time, or sets the time",
			key: "mutate.example.com create-result spec.color example.com/v1 Widget small", want: `to "dark-dark-`,
			mutate: func(r *review) {
				r.set(time.Now().Format(time.RFC3339Nano), "metadata", "annotations", "seen")
				if color, _ := r.get("spec", "color").(string); !strings.HasPrefix(color, "dark-") || !r.isFixed {
					r.set("dark-"+color, "spec", "color")
				}
			}},
		{rule: "idempotent", name: "inserts a letter each time",
			key: "mutate.example.com create-result spec.color example.com/v1 Widget small", want: "spec.color changes",
			mutate: func(r *review) {
				if color, _ := r.get("spec", "color").(string); color == "green" || (color != "" && !r.isFixed) {
					r.set(strings.Replace(color, "ee", "eee", 1), "spec", "color")
				}
			}},
		{rule: "idempotent", name: "removes the tolerations of the API server, and counts that",
			key: "mutate.example.com create-result metadata.labels.seen v1 Pod web", want: "seen",
			replace: forPods, admitted: pod,
			mutate: func(r *review) {
				r.object = edit.Without(r.object, "spec", "tolerations")
				if seen, _ := r.get("metadata", "labels", "seen").(string); !r.isFixed {
					r.set(seen+"x", "metadata", "labels", "seen")
				}
			}},
		{rule: "idempotent", name: "adds a sidecar each time",
			key: "mutate.example.com create-result v1 Pod web", want: "Duplicate value",
			level:   reports.LevelWarning,
			replace: slices.Concat(forPods, []string{"IfNeeded", "Never"}), admitted: pod,
			mutate: func(r *review) {
				containers := r.get("spec", "containers").([]any)
				if get(containers[len(containers)-1], "name") != "logs" || !r.isFixed {
					r.set(append(containers, object{"name": "logs", "image": "logs"}), "spec", "containers")
				}
			}},
		{rule: "idempotent", name: "uses a name that is set later",
			key:      "mutate.example.com create-result spec.ports example.com/v1 Widget small-*",
			want:     "spec.ports[1] is added",
			admitted: strings.Replace(widget, "name: small", "generateName: small-", 1),
			mutate: func(r *review) {
				port := object{"name": fmt.Sprint("for-", r.get("metadata", "name") != nil && !r.isFixed)}
				ports, _ := r.get("spec", "ports").([]any)
				if !strings.Contains(fmt.Sprint(ports), fmt.Sprint(port)) {
					r.set(append(ports, port), "spec", "ports")
				}
			}},
		{rule: "idempotent", name: "changes the status, which is dropped, and a label",
			key: "mutate.example.com create-result metadata.labels.seen example.com/v1 Widget small", want: "seen",
			mutate: func(r *review) {
				conditions, _ := r.get("status", "conditions").([]any)
				r.set(append(conditions, object{"type": "Seen"}), "status", "conditions")
				if seen, _ := r.get("metadata", "labels", "seen").(string); !r.isFixed {
					r.set(seen+"x", "metadata", "labels", "seen")
				}
			}},
		{rule: "idempotent", name: "denies its own label",
			key: "mutate.example.com create-result example.com/v1 Widget small", want: "the label is reserved",
			replace: []string{"IfNeeded", "Never"}, // or the sample is denied after the defaulter
			mutate: func(r *review) {
				r.denyIf(r.get("metadata", "labels", "seen") != nil && !r.isFixed, "the label is reserved")
				r.set("yes", "metadata", "labels", "seen")
			}},
	}
}
