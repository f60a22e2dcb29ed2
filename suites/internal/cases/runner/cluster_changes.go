package runner

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"reflect"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// This file finds what admission changes without the configurations of a case. Such a change explains a mismatch
// if the expectation holds once the change is taken back.

// observation is what a step has seen.
type observation struct {
	action             *action
	expect             format.Expect
	got, stored        client.Response
	calls, conversions []call
}

// mismatches compares the observation with the expectations, which have been checked before.
func (o observation) mismatches(s format.Strictness) []reports.Failure {
	var found checks
	found.add(checkAnswer(o.expect, &o.got, s))
	found.add(checkCalls(o.expect.Calls, o.calls))
	found.add(checkConversions(o.expect.Conversions, o.conversions))
	if o.expect.Stored != nil {
		found.add(checkStoredObject("", o.expect.Stored, &o.stored))
	}
	return found.failures
}

// without returns the observation without a change in its objects of a kind.
func (o observation) without(kind any, change edit.Change) observation {
	undo := func(value any) any { return undoInEach(value, kind, change) }
	o.got.Object, o.stored.Object = undo(o.got.Object), undo(o.stored.Object)
	o.calls, o.conversions = slices.Clone(o.calls), slices.Clone(o.conversions)
	for _, calls := range [][]call{o.calls, o.conversions} {
		for i := range calls {
			calls[i].review = undo(calls[i].review).(edit.Object)
		}
	}
	return o
}

// withoutForeignChanges returns the failures that remain without the changes and the warnings of the owner, and
// describes the last of these that has mattered. It deletes the configurations of the case.
func (r *run) withoutForeignChanges(ctx context.Context) (failures []reports.Failure, reason string) {
	seen := *r.last
	failures = seen.mismatches(r.runner.Strictness)
	isOutcome := func(f reports.Failure) bool {
		return slices.Contains([]string{"expect", "expect.error", "expect.calls"}, f.Path)
	}
	if len(failures) != len(r.failures) || slices.ContainsFunc(failures, isOutcome) ||
		r.removeConfigurations(ctx) != nil {
		return r.failures, ""
	}
	try := func(other observation, what string) {
		rest := other.mismatches(r.runner.Strictness)
		if !pathsOf(failures).IsSuperset(pathsOf(rest)) { // the case expects it, such as the work of a built-in plugin
			return
		}
		if len(rest) < len(failures) {
			reason = what
		}
		seen, failures = other, rest
	}
	for _, a := range r.creations {
		changes, warnings := r.createAgain(ctx, a)
		for _, change := range changes {
			try(seen.without(a.object["kind"], change), fmt.Sprint(r.mutatingRules(), " changes ", change.Path.Field()))
		}
		for _, warning := range warnings {
			other := seen
			other.got.Warnings = slices.DeleteFunc(slices.Clone(seen.got.Warnings), sets.New(warning).Has)
			try(other, "the cluster warns also without the suite's configurations: "+r.withoutNames(warning))
		}
	}
	return failures, reason
}

func pathsOf(failures []reports.Failure) sets.Set[string] {
	paths := sets.New[string]()
	for _, f := range failures {
		paths.Insert(f.Path)
	}
	return paths
}

// mutatingRules says who may have made a change.
func (r *run) mutatingRules() string {
	const maxNames = 3
	if names := r.runner.target.Info().Cluster.Mutating; len(names) > 0 {
		return "one of the cluster's mutating rules (" + reports.Some(names, maxNames) + ")"
	}
	return "the cluster's admission"
}

// createAgain repeats a creation in dry runs, with its own name and with two others. It returns what admission
// changes, and its warnings.
func (r *run) createAgain(ctx context.Context, a *action) (changes []edit.Change, warnings []string) {
	if a.resource.Group == admissionregistrationv1.GroupName { // no mutating admission gets these
		return nil, nil
	}
	decoded, _ := decodeJSON(a.request.Body) // we have encoded it
	sent, _ := decoded.(edit.Object)
	request := *a.request
	request.Path, _, _ = strings.Cut(request.Path, "?")
	request.Query = url.Values{"dryRun": {metav1.DryRunAll}}
	var results []any
	for _, name := range []string{a.name, r.vars.Case + "-a", r.vars.Case + "-b"} {
		request.Body, _ = json.Marshal(edit.With(sent, name, "metadata", "name")) // no error for decoded JSON
		got, err := r.runner.doWhenKindIsKnown(ctx, &request)
		if err != nil {
			return nil, nil
		}
		warnings = append(warnings, got.Warnings...)
		if got.Succeeded() {
			results = append(results, got.Object)
		}
	}
	if len(results) == 0 {
		return nil, warnings
	}
	result, _ := markGenerated(results[0], results[len(results)-1]).(edit.Object)
	return changesOfAdmission(sent, result), warnings
}

