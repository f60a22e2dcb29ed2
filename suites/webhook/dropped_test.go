package webhook_test

import (
	"encoding/json"
	"strings"
	"testing"
)

// TestPatchThatTheServerDrops has webhooks with one patch operation. If the API server does not keep
// it, the webhook has no effect, which is a gap. If a value is lost, that is also a warning.
func TestPatchThatTheServerDrops(t *testing.T) {
	t.Parallel()
	type fields = map[string]any
	const (
		open   = "{type: object, x-kubernetes-preserve-unknown-fields: true}"
		agent  = "{apiVersion: example.com/v1, kind: Agent, metadata: {name: a}, spec: {name: a}}"
		node   = "{apiVersion: v1, kind: Node, metadata: {name: a}}"
		secret = "{apiVersion: v1, kind: Secret, metadata: {name: a}}"
		// plainAgent gets a CRD without the status subresource.
		plainAgent = "{apiVersion: example.com/v1, kind: Agent, metadata: {name: plain}, spec: {name: a}}"

		isKept, isEmpty = "kept", "empty"
	)
	creator, entry := fields{"creator": "me", "count": 0}, fields{"a": "b"}
	zeros := fields{"count": 0, "size": "0", "age": "0s", "since": nil, "last": fields{}}
	rounded := fields{"requests": fields{"cpu": "0.30000000000000004"}}
	sidecar := fields{"name": "b", "image": "b", "resources": fields{"limits": fields{"cpu": "1000m"}}}
	for name, test := range map[string]struct {
		sample, operation, resource, pointer string
		value                                any
		want                                 string // isKept, isEmpty, or the end of the key
	}{
		"status in a CREATE":     {agent, "CREATE", "agents", "/status", creator, "Agent status.creator reset"},
		"status in an UPDATE":    {agent, "UPDATE", "agents", "/status", creator, "Agent status.creator reset"},
		"spec with the status":   {agent, "UPDATE", "agents/status", "/spec/name", "b", "spec.name reset status"},
		"labels with the status": {agent, "UPDATE", "agents/status", "/metadata/labels", entry, "labels reset status"},
		"a pruned field":         {agent, "CREATE", "agents", "/spec/owner", creator, "Agent spec.owner.creator"},
		"the generation":         {agent, "CREATE", "agents", "/metadata/generation", 7, "metadata.generation reset"},
		"an empty status":        {agent, "CREATE", "agents", "/status", zeros, isEmpty},
		"no creation time":       {agent, "CREATE", "agents", "/metadata/creationTimestamp", nil, isEmpty},
		"an ordinary status":     {plainAgent, "CREATE", "agents", "/status", creator, isKept},
		"status with the status": {agent, "UPDATE", "agents/status", "/status", creator, isKept},

		"a new pod's phase":     {pod, "CREATE", "pods", "/status/phase", "Running", "Pod status.phase reset"},
		"a pod's status":        {pod, "UPDATE", "pods", "/status/message", "hello", "Pod status.message reset"},
		"a late sidecar":        {pod, "UPDATE", "pods/status", "/spec/containers/0", sidecar, "containers reset status"},
		"a pod's labels":        {pod, "UPDATE", "pods/status", "/metadata/labels", entry, isKept},
		"a first sidecar":       {pod, "CREATE", "pods", "/spec/containers/0", sidecar, isKept},
		"a Node's status":       {node, "CREATE", "nodes", "/status/capacity", fields{"cpu": "1000m"}, isKept},
		"a rounded quantity":    {pod, "CREATE", "pods", "/spec/containers/0/resources", rounded, isKept},
		"base64 with a newline": {secret, "CREATE", "secrets", "/data", fields{"a": "YQ==\n"}, isKept},
		"a large float":         {plainAgent, "CREATE", "agents", "/status", fields{"a": json.Number("2e6")}, isKept},
		"a pruned duration":     {agent, "CREATE", "agents", "/spec/timeuot", "0s", "Agent spec.timeuot"},
		"stringData":            {secret, "CREATE", "secrets", "/stringData", entry, isKept},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			crd := agentCRD("spec: "+namedStruct+", status: "+open, "{status: {}}")
			if test.sample == plainAgent {
				crd = agentCRD("spec: "+namedStruct+", status: "+open, "{}")
			}
			report := project{
				webhook: mutating(test.operation, "v1, example.com/v1", test.resource), more: "---" + crd,
				samples: test.sample,
				review:  adding(test.pointer, test.value), only: "answers$|valid-result.fields", inputs: 1,
			}.check(t)
			var keys []string
			for _, f := range report.Findings {
				if f.Rule == "contract.valid-result.fields" {
					keys = append(keys, f.Key)
				}
			}
			isRight := len(keys) == 1 && strings.HasSuffix(keys[0], test.want)
			if test.want == isKept || test.want == isEmpty {
				isRight = len(keys) == 0
			}
			if !isRight {
				t.Errorf("got the keys %q, want %s", keys, test.want)
			}
			hasGap := strings.Contains(allText(report), "has never denied, changed")
			if hasGap == (test.want == isKept) {
				t.Errorf("got the gap for a webhook without an effect: %t\n%s", hasGap, text(report))
			}
		})
	}
}
