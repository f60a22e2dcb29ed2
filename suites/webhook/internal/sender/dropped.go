package sender

import (
	"path"
	"reflect"
	"slices"
	"sync"

	admissionv1 "k8s.io/api/admission/v1"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// This file finds the changes of a patch that the API server drops or resets after admission.

// findDropped sets Call.Dropped for the calls of a request.
func (s *Sender) findDropped(r *check.Result) {
	for _, c := range r.Calls {
		if len(c.Changes()) > 0 {
			c.Dropped = s.writeOf(r, c.Request).droppedOf(c.Changes())
		}
	}
}

// write is what a request shows about the fields that the API server keeps.
type write struct {
	request *admissionv1.AdmissionRequest
	// schema is that of the reviewed object. metadata is that of a built-in kind, because the schemas
	// in CRDs leave out the fields of the metadata.
	schema, metadata *edit.Schema
	// resource is nil for the kind of a subresource, such as Scale.
	resource *check.Resource
	// result is the object in the API server's response. It is nil if the request has failed, or if
	// the response has another kind or version than the review.
	result Object
	// latest is the object in the response, or else the one that the API server has decoded after the
	// mutating webhooks, in any version. It may be nil.
	latest Object
	// admitted returns the object after all mutating webhooks, or nil if it has another version.
	admitted func() Object
	// isConverted means that a conversion webhook may have changed the result.
	isConverted bool
}

func (s *Sender) writeOf(r *check.Result, request *admissionv1.AdmissionRequest) write {
	kind := Object{"apiVersion": path.Join(request.Kind.Group, request.Kind.Version), "kind": request.Kind.Kind}
	ifComparable := func(object Object) Object {
		if object["apiVersion"] != kind["apiVersion"] || object["kind"] != kind["kind"] {
			return nil
		}
		return object
	}
	latest := r.Object
	if latest == nil {
		latest = r.Mutated
	}
	isConversion := func(c *check.Call) bool { return c.Webhook.IsConversion }
	return write{
		request: request, resource: s.api.ResourceOf(kind),
		schema: s.api.SchemaOf(kind), metadata: s.api.SchemaOf(Object{"apiVersion": "v1", "kind": "ConfigMap"}),
		result: ifComparable(r.Object), latest: latest,
		admitted:    sync.OnceValue(func() Object { return ifComparable(r.After.Apply(r.Patcher().Patched())) }),
		isConverted: slices.ContainsFunc(r.Calls, isConversion),
	}
}

// droppedOf returns the fields in which the changes of a patch have no effect.
func (w write) droppedOf(changes []edit.Change) (dropped []check.DroppedField) {
	for _, change := range changes {
		for _, field := range change.Path.Leaves(change.New) {
			value := field[len(change.Path):].Get(change.New)
			if change.Old != nil && isEmpty(value) && !w.isKnown(field) {
				continue // the review had a value, so the patch removes a field that the schema does not list
			}
			if reason, isDropped := w.reasonFor(field, value); isDropped {
				dropped = append(dropped, check.DroppedField{Path: field, Reason: reason})
			}
		}
	}
	return dropped
}

// reasonFor says why the API server drops a value that a patch gives to a field.
func (w write) reasonFor(field edit.Path, value any) (_ check.DropReason, isDropped bool) {
	isKept := !isEmpty(value) && w.has(w.result, field, value)
	isLost := !isEmpty(value) && !isKept && w.result != nil
	isMissing := !isKept && w.latest != nil && field.Get(w.latest) == nil
	isAbsent := !isEmpty(value) && isMissing
	switch {
	case isKept && w.request.Operation == admissionv1.Create: // even a status, if it is that of a Node
		return 0, false
	case !w.isKnown(field) && isMissing && !edit.IsZero(value):
		return check.UnknownField, true
	case !w.isKnown(field): // schemas do not list all fields
		return check.NoLossSeen, !isKept
	case w.isReadOnly(field) && (isLost || isAbsent):
		return check.ResetField, true
	case w.isReadOnly(field):
		return check.NoLossSeen, true
	case w.request.Kind.Kind == "Secret" && field[0] == "stringData": // the API server moves it to data
		return 0, false
	}
	// Another value may only be another notation, such as a rounded quantity. But a subresource such as
	// resize puts the old values back.
	isSet := func(at edit.Path) bool { return at.Get(w.result) != nil }
	isWhole := w.request.SubResource == "" || w.request.SubResource == "status"
	mayBeNormalized := isWhole && slices.ContainsFunc(field.InAllItems(w.result), isSet)
	isReset := isLost && !mayBeNormalized && w.has(w.admitted(), field, value) // otherwise, a later webhook changed it
	if w.isConverted {
		return check.NoLossSeen, isReset
	}
	return check.ResetField, isReset
}

func (w write) isKnown(field edit.Path) bool {
	if field[0] == "metadata" {
		return edit.HasField(w.metadata, field)
	}
	return edit.HasField(w.schema, field)
}

// serverMetadata are the fields of the metadata that the API server sets.
var serverMetadata = []string{"uid", "generation", "creationTimestamp", "deletionTimestamp", "selfLink"}

// isReadOnly reports whether the request cannot write a field, as far as that is known without its
// result.
func (w write) isReadOnly(field edit.Path) bool {
	switch subresource := w.request.SubResource; {
	case w.resource == nil:
		return false
	case field[0] == "metadata": // many built-in kinds let a request for the status change the rest
		isOfServer := len(field) == 2 && slices.Contains(serverMetadata, field[1])
		return isOfServer || (subresource == "status" && w.resource.CRD != nil)
	case field[0] == "status":
		return subresource == "" && w.resource.Has("status")
	default:
		return subresource == "status"
	}
}

// has reports whether a field of an object has a value, in any notation. It looks in all items of
// a list, because the index in a change is not the position of an added item.
func (w write) has(object Object, field edit.Path, value any) bool {
	if object == nil {
		return false
	}
	if reflect.DeepEqual(field.Get(object), value) {
		return true
	}
	schema := edit.SchemaAt(w.schema, field)
	return slices.ContainsFunc(field.InAllItems(object), func(at edit.Path) bool {
		return edit.IsEquivalent(schema, at.Get(object), value)
	})
}

// isEmpty is like edit.IsZero, but also knows how Go encodes a zero quantity, duration and time.
func isEmpty(value any) bool {
	return edit.IsZero(value) || value == "0" || value == "0s" || value == "0001-01-01T00:00:00Z"
}