// generated stands for a text that differs between two requests, such as a generated name.
const generated = "\x00generated"

// markGenerated returns a with generated for each text that differs in b.
func markGenerated(a, b any) any {
	if text, isText := a.(string); isText && text != b {
		return generated
	}
	return mapChildren(a, func(step string, child any) any { return markGenerated(child, edit.Path{step}.Get(b)) })
}

// changesOfAdmission returns what admission has added to a new object or replaced in it. Defaults do not count:
// the server sets them earlier, so managedFields has them.
func changesOfAdmission(sent, result edit.Object) (changes []edit.Change) {
	fields := edit.Path{"metadata", "managedFields", edit.Index(0), "fieldsV1"}.Get(result)
	var add func(edit.Change)
	add = func(c edit.Change) {
		if c.Old != nil || !isManaged(fields, sent, c.Path) {
			changes = append(changes, c)
			return
		}
		children, _ := c.New.(edit.Object)
		for _, name := range slices.Sorted(maps.Keys(children)) {
			add(edit.Change{Path: c.Path.Child(name), New: children[name]})
		}
	}
	for _, c := range edit.Diff(nil, sent, result) {
		isOfUsers := len(c.Path) > 1 && slices.Contains([]string{"labels", "annotations", "finalizers"}, c.Path[1])
		isBody := c.Path[0] != "metadata" && c.Path[0] != "status"
		if c.New != nil && (isBody && fields != nil || c.Path[0] == "metadata" && isOfUsers) {
			add(c)
		}
	}
	return changes
}

// isManaged reports whether a FieldsV1 has a path of an object.
func isManaged(fields, object any, path edit.Path) bool {
	children, exists := fields.(edit.Object)
	if !exists || len(path) == 0 {
		return exists
	}
	value := path[:1].Get(object)
	if !edit.IsIndex(path[0]) {
		return isManaged(children["f:"+path[0]], value, path[1:])
	}
	for key, child := range children {
		identity, _ := decodeJSON([]byte(strings.TrimPrefix(key, "k:"))) // other keys match no item
		keys, _ := identity.(edit.Object)
		item, _ := value.(edit.Object)
		if keys != nil && item != nil && IsSubset(keys, edit.Merged(keys, item)) { // a key can be a default
			return isManaged(child, value, path[1:])
		}
	}
	return value != nil // it is an item of an atomic list
}

// undoInEach takes a change back in each object of a kind, anywhere in a value.
func undoInEach(value, kind any, change edit.Change) any {
	if object, _ := value.(edit.Object); object["kind"] == kind && object["metadata"] != nil {
		return undo(value, change.Path, change)
	}
	return mapChildren(value, func(_ string, child any) any { return undoInEach(child, kind, change) })
}

// undo takes a change back at the rest of its path. It tries each item of a list, because the case may have
// added some.
func undo(value any, rest edit.Path, change edit.Change) any {
	switch {
	case len(rest) > 0:
		return mapChildren(value, func(step string, child any) any {
			if step == rest[0] || edit.IsIndex(step) && edit.IsIndex(rest[0]) {
				return undo(child, rest[1:], change)
			}
			return child
		})
	case isLike(value, change.New):
		return change.Old
	case change.Old == nil && !edit.IsIndex(change.Path[len(change.Path)-1]):
		return subtract(value, change.New)
	}
	return value
}

// subtract returns a map or a list without the entries of another one.
func subtract(value, added any) any {
	items, _ := added.([]any)
	return mapChildren(value, func(step string, child any) any {
		counterpart := edit.Path{step}.Get(added)
		switch {
		case isLike(child, counterpart), slices.ContainsFunc(items, func(item any) bool { return isLike(child, item) }):
			return nil
		case edit.IsIndex(step):
			return child
		}
		return subtract(child, counterpart)
	})
}

// isLike reports whether a value equals a pattern, apart from generated texts. Items with a name are compared by
// that, because later admission completes them.
func isLike(value, pattern any) bool {
	if name := (edit.Path{"name"}).Get(pattern); name != nil && name != generated {
		return reflect.DeepEqual(edit.Path{"name"}.Get(value), name)
	}
	return reflect.DeepEqual(markGenerated(value, pattern), pattern)
}

// mapChildren returns a copy of a map or a list with other values, and any other value as it is. It leaves out
// the values that become nil.
func mapChildren(value any, replace func(step string, child any) any) any {
	switch value := value.(type) {
	case edit.Object:
		fields := edit.Object{}
		for name, child := range value {
			if replaced := replace(name, child); replaced != nil || child == nil {
				fields[name] = replaced
			}
		}
		return fields
	case []any:
		items := []any{}
		for i, child := range value {
			if replaced := replace(edit.Index(i), child); replaced != nil || child == nil {
				items = append(items, replaced)
			}
		}
		return items
	}
	return value
}
