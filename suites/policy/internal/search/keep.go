package search

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// keep adds a request to the results and to the queues for which it is new.
func (s *search) keep(a *attempt) {
	if a.Code != 0 && (s.nearest == nil || compareStarts(a, s.nearest) < 0) {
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
			t.queue = append(t.queue, queued{attempt: a, outcome: o, longLists: len(lists)})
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

// compareStarts orders the requests from which a search can start. The first difference decides.
func compareStarts(a, b *attempt) int {
	prefer := func(isGood func(*attempt) bool) int {
		switch {
		case isGood(a) == isGood(b):
			return 0
		case isGood(a):
			return -1
		}
		return 1
	}
	return cmp.Or(
		prefer(isAllowed),
		prefer(hasSpec), // an object without one shows nothing
		a.distance(nil).compareValidity(b.distance(nil)),
		prefer(reachesExpressions),
		a.distance(nil).compare(b.distance(nil)),
		prefer((*attempt).IsChanged),
		prefer(hasName),
		len(a.Overrides)-len(b.Overrides),
		prefer(isForMainResource),
		sizeOf(a.request)-sizeOf(b.request), // few rules apply to a small object
	)
}

func hasSpec(a *attempt) bool            { return objectOf(a.request)["spec"] != nil }
func hasName(a *attempt) bool            { return nameOf(objectOf(a.request)) != nil }
func reachesExpressions(a *attempt) bool { return a.applies || len(a.obstacles) > 0 }
func isForMainResource(a *attempt) bool  { return a.Subresource == "" }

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
	switch known := s.violations[t.First]; {
	case a.invalid > 0, !slices.ContainsFunc(a.obstacles, isOwn):
	case !t.IsRule() && !isOwn(a.obstacles[0]): // users get the first message
	case t.IsCondition() && (a.applies || !a.Allowed()):
	case known == nil || len(a.obstacles) < len(known.Violations())+len(known.Errors()):
		s.violations[t.First] = a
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
		return check.Input{Sample: sample, Edits: edit.Between(step.Old, edit.Merged(step.Old, step.Body))}
	case base == nil:
		base = step.Body
	}
	sample.Object = base
	return check.Input{Sample: sample, Edits: edit.Between(base, step.Body)}
}
