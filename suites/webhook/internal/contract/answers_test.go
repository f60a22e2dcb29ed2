package contract

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

func answerFaults() []fault {
	return []fault{
		{rule: "answers", name: "crashes for a large number, unless the user is an administrator",
			key: "validate.example.com create example.com/v1 Widget small spec.size", want: "without an answer",
			validate: func(r *review) {
				size, _ := r.get("spec", "size").(int64)
				r.crashIf(size > 10 && !slices.Contains(r.UserInfo.Groups, "system:masters"))
			}},
		{rule: "endpoint.path", name: "serves another path",
			key: "validate.example.com path", want: "does not serve the path /validate-v1",
			replace: []string{"path: /validate", "path: /validate-v1"}, fix: []string{"/validate-v1", "/validate"}},
		{rule: "answers", name: "reads an optional field",
			key:      "validate.example.com create example.com/v1 Widget small -spec.size",
			want:     "ends without an answer",
			validate: func(r *review) { r.crashIf(r.object != nil && r.get("spec", "size") == nil) }},
		{rule: "answers", name: "reads an optional field in an optional object",
			key: "validate.example.com create example.com/v1 Widget small spec.lid", want: "the webhook panics",
			validate: func(r *review) {
				r.denyIf(r.get("spec", "lid") != nil && r.get("spec", "lid", "weight") == nil, "panic: nil pointer [recovered]")
				if !r.response.Allowed && !r.isFixed {
					r.response.Result.Code = http.StatusInternalServerError
				}
			}},
		{rule: "answers", name: "expects a field beside an optional object", replace: wideSchema(),
			key: "validate.example.com create example.com/v1 Widget small spec.lid", want: "ends without an answer",
			validate: func(r *review) {
				lid, hasLid := r.get("spec", "lid").(object)
				r.crashIf(hasLid && len(lid) == 0 && r.get("spec", "replicas") == nil)
			}},
		{rule: "answers", name: "reads the object of a deletion",
			key: "validate.example.com delete example.com/v1 Widget small", want: "ends without an answer",
			validate: func(r *review) { r.crashIf(r.object == nil) }},
		{rule: "answers", name: "answers with capital letters",
			key:  "validate.example.com create example.com/v1 Widget small",
			want: "the API server rejects the answer",
			validate: func(r *review) {
				r.answer = func(w http.ResponseWriter) {
					fmt.Fprintf(w, `{"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response": {"UID": %q, "Allowed": true}}`, r.UID)
				}
				if r.isFixed {
					r.answer = nil
				}
			}},
		{rule: "answers", name: "takes a Scale for a widget",
			key: "validate.example.com scale example.com/v1 Widget small", want: "ends without an answer",
			replace:  []string{"[widgets]", "[widgets, widgets/scale]"},
			validate: func(r *review) { r.crashIf(r.SubResource == "scale") }},
		{rule: "answers", name: "fails for kubectl debug",
			key: "validate.example.com ephemeralcontainers v1 Pod web", want: "ends without an answer",
			admitted: pod,
			replace:  []string{widgets, subresourceRule("pods/ephemeralcontainers")},
			validate: func(r *review) { r.crashIf(r.get("spec", "ephemeralContainers") != nil) }},
		{rule: "answers", name: "fails for a resize",
			key: "validate.example.com resize v1 Pod web", want: "ends without an answer",
			admitted: pod,
			replace:  []string{widgets, subresourceRule("pods/resize")},
			validate: func(r *review) { r.crashIf(r.SubResource == "resize") }},
		{rule: "answers", name: "fails when a namespace is finalized",
			key: "validate.example.com finalize v1 Namespace shop", want: "ends without an answer",
			admitted: "{apiVersion: v1, kind: Namespace, metadata: {name: shop}}",
			replace:  []string{widgets, subresourceRule("namespaces/finalize")},
			validate: func(r *review) { r.crashIf(r.SubResource == "finalize") }},
		{rule: "answers", name: "reads an optional field of the status",
			key:      "validate.example.com update-status example.com/v1 Widget small status",
			want:     "ends without an answer",
			replace:  []string{"[widgets]", "[widgets/status]"},
			validate: func(r *review) { r.crashIf(r.get("status", "conditions", edit.Index(0), "type") == "Complete") }},
		{rule: "answers", name: "ends its process",
			key:   "validate.example.com create example.com/v1 Widget small spec.size",
			want:  "the webhook's process ends",
			serve: func(*server) {},
			validate: func(r *review) {
				if r.get("spec", "size") == int64(-1) && !r.isFixed {
					os.Exit(1)
				}
			}},
		{rule: "answers", name: "takes an int-or-string for an integer",
			key: "validate.example.com create example.com/v1 Widget small spec.size", want: "ends without an answer",
			replace:  []string{"size: {type: integer}", "size: {x-kubernetes-int-or-string: true}"},
			validate: func(r *review) { r.crashIf(r.get("spec", "size") == "25%") }},
	}
}

func subresourceRule(name string) string {
	return strings.NewReplacer("CREATE", "UPDATE", "pods", name).Replace(pods)
}
