package search

import (
	"iter"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// repair edits a request until only an expression objects to it, or until no edit helps. The expression may be
// nil. isWanted reports whether an edited request is still of use.
func (s *search) repair(a *attempt, x *target, isWanted func(*attempt) bool) *attempt {
	const maxEdits = 12
	for range maxEdits {
		if a.isClean(x) {
			break
		}
		better := s.improve(a, x, isWanted)
		if better == nil {
			break
		}
		a = better
	}
	return a
}

// improve returns a request with one more edit that has fewer obstacles, or else the one for which
// most parts of them are true, or nil.
func (s *search) improve(a *attempt, x *target, isWanted func(*attempt) bool) (best *attempt) {
	const maxTries = 40
	tries, mostParts := 0, a.trueParts(x)
	for t, edits := range s.repairs(a, x) {
		for _, request := range t.applied(a.request, edits) {
			tries++
			if tries > maxTries || s.isOver() {
				return best
			}
			next := s.try(request, a, edits)
			order := next.distance(x).compare(a.distance(x))
			isSkipped := a.applies && !next.applies && next.Allowed()
			switch {
			case order > 0 || isSkipped || !isWanted(next):
			case order < 0:
				return next
			case next.trueParts(x) > mostParts:
				best, mostParts = next, next.trueParts(x)
			}
		}
	}
	return best
}

// repairs returns edits of the fields that are invalid, and of those that the obstacles read.
func (s *search) repairs(a *attempt, x *target) iter.Seq2[*target, edit.Edits] {
	return func(yield func(*target, edit.Edits) bool) {
		each := func(t *target, all ...[]edit.Edits) bool {
			return !slices.ContainsFunc(slices.Concat(all...), func(edits edit.Edits) bool { return !yield(t, edits) })
		}
		for _, cause := range a.Causes {
			if a.invalid > 0 && !each(&target{}, s.corrections(a.request, a.parseField(cause.Field))) {
				return
			}
		}
		for _, o := range a.obstacles {
			if o.target == x {
				continue
			}
			m := s.movesFor(o.target, a.request, a.parseField(o.Evaluation.Field))
			if !each(o.target, m.likely, m.removals, m.plain) {
				return
			}
		}
	}
}

// corrections returns edits of a field that the API server finds invalid. An invalid object may lack any field.
func (s *search) corrections(request object, path edit.Path) []edit.Edits {
	r := &read{path: path}
	if len(path) < 2 || request[newObject] == nil || !s.canEdit(path) {
		return nil
	}
	if path = locate(request, s.schema, r, nil); path == nil {
		return nil
	}
	t := &target{}
	all := slices.Concat(s.likelyEdits(t, request, r, path), s.plainEdits(t, request, path))
	for ; len(path) > 2; path = path[:len(path)-1] {
		all = append(all, s.removals(t, request, path)...)
	}
	return all
}

// withoutConflicts returns a request without the siblings of an edited field, if the API server finds them
// invalid together, such as privileged and allowPrivilegeEscalation. Otherwise it returns nil.
func withoutConflicts(a *attempt, edits edit.Edits) object {
	if a.invalid == 0 || len(edits) == 0 {
		return nil
	}
	path := edits[len(edits)-1].Path
	parent, name := path[:len(path)-1], path[len(path)-1]
	fields, _ := parent.Get(a.request).(object)
	namesParent := func(cause metav1.StatusCause) bool { return slices.Equal(a.parseField(cause.Field), parent) }
	if len(parent) < 2 || fields[name] == nil || !slices.ContainsFunc(a.Causes, namesParent) {
		return nil
	}
	return edit.Edits{{Op: edit.Set, Path: parent, Value: object{name: fields[name]}}}.Apply(a.request)
}

// withRequired returns a request with the fields that the API server has missed, except those that edits have
// removed. It returns nil if there are none.
func (s *search) withRequired(a *attempt, edits edit.Edits) object {
	var reads []*read
	for _, cause := range a.Causes {
		path := a.parseField(cause.Field)
		isRemoved := slices.ContainsFunc(edits, func(e edit.Edit) bool {
			return e.Op == edit.Remove && (path.HasPrefix(e.Path) || e.Path.HasPrefix(path))
		})
		if cause.Type == metav1.CauseTypeFieldValueRequired && !isRemoved && path.Get(a.request) == nil {
			reads = append(reads, &read{path: path})
		}
	}
	if a.invalid == 0 || len(reads) == 0 || a.request[newObject] == nil {
		return nil
	}
	return fill(a.request, s.schema, reads)
}
