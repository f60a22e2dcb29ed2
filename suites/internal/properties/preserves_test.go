package properties

import (
	"strings"

	"github.com/gatehouse-dev/gatehouse/suites/internal/generate"
)

func preservesFaults() []fault {
	return []fault{
		{rule: "preserves", name: "replaces a list", want: "Widget spec.ports; CREATE: example.com/v1 Widget small; the patch removes spec.ports[0]",
			admitted: strings.Replace(widget, "size: 3", "ports: [{name: web}]", 1),
			mutate: func(r *review) {
				ports, _ := r.get("spec", "ports").([]any)
				if !r.isFixed {
					ports = nil
				}
				r.set(append(ports, object{"name": "admin"}), "spec", "ports")
			}},
		{rule: "preserves", name: "removes a field, or moves it", want: "removes spec.color",
			mutate: func(r *review) {
				if color := r.get("spec", "color"); color != nil {
					if r.object = generate.Without(r.object, "spec", "color"); r.isFixed {
						r.set(color, "metadata", "annotations", "color")
					}
				}
			}},
		{rule: "preserves.values", name: "takes 0 for absent", want: "spec.size changes from 0 to 3",
			mutate: func(r *review) {
				if size := r.get("spec", "size"); size == nil || size == int64(0) && !r.isFixed {
					r.set(int64(3), "spec", "size")
				}
			}},
	}
}
