package registration

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/apiproxy"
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

// startProgram starts a process as a cluster does: its stored webhooks get its requests, and their
// failurePolicy decides until it listens. If that keeps the process from starting, it gets a second start
// without them.
func (m *Manager) startProgram(ctx context.Context) error {
	protection := program.Protection{Has: m.objects.has, OnWrite: m.objects.inspect, AwaitWebhooks: m.gate.await}
	if !m.project.StartsProcess() { // a handler can answer only after it is made
		m.gate.close(m.project)
		return m.program.Start(ctx, protection)
	}
	if err := m.register(ctx); err != nil {
		return err
	}
	start := &firstStart{manager: m}
	protection.AwaitWebhooks = func(write apiproxy.Request) {
		start.prepareFor(ctx, write)
		m.gate.await(write)
	}
	defer m.forwarder.Disturb()()
	defer m.forwarder.ExemptOthers()()
	err := m.program.Start(ctx, protection)
	if err == nil && m.program.Endpoint() == nil && m.forwarder.HasBlocked() {
		m.project.Progress("the program did not start while its webhooks were registered: trying without them")
		defer m.forwarder.Bypass()()
		err = m.program.StartAgain(ctx)
	}
	return errors.Join(err, start.end(ctx))
}

// firstStart follows the webhooks of a process until it is ready. The caller of Start is waiting then, so
// the writes of the process use the Manager, one at a time.
type firstStart struct {
	mu      sync.Mutex
	manager *Manager // nil after end
	err     error
}

// prepareFor registers what the process has stored so far, and connects to it if a webhook may get a write.
func (s *firstStart) prepareFor(ctx context.Context, write apiproxy.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.manager
	if m == nil || s.err != nil {
		return
	}
	hasChanged, err := m.stored.refresh(ctx)
	if hasChanged {
		err = cmp.Or(m.Verify(ctx), m.register(ctx))
	}
	mayGet := func(h *installation.Webhook) bool { return h.NamesResource(write.GroupResource()) }
	if server := m.program.Launched(); server != nil && slices.ContainsFunc(m.project.Served(), mayGet) {
		err = cmp.Or(err, m.connect(ctx, server, 0))
	}
	s.err = err
}

// end gives the Manager back. It connects to a process that is ready, without the wait of Manager.Connect.
func (s *firstStart) end(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.manager
	s.manager = nil
	if s.err != nil || m.program.Endpoint() == nil {
		return s.err
	}
	return m.connect(ctx, m.program.Endpoint(), 0)
}
