package search

import (
	"fmt"

	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/casetext"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// Pair has two small requests that differ as little as possible. An expression is false for the first one. The
// second one is allowed, or nil if the search has found none.
type Pair struct {
	Violation, Allowed *check.Result
	// Names say for each of them in what it differs from the other.
	Names [2]string
}

// pairFor returns the pair for a request for which an expression is false.
func (s *search) pairFor(violation *attempt) Pair {
	summary := func(a *attempt) string {
		return fmt.Sprint(a.Code, len(a.Causes), a.Violations(), len(a.Errors()), a.applies, obstaclesOf(a))
	}
	sideOf := func(request object) edit.Side {
		switch a := s.probe(request); {
		case summary(a) == summary(violation):
			return edit.Outside
		case isAllowed(a) && a.Verb == violation.Verb:
			return edit.Inside
		}
		return 0
	}
	s.begin()
	outside := violation.request
	inside := s.repair(violation, nil, func(*attempt) bool { return true }).request
	if old, _ := outside[oldObject].(object); violation.Verb == check.Patch && sideOf(inside) != edit.Inside {
		inside = withObjects(outside, old, old)
	}
	if sideOf(inside) != edit.Inside {
		inside = s.nearest.request
	}
	if sideOf(inside) != edit.Inside {
		return Pair{Violation: violation.Result}
	}
	inside, outside = edit.Approach(inside, outside, sideOf)
	differences := edit.Between(inside, outside)
	edit.Shrink(objectOf(outside), func(_ object, removed edit.Path) bool {
		var removal edit.Edits
		for _, side := range sidesOf(outside) {
			path := edit.Path{side}.Child(removed...)
			if differences.Touch(path...) || removed.String() == "spec" {
				return false
			}
			removal = append(removal, edit.Edit{Op: edit.Remove, Path: path})
		}
		if sideOf(removal.Apply(outside)) != edit.Outside || sideOf(removal.Apply(inside)) != edit.Inside {
			return false
		}
		inside, outside = removal.Apply(inside), removal.Apply(outside)
		return true
	})
	return Pair{
		Violation: s.probe(outside).Result, Allowed: s.probe(inside).Result,
		Names: [2]string{casetext.Distinction(outside, inside), casetext.Distinction(inside, outside)},
	}
}

// probe sends a request that is no part of the search.
func (s *search) probe(request object) *attempt {
	return s.newAttempt(request, s.Send(s.ctx, s.stepOf(request)))
}

// obstaclesOf returns the expressions that object to a request, with the results of their parts.
func obstaclesOf(a *attempt) (keys []string) {
	for _, o := range a.obstacles {
		keys = append(keys, o.Path+keyOf(o.Evaluation))
	}
	return keys
}
