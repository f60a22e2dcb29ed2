package webhook_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"gomodules.xyz/jsonpatch/v2"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

// TestPatchThatTheServerDrops has webhooks with one patch operation. If the API server does not keep
// it, the webhook has no effect, which is a gap. If a value is lost, that is also a warning.
func TestPatchThatTheServerDrops(t *testing.T) {
	t.Parallel()
	type fields = map[string]any
	const (
		open   = "{type: object, x-kubernetes-preserve-unknown-fields: true}"
		agent  = "{apiVersion: example.com/v1, kind: Agent, metadata: {name: a}, spec: {name: a}}"
		pod    = "{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {containers: [{name: a, image: a}]}}"
		node   = "{apiVersion: v1, kind: Node, metadata: {name: a}}"
		secret = "{apiVersion: v1, kind: Secret, metadata: {name: a}}"

		isKept, isEmpty = "kept", "empty"
	)
	creator := fields{"creator": "me", "count": 0}
	zeros := fields{"count": 0, "size": "0", "age": "0s", "since": nil, "last": fields{}}
	sidecar := fields{"name": "b", "image": "b", "resources": fields{"limits": fields{"cpu": "1000m"}}}
	for name, test := range map[string]struct {
		sample, operation, resource, pointer string
		value                                any
		hasNoSubresource                     bool
		want                                 string // isKept, isEmpty, or the end of the key
	}{
		"status in a CREATE":     {agent, "CREATE", "agents", "/status", creator, false, "Agent status.creator reset"},
		"status in an UPDATE":    {agent, "UPDATE", "agents", "/status", creator, false, "Agent status.creator reset"},
		"spec with the status":   {agent, "UPDATE", "agents/status", "/spec/name", "b", false, "spec.name reset status"},
		"labels with the status": {agent, "UPDATE", "agents/status", "/metadata/labels", fields{"a": "b"}, false, "metadata.labels reset status"},
		"a pruned field":         {agent, "CREATE", "agents", "/spec/owner", creator, false, "Agent spec.owner.creator"},
		"the generation":         {agent, "CREATE", "agents", "/metadata/generation", 7, false, "metadata.generation reset"},
		"an empty status":        {agent, "CREATE", "agents", "/status", zeros, false, isEmpty},
		"no creation time":       {agent, "CREATE", "agents", "/metadata/creationTimestamp", nil, false, isEmpty},
		"an ordinary status":     {agent, "CREATE", "agents", "/status", creator, true, isKept},
		"status with the status": {agent, "UPDATE", "agents/status", "/status", creator, false, isKept},

		"the phase of a new pod":  {pod, "CREATE", "pods", "/status/phase", "Running", false, "Pod status.phase reset"},
		"a pod's status":          {pod, "UPDATE", "pods", "/status/message", "hello", false, "Pod status.message reset"},
		"a sidecar with a status": {pod, "UPDATE", "pods/status", "/spec/containers/0", sidecar, false, "spec.containers reset status"},
		"a pod's labels":          {pod, "UPDATE", "pods/status", "/metadata/labels", fields{"a": "b"}, false, isKept},
		"a first sidecar":         {pod, "CREATE", "pods", "/spec/containers/0", sidecar, false, isKept},
		"the status of a Node":    {node, "CREATE", "nodes", "/status/capacity", fields{"cpu": "1000m"}, false, isKept},
		"stringData":              {secret, "CREATE", "secrets", "/stringData", fields{"a": "b"}, false, isKept},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			manifests := fmt.Sprintf(agents, namedStruct+", status: "+open, test.resource)
			manifests = strings.Replace(manifests, "CREATE", test.operation, 1)
			if !test.hasNoSubresource {
				manifests = strings.Replace(manifests, "storage: true,", "storage: true, subresources: {status: {}},", 1)
			}
			o := project(t, nil, map[string]string{
				"gatehouse.yaml": onlySamples, "colors.yaml": manifests, "blue.yaml": test.sample,
			})
			o.Focus, o.Inputs = "", 1
			o.Handler = reviewing(func(context.Context, admission.Request) admission.Response {
				return admission.Patched("", jsonpatch.NewOperation("add", test.pointer, test.value))
			})
			report := checkWithClock(t, o, newFakeClock())
			var keys []string
			for _, f := range report.Findings {
				if f.Rule == "contract.valid-result.fields" {
					keys = append(keys, f.Key)
				}
			}
			isWanted := func(key string) bool { return strings.HasSuffix(key, test.want) }
			wantsFinding := test.want != isKept && test.want != isEmpty
			if wantsFinding != (len(keys) == 1) || len(keys) > 1 || wantsFinding != slices.ContainsFunc(keys, isWanted) {
				t.Errorf("got the keys %q, want %s", keys, test.want)
			}
			if hasGap := strings.Contains(allText(report), "has never denied, changed"); hasGap == (test.want == isKept) {
				t.Errorf("got the gap for a webhook without an effect: %t\n%s", hasGap, text(report))
			}
		})
	}
}
