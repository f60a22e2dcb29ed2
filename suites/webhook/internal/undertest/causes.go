package undertest

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/generate"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/registration"
)

// causeSearch finds out which generated object, such as a variation of a policy, made the program
// register a webhook temporarily. The checks store objects all the time, so timing alone proves
// nothing: the search creates and removes each candidate again.
type causeSearch struct {
	webhook *Webhook
	// misses counts the candidates that were not the cause. Each takes a second.
	misses int
	// ofUser caches the results of broughtByUser by API group.
	ofUser map[string]sets.Set[registration.Appearance]
}

const maxMisses = 100

// generatedCause returns the kind and the name of a generated object that makes the program
// register a webhook, or a resource of a webhook, for as long as the object exists. It returns ""
// if it finds none, or if one of the user's objects has the same effect.
func (s *causeSearch) generatedCause(ctx context.Context, a registration.Appearance) string {
	w := s.webhook
	candidates := w.Registration.Candidates(a)
	if len(candidates) == 0 || ctx.Err() != nil || w.Err() != nil || w.Program.LacksServer().Reason != "" {
		return ""
	}
	defer w.Sender.Store(ctx, check.Step{})
	brings := func(step check.Step) bool { return s.comesWith(ctx, a, step) }
	for _, step := range candidates {
		switch {
		case s.misses == maxMisses:
			return ""
		case !brings(step):
			s.misses++
		case !s.goesWithout(ctx, a, step):
			return ""
		case !brings(step) || !s.goesWithout(ctx, a, step): // a late effect of the previous candidate
			s.misses++
		case s.broughtByUser(ctx, w.ResourceOf(step.Old).Group).Has(a):
			return ""
		default:
			return fmt.Sprint(step.Old["kind"], " ", edit.NameOf(step.Old))
		}
	}
	return ""
}

// comesWith stores the objects of a step, and reports whether the program then registers the
// webhook or resource a.
func (s *causeSearch) comesWith(ctx context.Context, a registration.Appearance, step check.Step) bool {
	w, waits := s.webhook, s.webhook.Waits.For(project.ForWebhooks)
	w.Sender.Store(ctx, step)
	return waits.Until(ctx, waits.Work(), func() bool { return w.Registration.Stored(ctx).Has(a) })
}

// goesWithout stores only the setup of a step, and reports whether the webhook or resource a then
// disappears and stays away.
func (s *causeSearch) goesWithout(ctx context.Context, a registration.Appearance, step check.Step) bool {
	w, onlySetup := s.webhook, check.Step{Setup: step.Setup}
	w.Sender.Store(ctx, onlySetup)
	waits := w.Waits.For(project.ForWebhooks)
	isGone := waits.Until(ctx, waits.Rules, func() bool { return !w.Registration.Stored(ctx).Has(a) })
	return isGone && !s.comesWith(ctx, a, onlySetup)
}

// broughtByUser returns the webhooks and resources that the program registers while the user's
// objects in an API group exist. It waits the maximum time for each object, because the program can
// take longer for a user's policy than for a generated one.
func (s *causeSearch) broughtByUser(ctx context.Context, group string) sets.Set[registration.Appearance] {
	if known := s.ofUser[group]; known != nil {
		return known
	}
	w, brought := s.webhook, sets.New[registration.Appearance]()
	for _, step := range s.usersObjectsIn(group) {
		w.Sender.Store(ctx, step)
		w.Waits.For(project.ForWebhooks).Sleep(ctx, max(w.Waits.Rules, w.Waits.Caches))
		brought = brought.Union(w.Registration.Stored(ctx))
	}
	s.ofUser[group] = brought
	return brought
}

// usersObjectsIn returns a step for each sample and each setup of the user that has an object in an
// API group.
func (s *causeSearch) usersObjectsIn(group string) (steps []check.Step) {
	w := s.webhook
	isInGroup := func(object Object) bool { return w.ResourceOf(object).Group == group }
	add := func(step check.Step) {
		if !slices.ContainsFunc(steps, func(known check.Step) bool { return reflect.DeepEqual(known, step) }) {
			steps = append(steps, step)
		}
	}
	for _, sample := range w.Samples().Usable {
		if slices.ContainsFunc(sample.Setup, isInGroup) {
			add(check.Step{Setup: sample.Setup})
		}
		if isInGroup(sample.Object) && !sample.IsGenerated() && sample.Source != check.Denied {
			name := cmp.Or(edit.NameOf(sample.Object), generate.Word) // in place of generateName
			add(check.Step{Setup: sample.Setup, Old: edit.With(sample.Object, name, "metadata", "name")})
		}
	}
	return steps
}
