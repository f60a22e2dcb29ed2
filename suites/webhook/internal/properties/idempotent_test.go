package properties_test

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	. "github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

func idempotentBugs() []Bug {
	return []Bug{
		{Rule: "idempotent", Name: "adds a port each time",
			Key: "mutate.example.com create-result spec.ports example.com/v1 Widget", Want: `an item: {"name":"admin"}`,
			Mutate: func(r *Review) {
				if ports, _ := r.Get("spec", "ports").([]any); len(ports) == 0 || !r.IsFixed {
					r.Set(append(ports, object{"name": "admin"}), "spec", "ports")
				}
			}},
		{Rule: "idempotent", Name: "adds a prefix each time, or sets the time",
			Key: "mutate.example.com create-result spec.color example.com/v1 Widget", Want: `to "dark-dark-`,
			Mutate: func(r *Review) {
				r.Set(time.Now().Format(time.RFC3339Nano), "metadata", "annotations", "seen")
				if color, _ := r.Get("spec", "color").(string); !strings.HasPrefix(color, "dark-") || !r.IsFixed {
					r.Set("dark-"+color, "spec", "color")
				}
			}},
		{Rule: "idempotent", Name: "inserts a letter each time",
			Key: "mutate.example.com create-result spec.color example.com/v1 Widget", Want: "spec.color changes",
			Mutate: func(r *Review) {
				if color, _ := r.Get("spec", "color").(string); color == "green" || (color != "" && !r.IsFixed) {
					r.Set(strings.Replace(color, "ee", "eee", 1), "spec", "color")
				}
			}},
		{Rule: "idempotent", Name: "removes the tolerations of the API server, and counts that",
			Key: "mutate.example.com create-result metadata.labels.seen v1 Pod", Want: "seen",
			Replace: ForPods, Admitted: Pod,
			Mutate: func(r *Review) {
				r.Object = edit.Without(r.Object, "spec", "tolerations")
				if seen, _ := r.Get("metadata", "labels", "seen").(string); !r.IsFixed {
					r.Set(seen+"x", "metadata", "labels", "seen")
				}
			}},
		{Rule: "idempotent", Name: "adds a sidecar each time",
			Key: "mutate.example.com create-result v1 Pod", Want: "Duplicate value",
			Level:   reports.LevelWarning,
			Replace: slices.Concat(ForPods, []string{"IfNeeded", "Never"}), Admitted: Pod,
			Mutate: func(r *Review) {
				containers := r.Get("spec", "containers").([]any)
				if edit.Get(containers[len(containers)-1], "name") != "logs" || !r.IsFixed {
					r.Set(append(containers, object{"name": "logs", "image": "logs"}), "spec", "containers")
				}
			}},
		{Rule: "idempotent", Name: "uses a name that is set later",
			Key:      "mutate.example.com create-result spec.ports example.com/v1 Widget",
			Want:     "spec.ports gets an item",
			Admitted: strings.Replace(Widget, "name: small", "generateName: small-", 1),
			Mutate: func(r *Review) {
				port := object{"name": fmt.Sprint("for-", r.Get("metadata", "name") != nil && !r.IsFixed)}
				ports, _ := r.Get("spec", "ports").([]any)
				if !strings.Contains(fmt.Sprint(ports), fmt.Sprint(port)) {
					r.Set(append(ports, port), "spec", "ports")
				}
			}},
		{Rule: "idempotent", Name: "changes the status, which is dropped, and a label",
			Key: "mutate.example.com create-result metadata.labels.seen example.com/v1 Widget", Want: "seen",
			Mutate: func(r *Review) {
				conditions, _ := r.Get("status", "conditions").([]any)
				r.Set(append(conditions, object{"type": "Seen"}), "status", "conditions")
				if seen, _ := r.Get("metadata", "labels", "seen").(string); !r.IsFixed {
					r.Set(seen+"x", "metadata", "labels", "seen")
				}
			}},
		{Rule: "idempotent", Name: "denies its own label",
			Key: "mutate.example.com create-result example.com/v1 Widget", Want: "the label is reserved",
			Replace: []string{"IfNeeded", "Never"}, // or the sample is denied after the defaulter
			Mutate: func(r *Review) {
				r.DenyIf(r.Get("metadata", "labels", "seen") != nil && !r.IsFixed, "the label is reserved")
				r.Set("yes", "metadata", "labels", "seen")
			}},
	}
}
