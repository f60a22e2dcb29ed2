package check

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// This file finds the patch operation that causes a finding.

// Blame returns d with Operation and Webhook set to the patch operation that made a change. They
// stay unchanged if it finds no such operation.
func (d Diagnostic) Blame(change edit.Change) Diagnostic {
	field := change.Path
	d.Change, d.blamedField = change, field.Field().Pointer()
	isInList := func(o Operation) bool { return strings.HasPrefix(o.Pointer, field[:len(field)-1].Pointer()+"/") }
	for _, isToBlame := range []func(Operation) bool{ // the best evidence first
		func(o Operation) bool { return isInList(o) && o.writesNewItem(change) },
		func(o Operation) bool { return o.changes(field) && o.makes(change) },
		func(o Operation) bool { return o.makes(change) },
		func(o Operation) bool { return o.changes(field) },
	} {
		if slices.ContainsFunc(d.Result.Operations(), isToBlame) {
			return d.blaming(isToBlame)
		}
	}
	return d.blaming(func(o Operation) bool { // an operation that adds null has no Changes
		return len(d.Result.Operations()) == 1 ||
			(o.Verb == "add" && strings.HasPrefix(field.Pointer()+"/", o.Pointer+"/"))
	})
}

// blaming returns d with Operation and Webhook set to a patch operation for which isToBlame is
// true, if there is one. It prefers the first call, and then the first path, because many webhooks
// list their operations in a random order.
func (d Diagnostic) blaming(isToBlame func(Operation) bool) Diagnostic {
	var blamed *Operation
	for _, o := range d.Result.Operations() {
		isPreferred := blamed == nil || (o.Call == blamed.Call && o.Pointer < blamed.Pointer)
		if isPreferred && isToBlame(o) {
			blamed = &o
		}
	}
	if blamed != nil {
		d.Operation, d.Webhook = blamed, blamed.Call.Webhook
		d.blamedField = cmp.Or(d.blamedField, blamed.path.Field().Pointer())
	}
	return d
}

// BlameRejection returns d with Operation set to the patch operation that makes the API server
// reject the request, if it can identify one. It repeats the request with only the first n
// operations, in a fixed order, and searches for the smallest n that causes the rejection.
func (p *Pass) BlameRejection(d Diagnostic) Diagnostic {
	rejected := d.Result
	if !rejected.patchesApply() {
		return d.blaming(func(o Operation) bool { return o.Err != nil })
	}
	targets := rejected.targets()
	withFirst := func(n int) *Result {
		step := rejected.Step
		step.WithoutOperations = targets[n:]
		return p.Control(step, ValidatingWebhooks)
	}
	added := reasonsOf(rejected).Difference(reasonsOf(withFirst(0))).UnsortedList()
	if len(added) == 0 || len(targets) == 0 {
		return d
	}
	i := sort.Search(len(targets)-1, func(i int) bool { return reasonsOf(withFirst(i + 1)).HasAny(added...) })
	isValidated := withFirst(i).Allowed() || len(withFirst(i).Causes) > 0
	if !isValidated { // the request failed before validation, which may hide the same error
		return d
	}
	alike := slices.DeleteFunc(slices.Clone(rejected.Operations()), func(o Operation) bool {
		return o.target() != targets[i]
	})
	// If the patch writes this field in several list items, blame only an item that the error
	// names.
	return d.blaming(func(o Operation) bool {
		return o.target() == targets[i] && (len(alike) == 1 || slices.ContainsFunc(rejected.InvalidFields(), o.changes))
	})
}

// WithoutFaultyOperations returns a control for d, a result of [Pass.BlameRejection], in which the
// patches lack the operations that the API server rejects. It can take several requests, because one
// error can hide another. The API server rejects the control too if some operations remain unknown.
func (p *Pass) WithoutFaultyOperations(d Diagnostic) *Result {
	r, step, faulty := d.Result, d.Result.Step, sets.New[string]()
	if d.Operation != nil {
		faulty.Insert(d.Operation.target())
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
