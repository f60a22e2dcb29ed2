package check

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/apiproxy"
)

// Step is a request, and the state of the API server in which it is made. It does not depend on
// earlier steps.
type Step struct {
	// ID names the request in keys, such as update-annotation. It is the same for all inputs.
	ID string
	// Title names it for people, such as "UPDATE that adds an annotation".
	Title string
	Verb  Verb
	// Subresource may have a query, such as exec?command=date.
	Subresource string
	// Body is the object, or the JSON merge patch.
	Body Object
	// Old is the object that the request is about. It is stored first, with its status, and without
	// webhooks. If IsDeleting is true, it is also deleted, so it needs a finalizer.
	Old        Object
	IsDeleting bool
	// Setup are the other objects that exist. If it is nil, they are those of the sample.
	Setup []Object
	// IsEarly means that a denial counts even if the caches of a webhook may still lack the setup.
	IsEarly bool
	// User makes the request. The default is that of the sample.
	User *User
	// Version is the one in which Get reads Old.
	Version string
	// Mode says whether the request is a dry run.
	Mode Mode
	// Before and After are the changes of other mutating webhooks, which API servers call before and
	// after those under test.
	Before, After edit.Edits
	// Without names webhooks that allow the request without being asked.
	Without Webhooks
	// AwaitsInformers lets the informers of a webhook and its output catch up.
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

// Webhooks is a selection of the webhooks under test.
type Webhooks int

// The selections.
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

// Result is what happened to a step. If the step could not be made, Code is 0, and the request is
// neither allowed nor denied. Its texts have no values of Secrets, but its objects do.
type Result struct {
	Step
	// Request is the request line.
	Request string
	// Code is the status code of the API server. Object is its response, or Message its error.
	Code    int
	Object  Object
	Message string
	Causes  []metav1.StatusCause
	// Warnings are those of the response.
	Warnings []string
	// Sent and Mutated are the object before and after the mutating webhooks, with the defaults of
	// the API server. They are nil if the request did not get that far.
	Sent, Mutated Object
	// Calls are the calls of the webhooks under test.
	Calls []*Call
	// Denial is the call that denied the request on purpose, or nil.
	Denial *Call
	// Broken is the call that crashed or whose answer the API server rejected, or nil. Problem says why.
	Broken  *Call
	Problem string
	Defect  Defect
	// Output is what the webhook's process wrote during the request.
	Output string
	// APIRequests are the requests that the webhook's process made during the request.
	APIRequests []apiproxy.Request

	// IsConflict means that the object exists already, which the API server finds after admission.
	IsConflict bool
	// Gap says why the step could not be made, if the user must know.
	Gap reports.Gap
	// RawMessage is Message with the values of Secrets. Do not show it.
	RawMessage string
}

// Defect is a special reason for which a call has no valid answer. It is zero for other reasons.
type Defect int

const (
	// Untrusted means that API servers reject the certificate.
	Untrusted Defect = iota + 1
	// NotServed means that the server has never served the path of the webhook.
	NotServed
	// Hangs means that the call has not ended within the webhook's timeout.
	Hangs
	// EndsProcess means that the call has ended the webhook's process.
	EndsProcess
)

// Named returns the step with another id and title.
func (s Step) Named(id, title string) Step {
	s.ID, s.Title = id, title
	return s
}

// Allowed reports whether admission has accepted the request.
func (r *Result) Allowed() bool { return r.Code/100 == 2 || r.IsConflict }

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

// Reason returns the message of the webhook that denied the request, or that of the API server.
func (r *Result) Reason() string {
	if r.Denial != nil {
		return r.Denial.Status().Message
	}
	message, _, _ := strings.Cut(r.Message, "\n") // a long diff may follow
	return message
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

// IsChanged reports whether a webhook has changed the object.
func (r *Result) IsChanged() bool { return r.Patcher() != nil }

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

// HasReached reports whether a webhook has got the request.
func (r *Result) HasReached() bool { return len(r.Calls) > 0 }

// reached returns the names of the webhooks that have got the request.
func (r *Result) reached() (names []string) {
	for _, c := range r.Calls {
		names = append(names, WebhookItem(c.Webhook).Name)
	}
	return names
}

// Called reports whether the request has reached a webhook.
func (r *Result) Called(h *manifests.Webhook) bool {
	return slices.ContainsFunc(r.Calls, func(c *Call) bool { return c.Webhook == h })
}

// Do makes a step, or returns its result if this input has needed it before.
func (p *Pass) Do(step Step) *Result { return p.use(p.remember(step, p.sendObserved)) }

// Repeat makes a step, also if it was made before.
func (p *Pass) Repeat(step Step) *Result { return p.use(p.sendObserved(step)) }

// use records that the outcome of the check depends on a result.
func (p *Pass) use(r *Result) *Result {
	p.used = append(p.used, r)
	return r
}

// send makes a step as the user of the sample.
func (p *Pass) send(step Step) *Result {
	if p.Sample != nil {
		step = p.Sample.Complete(step)
	}
	step.AwaitsInformers = p.awaitsInformers
	return p.Send(p.ctx, step)
}

// sendObserved makes a step, and shows its result to the checks that observe all requests.
func (p *Pass) sendObserved(step Step) *Result {
	if p.omits(step) {
		return &Result{Step: step, Gap: noAnswer()}
	}
	r := p.send(step)
	if p.isBrokenByInvalidObject(r) {
		r.Broken, r.Defect, r.Calls = nil, 0, nil
	}
	if !r.HasReached() {
		return r
	}
	p.Count(r, p.Input)
	if r.Broken != nil {
		p.broken.Insert(step.ID)
	}
	if r.Defect == Hangs { // so that a run does not wait for each step
		p.hanging.Insert(step.Verb)
	}
	for _, c := range p.observers {
		observer := *p
		observer.check, observer.used = c, []*Result{r}
		observer.conclude(c.Observe(&observer, r))
	}
	return r
}

// isBrokenByInvalidObject reports whether a mutating webhook has failed for a request that fails anyway.
// API servers call it before they validate the object. If the process ends, other requests fail too.
func (p *Pass) isBrokenByInvalidObject(r *Result) bool {
	return r.Broken != nil && r.Broken.Webhook.Mutating && r.Verb != Post && r.Defect != EndsProcess &&
		!p.Control(r.Step, AllWebhooks).Allowed()
}

// remember returns the earlier result of a step, or makes it.
func (a *attempt) remember(step Step, send func(Step) *Result) *Result {
	key, _ := json.Marshal(step) // no error for plain data
	r := cmp.Or(a.ofSample[string(key)], a.results[string(key)])
	if r == nil {
		r = send(step)
		a.results[string(key)] = r
	}
	return r
}

// DoUnobserved makes a step whose result no other check sees.
func (p *Pass) DoUnobserved(step Step) *Result { return p.Send(p.ctx, step) }

// Convert stores an object and reads it in another version of its kind. The Object of the result has no
// metadata that the API server sets. Its Code is 0 if the API server rejects the object itself.
func (p *Pass) Convert(object Object, version string) *Result {
	step := Step{ID: "get-" + version, Title: "GET in version " + version, Verb: Get, Old: object, Version: version}
	return p.use(p.remember(step, func(step Step) *Result {
		r := p.send(step)
		p.Count(r, p.Input)
		return r
	}))
}

// Control makes a step without some webhooks, to find out whether they are the reason for its result.
func (p *Pass) Control(step Step, without Webhooks) *Result {
	step.Without, step.Mode = without, DryRun
	return p.remember(step, p.send)
}

// Created returns the result of creating the input.
func (p *Pass) Created() *Result { return p.Do(Creation(p.Input.Object())) }

// Base returns the result of creating the sample of the input.
func (p *Pass) Base() *Result { return p.Do(Creation(p.Sample.Object)) }

// Editing returns the update that makes the edits of the input in its stored sample.
func (p *Pass) Editing() Step {
	old := p.Base().Stored()
	if old == nil || p.Edits.Touch("metadata", "name") || p.Edits.Touch("metadata", "namespace") {
		return Step{Verb: Patch}
	}
	step := Update("update", "UPDATE", old, p.Edits.Apply(old))
	if p.Edits.Touch("status") && p.ResourceOf(old).Has("status") {
		step = step.Named("update-status", "UPDATE of the status")
		step.Subresource, step.User = "status", p.Surroundings().Controller
	}
	return step
}

// Stored returns the object that a CREATE stores. If a webhook denies it, Stored returns the
// object as it is if it is older than the webhook. It returns nil for other results.
func (r *Result) Stored() Object {
	object := r.Body
	if r.Allowed() {
		object = r.Mutated
	} else if !r.Denied() {
		return nil
	}
	if prefix, _ := get(object, "metadata", "generateName").(string); prefix != "" && nameOf(object) == "" {
		return edit.With(object, prefix+"x7k2p", "metadata", "name")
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

func get(object Object, path ...string) any { return edit.Path(path).Get(object) }

func nameOf(object Object) string {
	name, _ := get(object, "metadata", "name").(string)
	return name
}
