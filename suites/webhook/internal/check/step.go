package check

import (
	"cmp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/apiproxy"
)

// Step is a request, and the state of the API server in which it is made. It does not depend on
// earlier steps.
type Step struct {
	// ID names the request in keys, such as update-annotation. It is the same for all inputs.
	ID string
	// Title describes the request in reports, such as "UPDATE that adds an annotation".
	Title string
	Verb  Verb
	// Subresource may have a query, such as exec?command=date.
	Subresource string
	// Body is the object, or the JSON merge patch.
	Body Object
	// Old is the existing object that the request acts on. It is stored before the request, with
	// its status and without calling the webhooks. If IsDeleting is true, it is then deleted, so it
	// needs a finalizer to keep existing.
	Old        Object
	IsDeleting bool
	// Setup lists the other objects that exist during the request. If it is nil, the sample's setup
	// is used.
	Setup []Object
	// Namespaces are merge patches with the labels and other metadata that existing namespaces have
	// during the request. If it is nil, the sample's are used.
	Namespaces []Object
	// Timing says how long a step waits for the webhook's caches to see the setup objects.
	Timing Timing
	// User makes the request. The default is the sample's user.
	User *User
	// Version is the API version in which a Get step reads Old.
	Version string
	// IsDirect means that a Get step sends Old directly to the conversion webhook, because the
	// object is invalid and the API server would not store it.
	IsDirect bool
	// Mode says whether the request is a dry run.
	Mode Mode
	// Before and After are the changes of other mutating webhooks, which API servers call before and
	// after those under test.
	Before, After edit.Edits
	// Without selects the webhooks to skip. Gatehouse allows the request on their behalf, without
	// calling them.
	Without Webhooks
	// WithoutOperations lists the operations to remove from the webhooks' patches before the API
	// server applies them; see [Call.Without].
	WithoutOperations []string
	// AwaitsInformers adds waits, so that the webhook's informers see the stored objects before the
	// request, and its log output arrives before the result is returned.
	AwaitsInformers bool `json:"-"`
}

// Verb is the type of a request.
type Verb int

// The verbs. Post and Put are for subresources that are not patched, such as eviction and exec.
const (
	Create Verb = iota
	Patch
	Apply
	Delete
	DeleteCollection
	Post
	Put
	Get
)

// Mode says whether a request is a dry run.
type Mode int

const (
	// Auto is a dry run if the webhooks treat dry runs like real requests.
	Auto Mode = iota
	// DryRun is always a dry run.
	DryRun
	// Real is never a dry run. Its effect is undone before the next step.
	Real
)

// Timing says when the request of a step is sent, relative to the storing of its setup objects. It
// matters because a webhook's caches see new objects with a delay.
type Timing int

const (
	// UntilAllowed repeats a denied request as long as the caches may lack the setup.
	UntilAllowed Timing = iota
	// Early makes the request once, shortly after the setup was stored.
	Early
	// AfterCaches makes the request once, after waiting the full time that caches get to see the
	// setup.
	AfterCaches
)

// Webhooks is a selection of the webhooks under test.
type Webhooks int

// The selections of webhooks that a step can skip. The zero value skips none.
const (
	MutatingWebhooks Webhooks = iota + 1
	ValidatingWebhooks
	AllWebhooks
	// OtherVersions are the conversion webhooks, and those that get the object in another version.
	OtherVersions
)

// User is a user that a step impersonates.
type User = client.User

const creationID = "create"

// Creation returns the step that creates an object.
func Creation(object Object) Step {
	return Step{ID: creationID, Title: "CREATE", Verb: Create, Body: object}
}

// Update returns the step that changes a stored object.
func Update(id, title string, old, updated Object) Step {
	return Step{ID: id, Title: title, Verb: Patch, Old: old, Body: edit.MergePatch(old, updated)}
}

// Annotating returns the update that adds an annotation to a stored object.
func Annotating(old Object) Step {
	return Step{ID: "update-annotation", Title: "UPDATE that adds an annotation", Verb: Patch, Old: old,
		Body: edit.With(Object{}, "yes", "metadata", "annotations", "example.com/reviewed")}
}

// Result is what happened to a step. If its request could not be sent, Code is 0, and the request
// is neither allowed nor denied. The values of Secrets are redacted in its messages, but not in its
// objects.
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
	// LastOutput is the end of the output of a process that has ended, also from before the request.
	LastOutput string
	// APIRequests are the requests that the webhook's process made during the request.
	APIRequests []apiproxy.Request

	// IsConflict means that the object exists already, which the API server finds after admission.
	IsConflict bool
	// Gap says why the request could not be sent. It is empty if there is nothing to report to the
	// user.
	Gap reports.Gap
	// RawMessage is Message with the values of Secrets. Do not show it.
	RawMessage string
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

// Named returns the step with another id and title.
func (s Step) Named(id, title string) Step {
	s.ID, s.Title = id, title
	return s
}

// InMode returns the step with another mode.
func (s Step) InMode(mode Mode) Step {
	s.Mode = mode
	return s
}

// Allowed reports whether admission has accepted the request.
func (r *Result) Allowed() bool { return r.Code/100 == 2 || r.IsConflict }

// SortedMutated returns r.Mutated for a comparison with the result of another request. The list items
// that the patches added are sorted, because those from a Go map have a random order.
func (r *Result) SortedMutated() Object { return edit.SortAdded(r.Sent, r.Mutated) }

// Denied reports whether a webhook has denied the request on purpose.
func (r *Result) Denied() bool { return r.Denial != nil }

// Rejected reports whether the API server itself has rejected the request.
func (r *Result) Rejected() bool {
	return r.Code != 0 && !r.Allowed() && !r.Denied() && r.Broken == nil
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

// Reason returns the message of the webhook that denied the request, or that of the API server.
func (r *Result) Reason() string {
	if r.Denial != nil {
		return r.Denial.Status().Message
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

// Patcher returns the last call that patched the object, or nil.
func (r *Result) Patcher() *Call {
	for _, c := range slices.Backward(r.Calls) {
		if patch := string(c.Response.Patch); c.Webhook.Mutating && !slices.Contains([]string{"", "[]", "null"}, patch) {
			return c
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
	for _, c := range slices.Concat([]*Call{r.Broken, r.Denial, r.Patcher()}, reviews, r.Calls) {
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

// HasStackTraces reports whether the program has printed a stack trace for the request.
func (r *Result) HasStackTraces() bool {
	return slices.ContainsFunc(r.Calls, func(c *Call) bool { return len(c.StackTraces) > 0 })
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

// IsPod reports whether an object is a Pod.
func IsPod(object Object) bool { return object["apiVersion"] == "v1" && object["kind"] == "Pod" }

// AsInCluster returns an object as webhooks get it in a cluster, where pods have a token volume.
func AsInCluster(object Object) Object {
	if IsPod(object) {
		return workloads.WithToken(object, nil)
	}
	return object
}

// AsWritten returns an object without the metadata that an API server has set.
func AsWritten(object Object) Object {
	var edits edit.Edits
	for _, name := range []string{"resourceVersion", "uid", "creationTimestamp", "generation", "managedFields"} {
		edits = append(edits, edit.Edit{Op: edit.Remove, Path: edit.Path{"metadata", name}})
	}
	return edits.Apply(object)
}

// FinalizersOf returns metadata.finalizers.
func FinalizersOf(object Object) []string {
	return (&unstructured.Unstructured{Object: object}).GetFinalizers()
}
