package properties_test

import (
	"fmt"
	"net/http"
	"os"
	"slices"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	. "github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

func responseBugs() []Bug {
	return []Bug{
		{Rule: "answers", Name: "crashes for a large number, unless the user is an administrator",
			Edit: "spec.size: 100", IsIdleIfFixed: true,
			Key: "validate.example.com create example.com/v1 Widget spec.size", Want: "without a response",
			Validate: func(r *Review) {
				size, _ := r.Get("spec", "size").(int64)
				r.CrashIf(size > 10 && !slices.Contains(r.UserInfo.Groups, "system:masters"))
			}},
		{Rule: "endpoint.tls", Name: "has a certificate for another name",
			Key: "default.example.com certificate", Want: "certificate is valid for",
			Serve: func(s *Server) { s.OwnCertificate("other.webhook.svc", 0, 365) }},
		{Rule: "endpoint.path", Name: "serves another path",
			Key: "validate.example.com path", Want: "does not serve the path /validate-v1",
			Path: "/validate-v1", Fix: func(f *Bug) { f.Path = "/validate" }},
		{Rule: "answers", Name: "reads an optional field",
			Edit: "-spec.size", IsIdleIfFixed: true,
			Key:      "validate.example.com create example.com/v1 Widget -spec.size",
			Want:     "ends without a response",
			Validate: func(r *Review) { r.CrashIf(r.Object != nil && r.Get("spec", "size") == nil) }},
		{Rule: "answers", Name: "reads an optional field in an optional object",
			Edit: "spec.lid: {}",
			Key:  "validate.example.com create example.com/v1 Widget spec.lid", Want: "the webhook panics",
			Validate: func(r *Review) {
				r.DenyIf(r.Get("spec", "lid") != nil && r.Get("spec", "lid", "weight") == nil, "panic: nil pointer [recovered]")
				if !r.Response.Allowed && !r.IsFixed {
					r.Response.Result.Code = http.StatusInternalServerError
				}
			}},
		{Rule: "answers", Name: "expects a field beside an optional object", Spec: wideSchema(),
			Edit: "spec.lid: {}",
			Key:  "validate.example.com create example.com/v1 Widget spec.lid", Want: "ends without a response",
			Validate: func(r *Review) {
				lid, hasLid := r.Get("spec", "lid").(object)
				r.CrashIf(hasLid && len(lid) == 0 && r.Get("spec", "replicas") == nil)
			}},
		{Rule: "answers", Name: "reads the object of a deletion",
			IsIdleIfFixed: true,
			Key:           "validate.example.com delete example.com/v1 Widget", Want: "ends without a response",
			Validate: func(r *Review) { r.CrashIf(r.Object == nil) }},
		{Rule: "answers", Name: "answers with capital letters",
			IsIdleIfFixed: true,
			Key:           "validate.example.com create example.com/v1 Widget",
			Want:          "the API server rejects the response",
			Validate: func(r *Review) {
				r.Respond = func(w http.ResponseWriter) {
					fmt.Fprintf(w, `{"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response": {"UID": %q, "Allowed": true}}`, r.UID)
				}
				if r.IsFixed {
					r.Respond = nil
				}
			}},
		{Rule: "answers", Name: "takes a Scale for a widget",
			Key: "validate.example.com scale example.com/v1 Widget", Want: "ends without a response",
			Rules:    Rule("CREATE, UPDATE, DELETE", "example.com/v1", "widgets, widgets/scale"),
			Validate: func(r *Review) { r.CrashIf(r.SubResource == "scale") }},
		{Rule: "answers", Name: "fails for kubectl debug",
			Key: "validate.example.com ephemeralcontainers v1 Pod", Want: "ends without a response",
			Admitted: Pod,
			Rules:    Rule("UPDATE", "v1", "pods/ephemeralcontainers"),
			Validate: func(r *Review) { r.CrashIf(r.Get("spec", "ephemeralContainers") != nil) }},
		{Rule: "answers", Name: "fails for a resize",
			Key: "validate.example.com resize v1 Pod", Want: "ends without a response",
			Admitted: Pod,
			Rules:    Rule("UPDATE", "v1", "pods/resize"),
			Validate: func(r *Review) { r.CrashIf(r.SubResource == "resize") }},
		{Rule: "answers", Name: "fails when a namespace is finalized",
			Key: "validate.example.com finalize v1 Namespace", Want: "ends without a response",
			Admitted: "{apiVersion: v1, kind: Namespace, metadata: {name: shop}}",
			Rules:    Rule("UPDATE", "v1", "namespaces/finalize"),
			Validate: func(r *Review) { r.CrashIf(r.SubResource == "finalize") }},
		{Rule: "answers", Name: "reads an optional field of the status",
			Edit:     `status: {"conditions":[{"status":"True","type":"Complete"}]}`,
			Key:      "validate.example.com update-status example.com/v1 Widget status",
			Want:     "ends without a response",
			Rules:    Rule("CREATE, UPDATE, DELETE", "example.com/v1", "widgets/status"),
			Validate: func(r *Review) { r.CrashIf(r.Get("status", "conditions", edit.Index(0), "type") == "Complete") }},
		{Rule: "answers", Name: "ends its process",
			Edit: "spec.size: -1", IsIdleIfFixed: true,
			Key:   "validate.example.com create example.com/v1 Widget spec.size",
			Want:  "the webhook's process ends",
			Serve: func(*Server) {},
			Validate: func(r *Review) {
				if r.Get("spec", "size") == int64(-1) && !r.IsFixed {
					os.Exit(1)
				}
			}},
		{Rule: "answers", Name: "takes an int-or-string for an integer",
			Edit: `spec.size: "25%"`,
			Key:  "validate.example.com create example.com/v1 Widget spec.size", Want: "ends without a response",
			Spec:     "size: {type: null, x-kubernetes-int-or-string: true}",
			Validate: func(r *Review) { r.CrashIf(r.Get("spec", "size") == "25%") }},
	}
}
