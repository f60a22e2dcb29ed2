package check

import (
	"fmt"
	"regexp"
	"slices"

	jsonpatch "github.com/evanphx/json-patch/v5"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// Operation is an operation in the patch of a webhook.
type Operation struct {
	Call *Call
	// Index is its place in the patch.
	Index int
	// Verb and Pointer are its fields op and path.
	Verb, Pointer string
	// Changes are what it has changed. Err says why it does not apply, or is nil.
	Changes []edit.Change
	Err     error
}

// Operations returns the operations of all patches for a request, up to the first one that does not apply.
func (r *Result) Operations() (all []Operation) {
	for _, c := range r.Calls {
		patch, _ := jsonpatch.DecodePatch(c.Response.Patch) // there may be none
		before := c.Request.Object.Raw
		for i, operation := range patch {
			o := Operation{Call: c, Index: i, Verb: operation.Kind()}
			o.Pointer, _ = operation.Path() // without one, it does not apply
			after, err := patch[i : i+1].Apply(before)
			if err != nil {
				o.Err = err
				return append(all, o)
			}
			o.Changes = c.changesBetween(before, after)
			all, before = append(all, o), after
		}
	}
	return all
}

// Replaces reports whether the operation writes a whole list or map, which has thereby lost an entry.
func (o Operation) Replaces() bool {
	return o.Verb != "remove" && o.Verb != "move" && slices.ContainsFunc(o.Changes, edit.Change.IsRemoval)
}

// cause returns what is the same for the same operation in other requests.
func (o Operation) cause() string {
	return fmt.Sprint(o.Call.Webhook, " ", o.Verb, " ", indexInPointer.ReplaceAllString(o.Pointer, "/-"))
}

var indexInPointer = regexp.MustCompile(`/\d+\b`)

// Blame returns a finding with the operation that has changed one of some fields of its
// request. It prefers an operation that does not apply. Without a match, it takes one that has removed
// something, which the fields may refer to.
func (f Finding) Blame(fields ...edit.Path) Finding {
	overlaps := func(c edit.Change) bool {
		return slices.ContainsFunc(fields, func(p edit.Path) bool { return p.HasPrefix(c.Path) || c.Path.HasPrefix(p) })
	}
	operations := f.Result.Operations()
	for _, isAtFault := range []func(Operation) bool{
		func(o Operation) bool { return o.Err != nil },
		func(o Operation) bool { return slices.ContainsFunc(o.Changes, overlaps) },
		func(o Operation) bool { return slices.ContainsFunc(o.Changes, edit.Change.IsRemoval) },
		func(Operation) bool { return len(operations) == 1 },
	} {
		if i := slices.IndexFunc(operations, isAtFault); i >= 0 {
			f.Operation, f.Webhook = &operations[i], operations[i].Call.Webhook
			break
		}
	}
	return f
}

// InvalidFields returns the fields for which the API server has rejected the request.
func (r *Result) InvalidFields() (fields []edit.Path) {
	for _, cause := range r.Causes {
		if cause.Field != "" && cause.Field != (*field.Path)(nil).String() {
			fields = append(fields, edit.ParseField(r.Mutated, cause.Field))
		}
	}
	return fields
}
