package properties_test

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	. "github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

// cachesWidgetsSlowly imitates an informer that lags. It puts the uid of each widget into Server.Shared.
func cachesWidgetsSlowly(s *Server) {
	s.AwaitInformers = func(ctx context.Context) {
		var widgets metav1.PartialObjectMetadataList
		body, err := s.Client.RESTClient().Get().AbsPath("/apis/example.com/v1/widgets").DoRaw(ctx)
		Must(errors.Join(err, json.Unmarshal(body, &widgets)))
		for _, widget := range widgets.Items {
			s.AfterFunc(700*time.Millisecond, func() { s.Shared.Store(string(widget.UID), nil) })
		}
	}
}

func removableBugs() []Bug {
	return []Bug{
		{Rule: "removable", Name: "does not let go of finalizers",
			IsIdleIfFixed: true,
			Key:           "validate.example.com finalize example.com/v1 Widget", Want: "object is being deleted",
			Validate: func(r *Review) { r.DenyIf(r.IsDeleting() && !r.IsFixed, "the object is being deleted") }},
		{Rule: "removable", Name: "adds its finalizer again",
			Key: "mutate.example.com finalize example.com/v1 Widget", Want: "adds a finalizer again",
			Mutate: func(r *Review) {
				if r.Get("metadata", "finalizers") == nil && !(r.IsDeleting() && r.IsFixed) {
					r.Set([]any{"example.com/own"}, "metadata", "finalizers")
				}
			}},
		{Rule: "removable", Name: "needs the name of a deleted object",
			IsIdleIfFixed: true,
			Key:           "validate.example.com delete-collection example.com/v1 Widget",
			Want:          "the name is missing",
			Validate: func(r *Review) {
				r.DenyIf(r.Operation == "DELETE" && r.Name == "" && !r.IsFixed, "the name is missing")
			}},
		{Rule: "removable", Name: "looks for a deleted object in a slow cache",
			Key: "validate.example.com delete-collection example.com/v1 Widget", Want: "not found",
			Start: cachesWidgetsSlowly,
			Validate: func(r *Review) {
				_, isCached := r.Shared.Load(edit.UIDOf(r.Old))
				r.DenyIf(r.Operation == "DELETE" && (!isCached || (r.Name == "" && !r.IsFixed)), "not found")
			}},
		{Rule: "removable", Name: "protects an object with code 500",
			Key:  "validate.example.com delete example.com/v1 Widget",
			Want: "answers the deletion with an error",
			Validate: func(r *Review) {
				r.DenyIf(r.Operation == "DELETE", "it is protected")
				if r.Operation == "DELETE" && !r.IsFixed {
					r.Response.Result.Code = http.StatusInternalServerError
				}
			}},
		{Rule: "removable.older", Name: "validates objects that are being deleted",
			Edit: "spec.size: -1",
			Key:  "validate.example.com Widget finalize", Want: "the size is negative",
			Validate: func(r *Review) {
				r.DenyIf(r.Get("spec", "size") == int64(-1) && !(r.IsDeleting() && r.IsFixed), "the size is negative")
			}},
		{Rule: "removable.older", Name: "adds a finalizer, and validates its removal",
			Edit: "spec.size: -1",
			Key:  "validate.example.com Widget finalize-own", Want: "the finalizer that the operator puts on it",
			Mutate: func(r *Review) {
				if r.Operation == "CREATE" {
					r.Set([]any{"example.com/own"}, "metadata", "finalizers")
				}
			},
			Validate: func(r *Review) {
				r.DenyIf(r.Get("spec", "size") == int64(-1) && !(r.IsDeleting() && r.IsFixed), "the size is negative")
			}},
		{Rule: "removable.older", Name: "validates the removal of its controller's finalizer",
			Edit: "spec.size: -1", Finalizer: ownFinalizer,
			Key: "validate.example.com Widget finalize-own", Want: "the finalizer that the operator puts on it",
			Validate: func(r *Review) {
				r.DenyIf(r.Get("spec", "size") == int64(-1) && !(r.IsDeleting() && r.IsFixed), "the size is negative")
			}},
		{Rule: "removable.older", Name: "has a new default for an immutable field",
			Finalizer: ownFinalizer, Level: reports.LevelWarning,
			Key: "validate.example.com Widget older-finalize-own", Want: "lacks the changes of the mutating webhook",
			Admitted: With(Widget, "{spec: {class: fancy}}"),
			Validate: func(r *Review) {
				old := edit.Get(r.Old, "spec", "tier")
				isChanged := r.Operation == "UPDATE" && old != r.Get("spec", "tier")
				r.DenyIf(isChanged && !(old == nil && r.IsFixed), "the tier is immutable")
			}},
		{Rule: "removable.older", Name: "lets only its controller's finalizer go",
			Edit: "spec.size: -1", Finalizer: ownFinalizer,
			Key: "validate.example.com Widget finalize", Want: "only with other finalizers",
			Validate: func(r *Review) { r.DenyIf(r.Get("spec", "size") == int64(-1) && !mayFinalize(r), "negative") }},
		{Rule: "removable", Name: "lets no other finalizer of an allowed object go",
			Finalizer: ownFinalizer, IsIdleIfFixed: true,
			Key: "validate.example.com finalize example.com/v1 Widget", Want: "only with other finalizers",
			Validate: func(r *Review) { r.DenyIf(r.IsDeleting() && !mayFinalize(r), "it is being deleted") }},
		{Rule: "removable", Name: "protects its finalizer from its own controller",
			Finalizer: ownFinalizer, IsIdleIfFixed: true, Level: reports.LevelWarning,
			Key: "validate.example.com finalize-own example.com/v1 Widget", Want: "that the operator puts on it",
			Validate: func(r *Review) { r.DenyIf(removesOwnFinalizer(r) && !r.IsFixed, "it is protected") }},
		{Rule: "removable", Name: "restores its controller's finalizer",
			Finalizer: ownFinalizer, IsIdleIfFixed: true, Level: reports.LevelWarning,
			Key: "mutate.example.com finalize-own example.com/v1 Widget", Want: "the operator's finalizer again",
			Mutate: func(r *Review) {
				if removesOwnFinalizer(r) && !r.IsFixed {
					r.Set([]any{ownFinalizer}, "metadata", "finalizers")
				}
			}},
		{Rule: "removable.older", Name: "validates the old object",
			Edit: "spec.size: -1",
			Key:  "validate.example.com Widget update-correct", Want: "users cannot correct an object",
			Validate: func(r *Review) {
				isNegative := r.Get("spec", "size") == int64(-1) ||
					(edit.Get(r.Old, "spec", "size") == int64(-1) && !r.IsFixed)
				r.DenyIf(isNegative && r.Object != nil && !r.IsDeleting(), "the size is negative")
			}},
		{Rule: "removable.protected", Name: "protects all objects, or only some",
			FailsCaseIfFixed: true,
			Key:              "validate.example.com Widget", Want: "and of all its variations",
			Validate: func(r *Review) {
				isInUse := edit.Get(r.Old, "spec", "color") != nil || !r.IsFixed
				r.DenyIf(r.Operation == "DELETE" && isInUse, "it is in use")
			}},
	}
}

// TestControllerCannotFinalizeFirst guards against a race that would change the old object of a review.
func TestControllerCannotFinalizeFirst(t *testing.T) {
	t.Parallel()
	Bug{Rule: "removable", Finalizer: ownFinalizer, Validate: func(r *Review) {
		r.DenyIf(r.IsDeleting() && !r.Proxy.IsHoldingWrites("widgets"), "the controller can write")
	}}.ExpectFixed(t, Options{})
}

const ownFinalizer = "example.com/cleanup"

func removesOwnFinalizer(r *Review) bool {
	has := func(o object) bool { return slices.Contains(check.FinalizersOf(o), ownFinalizer) }
	return r.IsDeleting() && has(r.Old) && !has(r.Object)
}

// mayFinalize exempts the removal of ownFinalizer, and that of all finalizers if the webhook is fixed.
func mayFinalize(r *Review) bool { return removesOwnFinalizer(r) || (r.IsFixed && r.IsDeleting()) }
