package scaffold

import (
	"slices"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// trimSetups removes the objects from the setup of each request on which its result does not depend.
func (s *searcher) trimSetups(all []*request) {
	s.leaveOut(all, func(object) bool { return true })
	var objects []object
	for _, r := range all {
		for _, o := range r.step.Setup {
			if len(r.step.Setup) > 1 && !slices.ContainsFunc(objects, edit.IsSameAs(o)) {
				objects = append(objects, o)
			}
		}
	}
	for _, o := range slices.Backward(objects) { // a later one may need an earlier one
		s.leaveOut(all, edit.IsSameAs(o))
	}
}

// leaveOut removes some objects from the setup of each request that has the same traits without them.
func (s *searcher) leaveOut(all []*request, isLeftOut func(object) bool) {
	without := func(r *request) check.Step {
		step := r.step
		step.Setup = slices.DeleteFunc(slices.Clone(step.Setup), isLeftOut)
		return step
	}
	for _, r := range check.BySetup(all, without) { // the caches need time for each other setup
		step := without(r)
		if len(step.Setup) == len(r.step.Setup) {
			continue
		}
		s.webhook.Sender.Prepare(s.ctx, check.Step{Setup: step.Setup, Namespaces: step.Namespaces})
		result := s.sendStep(r.example, step)
		isSame := func(a, b trait) bool {
			return a.isLike(b) && (a.class != changes || a.words.Equal(b.words) || r.varies(a.field))
		}
		isDecided := result.Allowed() || result.Denied()
		if isDecided && slices.EqualFunc(s.traitsOf(r.example, result), r.shown, isSame) {
			r.step = step
		}
	}
}
