package decision

import (
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

func TestExplain(t *testing.T) {
	configMaps := Request{
		User: "alice", Operation: "CREATE", Namespace: "default", Name: "probe",
		Resource: schema.GroupVersionResource{Version: "v1", Resource: "configmaps"},
		Kind:     schema.GroupVersionKind{Version: "v1", Kind: "ConfigMap"},
	}
	call := &Call{
		URL: "https://127.0.0.1:8443/?timeout=10s", ReviewVersion: "v1", Status: 200, Duration: 3210 * time.Microsecond,
		Kind: schema.GroupVersionKind{Version: "v1", Kind: "ConfigMap"},
	}
	unanswered := &Call{
		URL: "https://x/", ReviewVersion: "v1beta1", Duration: 1234 * time.Millisecond,
		Kind: schema.GroupVersionKind{Group: "apps", Version: "v1", Kind: "Deployment"},
	}
	tests := []struct {
		name   string
		record Record
		want   string
	}{
		{"nothing considered", Record{Request: configMaps, Allowed: true, AuditID: "id"}, `
CREATE configmaps default/probe (v1 ConfigMap) by alice: allowed [Audit-ID id]
  no webhook or policy was considered`},
		{"failed", Record{Request: configMaps, Allowed: true, Failure: "the object is invalid"}, `
CREATE configmaps default/probe (v1 ConfigMap) by alice: allowed by admission, but it failed: the object is invalid
  no webhook or policy was considered`},
		{"invalid", Record{Request: configMaps, Allowed: true, Failure: "x is invalid: a: Required value",
			Steps: []Step{{Phase: Validating, Plugin: "CustomResourceDefinition", Configuration: "xs", Outcome: Denied,
				Reason: "a: Required value"}}}, `
CREATE configmaps default/probe (v1 ConfigMap) by alice: allowed by admission, but the object is invalid
  validating
    CRD xs: the object is invalid: a: Required value`},
		{"mutating steps", Record{Request: configMaps, Allowed: true, Steps: []Step{
			{Attempt: 1, Phase: Mutating, Plugin: "MutatingAdmissionWebhook", Configuration: "a",
				Name: "first.example.com", Outcome: Skipped,
				Reason: "rules[0] requires resource pods, but the request is for configmaps"},
			{Attempt: 1, Phase: Mutating, Plugin: "MutatingAdmissionWebhook", Configuration: "a",
				Name: "second.example.com", Outcome: Allowed,
				Matched: "rules[1]", Reason: "rules[1] matches", Call: call,
				Changes: []string{`add /metadata/labels/a "1"`}, Warnings: []string{"careful"}},
			{Attempt: 1, Phase: Mutating, Round: 1, Plugin: "MutatingAdmissionWebhook", Configuration: "a",
				Name: "second.example.com", Outcome: Allowed,
				Matched: "rules[1]", Reason: "rules[1] matches", Call: call, Reinvoked: "policy p changed the object"},
			{Attempt: 1, Phase: Mutating, Round: 1, Plugin: "MutatingAdmissionPolicy", Configuration: "p", Name: "b",
				Outcome: Skipped, Reason: `match condition "x" is false`},
		}}, `
CREATE configmaps default/probe (v1 ConfigMap) by alice: allowed
  mutating
    webhook first.example.com (configuration a): not called: rules[0] requires resource pods, but the request is for configmaps
    webhook second.example.com (configuration a): called (rules[1] matches): changed the object
      POST https://127.0.0.1:8443/?timeout=10s, a v1 review of v1 ConfigMap: 200 after 3.2ms
      change: add /metadata/labels/a "1"
      warning: careful
  mutating, reinvocation
    webhook second.example.com (configuration a): called again, because policy p changed the object (rules[1] matches): allowed the request
      POST https://127.0.0.1:8443/?timeout=10s, a v1 review of v1 ConfigMap: 200 after 3.2ms
    policy p (binding b): does not apply: match condition "x" is false`},
		{"rejected", Record{Error: "no", Request: Request{
			Operation: "UPDATE", Name: "n", Namespace: "n", DryRun: true, Subresource: "status",
			Resource: schema.GroupVersionResource{Group: "apps", Version: "v1", Resource: "deployments"},
			Kind:     schema.GroupVersionKind{Group: "apps", Version: "v1", Kind: "Deployment"},
		}, Steps: []Step{
			{Attempt: 2, Phase: Mutating, Plugin: "NamespaceLifecycle", Outcome: Denied, Reason: "gone"},
			{Attempt: 2, Phase: Validating, Plugin: "ValidatingAdmissionPolicy", Configuration: "p", Outcome: Failed,
				Reason: "no binding"},
			{Attempt: 2, Phase: Validating, Plugin: "ValidatingAdmissionPolicy", Configuration: "p", Name: "b",
				Outcome: Denied, Reason: "bad", Evaluations: []Evaluation{
					{Expression: "spec.matchConditions[0].expression", Result: True},
					{Expression: "spec.validations[0].expression", Param: "ns/p", Result: False, Parts: []Part{
						{Expression: "object.spec.replicas <= params.max", Filled: "7 <= 5", Value: "false"},
						{Expression: "has(object.x)", Value: "true"},
					}},
					{Expression: "spec.validations[1].expression", Result: Error,
						Parts: []Part{{Expression: "object.y == 1", Value: "no such key: y", Failed: true}}},
					{Expression: "spec.validations[0].messageExpression", Param: "ns/p", Parts: []Part{{
						Expression: "'at most ' + string(params.max)", Value: `"at most 5"`}}},
					{Expression: "spec.validations[2].expression", Result: True, Parts: []Part{{Expression: "has(object.z)",
						Value: "true"}}},
					// not used, because the validation is true
					{Expression: "spec.validations[2].messageExpression", Parts: []Part{{Expression: "'no z'", Value: "no z"}}},
					// printed only once
					{Expression: "spec.validations[1].expression", Result: Error,
						Parts: []Part{{Expression: "object.y == 1", Value: "no such key: y", Failed: true}}},
				}},
			{Attempt: 2, Phase: Validating, Plugin: "ValidatingAdmissionWebhook", Configuration: "c", Name: "w",
				Matched: "rules[0]", Outcome: Denied, Reason: "no", Call: call},
			{Attempt: 2, Phase: Validating, Plugin: "ValidatingAdmissionWebhook", Configuration: "c", Name: "x",
				Matched: "rules[0]", Outcome: FailedOpen, Reason: "refused", Call: unanswered},
			{Attempt: 2, Phase: Validating, Plugin: "ValidatingAdmissionWebhook", Configuration: "c", Name: "y",
				Matched: "rules[0]", Outcome: Failed, Reason: "no dry run"},
		}}, `
UPDATE deployments.apps/status n (apps/v1 Deployment), dry run: rejected: no
  mutating, attempt 2
    NamespaceLifecycle: checked: denied the request: gone
  validating, attempt 2
    policy p: applied: failed, so the request was rejected: no binding
    policy p (binding b): applied: denied the request: bad
      validations[0].expression, with the param ns/p:
        object.spec.replicas <= params.max: 7 <= 5 is false
        has(object.x) is true
      validations[1].expression:
        object.y == 1 failed: no such key: y
      validations[2].expression:
        has(object.z) is true
    webhook w (configuration c): called: denied the request: no
      POST https://127.0.0.1:8443/?timeout=10s, a v1 review of v1 ConfigMap: 200 after 3.2ms
      called because rules[0] matches
    webhook x (configuration c): called: failed, and failurePolicy Ignore lets the request pass: refused
      POST https://x/, a v1beta1 review of apps/v1 Deployment: no response after 1.23s
      called because rules[0] matches
    webhook y (configuration c): not called: failed, so the request was rejected: no dry run`},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := Explain(tt.record); got != strings.TrimPrefix(tt.want, "\n") {
				t.Errorf("got\n%s\nwant%s", got, tt.want)
			}
		})
	}
}

func TestExplainReplacesControlCharacters(t *testing.T) {
	if got := Explain(Record{Error: "a\x1b[2Jb\u009b"}); !strings.Contains(got, "a\ufffd[2Jb\ufffd") {
		t.Errorf("got %q", got)
	}
}
