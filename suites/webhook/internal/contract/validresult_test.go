package contract

import (
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

func validResultFaults() []fault {
	return []fault{
		{rule: "valid-result", name: "adds a field to a missing parent",
			key:  "mutate.example.com create example.com/v1 Widget small",
			want: "the API server rejects the patched object",
			mutate: func(r *review) {
				if r.Operation == "CREATE" && !r.isFixed {
					r.response.Patch = []byte(`[{"op": "add", "path": "/metadata/annotations/a", "value": "b"}]`)
				}
			}},
		{rule: "valid-result", name: "uses the name as a label",
			key:  "mutate.example.com create example.com/v1 Widget small metadata.name",
			want: "must be no more than 63",
			mutate: func(r *review) {
				if r.Operation == "CREATE" && (len(r.Name) < 64 || !r.isFixed) {
					r.set(r.Name, "metadata", "labels", "name")
				}
			}},
		{rule: "valid-result.containers", name: "adds a container without resources",
			key: "mutate.example.com resources", want: "agent has no requests or limits",
			replace: forPods, admitted: pod,
			mutate: func(r *review) {
				agent := object{"name": "agent", "image": "agent:v1"}
				if r.isFixed {
					agent["resources"] = object{"requests": object{"cpu": "1"}}
				}
				r.set([]any{agent}, "spec", "initContainers")
			}},
		{rule: "valid-result.generated-name", name: "copies a name that does not exist yet",
			key: "mutate.example.com create-generate-name", want: "metadata.annotations.name",
			mutate: func(r *review) {
				if r.Name != "" || !r.isFixed {
					r.set("of "+r.Name, "metadata", "annotations", "name")
				}
			}},
		{rule: "valid-result", name: "fills an empty object with a zero", level: reports.LevelWarning,
			key: "mutate.example.com create zeros example.com/v1 Widget small spec.lid", want: "spec.lid.weight",
			replace: []string{"{weight: {type: integer}}", "{weight: {type: integer, minimum: 1}}"},
			mutate: func(r *review) {
				if r.Operation == "CREATE" && r.get("spec", "lid") != nil && r.get("spec", "lid", "weight") == nil {
					r.set(map[bool]int64{false: 0, true: 1}[r.isFixed], "spec", "lid", "weight")
				}
			}},
		{rule: "valid-result.defaults", name: "computes a default from an absent field",
			key: "mutate.example.com create example.com/v1 Widget small -spec.size", want: "replicas must not be 0",
			mutate: func(r *review) {
				if (r.get("spec", "replicas") == nil && r.get("spec", "color") != nil) || r.get("spec", "shelf") != nil {
					size, _ := r.get("spec", "size").(int64)
					r.set(max(size, map[bool]int64{true: 1}[r.isFixed]), "spec", "replicas")
				}
			},
			validate: func(r *review) { r.denyIf(r.get("spec", "replicas") == int64(0), "replicas must not be 0") }},
		{rule: "valid-result.fields", name: "misspells a field of a pod",
			key: "mutate.example.com Pod spec.containers.workDir", want: "does not have this field",
			replace: forPods, admitted: pod,
			mutate: func(r *review) {
				field := "workDir"
				if r.isFixed {
					field = "workingDir"
				}
				r.set("/work", "spec", "containers", edit.Index(0), field)
			}},
		{rule: "valid-result.fields", name: "sets a field that the CRD lacks",
			key: "mutate.example.com Widget spec.owner", want: "does not have this field",
			mutate: func(r *review) {
				r.set("shop", "metadata", "labels", "owner")
				if !r.isFixed {
					r.set("shop", "spec", "owner")
				}
			}},
	}
}

func TestObjectWithoutASpec(t *testing.T) {
	t.Parallel()
	for required, want := range map[string]reports.Level{"[size]": reports.LevelNote, "[]": ""} {
		f := fault{
			rule: "valid-result", bare: "the project requires a field",
			replace: []string{"properties:\n              size:", "required: " + required + "\n            properties:\n              size:"},
			mutate: func(r *review) {
				if r.get("spec") == nil {
					r.set("large", "spec", "size")
				}
			},
		}
		if found := f.run(t, false).Findings; len(found) == 0 || found[0].Level != want {
			t.Errorf("required: %s: want the level %q for\n%s", required, want, describe(found))
		}
	}
}
