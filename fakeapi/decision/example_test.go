package decision_test

import (
	"fmt"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
)

// This example explains a record. In a test, fakeapi.Server.DecisionsOn returns the records.
func Example() {
	fmt.Print(decision.Explain(decision.Record{
		Request: decision.Request{
			User: "jo", Operation: "CREATE", Namespace: "default", Name: "web",
			Resource: schema.GroupVersionResource{Version: "v1", Resource: "pods"},
			Kind:     schema.GroupVersionKind{Version: "v1", Kind: "Pod"},
		},
		Allowed: true,
		Steps: []decision.Step{{
			Attempt: 1, Phase: decision.Validating, Plugin: "ValidatingAdmissionWebhook", Configuration: "checks",
			Name: "vpod.kb.io", Outcome: decision.Skipped, Reason: "no rule matches",
		}},
	}))
	// Output:
	// CREATE pods default/web (v1 Pod) by jo: allowed
	//   validating
	//     webhook vpod.kb.io (configuration checks): not called: no rule matches
}
