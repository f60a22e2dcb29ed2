package properties

import (
	"strings"
	"time"

	"github.com/gatehouse-dev/gatehouse/suites/internal/generate"
)

func idempotentFaults() []fault {
	return []fault{
		{rule: "idempotent", name: "adds a port each time", want: "spec.ports[1] is added",
			mutate: func(r *review) {
				if ports, _ := r.get("spec", "ports").([]any); len(ports) == 0 || !r.isFixed {
					r.set(append(ports, object{"name": "admin"}), "spec", "ports")
				}
			}},
		{rule: "idempotent", name: "adds a prefix each time, or sets the time", want: `to "dark-dark-green"`,
			mutate: func(r *review) {
				r.set(time.Now().Format(time.RFC3339Nano), "metadata", "annotations", "seen")
				if color, _ := r.get("spec", "color").(string); !strings.HasPrefix(color, "dark-") || !r.isFixed {
					r.set("dark-"+color, "spec", "color")
				}
			}},
		{rule: "idempotent", name: "removes the tolerations of the API server, and counts that", want: "seen",
			replace: forPods, admitted: pod,
			mutate: func(r *review) {
				r.object = generate.Without(r.object, "spec", "tolerations")
				if seen, _ := r.get("metadata", "labels", "seen").(string); !r.isFixed {
					r.set(seen+"x", "metadata", "labels", "seen")
				}
			}},
		{rule: "idempotent", name: "denies its own label", want: "the label is reserved",
			mutate: func(r *review) {
				r.denyIf(r.get("metadata", "labels", "seen") != nil && !r.isFixed, "the label is reserved")
				r.set("yes", "metadata", "labels", "seen")
			}},
	}
}
