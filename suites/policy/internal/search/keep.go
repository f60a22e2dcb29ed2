package search

import (
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/generate"
)

// keep adds a request to the results and to the queues for which it is new.
func (s *search) keep(a *attempt) {
	if a.Code != 0 && (s.nearest == nil || slices.Compare(s.rank(a), s.rank(s.nearest)) < 0) {
		s.nearest = a
	}
	outcomes, isInput := s.outcomes(a), false
	for _, t := range s.own {
		o, isReached := outcomes[t]
		if !isReached {
			continue
		}
		if o.isFalse {
			s.keepViolation(t, a)
		}
		lists := s.twoItems(t, a.request)
		key := fmt.Sprint(o.key, a.Verb, a.isClean(t), a.base != nil, lists, firstCause(t, a))
		if t.seen[key] == nil {
			t.seen[key] = sets.New[string]()
			t.queue = append(t.queue, queued{a, o, len(lists)})
		}
		const maxFields = 4 // an edit may be invalid, or of no use in an update
		if isWorthChecking(t, a, o) && t.seen[key].Len() < maxFields {
			fields := InputOf(a.Step, a.base).Edits.Paths()
			isInput = isInput || !t.seen[key].Has(fields)
			t.seen[key].Insert(fields)
		}
	}
	if isInput {
		s.Inputs = append(s.Inputs, InputOf(a.Step, a.base))
	}
}

// firstCause returns the field for which the API server rejects the result of a mutation, or "".
func firstCause(t *target, a *attempt) string {
	if !t.IsMutation() || len(a.Causes) == 0 {
		return ""
	}
	return a.Causes[0].Field
}

// isWorthChecking reports whether checks can find something with a request.
func isWorthChecking(t *target, a *attempt, o outcome) bool {
	switch {
	case t.IsMutation():
		return o.hasFailed || a.IsChanged()
	case a.invalid > 0:
		return false
	}
	return o.hasFailed || o.isFalse && t.IsValidation() && a.isClean(t)
}

// isAllowed reports whether the tested manifest applies to a request and allows it.
func isAllowed(a *attempt) bool { return a.Allowed() && a.applies && a.isClean(nil) }

// rank orders the requests from which a search can start. A small object is the best, because few rules get it.
func (s *search) rank(a *attempt) []int {
	unless := func(isTrue bool) int {
		if isTrue {
			return 0
		}
		return 1
	}
	hasSpec := objectOf(a.request)["spec"] != nil // an object without one shows nothing
	return slices.Concat(
		[]int{unless(isAllowed(a)), unless(hasSpec)},
		a.distance(nil)[:2], []int{unless(a.applies || len(a.obstacles) > 0)}, a.distance(nil)[2:],
		[]int{unless(a.IsChanged()), unless(nameOf(objectOf(a.request)) != nil), len(a.Overrides)},
		[]int{unless(a.Subresource == ""), sizeOf(a.request)})
}

// sizeOf returns the number of fields and items in a value, at any depth.
func sizeOf(value any) int {
	inner, _ := value.([]any)
	if fields, isObject := value.(object); isObject {
		inner = slices.Collect(maps.Values(fields))
	}
	size := len(inner)
	for _, value := range inner {
		size += sizeOf(value)
	}
	return size
}

// keepViolation keeps a request for which a target is false, if it has fewer obstacles than an earlier one.
func (s *search) keepViolation(t *target, a *attempt) {
	isOwn := func(o obstacle) bool { return o.target == t }
	switch known := s.Violations[t.First]; {
	case a.invalid > 0, !slices.ContainsFunc(a.obstacles, isOwn):
	case !t.IsRule() && !isOwn(a.obstacles[0]): // users get the first message
	case t.IsCondition() && (a.applies || !a.Allowed()):
	case known == nil || len(a.obstacles) < len(known.Violations())+len(known.Errors()):
		s.Violations[t.First] = a.Result
	}
}

// InputOf returns the input with which checks make a step. base is an object from which that of a creation was
// made, or nil.
func InputOf(step check.Step, base object) check.Input {
	sample := &check.Sample{Object: step.Old, Source: check.Similar, User: step.User, Overrides: step.Overrides}
	switch {
	case step.Verb == check.Delete:
		return check.Input{Sample: sample}
	case step.Verb != check.Create:
		return check.Input{Sample: sample, Edits: generate.Between(step.Old, generate.Merged(step.Old, step.Body))}
	case base == nil:
		base = step.Body
	}
	sample.Object = base
	return check.Input{Sample: sample, Edits: generate.Between(base, step.Body)}
}
