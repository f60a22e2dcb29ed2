package scaffold

import (
	"reflect"
	"slices"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// This file finds the most similar requests with and without a trait.

// boundary is a request with a trait, and the most similar one without it.
type boundary struct {
	with, without example
	// field has a limit if direction is not 0. The trait then begins above (1) or below (-1) the value
	// in without.
	field     edit.Path
	direction int
}

// boundariesOf returns one boundary for a finding, or two for a range.
func (s *searcher) boundariesOf(f finding) []boundary {
	if (f.IsEdited() && !s.writer.HasFile(f.Sample.Object)) || s.whyNoCase(f.example) != nil {
		f.Sample = s.smallSampleFor(f)
	}
	hasLimits := f.class == denies || f.class == warns
	if f.rank.leaves == 0 || f.verb == check.Delete || !hasLimits {
		return []boundary{{with: f.example, without: f.with(f.Sample.Object)}}
	}
	first := s.approach(f, s.nearestStart(f), f.Object())
	if first.direction == 0 {
		return []boundary{first}
	}
	inside := first.without.Object()
	limit := first.field.Get(inside)
	values := edit.Extremes(limit, s.schemaAt(f.example, first.field))
	if number, isNumber := limit.(int64); isNumber { // another rule may deny the extremes
		values = slices.Insert(values, 0, any(number-int64(first.direction)))
	}
	for _, value := range values {
		outside := edit.With(inside, value, first.field...)
		if edit.Order(limit, value) != first.direction || s.sideOf(f, outside) != edit.Outside {
			continue
		}
		if f.verb == check.Patch && !first.without.IsEdited() { // the field is immutable
			return []boundary{{with: first.with, without: first.without}}
		}
		return []boundary{first, s.approach(f, inside, outside)}
	}
	return []boundary{first}
}

// sideOf returns Outside if the request of a finding has its trait with another object.
func (s *searcher) sideOf(f finding, o object) edit.Side {
	e := f.with(o)
	r := s.send(e)
	switch {
	case slices.ContainsFunc(s.traitsOf(e, r), f.isPartOf):
		return edit.Outside
	case r.Denied(), r.Allowed() && r.HasReached():
		return edit.Inside
	}
	return 0
}

// nearestStart returns an object without the trait of a finding. That is its sample, unless the sample
// lacks the edited field: a search for its limit needs an allowed value.
func (s *searcher) nearestStart(f finding) object {
	edits := edit.Between(f.Sample.Object, f.Object())
	if len(edits) == 0 {
		return f.Sample.Object
	}
	field := edits[len(edits)-1].Path
	field = field.Leaves(field.Get(f.Object()))[0]
	for _, e := range s.allowed {
		if field.Get(f.Sample.Object) != nil || e.kind() != f.kind() || !slices.Equal(e.Edits[0].Subject(), field) {
			continue
		}
		value := field.Get(e.Object())
		start := edit.With(f.Object(), value, field...)
		if edit.Order(value, field.Get(f.Object())) != 0 && s.sideOf(f, start) == edit.Inside {
			return start
		}
	}
	return f.Sample.Object
}

// approach returns the boundary between an object without the trait of a finding, and one with it.
func (s *searcher) approach(f finding, start, end object) boundary {
	inside, outside := edit.Approach(start, end, func(o object) edit.Side { return s.sideOf(f, o) })
	b := boundary{with: f.with(outside), without: f.with(inside)}
	edits := edit.Between(inside, outside)
	if len(edits) != 1 {
		return b
	}
	field := edits[0].Path
	near, far := field.Get(inside), field.Get(outside)
	direction := -edit.Order(near, far)
	number, isNumber := far.(int64)
	switch {
	case isNumber && s.sideOf(f, edit.With(outside, number+int64(direction), field...)) == edit.Inside:
		// Not a limit, but a rule such as that the number must be odd.
		return boundary{with: f.with(end), without: f.with(start)}
	case !edit.HasLength(near):
		b.field, b.direction = field, direction
	case reflect.DeepEqual(near, field.Get(start)): // perhaps any other text or further item has the trait
	case s.sideOf(f, edit.With(inside, edit.Next(near), field...)) == edit.Outside:
		b.field, b.direction = field, 1
	}
	return b
}

// smallSampleFor returns the sample of a finding without the fields that do not matter, for a case that
// must contain the whole object, or would copy a credential.
func (s *searcher) smallSampleFor(f finding) *check.Sample {
	original := f.Sample
	shows := func(small *check.Sample) bool {
		f.Sample = small
		created := s.bases[small].Result
		hasOtherCause := f.IsEdited() && slices.ContainsFunc(traitsOf(created, created), f.isLike)
		return created.Allowed() && created.HasReached() && !hasOtherCause && s.sideOf(f, f.Object()) == edit.Outside
	}
	if last := s.small[original]; last != nil && shows(last) {
		return last
	}
	s.small[original] = original
	edit.Shrink(original.Object, func(smaller object, removed edit.Path) bool {
		if f.Edits.Touch(removed...) {
			return false
		}
		small := new(*original)
		small.Object = smaller
		s.bases[small] = base{s.webhook.Send(s.ctx, small.Creation()), s.bases[original].variance}
		if !shows(small) {
			return false
		}
		s.small[original] = small
		return true
	})
	return s.small[original]
}
