package registration

import (
	"context"
	"reflect"
	"slices"

	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// This file is for programs that change their webhooks while some objects exist. For example, a
// policy engine stores a webhook for pods only while it has a policy about pods.

// setups are the setups of samples for which the program changes its webhooks.
type setups struct {
	observed []observedSetup
	// active are the objects of the current step that the observed setups have too.
	active []Object
}

type observedSetup struct {
	objects []Object
	// webhooks are stored while the objects exist.
	webhooks snapshot
}

// leadTo reports whether the program stores some webhooks for one of the setups.
func (s setups) leadTo(stored snapshot) bool {
	return slices.ContainsFunc(s.observed, func(o observedSetup) bool {
		return o.webhooks.generation() == stored.generation()
	})
}

// among returns the objects that have the kind and the name of one in the setups, or nil.
func (s setups) among(objects []Object) (found []Object) {
	for _, object := range objects {
		has := func(o observedSetup) bool { return slices.ContainsFunc(o.objects, edit.IsSameAs(object)) }
		if slices.ContainsFunc(s.observed, has) {
			found = append(found, object)
		}
	}
	return found
}

func consistsOf(objects []Object) func(observedSetup) bool {
	return func(o observedSetup) bool { return reflect.DeepEqual(o.objects, objects) }
}

// ObserveSetup finds out how the program changes its webhooks while the objects of a setup exist,
// and remembers that for FollowSetup. store must replace the objects of the step on the API server.
//
// It returns copies of the webhooks with only those webhook rules that come and go with the setup.
func (m *Manager) ObserveSetup(ctx context.Context, setup []Object, store func([]Object)) []*manifests.Webhook {
	if len(setup) == 0 || !m.program.ReadsObjects() || !m.program.MayWriteWebhooks(ctx) {
		return nil
	}
	store(nil)
	before := m.AwaitLasting(ctx)
	m.setups = setups{observed: slices.DeleteFunc(m.setups.observed, consistsOf(setup))}
	store(setup)
	m.program.WaitForCaches(ctx)
	m.api.Fail(m.Refresh(ctx))
	if m.Generation() == before {
		return nil
	}
	m.project.Waits.Sleep(ctx, m.project.Waits.Quiet) // the program may write several configurations
	m.api.Fail(m.Refresh(ctx))
	webhooks := m.stored.current
	store(nil)
	if m.AwaitLasting(ctx) == webhooks.generation() {
		return nil
	}
	m.setups.observed = append(m.setups.observed, observedSetup{setup, webhooks})
	return webhooks.additionsTo(m.lasting)
}

// FollowSetup registers the webhooks that belong to the setup of a step, which must exist. It
// takes time only if an object of an observed setup has come, gone or changed.
func (m *Manager) FollowSetup(ctx context.Context, setup []Object) {
	active := m.setups.among(setup)
	if reflect.DeepEqual(active, m.setups.active) {
		return
	}
	m.setups.active = active
	m.api.Fail(m.follow(ctx, func(ctx context.Context) (hasChanged bool, _ error) {
		webhooks, err := m.webhooksFor(ctx, active)
		return err == nil && m.stored.adopt(webhooks), err
	}))
}

// webhooksFor gives the program time to see that some objects exist, and returns its webhooks for
// them. For an observed setup, they are the same each time, because checks compare requests.
func (m *Manager) webhooksFor(ctx context.Context, objects []Object) (snapshot, error) {
	if len(objects) == 0 {
		_, err := m.stored.await(ctx, m.lasting, m.project.Waits.Caches)
		return m.lasting, err
	}
	m.program.WaitForCaches(ctx)
	if i := slices.IndexFunc(m.setups.observed, consistsOf(objects)); i >= 0 {
		observed := m.setups.observed[i].webhooks
		_, err := m.stored.await(ctx, observed, m.project.Waits.Quiet)
		return observed, err
	}
	// A check has varied the setup. A webhook that is new for that is not the user's.
	isNew := func(h *manifests.Webhook) bool { return find(m.project.Manifests.AllWebhooks(), idOf(h)) == nil }
	stored, err := m.stored.read(ctx)
	return slices.DeleteFunc(stored, isNew), err
}

// snapshots returns the webhooks without a setup, and those with each observed one.
func (m *Manager) snapshots() []snapshot {
	all := []snapshot{m.lasting}
	for _, o := range m.setups.observed {
		all = append(all, o.webhooks)
	}
	return all
}

// IsRegisteredForSamples reports whether a webhook or its resource is lasting, or comes with an
// observed setup.
func (m *Manager) IsRegisteredForSamples(a Appearance) bool {
	return slices.ContainsFunc(m.snapshots(), func(s snapshot) bool { return s.appearances().Has(a) })
}

// InEachState calls a function while the webhooks in the manifests are the lasting ones, and again
// for each observed setup. It changes nothing on the API server.
func (m *Manager) InEachState(do func()) {
	if len(m.setups.observed) == 0 {
		do()
		return
	}
	defer m.stored.adopt(m.stored.current)
	for _, webhooks := range m.snapshots() {
		m.stored.adopt(webhooks)
		do()
	}
}
