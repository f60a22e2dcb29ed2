package check

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	jsonpatch "github.com/evanphx/json-patch/v5"
	"k8s.io/apimachinery/pkg/runtime"
	utiljson "k8s.io/apimachinery/pkg/util/json"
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
func (r *Result) Operations() []Operation {
	if r.operations == nil {
		r.operations = r.applyOperations()
	}
	return r.operations
}

func (r *Result) applyOperations() (all []Operation) {
	for _, c := range r.Calls {
		patch, _ := jsonpatch.DecodePatch(c.Response.Patch) // there may be none
		if len(patch) == 0 {
			continue
		}
		object := c.object()
		for i, operation := range patch {
			o := Operation{Call: c, Index: i, Verb: operation.Kind()}
			o.Pointer, _ = operation.Path() // without one, it does not apply
			object, o.Changes, o.Err = c.apply(operation, object)
			all = append(all, o)
			if o.Err != nil {
				return all
			}
		}
	}
	return all
}

// apply applies an operation to an object, which it may change. It encodes and compares only the field in which
// the operation works, because a patch can have an operation for each of thousands of fields.
func (c *Call) apply(operation jsonpatch.Operation, object Object) (Object, []edit.Change, error) {
	scope := scopeOf(operation, object)
	before := object
	if len(scope) > 0 {
		before = partOf(object, scope)
	}
	encoded, _ := json.Marshal(before) // no error for decoded JSON
	encoded, err := jsonpatch.Patch{operation}.Apply(encoded)
	if err != nil {
		return object, nil, err
	}
	var after Object
	_ = utiljson.Unmarshal(encoded, &after) // anything else has no fields
	changes := c.changesBetween(before, after)
	if len(scope) == 0 {
		return runtime.DeepCopyJSON(after), changes, nil
	}
	parent, name := scope[:len(scope)-1], scope[len(scope)-1]
	fields, patched := parent.Get(object).(Object), parent.Get(after).(Object)
	delete(fields, name)
	if value, exists := patched[name]; exists {
		fields[name] = runtime.DeepCopyJSONValue(value)
	}
	return object, changes, nil
}

// scopeOf returns a field outside of which an operation neither reads nor writes. Its parents are objects that exist.
func scopeOf(operation jsonpatch.Operation, object Object) (scope edit.Path) {
	pointer, _ := operation.Path() // without one, it does not apply
	if _, hasSource := operation["from"]; hasSource || !strings.HasPrefix(pointer, "/") {
		return nil
	}
	for name := range strings.SplitSeq(pointer[1:], "/") {
		if fields, _ := scope.Get(object).(Object); fields == nil || name == "" {
			break
		}
		scope = append(scope, strings.ReplaceAll(strings.ReplaceAll(name, "~1", "/"), "~0", "~"))
	}
	return scope
}

// partOf returns an object that has only one field of another one, and its kind.
func partOf(object Object, field edit.Path) Object {
	part := Object{}
	for _, name := range []string{"apiVersion", "kind"} { // the values of a Secret are redacted
		if value, exists := object[name]; exists {
			part[name] = value
		}
	}
	inner := part
	for _, name := range field[:len(field)-1] {
		inner[name] = Object{}
		object, inner = object[name].(Object), inner[name].(Object)
	}
	name := field[len(field)-1]
	if value, exists := object[name]; exists {
		inner[name] = value
	}
	return part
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
	addsField := func(o Operation) bool { // also with the value null, which is no change
		return o.Verb == "add" && slices.ContainsFunc(fields, func(p edit.Path) bool {
			return strings.HasPrefix(p.Pointer()+"/", o.Pointer+"/")
		})
	}
	operations := f.Result.Operations()
	for _, isAtFault := range []func(Operation) bool{
		func(o Operation) bool { return o.Err != nil },
		func(o Operation) bool { return slices.ContainsFunc(o.Changes, overlaps) },
		addsField,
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
