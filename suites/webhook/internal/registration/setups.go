package registration

import (
	"context"
	"reflect"
	"slices"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
)

// This file is for programs that change their webhooks while some objects exist. For example, a
// policy engine stores a webhook for pods only while it has a policy about pods.

// setups tracks the setups (the objects that exist for a sample) that make the program change its
// webhook configurations.
type setups struct {
	observed []observedSetup
	// active are the objects in the current step's setup that also occur in an observed setup.
	active []Object
}

type observedSetup struct {
	objects []Object
	// webhooks are the program's webhooks while the objects exist.
	webhooks snapshot
}

// leadTo reports whether stored equals the webhooks that were observed for one of the setups.
func (s setups) leadTo(stored snapshot) bool {
	return slices.ContainsFunc(s.observed, func(o observedSetup) bool {
		return o.webhooks.generation() == stored.generation()
	})
}

// among returns those of objects that also occur, by kind and name, in an observed setup.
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
// It returns copies of the webhooks, reduced to the webhook rules that exist only with the setup.
func (m *Manager) ObserveSetup(ctx context.Context, setup []Object, store func([]Object)) []*installation.Webhook {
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
	waits := m.project.Waits.For(project.ForWebhooks)
	waits.Sleep(ctx, waits.Quiet) // the program may write several configurations
	m.api.Fail(m.Refresh(ctx))
	webhooks := m.stored.current
	store(nil)
	if m.AwaitLasting(ctx) == webhooks.generation() {
		return nil
	}
	m.setups.observed = append(m.setups.observed, observedSetup{setup, webhooks})
	return webhooks.additionsTo(m.lasting)
}

// FollowSetup registers the webhooks that the program stores while the objects in setup exist. The
// caller must have created these objects. FollowSetup returns at once unless an object that
// ObserveSetup found to affect the webhooks was added, removed or changed.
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

// webhooksFor gives the program time to see that the objects exist, and returns the webhooks that
// it then stores. For a setup that ObserveSetup saw, it always returns the webhooks from that time,
// so that checks can compare the results of requests.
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
	// A check edited the setup. Ignore new webhooks: they result from that edit, not from the
	// user's objects.
	isNew := func(h *installation.Webhook) bool { return find(m.project.Manifests.AllWebhooks(), idOf(h)) == nil }
	stored, err := m.stored.read(ctx)
	return slices.DeleteFunc(stored, isNew), err
}

// snapshots returns each known state of the webhooks: first without any setup objects, and then
// with each observed setup.
func (m *Manager) snapshots() []snapshot {
	all := []snapshot{m.lasting}
	for _, o := range m.setups.observed {
		all = append(all, o.webhooks)
	}
	return all
}

// IsRegisteredForSamples reports whether a webhook, or a resource in its webhook rules, is
// registered while samples are sent: either permanently, or while the setup of some sample exists.
func (m *Manager) IsRegisteredForSamples(a Appearance) bool {
	return slices.ContainsFunc(m.snapshots(), func(s snapshot) bool { return s.appearances().Has(a) })
}

// InEachState calls do once for each known state of the webhooks (without setup objects, and with
// each observed setup), with the project's Manifests set to that state. It changes nothing on the
// API server.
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
