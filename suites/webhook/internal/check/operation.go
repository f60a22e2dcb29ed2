package check

import (
	"encoding/json"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	admissionv1 "k8s.io/api/admission/v1"
	"k8s.io/apimachinery/pkg/runtime"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// Operation is an operation in the patch of a webhook.
type Operation struct {
	Call *Call
	// Index is the position of the operation in the patch.
	Index int
	// Verb and Pointer are the JSON patch fields "op" and "path".
	Verb, Pointer string
	// Value is the decoded field "value". It is not redacted.
	Value any
	// Changes lists what the operation changed in the object. Err says why it cannot be applied, or
	// is nil.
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
		applied, err := countApplicable(patch, c.Request.Object.Raw)
		for i, operation := range patch {
			o := Operation{Call: c, Index: i, Verb: operation.Kind()}
			o.Pointer, _ = operation.Path() // an operation without a path fails when it is applied
			if value := operation["value"]; value != nil {
				_ = utiljson.Unmarshal(*value, &o.Value) // the patch is valid JSON
			}
			if i == applied {
				o.Err = err
				return append(all, o)
			}
			object, o.Changes = c.apply(operation, object)
			all = append(all, o)
		}
	}
	return all
}

// countApplicable returns how many leading operations of a patch can be applied, and the error of
// the next one. It applies prefixes of the patch instead of single operations, because the size
// limit for copy operations covers the whole patch.
func countApplicable(patch jsonpatch.Patch, object []byte) (int, error) {
	_, err := applyPatch(patch, object)
	if err == nil {
		return len(patch), nil
	}
	return sort.Search(len(patch), func(i int) bool {
		_, err := applyPatch(patch[:i+1], object)
		return err != nil
	}), err
}

// apply applies an operation to an object, which it may change. It encodes and compares only the field in which
// the operation works, because a patch can have an operation for each of thousands of fields.
func (c *Call) apply(operation jsonpatch.Operation, object Object) (Object, []edit.Change) {
	scope := scopeOf(operation, object)
	before := object
	if len(scope) > 0 {
		before = partOf(object, scope)
	}
	encoded, _ := json.Marshal(before) // no error for decoded JSON
	encoded, err := applyPatch(jsonpatch.Patch{operation}, encoded)
	if err != nil { // countApplicable decides whether it applies
		return object, nil
	}
	var after Object
	_ = utiljson.Unmarshal(encoded, &after) // stays nil if the result is not an object
	changes := c.changesBetween(before, after)
	if len(scope) == 0 {
		return runtime.DeepCopyJSON(after), changes
	}
	parent, name := scope[:len(scope)-1], scope[len(scope)-1]
	fields, patched := parent.Get(object).(Object), parent.Get(after).(Object)
	delete(fields, name)
	if value, exists := patched[name]; exists {
		fields[name] = runtime.DeepCopyJSONValue(value)
	}
	return object, changes
}

