package registration

import (
	"context"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/program"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
)

// Start starts the program, and registers its webhooks. If a process does not become ready, Start returns
// nil, and Program.Info has the StartError.
func (m *Manager) Start(ctx context.Context) error {
	if err := m.startProgram(ctx); err != nil || m.program.Endpoint() == nil {
		return err
	}
	m.project.Waits.For(project.ForStart).Sleep(ctx, m.project.Waits.Interval) // for its first requests
	m.program.CatchUp(ctx)
	hasChanged, err := m.stored.waitUntilComplete(ctx)
	if err != nil {
		return err
	}
	m.lasting, m.complete = m.stored.current, m.stored.current
	if hasChanged || m.registered == nil {
		err = m.connectAndRegister(ctx)
	} else {
		m.adoptServices(ctx)
		err = m.Connect(ctx)
	}
	if err != nil {
		return err
	}
	return m.Verify(ctx)
}

// startProgram starts a process as a cluster does: the webhooks of the manifests are already registered,
// so their failurePolicy decides about its requests until it is ready. If that keeps the process from
// starting, it gets a second start without them.
func (m *Manager) startProgram(ctx context.Context) error {
	protection := program.Protection{Has: m.objects.has, OnWrite: m.objects.inspect, AwaitWebhooks: m.gate.await}
	if !m.project.StartsProcess() {
		return m.program.Start(ctx, protection)
	}
	if err := m.register(ctx); err != nil {
		return err
	}
	defer m.gate.open()
	defer m.forwarder.Disturb()()
	defer m.forwarder.ExemptOthers()()
	err := m.program.Start(ctx, protection)
	if err == nil && m.program.Endpoint() == nil && m.forwarder.HasBlocked() {
		m.project.Progress("the program did not start while its webhooks were registered: trying without them")
		defer m.forwarder.Bypass()()
		err = m.program.StartAgain(ctx)
	}
	if err != nil || m.program.Endpoint() == nil {
		return err
	}
	return m.connect(ctx, 0) // Connect waits longer, and the program's writes must not
}
