package check

import (
	"cmp"
	"crypto/x509"
	"errors"
	"net/http"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admission/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/apiproxy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/stacktrace"
)

// Result is what happened to a step. If its request could not be sent, Code is 0, and the request
// is neither allowed nor denied.
type Result struct {
	Step
	// Input is the input from which the step was built. Its Sample is nil if the input is not
	// known.
	Input Input
	// Request is the HTTP method and the path of the request.
	Request string
	// Code is the status code of the API server. Object is its response, or Message its error.
	Code    int
	Object  Object
	Message string
	Causes  []metav1.StatusCause
	// Warnings are the warnings in the API server's response.
	Warnings []string
	// Sent and Mutated are the object before and after the mutating webhooks, with the defaults of
	// the API server. They are nil if the request did not get that far.
	Sent, Mutated Object
	// Calls are the calls of the webhooks under test.
	Calls []*Call
	// Denial is the call that denied the request on purpose, or nil.
	Denial *Call
	// Broken is the call that crashed or whose response the API server rejected, or nil. Problem
	// describes the failure.
	Broken  *Call
	Problem string
	Defect  Defect
	// Circumstance says how the request differs from an ordinary step.
	Circumstance Circumstance

	assessment Assessment  // empty until Pass.Assess has set it
	operations []Operation // nil until they are needed
	// Output is what the webhook's process wrote during the request.
	Output string
	// LastOutput is the output of a process that has ended, also from before the request.
	LastOutput string
	// APIRequests are the requests that the webhook's process made during the request.
	APIRequests []apiproxy.Request

	// IsWrittenByUser means that the request is a step of one of the user's own cases.
	IsWrittenByUser bool
	// IsEarly means that the request was sent so soon after a write that a slow cache of the webhook
	// may have lacked that write.
	IsEarly bool
	// IsConflict means that the object exists already, which the API server finds after admission.
	IsConflict bool
	// Gap says why the request could not be sent. It is empty if there is nothing to report to the
	// user.
	Gap reports.Gap
}

// Circumstance describes who sent a request and in what situation, which the calls alone do not
// show. [Result.Assessment] uses it to decide whether a failed call counts as a bug.
type Circumstance int

const (
	// Ordinary means a step or a request of a case to which no other circumstance applies.
	Ordinary Circumstance = iota
	// FromProgram means that the webhook's process made the request.
	FromProgram
	// FromDisturbedProgram means that the webhook's process made the request while it was
	// restarting or a check was disturbing it on purpose, for example with load.
	FromDisturbedProgram
	// FromOtherClient means that neither a step nor the webhook's process made the request.
	FromOtherClient
	// InPassingCase means that a call failed during a case that still passed, so the case expects
	// the failure.
	InPassingCase
	// BeforeNewIssuer means that the webhook's certificate was rejected only because the process
	// had just replaced its CA. The certificate was trusted when the step was repeated with the new
	// caBundle.
	BeforeNewIssuer
	// AfterFatalStatus means that the call failed because a controller had ended the process, for a
	// status that Gatehouse made up; see package sender.
	AfterFatalStatus
)

// Defect classifies the reasons for a failed call that need special handling. It is zero for all
// other failures, such as an ordinary panic.
type Defect int

const (
	// Untrusted means that API servers reject the certificate.
	Untrusted Defect = iota + 1
	// NotServed means that the server has never served the path of the webhook.
	NotServed
	// Hangs means that the call did not end within the webhook's timeout.
	Hangs
	// EndsProcess means that the call ended the webhook's process.
	EndsProcess
)

// Allowed reports whether admission has accepted the request.
func (r *Result) Allowed() bool { return r.Code/100 == 2 || r.IsConflict }

// IsConnected reports whether admission has let a CONNECT pass. Without a node, it then fails.
func (r *Result) IsConnected() bool {
	return r.HasReached() && r.Calls[0].Request.Operation == admissionv1.Connect && r.Broken == nil && !r.Denied()
}

// SortedMutated returns r.Mutated for a comparison with the result of another request. The list items
// that the patches added are sorted, because those from a Go map have a random order.
func (r *Result) SortedMutated() Object { return edit.SortAdded(r.Sent, r.Mutated) }

// Denied reports whether a webhook has denied the request on purpose.
func (r *Result) Denied() bool { return r.Denial != nil }

