// Package undertest runs a [Webhook] behind an API server, as a [check.UnderTest].
//
// A [Program] is the webhook's server. A [Registration] lets the API server call it through a
// forwarder. The sender sends the requests of the checks and records the webhook calls, and a
// [Sampler] finds the samples.
package undertest

import (
	"context"
	"errors"
	"slices"

	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/webhookserver"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// Webhook is a webhook under test behind an API server. Call [NewWebhook] and Start. Checks that need
// only the manifests also work without Start. The exported fields stay valid after Close.
type Webhook struct {
	*Project

	// Program and Cases have zero values before Start. Forwarder and Registration are nil.
	Program      *Program
	Forwarder    *Server
	Registration *Manager
	Cases        *Runner
	// Target describes the API server.
	Target reports.TargetInfo
	// Rejected are the objects in the manifests that the API server rejects, although the webhook can
	// run without them. Undefined are those of kinds that it does not serve.
	Rejected  []*manifest.InvalidError
	Undefined []manifest.Object

	api      *Client
	sender   *Sender
	sampler  *Sampler
	counts   *Counts
	cleanups []func() error
	// samples is nil until Check has prepared them.
	samples *Set
	// hasVaried means that Check has run with variations.
	hasVaried bool
	// keepsChanging means that the program has changed its webhooks during both passes of the checks.
	keepsChanging bool
}

// NewWebhook returns the webhook of a project, which must be complete before Start.
func NewWebhook(p *Project) *Webhook {
	return &Webhook{Project: p, Program: &Program{}, Cases: &Runner{}, api: &Client{}, counts: NewCounts()}
}

// Start starts an API server, installs the manifests, starts the webhook and registers it. A process
// that does not become ready is no error; see Program.Info. Call Close in any case.
func (w *Webhook) Start(ctx context.Context, options target.Options) error {
	if err := w.open(ctx, options); err != nil {
		return err
	}
	w.cleanups = append(w.cleanups, w.Program.Stop, w.Registration.Stop)
	postponed, err := w.installManifests(ctx)
	if err != nil {
		return err
	}
	if err := w.Registration.Watch(ctx); err != nil {
		return err
	}
	if err := w.Program.Start(ctx, w.Registration.Protection()); err != nil || w.Program.Info().StartError != nil {
		return err
	}
	if err := w.Registration.Activate(ctx); err != nil {
		return err
	}
	return w.installPostponed(ctx, postponed)
}

// open starts the forwarder and the API server, and makes the other parts. If it can, it lets the API
// server call only the forwarder, so that the process can write its own webhook configurations without
// any effect.
func (w *Webhook) open(ctx context.Context, options target.Options) error {
	authority, err := certs.NewAuthority("gatehouse-webhook-check")
	if err != nil {
		return err
	}
	if w.Forwarder, err = StartForwarder(w.Project, authority); err != nil {
		return err
	}
	w.cleanups = append(w.cleanups, w.Forwarder.Stop)
	var scripted *webhookserver.Pool
	if options.Needs.Has(format.NeedHooks) {
		if scripted, err = webhookserver.NewPool("127.0.0.1"); err != nil {
			return err
		}
		w.cleanups = append(w.cleanups, scripted.Close)
		if options.Reachable, err = scripted.Addresses(); err != nil {
			return err
		}
	}
	options.Isolated = options.Name == target.FakeAPI
	options.Reachable = append(options.Reachable, w.Forwarder.Address())
	opened, err := target.Open(ctx, options)
	if err != nil {
		return err
	}
	w.Target, w.cleanups = opened.Info(), append(w.cleanups, opened.Stop)
	return w.assemble(ctx, opened, authority, scripted)
}

// assemble makes the parts that need the API server. Each gets only those before it.
func (w *Webhook) assemble(
	ctx context.Context, server target.Target, authority *certs.Authority, scripted *webhookserver.Pool,
) error {
	user, subject := w.DefaultUser()
	api, err := NewClient(server, user, w.Waits.Clock)
	if err != nil {
		return err
	}
	caseRunner, err := runner.New(api.Unobserved(), scripted)
	if err != nil {
		return err
	}
	tables := &runner.UserTables{Runner: caseRunner, User: user}
	w.api = api
	w.Program = NewProgram(w.Project, api, authority, w.Forwarder.IsCalling)
	w.Registration = NewManager(w.Project, api, w.Program, w.Forwarder)
	w.sender = NewSender(w.Project, api, w.Program, w.Forwarder, w.Registration, w.counts)
	w.sampler = NewSampler(w.Project, api, w.Program, w.sender)
	w.Cases = NewRunner(w.Project, api, w.Program, w.Forwarder, w.Registration, w.sender, w.counts, tables)
	return tables.GrantAll(ctx, subject)
}

// Close stops all that Start has started.
func (w *Webhook) Close() error {
	var errs []error
	for _, cleanup := range slices.Backward(w.cleanups) {
		errs = append(errs, cleanup())
	}
	w.cleanups = nil
	return errors.Join(errs...)
}

// RESTConfig returns the client configuration of an administrator.
func (w *Webhook) RESTConfig() *rest.Config { return w.api.RESTConfig() }
