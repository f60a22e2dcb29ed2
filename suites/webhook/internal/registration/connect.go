package registration

import (
	"context"
	"crypto/x509"
	"errors"
	"time"

	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/container"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
)

// Connect creates an HTTPS client for each webhook, and passes the clients to the forwarder. A
// process that generates its own certificate gets some seconds to write its CA into the caBundles.
func (m *Manager) Connect(ctx context.Context) error {
	limit := m.project.Waits.Issuer
	if m.program.Endpoint().HasExitedOnce { // it may have to wait for the lease of the first process
		limit = max(limit, m.project.Config.Run.ReadyTimeout())
	}
	if err := m.connect(ctx, m.program.Endpoint(), limit); err != nil {
		return err
	}
	if m.program.Endpoint().RequiresClientCertificate(ctx) {
		return errors.New("the webhook wants a client certificate, which API servers send only if their " +
			"administrator has set that up: turn it off for the check, with a flag after the program or in run.env")
	}
	return nil
}

// connect passes new clients to the forwarder, after waiting at most for limit until they trust the server.
func (m *Manager) connect(ctx context.Context, server *deploy.Endpoint, limit time.Duration) (err error) {
	var clients map[*installation.Webhook]*deploy.Client
	m.project.Waits.For(project.ForWebhooks).Until(ctx, limit, func() (isTrusted bool) {
		var caBundles map[*installation.Webhook][]byte
		if caBundles, err = m.stored.caBundles(ctx); err != nil {
			return true
		}
		clients, isTrusted = m.newClients(ctx, server, caBundles)
		return isTrusted || m.project.Config.URL != ""
	})
	if err == nil {
		m.forwarder.Connect(server, clients)
	}
	return err
}

// newClients returns a client for each webhook, and whether all clients trust the CA of the
// server's certificate.
func (m *Manager) newClients(
	ctx context.Context, program *deploy.Endpoint, caBundles map[*installation.Webhook][]byte,
) (map[*installation.Webhook]*deploy.Client, bool) {
	clients, isTrusted := map[*installation.Webhook]*deploy.Client{}, true
	type server struct{ address, name, caBundle string }
	shared := map[server]*deploy.Client{} // so that webhooks share connections
	for _, h := range m.project.Manifests.AllWebhooks() {
		if !m.project.Serves(h) {
			continue
		}
		endpoint := program.AtPort(ctx, m.project.Manifests.PortOf(h))
		identity := server{endpoint.Address, h.ServerName(), string(caBundles[h])}
		if shared[identity] == nil {
			client := endpoint.NewClient(ctx, h.ServerName(), caBundles[h])
			// Gatehouse's certificate cannot cover the Service names that the program registers
			// later, so verify it for localhost.
			if client.Certificate != nil && m.program.IsOwn(client.Certificate) {
				client = endpoint.NewClient(ctx, "localhost", nil)
			}
			shared[identity] = client
		}
		clients[h] = shared[identity]
		if clients[h].Certificate != nil {
			_, err := clients[h].Certificate.Verify(x509.VerifyOptions{Roots: clients[h].TLS.RootCAs})
			isTrusted = isTrusted && !errors.As(err, new(x509.UnknownAuthorityError))
		}
	}
	return clients, isTrusted
}

// Restart stops the webhook's process and starts it again. As in a cluster, the API server calls the
// webhooks for the requests of the starting process, and their failurePolicy decides until they answer.
func (m *Manager) Restart(ctx context.Context) error {
	defer m.forwarder.Disturb()()
	m.forwarder.Disconnect()
	if err := m.program.Restart(ctx); err != nil {
		return err
	}
	m.api.Fail(m.Connect(ctx))
	return nil
}

// RestartWithoutWebhooks is a control for a Restart that has failed: it shows whether the program's own
// webhooks keep it from starting.
func (m *Manager) RestartWithoutWebhooks(ctx context.Context) error {
	defer m.forwarder.Bypass()()
	return m.Restart(ctx)
}

// Ending returns a description of the exit of the webhook's process, and its last output, for a
// finding. ending is "" if the process is still running. A process that the machine has killed is an
// error of the environment.
func (m *Manager) Ending(ctx context.Context) (ending, output string) {
	switch exit := m.program.Endpoint().Exit(ctx); {
	case exit == nil:
		return "", ""
	case errors.Is(exit, container.ErrMemoryLimit):
		return "the webhook's process is " + exit.Error(), m.program.LastOutput()
	case deploy.IsKilled(exit, m.program.LastOutput()):
		m.api.Fail(deploy.ErrKilled)
		return deploy.ErrKilled.Error(), m.program.LastOutput()
	default:
		return "the webhook's process ends with " + exit.Error(), m.program.LastOutput()
	}
}

// Recover is like Ending, but restarts the process if it exited, as a kubelet would.
func (m *Manager) Recover(ctx context.Context) (ending, output string) {
	ending, output = m.Ending(ctx)
	if ending == "" {
		return "", ""
	}
	m.api.Fail(m.program.Lost())
	if m.api.Err() == nil && m.program.MayRecover() {
		_ = m.Restart(ctx) // Program.LacksServer reports a failed restart
	}
	return ending, output
}

// Stop ends the watches, and closes the idle connections that would delay the program's shutdown.
func (m *Manager) Stop() error {
	m.reader.stop()
	m.forwarder.Disconnect()
	return nil
}