// IsDeliberate is like Denied, but is false for a status of 500 or more, which a stack trace may follow.
func (r *Result) IsDeliberate() bool {
	return r.Denied() && r.Denial.Status().Code < http.StatusInternalServerError
}

// Rejected reports whether the API server itself has rejected the request.
func (r *Result) Rejected() bool {
	return r.Code != 0 && !r.Allowed() && !r.Denied() && r.Broken == nil
}

// isTurnedDown reports whether a webhook has denied a request, or the API server has rejected it as invalid.
func (r *Result) isTurnedDown() bool {
	return r.Denied() || (r.Rejected() && r.Code < http.StatusInternalServerError)
}

// FailsInConversion reports whether an error of the API server may come from the conversion webhook.
func (r *Result) FailsInConversion() bool {
	return r.Rejected() && r.Code >= 500 && len(r.Calls) > 0 && r.Calls[len(r.Calls)-1].Webhook.IsConversion
}

// FailedCall returns the call without a valid response, or the conversion that failed, or nil.
func (r *Result) FailedCall() *Call {
	if r.FailsInConversion() {
		return r.Calls[len(r.Calls)-1]
	}
	return r.Broken
}

// otherCrashes returns a copy of the result for each call other than r.Broken that crashed with a
// stack trace. One request can crash several webhooks, because API servers call all validating
// webhooks even if one fails.
func (r *Result) otherCrashes() (others []*Result) {
	if r.Broken == nil || r.Defect == EndsProcess { // then the other calls fail because of Broken
		return nil
	}
	for _, c := range r.Calls {
		problem := cmp.Or(c.Problem(), c.Crash)
		if c != r.Broken && problem != "" && len(c.StackTraces) > 0 {
			other := *r
			other.Broken, other.Problem, other.Defect = c, problem, 0
			others = append(others, &other)
		}
	}
	return others
}

// Reason returns the [Call.Reason] of the denial, or else the message of the API server.
func (r *Result) Reason() string {
	if r.Denial != nil {
		return r.Denial.Reason()
	}
	message, _, _ := strings.Cut(r.Message, "\n") // a long diff may follow
	return message
}

// ReasonWithoutName is like Reason, but leaves out the name of an invalid object, which may be
// random.
func (r *Result) ReasonWithoutName() string {
	if _, reason, found := strings.Cut(r.Reason(), `" is invalid: `); found {
		return reason
	}
	return r.Reason()
}

// Failure describes why the request failed: the problem of the broken call, or else the message of
// the denial or rejection.
func (r *Result) Failure() string { return cmp.Or(r.Problem, r.Reason()) }

// InvalidFields returns the fields for which the API server has rejected the request.
func (r *Result) InvalidFields() (fields []edit.Path) {
	object := r.Mutated
	if r.Verb == Get {
		object = r.Old
	}
	for _, cause := range r.Causes {
		if cause.Field != "" && cause.Field != (*field.Path)(nil).String() {
			fields = append(fields, edit.ParseField(object, cause.Field))
		}
	}
	return fields
}

// Patcher returns the last call that patched the object, or nil.
func (r *Result) Patcher() *Call {
	for _, c := range slices.Backward(r.Calls) {
		if patch := string(c.Response.Patch); c.Webhook.Mutating && !slices.Contains([]string{"", "[]", "null"}, patch) {
			return c
		}
	}
	return nil
}

// beforePatches returns the object that the first mutating webhook got, or nil. Unlike Sent, it is
// also known for an update.
func (r *Result) beforePatches() Object {
	for _, c := range r.Calls {
		if c.Webhook.Mutating {
			return c.object()
		}
	}
	return nil
}

// Changer returns the first webhook that has changed a field, or else the last one that has patched the object.
func (r *Result) Changer(field edit.Path) *installation.Webhook {
	overlaps := func(c edit.Change) bool { return field.HasPrefix(c.Path) || c.Path.HasPrefix(field) }
	for _, c := range r.Calls {
		if slices.ContainsFunc(c.Changes(), overlaps) {
			return c.Webhook
		}
	}
	return r.Patcher().Webhook
}

// IsChanged reports whether a webhook has changed the object.
func (r *Result) IsChanged() bool { return r.Patcher() != nil }

// HasEffectivePatch is like IsChanged, but ignores a patch that changes no value; see [Call.Changes].
func (r *Result) HasEffectivePatch() bool {
	return slices.ContainsFunc(r.Calls, func(c *Call) bool { return len(c.Changes()) > 0 })
}

