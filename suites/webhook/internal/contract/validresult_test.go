package contract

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
	}
}