// scopeOf returns the path of a field that contains everything that the operation reads or writes,
// or nil for the whole object. All parents of that field exist and are JSON objects.
func scopeOf(operation jsonpatch.Operation, object Object) (scope edit.Path) {
	pointer, _ := operation.Path() // an operation without a path fails when it is applied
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

// partOf returns a reduced object that contains only the given field, apiVersion and kind.
func partOf(object Object, field edit.Path) Object {
	part := Object{}
	for _, name := range []string{"apiVersion", "kind"} { // the redactor needs them to recognize a Secret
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

// Replaces reports whether the operation overwrites a whole list or map, and loses an existing
// entry by doing so.
func (o Operation) Replaces() bool {
	return o.Verb != "remove" && o.Verb != "move" && slices.ContainsFunc(o.Changes, edit.Change.IsRemoval)
}

// WritesNull reports whether the operation gives a field the value null.
func (o Operation) WritesNull(field edit.Path) bool {
	isField := func(inner edit.Path) bool {
		return inner.Get(o.Value) == nil && o.Pointer+inner.Pointer() == field.Pointer()
	}
	hasValue := o.Verb == "add" || o.Verb == "replace"
	return hasValue && (isField(nil) || slices.ContainsFunc(edit.Leaves(o.Value), isField))
}

// cause identifies the operation across requests, for [Finding.Cause]: by its webhook, its verb,
// and its path without list indexes.
func (o Operation) cause() string {
	return fmt.Sprint(o.Call.Webhook, " ", o.Verb, " ", indexInPointer.ReplaceAllString(o.Pointer, "/-"))
}

var indexInPointer = regexp.MustCompile(`/\d+\b`)

// target identifies the webhook and the field that the operation writes. It ignores list indexes,
// so /containers/0/image and /containers/1/image have the same target.
func (o Operation) target() string {
	return fmt.Sprint(o.Call.Webhook.Title(), " ", indexInPointer.ReplaceAllString(o.Pointer, "/-"))
}

// changes reports whether the operation changed the field, one of its children or one of its
// parents.
func (o Operation) changes(field edit.Path) bool {
	overlaps := func(c edit.Change) bool { return field.HasPrefix(c.Path) || c.Path.HasPrefix(field) }
	return slices.ContainsFunc(o.Changes, overlaps)
}

// makes reports whether the operation made a change to the same field and value. It ignores list
// indexes, because earlier operations can shift them.
func (o Operation) makes(change edit.Change) bool {
	return slices.ContainsFunc(o.Changes, func(c edit.Change) bool {
		if len(c.Path) > len(change.Path) || !slices.Equal(c.Path.Field(), change.Path[:len(c.Path)].Field()) {
			return false
		}
		inside := change.Path[len(c.Path):]
		if change.Old == nil {
			return reflect.DeepEqual(inside.Get(c.New), change.New)
		}
		return reflect.DeepEqual(inside.Get(c.Old), change.Old)
	})
}

// Without returns the call as if its patch did not contain certain operations. Each of the targets
// names a webhook and a path, in the form that Operation.target returns.
func (c *Call) Without(targets []string) *Call {
	if len(targets) == 0 {
		return c
	}
	var response admissionv1.AdmissionReview
	patch, err := jsonpatch.DecodePatch(c.Response.Patch)
	if err != nil || utiljson.Unmarshal(c.Body, &response) != nil {
		return c
	}
	patch = slices.DeleteFunc(patch, func(operation jsonpatch.Operation) bool {
		pointer, _ := operation.Path() // an operation without a path fails when it is applied
		return slices.Contains(targets, Operation{Call: c, Pointer: pointer}.target())
	})
	shorter := *c
	shorter.Response.Patch, _ = json.Marshal(patch) // no error for decoded JSON
	response.Response = &shorter.Response
	shorter.Body, _ = json.Marshal(response) // likewise
	return &shorter
}

// Blame returns f with Operation and Webhook set to the patch operation that made a change. It
// returns f unchanged if it finds no such operation.
func (f Finding) Blame(change edit.Change) Finding {
	field := change.Path
	for _, isToBlame := range []func(Operation) bool{ // the best evidence first
		func(o Operation) bool { return o.changes(field) && o.makes(change) },
		func(o Operation) bool { return o.makes(change) },
		func(o Operation) bool { return o.changes(field) },
	} {
		if slices.ContainsFunc(f.Result.Operations(), isToBlame) {
			return f.blaming(isToBlame)
		}
	}
	return f.blaming(func(o Operation) bool { // an operation that adds null has no Changes
		return len(f.Result.Operations()) == 1 || (o.Verb == "add" && strings.HasPrefix(field.Pointer()+"/", o.Pointer+"/"))
	})
}

// blaming returns f with Operation and Webhook set to the first patch operation for which isToBlame
// is true, if there is one.
func (f Finding) blaming(isToBlame func(Operation) bool) Finding {
	operations := f.Result.Operations()
	if i := slices.IndexFunc(operations, isToBlame); i >= 0 {
		f.Operation, f.Webhook = &operations[i], operations[i].Call.Webhook
	}
	return f
}

// BlameRejection returns f with Operation set to the patch operation that makes the API server
// reject the request, if it can identify one. It repeats the request with only the first n
// operations, in a fixed order, and searches for the smallest n that causes the rejection.
func (p *Pass) BlameRejection(f Finding) Finding {
	rejected := f.Result
	if !rejected.patchesApply() {
		return f.blaming(func(o Operation) bool { return o.Err != nil })
	}
	targets := rejected.targets()
	withFirst := func(n int) *Result {
		step := rejected.Step
		step.WithoutOperations = targets[n:]
		return p.Control(step, ValidatingWebhooks)
	}
	added := reasonsOf(rejected).Difference(reasonsOf(withFirst(0))).UnsortedList()
	if len(added) == 0 || len(targets) == 0 {
		return f
	}
	i := sort.Search(len(targets)-1, func(i int) bool { return reasonsOf(withFirst(i + 1)).HasAny(added...) })
	isValidated := withFirst(i).Allowed() || len(withFirst(i).Causes) > 0
	if !isValidated { // the request failed before validation, which may hide the same error
		return f
	}
	alike := slices.DeleteFunc(slices.Clone(rejected.Operations()), func(o Operation) bool {
		return o.target() != targets[i]
	})
	// If the patch writes this field in several list items, blame only an item that the error
	// names.
	return f.blaming(func(o Operation) bool {
		return o.target() == targets[i] && (len(alike) == 1 || slices.ContainsFunc(rejected.InvalidFields(), o.changes))
	})
}

// WithoutFaultyOperations returns a control for f, a result of [Pass.BlameRejection], in which the
// patches lack the operations that the API server rejects. It can take several requests, because one
// error can hide another. The API server rejects the control too if some operations remain unknown.
func (p *Pass) WithoutFaultyOperations(f Finding) *Result {
	r, step, faulty := f.Result, f.Result.Step, sets.New[string]()
	if f.Operation != nil {
		faulty.Insert(f.Operation.target())
	}
	for r.Rejected() {
		faulty.Insert(r.faultyTargets()...)
		if len(faulty) == len(step.WithoutOperations) {
			break
		}
		step.WithoutOperations = sets.List(faulty)
		r = p.Control(step, 0)
	}
	return r
}

// faultyTargets returns the targets of the operations that do not apply, or write an invalid field.
func (r *Result) faultyTargets() (targets []string) {
	invalid := r.InvalidFields()
	for _, o := range r.Operations() {
		if o.Err != nil || slices.ContainsFunc(invalid, o.changes) || slices.ContainsFunc(invalid, o.WritesNull) {
			targets = append(targets, o.target())
		}
	}
	return targets
}

func (r *Result) patchesApply() bool {
	return !slices.ContainsFunc(r.Operations(), func(o Operation) bool { return o.Err != nil })
}

// targets returns the distinct targets (see Operation.target) of all patch operations, in the order
// of the calls. Within a call they are sorted, because many webhooks list their operations in a
// random order.
func (r *Result) targets() (all []string) {
	for _, c := range r.Calls {
		own := sets.New[string]()
		for _, o := range r.Operations() {
			if o.Call == c {
				own.Insert(o.target())
			}
		}
		all = append(all, sets.List(own.Delete(all...))...)
	}
	return all
}

// reasonsOf returns the type and the field of each validation error of a rejected request, or else
// its status code. The set is empty if the API server did not reject the request, or if a patch
// could not be applied.
func reasonsOf(r *Result) sets.Set[string] {
	reasons := sets.New[string]()
	if !r.Rejected() || !r.patchesApply() {
		return reasons
	}
	for _, cause := range r.Causes {
		reasons.Insert(fmt.Sprint(cause.Type, " ", cause.Field))
	}
	if len(reasons) == 0 {
		reasons.Insert(strconv.Itoa(r.Code))
	}
	return reasons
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
