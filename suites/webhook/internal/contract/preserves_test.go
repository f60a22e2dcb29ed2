package contract

import (
	"strings"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

func preservesFaults() []fault {
	return []fault{
		{rule: "preserves", name: "replaces a list",
			key: "mutate.example.com Widget spec.ports", want: "the patch removes spec.ports[0]",
			admitted: strings.Replace(widget, "size: 3", "ports: [{name: web}]", 1),
			mutate: func(r *review) {
				ports, _ := r.get("spec", "ports").([]any)
				if !r.isFixed {
					ports = nil
				}
				r.set(append(ports, object{"name": "admin"}), "spec", "ports")
			}},
		{rule: "preserves", name: "removes a field, or moves it",
			key: "mutate.example.com Widget spec.color", want: "removes spec.color",
			mutate: func(r *review) {
				if color := r.get("spec", "color"); color != nil {
					r.object = edit.Without(r.object, "spec", "color")
					if r.isFixed {
						r.set(color, "metadata", "annotations", "color")
					}
				}
			}},
		{rule: "preserves", name: "removes a value that another one contains",
			key: "mutate.example.com Widget spec.size", want: "removes spec.size",
			mutate: func(r *review) {
				r.set("3", "metadata", "annotations", "revision")
				if !r.isFixed {
					r.object = edit.Without(r.object, "spec", "size")
				}
			}},
		{rule: "preserves", name: "removes groups, or records those of the user",
			key: "mutate.example.com Widget spec.groups", want: "removes spec.groups",
			replace:  []string{"color: {", "groups: {type: array, items: {type: string}}\n              username: {"},
			admitted: strings.Replace(widget, "size: 3, color: green", "groups: [a]", 1),
			mutate: func(r *review) {
				r.object = edit.Without(r.object, "spec", "groups")
				if r.isFixed {
					r.set(r.UserInfo.Username, "spec", "username")
				}
			}},
		{rule: "preserves.values", name: "takes 0 for absent",
			key: "mutate.example.com Widget spec.size", want: "spec.size changes from 0 to 3",
			mutate: func(r *review) {
				if size := r.get("spec", "size"); size == nil || size == int64(0) && !r.isFixed {
					r.set(int64(3), "spec", "size")
				}
			}},
	}
}
