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

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/authentication/serviceaccount"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/tables"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/webhookserver"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/target"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
)

// Webhook is a webhook under test behind an API server. Call [NewWebhook] and Start. Checks that need
// only the manifests also work without Start. The exported fields stay valid after Close.
type Webhook struct {
	Options

	Program      *Program
	Registration *Registration
	Sampler      *Sampler
	Cases        *Runner
	// Redactor knows the Secrets that the author has written.
	Redactor secrets.Redactor
	// Target describes the API server.
	Target reports.TargetInfo
	// Rejected are the objects in the manifests that the API server rejects, although the webhook can run without
	// them. Undefined are those of kinds that it does not serve.
	Rejected  []*manifest.InvalidError
	Undefined []manifest.Object

	api      *api
	storage  *storage
	sender   *sender
	counts   *counts
	cleanups []func() error
	// postponed are the objects that the API server has not accepted without the webhook.
	postponed []manifest.Object
	// finalizes has the results of addsFinalizer.
	finalizes map[schema.GroupResource]bool
	hasVaried bool // Check has run with variations
}

// NewWebhook returns a webhook with the default waits. Set its other options before Start.
func NewWebhook() *Webhook {
	return &Webhook{
		Options: Options{Tables: &tables.Loaded{}, Progress: func(string) {}, Waits: DefaultWaits()},
		Program: &Program{}, Registration: &Registration{}, Sampler: &Sampler{}, Cases: &Runner{}, api: &api{},
		counts: newCounts(), finalizes: map[schema.GroupResource]bool{},
	}
}

// Start starts an API server, installs the manifests, starts the webhook and registers it. A process that does
// not become ready is no error; see Program.StartError. Call Close in any case.
func (w *Webhook) Start(ctx context.Context, options target.Options) error {
	w.Redactor = secrets.NewRedactor(w.objects()...)
	if err := w.open(ctx, options); err != nil {
		return err
	}
	w.cleanups = append(w.cleanups, w.Program.stop, w.Registration.stop)
	if err := inOrder(ctx, w.installManifests, w.Registration.watchRegistrations); err != nil {
		return err
	}
	if err := w.Program.start(ctx, w.Registration.Protection()); err != nil || w.Program.StartError != nil {
		return err
	}
	return inOrder(ctx, w.Registration.activate, w.installPostponed)
}

// inOrder calls functions until one returns an error.
func inOrder(ctx context.Context, steps ...func(context.Context) error) error {
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// open starts the forwarder and the API server. If it can, it lets that call only the forwarder, so that the
// process can write its own webhook configurations without any effect.
func (w *Webhook) open(ctx context.Context, options target.Options) error {
	authority, err := certs.NewAuthority("gatehouse-webhook-check")
	if err != nil {
		return err
	}
	forwarder, err := newForwarder(authority, w.Redactor)
	if err != nil {
		return err
	}
	w.cleanups = append(w.cleanups, forwarder.server.Stop)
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
	options.Reachable = append(options.Reachable, forwarder.server.Address)
	opened, err := target.Open(ctx, options)
	if err != nil {
		return err
	}
	w.Target, w.cleanups = opened.Info(), append(w.cleanups, opened.Stop)
	if w.api, err = newAPI(opened); err != nil {
		return err
	}
	w.assemble(authority, forwarder)
	r, err := runner.New(unobserved{opened, w.api.writes}, scripted)
	if err != nil {
		return err
	}
	user, subject := w.defaultUser()
	w.api.user = user
	w.Cases = &Runner{
		options: &w.Options, redactor: w.Redactor, api: w.api, program: w.Program, registration: w.Registration,
		sender: w.sender, counts: w.counts, tables: &runner.UserTables{Runner: r, User: user},
	}
	return w.Cases.tables.GrantAll(ctx, subject)
}

// assemble makes the parts of the webhook.
func (w *Webhook) assemble(authority *certs.Authority, forwarder *forwarder) {
	account := w.Manifests.WebhookAccount()
	forwarder.own.username = serviceaccount.MakeUsername(account.Namespace, account.Name)
	forwarder.own.expected = newExpectedDenials(w.Tables.Cases)
	w.storage = &storage{api: w.api, uids: map[string]string{}}
	w.Program = &Program{options: &w.Options, redactor: w.Redactor, api: w.api, authority: authority}
	w.Program.Effects = newEffects(w.Program, forwarder.isCalling)
	w.Registration = newRegistration(w.Program, forwarder, w.Target.Name == target.FakeAPI)
	tracer := &tracer{waits: w.Waits, follow: forwarder.follow, resend: forwarder.resend, pause: forwarder.pause}
	if w.Program.isProcess() {
		forwarder.own.tracer = tracer
	}
	prepare := func(ctx context.Context, step check.Step) { w.sender.arrangeFor(ctx, step) }
	w.sender = &sender{
		waits: w.Waits, redactor: w.Redactor, api: w.api, storage: w.storage, program: w.Program,
		registration: w.Registration, counts: w.counts, crashes: newCrashes(),
		expected: forwarder.own.expected, tracer: tracer, late: &lateTraces{tracer: tracer, prepare: prepare},
	}
	w.storage.deleteAsUser = w.sender.deleteAsUser
	w.Sampler = &Sampler{
		options: &w.Options, redactor: w.Redactor, api: w.api, storage: w.storage, sender: w.sender,
		namespaces: map[string]Object{},
	}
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
func (w *Webhook) RESTConfig() *rest.Config { return w.api.target.RESTConfig() }
