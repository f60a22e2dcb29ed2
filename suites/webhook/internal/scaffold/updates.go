package scaffold

import (
	"fmt"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// This file finds few updates that together change each field that can be changed.

// permittedUpdates returns these updates. A field that is denied alone becomes a finding.
func (s *searcher) permittedUpdates() (requests []*request) {
	open := s.changesToTry()
	for len(open) > 0 && len(requests) < maxCases {
		group := largestGroup(open)
		update, denied := s.combine(example{Input: check.Input{Sample: group[0].Sample}, verb: check.Patch}, group)
		traits := permissionsOf(s.send(update))
		isChanged := func(e edit.Edit) bool {
			return slices.ContainsFunc(traits, func(t trait) bool { return t.field.HasPrefix(unitOf(e.Subject())) })
		}
		tried := slices.Concat(update.Edits, denied)
		open = slices.DeleteFunc(open, func(e example) bool {
			isSame := func(other edit.Edit) bool { return reflect.DeepEqual(other, e.Edits[0]) }
			isTried := e.Sample == update.Sample && slices.ContainsFunc(tried, isSame)
			return isTried || (e.kind() == update.kind() && isChanged(e.Edits[0]))
		})
		// A default can undo an edit.
		update.Edits = slices.DeleteFunc(update.Edits, func(e edit.Edit) bool { return !isChanged(e) })
		update.mode = check.DryRun // controllers need not cope with such an object
		if update.IsEdited() {
			requests = append(requests, &request{example: update, traits: traits})
		}
	}
	return requests
}

// changesToTry returns updates with one edit each, the best first: those that are known to be allowed,
// and that give a new value to a single field.
func (s *searcher) changesToTry() []example {
	var values, structs, removals []example
	for _, e := range slices.Concat(s.updates, s.allowed) {
		for _, change := range e.Edits {
			field := change.Subject()
			isInList := slices.ContainsFunc(change.Path, edit.IsIndex)
			isNear := field.Get(e.Sample.Object) != nil || (len(field.Field()) <= maxDepth && !isInList)
			update := example{Input: check.Input{Sample: e.Sample, Edits: edit.Edits{change}}, verb: check.Patch}
			switch value := field[len(change.Path):].Get(change.Value); {
			case !isContent(field), !isNear, !s.isMatched(update):
			case reflect.DeepEqual(value, field.Get(s.bases[e.Sample].Stored())): // a default
			case edit.IsZero(value) && value != false && field.Get(e.Sample.Object) == nil:
			case edit.IsZero(value) && value != false:
				removals = append(removals, update)
			case change.Op == edit.Append, len(edit.Leaves(value)) > 0:
				structs = append(structs, update)
			default:
				values = append(values, update)
			}
		}
	}
	return slices.Concat(values, structs, removals)
}

// unitOf returns the part of a path for which the table needs an update. Deeper fields get one only if
// their sample does anyway.
func unitOf(path edit.Path) edit.Path {
	path = path.OutsideLists()
	if path[0] == "metadata" {
		return path[:min(len(path), 2)]
	}
	return path[:min(len(path), maxDepth)]
}

// largestGroup returns changes of different fields, for the sample to which the most apply. The first
// was made for that sample.
func largestGroup(open []example) (largest []example) {
	done := sets.New[*check.Sample]()
	for _, first := range open {
		if done.Has(first.Sample) {
			continue
		}
		done.Insert(first.Sample)
		group := []example{first}
		for _, e := range open {
			isSameField := func(other example) bool {
				return overlaps(e.Edits[0].Subject().Field())(other.Edits[0].Subject().Field())
			}
			if e.appliesTo(first.Sample) && !slices.ContainsFunc(group, isSameField) {
				e.Sample = first.Sample
				group = append(group, e)
			}
		}
		if len(group) > len(largest) {
			largest = group
		}
	}
	return largest
}

// appliesTo reports whether the edit of an example also changes another sample of its kind.
func (e example) appliesTo(other *check.Sample) bool {
	change := e.Edits[0]
	isSameKind := other.Object["apiVersion"] == e.Sample.Object["apiVersion"] && other.Object["kind"] == e.kind()
	setsField := change.Op != edit.Remove && !slices.ContainsFunc(change.Path, edit.IsIndex) &&
		!reflect.DeepEqual(change.Path.Get(other.Object), change.Value)
	return other == e.Sample || (isSameKind && setsField)
}

// combine adds as many changes to an allowed update as it can. It also returns those that are not even
// allowed alone.
func (s *searcher) combine(update example, changes []example) (_ example, denied edit.Edits) {
	larger := update
	for _, e := range changes {
		larger.Edits = slices.Concat(larger.Edits, e.Edits)
	}
	if s.isPermitted(larger) {
		return larger, nil
	}
	if len(changes) > 1 {
		update, first := s.combine(update, changes[:len(changes)/2])
		update, second := s.combine(update, changes[len(changes)/2:])
		return update, slices.Concat(first, second)
	}
	if update.IsEdited() && s.isPermitted(changes[0]) {
		return update, nil
	}
	if r := s.send(changes[0]); r.Denied() && s.send(example{Input: changes[0].Input}).Allowed() {
		s.observe(changes[0], r)
	}
	return update, changes[0].Edits
}

// isPermitted reports whether the webhooks allow an update, and a case can have it.
func (s *searcher) isPermitted(update example) bool {
	if err := s.whyNoCase(update); err != nil {
		s.remarks.Insert("some updates of " + update.kind() + " are left out, because " + err.Error())
		return false
	}
	r := s.send(update)
	return r.Allowed() && r.HasReached()
}

// permissionsOf returns a trait for each field that an allowed update has changed.
func permissionsOf(r *check.Result) (all []trait) {
	reviews := reviewsOf(r)
	if !r.Allowed() || len(reviews) == 0 {
		return nil
	}
	last := reviews[len(reviews)-1]
	old, _ := last.Objects()
	if old == nil || last.Patched() == nil {
		return nil
	}
	for _, e := range edit.Between(old, last.Patched()) {
		for _, leaf := range slices.Concat(e.Path.Leaves(e.Value), e.Path.Leaves(e.Path.Get(old))) {
			t := trait{key: key{class: permits}, field: unitOf(leaf)}
			t.subject = fmt.Sprint(last.Request.Kind.Kind, " ", t.field)
			if isContent(leaf) && !slices.ContainsFunc(all, t.isLike) {
				all = append(all, t)
			}
		}
	}
	return all
}
