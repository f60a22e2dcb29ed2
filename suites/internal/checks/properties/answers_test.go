package properties

import (
	"fmt"
	"net/http"
	"os"
	"strings"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

func answerFaults() []fault {
	return []fault{
		{rule: "endpoint.path", name: "serves another path", want: "does not serve the path /validate-v1",
			replace: []string{"path: /validate", "path: /validate-v1"}, fix: []string{"/validate-v1", "/validate"}},
		{rule: "answers", name: "reads an optional field", want: "CREATE: example.com/v1 Widget small without spec.size;",
			validate: func(r *review) { r.crashIf(r.object != nil && r.get("spec", "size") == nil) }},
		{rule: "answers", name: "reads an optional field in an optional object", want: "with spec.lid: {}; the webhook panics",
			validate: func(r *review) {
				if r.denyIf(r.get("spec", "lid") != nil && r.get("spec", "lid", "weight") == nil, "panic: nil pointer [recovered]"); !r.response.Allowed && !r.isFixed {
					r.response.Result.Code = http.StatusInternalServerError
				}
			}},
		{rule: "answers", name: "reads the object of a deletion", want: "DELETE: ",
			validate: func(r *review) { r.crashIf(r.object == nil) }},
		{rule: "answers", name: "answers with capital letters", want: "the API server rejects the answer",
			validate: func(r *review) {
				r.answer = func(w http.ResponseWriter) {
					fmt.Fprintf(w, `{"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response": {"UID": %q, "Allowed": true}}`, r.UID)
				}
				if r.isFixed {
					r.answer = nil
				}
			}},
		{rule: "answers", name: "takes a Scale for a widget", want: "request for scale",
			replace:  []string{"[widgets]", "[widgets, widgets/scale]"},
			validate: func(r *review) { r.crashIf(r.SubResource == "scale") }},
		{rule: "answers", name: "fails for kubectl debug", want: "request for ephemeralcontainers", admitted: pod,
			replace:  []string{widgets, subresourceRule("pods/ephemeralcontainers")},
			validate: func(r *review) { r.crashIf(r.get("spec", "ephemeralContainers") != nil) }},
		{rule: "answers", name: "fails for a resize", want: "request for resize", admitted: pod,
			replace:  []string{widgets, subresourceRule("pods/resize")},
			validate: func(r *review) { r.crashIf(r.SubResource == "resize") }},
		{rule: "answers", name: "fails when a namespace is finalized", want: "request for finalize",
			admitted: "{apiVersion: v1, kind: Namespace, metadata: {name: shop}}",
			replace:  []string{widgets, subresourceRule("namespaces/finalize")},
			validate: func(r *review) { r.crashIf(r.SubResource == "finalize") }},
		{rule: "answers", name: "reads an optional field of the status", want: `UPDATE of the status: example.com/v1 Widget small with status: {"conditions":[{"status":"True","type":"Complete"}]}`,
			replace:  []string{"[widgets]", "[widgets/status]"},
			validate: func(r *review) { r.crashIf(r.get("status", "conditions", edit.Index(0), "type") == "Complete") }},
		{rule: "answers", name: "ends its process", want: "with spec.size: -1; the webhook's process ends",
			serve: func(*server) {},
			validate: func(r *review) {
				if r.get("spec", "size") == int64(-1) && !r.isFixed {
					os.Exit(1)
				}
			}},
	}
}

func subresourceRule(name string) string {
	return strings.NewReplacer("CREATE", "UPDATE", "pods", name).Replace(pods)
}
