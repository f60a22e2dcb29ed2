package check

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/workloads"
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
	// IsOlder means that Old lacks what the mutating webhooks would give it now.
	IsOlder bool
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
	// NeedsSetup means that the request may have to be denied because of its setup. A cache that lacks
	// the setup would allow it, so it gets the full wait.
	NeedsSetup bool `json:"-"`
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

// Proofs is how often a denied request must be allowed with current caches, before the denial is put
// down to a stale cache.
const Proofs = 6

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

// SearchID is the id of the creations that search for the setup of a sample.
const SearchID = "create-with-other-samples"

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

// Subject returns the object that the step is about, or nil.
func (s Step) Subject() Object {
	if s.Old != nil {
		return s.Old
	}
	return s.Body
}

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

// MadeUpFinalizer and SecondFinalizer are finalizers that no controller removes.
const MadeUpFinalizer, SecondFinalizer = "example.com/first", "example.com/second"

// FinalizersOf returns metadata.finalizers.
func FinalizersOf(object Object) []string {
	return (&unstructured.Unstructured{Object: object}).GetFinalizers()
}