// Deciding returns the call that explains the result best, or nil if no webhook was called.
func (r *Result) Deciding() *Call {
	reviews := slices.DeleteFunc(slices.Clone(r.Calls), func(c *Call) bool { return c.Webhook.IsConversion && r.Allowed() })
	for _, c := range slices.Concat([]*Call{r.FailedCall(), r.Denial, r.Patcher()}, reviews, r.Calls) {
		if c != nil {
			return c
		}
	}
	return nil
}

// IsConvertedForPatch reports whether a mutating webhook patched the object in a different API
// version than the request used. The object was then converted there and back, which may have
// changed it too.
func (r *Result) IsConvertedForPatch() bool {
	return slices.ContainsFunc(r.Calls, func(c *Call) bool {
		return c.Response.Patch != nil && c.Request.RequestKind != nil && *c.Request.RequestKind != c.Request.Kind
	})
}

// IsFromSchema reports whether the request is for an object that Gatehouse generated from the schema
// of a custom resource, or for a variation of it.
func (r *Result) IsFromSchema() bool {
	return r.Input.Sample != nil && r.Input.Sample.Source == FromSchema
}

// HasReached reports whether a webhook received the request.
func (r *Result) HasReached() bool { return len(r.Calls) > 0 }

// HasResponse reports whether a webhook has answered a call of the request with an HTTP status code.
func (r *Result) HasResponse(code int) bool {
	return slices.ContainsFunc(r.Calls, func(c *Call) bool { return c.Code == code })
}

// HasStackTraces reports whether the program has printed a stack trace for the request.
func (r *Result) HasStackTraces() bool {
	return slices.ContainsFunc(r.Calls, func(c *Call) bool { return len(c.StackTraces) > 0 })
}

func (r *Result) failedStackTraces() stacktrace.List {
	return cmp.Or(r.FailedCall(), &Call{}).StackTraces
}

// reached returns the names of the webhooks that received the request.
func (r *Result) reached() (names []string) {
	for _, c := range r.Calls {
		names = append(names, c.Webhook.Title())
	}
	return names
}

// Called reports whether the request has reached a webhook.
func (r *Result) Called(h *installation.Webhook) bool { return r.callOf(h) != nil }

// callOf returns the first call of a webhook, or nil.
func (r *Result) callOf(h *installation.Webhook) *Call {
	if i := slices.IndexFunc(r.Calls, func(c *Call) bool { return c.Webhook == h }); i >= 0 {
		return r.Calls[i]
	}
	return nil
}

// Stored returns the object that a CREATE stores. If a webhook denied the request, Stored returns
// the object as it would have been stored before that webhook was installed. It returns nil if the
// request failed in any other way.
func (r *Result) Stored() Object {
	object := r.Body
	if r.Allowed() || (r.Denied() && !r.Denial.Webhook.Mutating && r.Mutated != nil) {
		object = r.Mutated
	} else if !r.Denied() {
		return nil
	}
	if prefix, _ := edit.Get(object, "metadata", "generateName").(string); prefix != "" && edit.NameOf(object) == "" {
		return edit.With(object, prefix+"x7k2p", "metadata", "name")
	}
	return object
}

// IsUntrusted reports whether a call of the request failed for its certificate. r may be nil.
func (r *Result) IsUntrusted() bool {
	return r != nil && slices.ContainsFunc(r.Calls, (*Call).IsUntrusted)
}

// CauseUntrusted is the cause of each finding and each failed case with an untrusted certificate.
const CauseUntrusted = "the webhook's certificate is not trusted"

// FixForCertificate returns the fix for a request for which IsUntrusted is true.
func (r *Result) FixForCertificate() string {
	const orOurs = " A program that Gatehouse starts can also read tls.crt and tls.key from ${certDir}: pass this " +
		"placeholder in a flag or in run.env."
	err := r.Calls[slices.IndexFunc(r.Calls, (*Call).IsUntrusted)].Err
	if wrongName, isWrongName := errors.AsType[x509.HostnameError](err); isWrongName {
		return "Issue the certificate with " + wrongName.Host + " among its subject alternative names." + orOurs
	}
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err)
	if isInvalid && invalid.Reason == x509.Expired {
		return "Issue a certificate that is valid now." + orOurs
	}
	return "If the webhook has its own certificate, give its CA with --ca FILE, or with ca in gatehouse.yaml." + orOurs
}
