package undertest

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"

	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/container"
)

// connect makes the clients of the webhooks. A process that makes its own certificate gets some
// seconds to write the issuer into its configurations.
func (r *Registration) connect(ctx context.Context) (err error) {
	var clients map[*manifests.Webhook]*deploy.Client
	limit := r.options.Waits.Issuer
	if r.program.Endpoint.HasExitedOnce { // it may have to wait for the lease of the first process
		limit = max(limit, r.options.Config.Run.ReadyTimeout())
	}
	r.options.Waits.Until(ctx, limit, func() (isTrusted bool) {
		var caBundles map[*manifests.Webhook][]byte
		if caBundles, err = r.stored.caBundles(ctx); err != nil {
			return true
		}
		clients, isTrusted = r.newClients(ctx, caBundles)
		return isTrusted || r.options.Config.URL != ""
	})
	if err != nil {
		return err
	}
	r.forwarder.connect(clients)
	r.forwarder.endpoint.Store(r.program.Endpoint)
	if r.program.Endpoint.RequiresClientCertificate(ctx) {
		return errors.New("the webhook wants a client certificate, which API servers send only if their " +
			"administrator has set that up: turn it off for the check, with a flag after the program or in run.env")
	}
	return nil
}

// newClients returns a client for each webhook, and whether all of them know the issuer of the server.
func (r *Registration) newClients(
	ctx context.Context, caBundles map[*manifests.Webhook][]byte,
) (map[*manifests.Webhook]*deploy.Client, bool) {
	clients, isTrusted := map[*manifests.Webhook]*deploy.Client{}, true
	type server struct{ address, name, caBundle string }
	shared := map[server]*deploy.Client{} // so that webhooks share connections
	for _, h := range r.options.Manifests.AllWebhooks() {
		if !r.options.serves(h) {
			continue
		}
		endpoint := r.program.Endpoint.AtPort(ctx, r.options.Manifests.PortOf(h))
		identity := server{endpoint.Address, h.ServerName(), string(caBundles[h])}
		if shared[identity] == nil {
			client := endpoint.NewClient(ctx, h.ServerName(), caBundles[h])
			// A webhook may register any name later.
			if client.Certificate != nil && r.program.IsOwn(client.Certificate) {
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

// Client returns the client with which the forwarder calls one of [Options.Served].
func (r *Registration) Client(h *manifests.Webhook) *deploy.Client {
	return r.forwarder.routeTo(h).client
}

// Restart stops the webhook's process and starts it again. The API server does not call the webhook
// in the meantime.
func (r *Registration) Restart(ctx context.Context) error {
	defer r.forwarder.pause()()
	return r.RestartAsInCluster(ctx)
}

// RestartAsInCluster is like Restart, but the API server calls the webhook for the requests of the
// starting process.
func (r *Registration) RestartAsInCluster(ctx context.Context) error {
	defer r.Disturb()()
	r.forwarder.disconnect()
	if err := r.program.restart(ctx); err != nil {
		return err
	}
	r.api.err = cmp.Or(r.api.err, r.connect(ctx))
	return nil
}

// Recover starts the webhook's process again if it has ended, as Kubernetes does. It returns a sentence about
// that end, or "" if the process still runs.
func (r *Registration) Recover(ctx context.Context) (ending string) {
	exit := r.program.Endpoint.Exit(ctx)
	if exit == nil {
		return ""
	}
	ending = "the webhook's process ends"
	if errors.Is(exit, container.ErrMemoryLimit) {
		ending = "the webhook's process is " + exit.Error()
	}
	r.api.err = cmp.Or(r.api.err, r.program.lost())
	if r.api.err == nil && r.program.mayRecover() {
		_ = r.Restart(ctx) // later checks say that it has failed
	}
	return ending
}

// stop ends the watches and the idle connections, for which the program would wait.
func (r *Registration) stop() error {
	if r.history != nil {
		r.history.stop()
	}
	r.forwarder.disconnect()
	return nil
}

// Post sends a body directly to a webhook. It is for what no API server would send. It is safe for
// concurrent use.
func (r *Registration) Post(ctx context.Context, to *check.Call, body []byte) *check.Call {
	c := r.forwarder.call(ctx, to.Webhook, body)
	c.Request = to.Request
	return c
}

// Disturb says that the program's own requests may fail because of a check, until end is called.
func (r *Registration) Disturb() (end func()) {
	r.forwarder.own.disturbances.Add(1)
	return func() { r.forwarder.own.disturbances.Add(-1) }
}

// Pause lets the program's own requests skip its admission webhooks, until resume is called.
func (r *Registration) Pause() (resume func()) { return r.forwarder.pause() }
