package decision

import (
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

// Record is the admission decision on one API request.
type Record struct {
	// AuditID is the Audit-ID header of the response. The audit events of the request have the same
	// id.
	AuditID string `json:"auditID"`
	// Request is the API request.
	Request Request `json:"request"`
	// Steps are the steps of the admission chain, in order. If the server retried the request,
	// there are steps for each attempt. See Step.Attempt.
	Steps []Step `json:"steps,omitempty"`
	// Allowed reports whether admission allowed the request.
	Allowed bool `json:"allowed"`
	// Error is the error message if admission rejected the request.
	Error string `json:"error,omitempty"`
	// Failure is the error message if the request failed although admission allowed it, for example
	// because the object is invalid. The message comes from the audit event, so it is empty if the
	// request is not audited.
	Failure string `json:"failure,omitempty"`
}

// Request describes the API request of a Record.
type Request struct {
	User        string                      `json:"user"`
	Operation   string                      `json:"operation"`
	Resource    schema.GroupVersionResource `json:"resource"`
	Subresource string                      `json:"subresource,omitempty"`
	Kind        schema.GroupVersionKind     `json:"kind"`
	Namespace   string                      `json:"namespace,omitempty"`
	Name        string                      `json:"name,omitempty"`
	DryRun      bool                        `json:"dryRun,omitempty"`
}

// Phase is a part of the admission chain.
type Phase string

const (
	Mutating   Phase = "mutating"
	Validating Phase = "validating"
)

// Step is one webhook, policy binding or built-in check that the chain considered.
type Step struct {
	// Attempt is the number of the run of the admission chain, from 1. The server can run the chain
	// several times for one request, for example after a conflict.
	Attempt int `json:"attempt"`
	// Phase is the phase of the step.
	Phase Phase `json:"phase"`
	// Round is 1 if the step belongs to the reinvocation, or else 0.
	Round int `json:"round"`
	// Plugin is the name of the admission plugin, such as MutatingAdmissionWebhook. It is
	// CustomResourceDefinition if the step is the validation of a custom resource.
	Plugin string `json:"plugin"`
	// Configuration is the name of the webhook configuration, the policy or the CRD.
	Configuration string `json:"configuration,omitempty"`
	// Name is the name of the webhook or of the policy binding.
	Name string `json:"name,omitempty"`
	// Outcome is the result of the step.
	Outcome Outcome `json:"outcome"`
	// Reason explains the outcome: the webhook rule, resource rule, selector or condition that
	// decided, or the error.
	Reason string `json:"reason"`
	// Matched is the path of the webhook rule or the policy's resource rule that matched, such as
	// rules[0] or resourceRules[0].
	Matched string `json:"matched,omitempty"`
	// Unreachable reports whether a webhook matches, but was skipped because of
	// fakeapi.Admission.OnlyServiceAddresses.
	Unreachable bool `json:"unreachable,omitempty"`
	// Reinvoked explains why the step ran again, if it did.
	Reinvoked string `json:"reinvoked,omitempty"`
	// Call describes the webhook call, if there was one.
	Call *Call `json:"call,omitempty"`
	// Changes are the changes to the object, as JSON patch operations. Each is one line, such as:
	// add /metadata/labels/a "1".
	Changes []string `json:"changes,omitempty"`
	// Warnings are the warnings that the step sent to the client.
	Warnings []string `json:"warnings,omitempty"`
	// Evaluations are the evaluations of the policy's expressions, in order. A variable comes
	// before the expression that uses it. A variable can appear several times, because match
	// conditions, validations, messages, audit annotations and mutations each evaluate it again.
	Evaluations []Evaluation `json:"evaluations,omitempty"`
}

// Evaluation is one evaluation of an expression of a policy, or of a validation rule of a
// CustomResourceDefinition.
type Evaluation struct {
	// Expression is the path of the expression in the policy, such as
	// spec.validations[0].expression, or in the CRD.
	Expression string `json:"expression"`
	// Field is the field of the object that a CRD validation rule was evaluated for, such as
	// spec.rules[0]. It is empty for the whole object, and for policies.
	Field string `json:"field,omitempty"`
	// Param is the param resource, as namespace/name or name. It is empty if the policy has no
	// params.
	Param string `json:"param,omitempty"`
	// Result is the kind of the expression's value.
	Result Result `json:"result"`
	// Error is the error message if Result is Error.
	Error string `json:"error,omitempty"`
	// Changed are the fields that a mutation changed, as JSON pointers.
	Changed []string `json:"changed,omitempty"`
	// Parts are the evaluated parts of the expression, outermost first. In a policy, only validations
	// that are false and expressions that failed have parts by default. See
	// fakeapi.Admission.TraceExpressions.
	Parts []Part `json:"parts,omitempty"`
}

// Part is a subexpression of a CEL expression, with its value: an operand of && or ||, or an
// operation inside such an operand. Inside a macro such as all(), the value is the one for the last
// element that was evaluated.
type Part struct {
	// Expression is the text of the part, such as object.spec.replicas <= params.max.
	Expression string `json:"expression"`
	// Filled is the text with the values of the operands, such as 7 <= 5. It is empty if that adds
	// no information.
	Filled string `json:"filled,omitempty"`
	// Value is the value in CEL syntax. Long values are truncated. If Failed is set, it is the
	// error message.
	Value string `json:"value"`
	// Failed reports whether the evaluation of the part failed.
	Failed bool `json:"failed,omitempty"`
}

// Result is the kind of an expression's value.
type Result string

const (
	// True means that the value is true.
	True Result = "true"
	// False means that the value is false.
	False Result = "false"
	// Value means that the value is not a boolean.
	Value Result = "value"
	// Error means that the expression did not compile, that its evaluation failed, or that the result of
	// a mutation could not be applied.
	Error Result = "error"
)

// Outcome is the result of a step.
type Outcome string

const (
	// Skipped means that the step did not apply to the request.
	Skipped Outcome = "skipped"
	// Allowed means that the step ran and allowed the request.
	Allowed Outcome = "allowed"
	// Denied means that the step ran and denied the request.
	Denied Outcome = "denied"
	// FailedOpen means that the step failed, and that the request continued because the failure
	// policy is Ignore.
	FailedOpen Outcome = "failed-open"
	// Failed means that the step failed, and that the request was rejected for this reason.
	Failed Outcome = "failed"
)

// Call describes a call of an admission webhook.
type Call struct {
	// URL is the URL that the AdmissionReview was sent to.
	URL string `json:"url"`
	// ReviewVersion is the version of the AdmissionReview, such as v1.
	ReviewVersion string `json:"reviewVersion"`
	// UID is request.uid of the AdmissionReview.
	UID string `json:"uid"`
	// Kind is the kind and version of the object in the AdmissionReview.
	Kind schema.GroupVersionKind `json:"kind"`
	// Status is the HTTP status code of the response, or 0 if there was no response.
	Status int `json:"status,omitempty"`
	// Duration is the time until the end of the response.
	Duration time.Duration `json:"duration"`
	// Error is the error message if the call failed.
	Error string `json:"error,omitempty"`
}
