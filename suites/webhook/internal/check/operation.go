package check

import (
	"encoding/json"
	"fmt"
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
		applied, err := countApplicable(patch, c.Request.Object.Raw)
		for i, operation := range patch {
			o := Operation{Call: c, Index: i, Verb: operation.Kind()}
			o.Pointer, _ = operation.Path() // without one, it does not apply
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

// countApplicable returns the number of operations that apply, and the error of the next one.
// Single operations would not show that, because the limit for copies is for the whole patch.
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
	_ = utiljson.Unmarshal(encoded, &after) // anything else has no fields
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

// target returns what is the same for the operations of a webhook on one field, also in other items of a list.
func (o Operation) target() string {
	return fmt.Sprint(o.Call.Webhook.Title(), " ", indexInPointer.ReplaceAllString(o.Pointer, "/-"))
}

// changes reports whether the operation has changed a field, or one inside or around it.
func (o Operation) changes(field edit.Path) bool {
	overlaps := func(c edit.Change) bool { return field.HasPrefix(c.Path) || c.Path.HasPrefix(field) }
	return slices.ContainsFunc(o.Changes, overlaps)
}

// Without returns the call as if its patch lacked the operations with some targets.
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
		pointer, _ := operation.Path() // without one, it does not apply
		return slices.Contains(targets, Operation{Call: c, Pointer: pointer}.target())
	})
	shorter := *c
	shorter.Response.Patch, _ = json.Marshal(patch) // no error for decoded JSON
	response.Response = &shorter.Response
	shorter.Body, _ = json.Marshal(response) // likewise
	return &shorter
}

// Blame returns a finding with the operation that has changed a field of its request, if there is one.
func (f Finding) Blame(field edit.Path) Finding {
	f = f.blaming(func(o Operation) bool { return o.changes(field) })
	if f.Operation != nil {
		return f
	}
	return f.blaming(func(o Operation) bool { // the value null is no change
		return len(f.Result.Operations()) == 1 || (o.Verb == "add" && strings.HasPrefix(field.Pointer()+"/", o.Pointer+"/"))
	})
}

// blaming returns a finding with the first operation at fault, if there is one.
func (f Finding) blaming(isAtFault func(Operation) bool) Finding {
	operations := f.Result.Operations()
	if i := slices.IndexFunc(operations, isAtFault); i >= 0 {
		f.Operation, f.Webhook = &operations[i], operations[i].Call.Webhook
	}
	return f
}

// BlameRejection returns a finding with the operation for which the API server rejects its request, if it can show
// one. It repeats the request with more and more of the operations, in a fixed order, until the rejection appears.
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
	if !isValidated { // so the same reason may be hidden
		return f
	}
	alike := slices.DeleteFunc(slices.Clone(rejected.Operations()), func(o Operation) bool {
		return o.target() != targets[i]
	})
	return f.blaming(func(o Operation) bool { // among several items of a list, the error must name it
		return o.target() == targets[i] && (len(alike) == 1 || slices.ContainsFunc(rejected.InvalidFields(), o.changes))
	})
}

func (r *Result) patchesApply() bool {
	return !slices.ContainsFunc(r.Operations(), func(o Operation) bool { return o.Err != nil })
}

// targets returns those of all operations, in the order of the calls. It sorts those of one call, because many
// webhooks list their operations in a random order.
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

// reasonsOf returns why the API server has rejected a request, without values. It is empty for other results.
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
