// Package program runs the webhook's server: a process, a container, a Handler, or one at a URL. A
// [Program] owns that server, the proxy through which it reaches the API server, and the number of
// its restarts. [Effects] records its writes to the API server.
//
// Start reading at [Program.Start]. Package deploy starts the process itself. Only package
// registration restarts it, with [Program.Restart].
package program

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"

	coordinationv1 "k8s.io/api/coordination/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/process"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/apiclient"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/apiproxy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/pod"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
)

// Object is a Kubernetes object as decoded JSON.
type Object = edit.Object

// Program is the server of the webhooks under test, together with the proxy through which it
// reaches the API server. The zero value is a program that has not started.
type Program struct {
	project   *project.Project
	api       *apiclient.Client
	authority *certs.Authority
	reviews   Reviews

	pace     pace
	endpoint *deploy.Endpoint
	proxy    *apiproxy.Proxy
	effects  *Effects
	info     Info
	token    string // of the service account
	// stopHandler ends the context of the project's Handler. It is nil without one.
	stopHandler context.CancelFunc
	// command starts the process. It is nil before the first start.
	command  *deploy.Command
	launched atomic.Pointer[deploy.Endpoint]
	// ownSecrets are the Secrets that Gatehouse fills with a serving certificate.
	ownSecrets []pod.MountedSecret
	// output returns what the current server has printed since it was ready.
	output       func() string
	recoveries   int
	restartError error
	// requestsAfterRestart returns the API requests since the first restart that followed a crash or
	// that failed. It is nil before such a restart.
	requestsAfterRestart func() []apiproxy.Request
}

// Info says how the first start of a program went.
type Info struct {
	// StartError says why the process has not become ready, or is nil.
	StartError *StartError
	// BlockedStart is the error of the first start, if the second one has succeeded; see StartAgain.
	BlockedStart *StartError
	// Container describes the webhook's container in the manifests, if they have one. CommandLine is
	// the command that was started.
	Container   pod.Container
	CommandLine []string
	// Images are the container images that run. It is nil for a local program.
	Images *deploy.Images
	// HasExitedOnce means that the process exited with status 0 before it was ready.
	HasExitedOnce bool
}

// Reviews describes the reviews that go to a program.
type Reviews interface {
	// IsCalling reports whether an admission webhook is working on a review.
	IsCalling() bool
	// IsPaused reports whether the reviews for the program's own requests are held back.
	IsPaused() bool
}

// New returns the program of a project. authority issues its certificates.
func New(p *project.Project, api *apiclient.Client, authority *certs.Authority, reviews Reviews) *Program {
	program := &Program{project: p, api: api, authority: authority, reviews: reviews}
	program.effects = newEffects(program, reviews.IsCalling)
	return program
}

// Endpoint returns the current server, or nil if none has started.
func (p *Program) Endpoint() *deploy.Endpoint { return p.endpoint }

// Launched returns the server of the last process, which need not be ready, or nil. It is safe for
// concurrent use.
func (p *Program) Launched() *deploy.Endpoint { return p.launched.Load() }

// Proxy returns the proxy between the program and the API server, or nil before Start.
func (p *Program) Proxy() *apiproxy.Proxy { return p.proxy }

// Effects returns the recorder of the program's writes to the API server.
func (p *Program) Effects() *Effects { return p.effects }

// Info returns how the program has started.
func (p *Program) Info() Info { return p.info }

// Protection limits the writes of the program. The zero value sets no limit.
type Protection struct {
	// Has reports whether the object at a URL path is protected.
	Has func(path string) bool
	// OnWrite is called when the program tries to write a protected object. written is the object
	// that would have been stored.
	OnWrite func(path string, written Object)
	// AwaitWebhooks, if not nil, delays each write of the program until its webhooks are registered.
	AwaitWebhooks func(apiproxy.Request)
}

// Start starts the proxy and the server. If the process does not become ready, Start returns nil
// and sets Info.StartError. Always call Stop, even after an error.
func (p *Program) Start(ctx context.Context, protection Protection) error {
	if err := p.startProxy(ctx); err != nil {
		return err
	}
	p.proxy.IsProtected, p.proxy.OnProtected = protection.Has, protection.OnWrite
	p.proxy.OnWrite = func(r apiproxy.Request) {
		if protection.AwaitWebhooks != nil {
			protection.AwaitWebhooks(r)
		}
		p.effects.beforeWrite(context.WithoutCancel(ctx), r)
	}
	return p.startServer(ctx)
}

// StartAgain is like Start, after a process has not become ready because of its own webhooks.
func (p *Program) StartAgain(ctx context.Context) error {
	first := p.info.StartError
	p.info.StartError = nil
	err := p.startServer(ctx)
	if p.endpoint != nil {
		p.info.BlockedStart = first
	}
	return err
}

// Stop stops the server and the proxy.
func (p *Program) Stop() (err error) {
	if p.endpoint != nil {
		endWait := p.project.Waits.For(project.ForShutdown).Begin()
		err = p.endpoint.Stop()
		endWait()
	}
	if p.stopHandler != nil { // before the proxy, so that its watches end without errors
		p.stopHandler()
	}
	if p.proxy != nil {
		err = errors.Join(err, p.proxy.Stop())
	}
	return err
}

// startProxy starts the proxy, with the credentials of the webhook's service account. If there are
// no manifests, that service account is bound to cluster-admin.
func (p *Program) startProxy(ctx context.Context) error {
	serviceAccount, object := p.project.Manifests.WebhookServiceAccount(), p.project.ServiceAccount()
	err := p.api.Install(ctx, edit.NewNamespace(serviceAccount.Namespace, nil))
	if _, notFound := p.api.Read(ctx, object); notFound != nil {
		err = errors.Join(err, p.api.Install(ctx, object))
	}
	p.api.KeepDefault(p.api.PathOf(object)) // replacing the service account would invalidate the token
	if len(p.project.Config.Manifests) == 0 {
		subject := Object{"kind": "ServiceAccount", "name": serviceAccount.Name, "namespace": serviceAccount.Namespace}
		binding := apiclient.NewBinding("cluster-admin", subject)
		err = errors.Join(err, p.api.Install(ctx, binding), p.api.WaitUntilInEffect(ctx))
	}
	response := p.api.Do(ctx, http.MethodPost, p.api.PathOf(object)+"/token",
		Object{"spec": Object{"expirationSeconds": 24 * 60 * 60}})
	if err := errors.Join(err, response.Err()); err != nil {
		return fmt.Errorf("create a token of the service account %s/%s: %w",
			serviceAccount.Namespace, serviceAccount.Name, err)
	}
	certificate, err := p.authority.Server("127.0.0.1")
	if err != nil {
		return err
	}
	p.token, _ = edit.Get(response.Fields(), "status", "token").(string)
	p.proxy, err = apiproxy.Start(p.api.FastConfig(), p.token, certificate, p.authority.PEM())
	if err != nil {
		return err
	}
	p.proxy.OnCreated = p.effects.afterCreation
	p.api.AnnounceWritesTo(p.proxy)
	return nil
}

// startServer starts the webhook's server, or connects to it if it is already running.
func (p *Program) startServer(ctx context.Context) (err error) {
	defer p.project.Waits.For(project.ForStart).Begin()()
	p.endpoint, err = p.newServer(ctx)
	if failed, hasRun := errors.AsType[*deploy.StartError](err); hasRun {
		p.info.StartError = p.explainStart(failed)
		p.redactOutput(failed)
		return nil
	}
	if err != nil {
		return err
	}
	p.info.HasExitedOnce, p.output = p.endpoint.HasExitedOnce, p.Follow()
	return nil
}

func (p *Program) newServer(ctx context.Context) (*deploy.Endpoint, error) {
	switch {
	case p.project.Handler != nil:
		ctx, p.stopHandler = context.WithCancel(ctx)
		handler, err := p.project.Handler(ctx, p.proxy.RESTConfig())
		if err != nil {
			return nil, fmt.Errorf("make the webhook's handler: %w", err)
		}
		return deploy.Serve(handler, p.authority, p.project.Manifests.ServerNames())
	case p.command != nil:
		return deploy.Start(ctx, *p.command)
	case p.project.Config.Run != nil:
		return p.startProcess(ctx)
	}
	return deploy.Connect(ctx, p.project.Config.URL, p.project.CA)
}

// Follow starts to capture the program's output. The returned function returns the output so far, or
// only its end if it is long.
func (p *Program) Follow() func() string { return p.endpoint.Follow() }

// LastOutput returns what the current server has printed since it was ready.
func (p *Program) LastOutput() string { return p.output() }

// redactOutput redacts and then shortens the program's output in err if that is a *deploy.StartError.
func (p *Program) redactOutput(err error) {
	if failed, hasRun := errors.AsType[*deploy.StartError](err); hasRun {
		failed.Output = process.End(withoutRepeats(p.project.Redactor().Text(failed.Output)))
	}
}

// IsOwn reports whether a certificate was issued by Gatehouse's certificate authority.
func (p *Program) IsOwn(certificate *x509.Certificate) bool {
	return certificate.CheckSignatureFrom(p.authority.Certificate) == nil
}

// Restart stops the process and starts it again.
func (p *Program) Restart(ctx context.Context) error {
	if !p.project.StartsProcess() {
		return deploy.ErrNotStarted
	}
	if err := p.Lost(); err != nil {
		p.restartError = err
		p.api.Fail(err)
		return err
	}
	defer p.project.Waits.For(project.ForStart).Begin()()
	requests := p.proxy.Follow()
	endpoint, err := p.endpoint.Restart(ctx)
	if p.requestsAfterRestart == nil && (p.recoveries > 0 || err != nil) {
		p.requestsAfterRestart = requests
	}
	if p.info.Images != nil && !errors.As(err, new(*deploy.StartError)) { // the engine or an init container has failed
		p.api.Fail(err)
	}
	p.redactOutput(err)
	p.endpoint, p.restartError = cmp.Or(endpoint, p.endpoint), err
	p.output = p.Follow()
	return err
}

// Lost returns an error if Gatehouse can no longer reach the container in which the program should
// run. That is an error of the environment, not a crash of the webhook.
func (p *Program) Lost() error {
	if p.endpoint == nil || p.restartError != nil {
		return nil
	}
	return p.endpoint.Err()
}

// RestartError returns why the process no longer runs, or nil.
func (p *Program) RestartError() error { return p.restartError }

// maxRecoveries is how often a process that has ended is started again.
const maxRecoveries = 20

var errEndsOften = fmt.Errorf("the webhook's process exited more than %d times", maxRecoveries)

// MayRecover counts a crash, and reports whether the process should be started again.
func (p *Program) MayRecover() bool {
	p.recoveries++
	if p.recoveries > maxRecoveries {
		p.restartError = errEndsOften
	}
	return p.recoveries <= maxRecoveries
}

// LacksServer returns a gap that says why the webhook's server is not running, or the zero Gap if
// it is running.
func (p *Program) LacksServer() reports.Gap {
	switch {
	case p.endpoint == nil:
		return reports.Gap{
			Key: "start", Reason: "the webhook does not start", Fix: check.CorrectFirst, Follows: check.StartsRule,
		}
	case errors.Is(p.restartError, errEndsOften):
		return reports.Gap{
			Key: "restart", Reason: errEndsOften.Error(), Fix: "Fix the crashes first.", Follows: check.AnswersRule,
		}
	case p.restartError != nil:
		return p.restartGap()
	}
	return reports.Gap{}
}

// restartGap returns the gap for a restart that has failed. It is a note if Gatehouse itself has
// stopped the process, and the new one only waits for its Lease.
func (p *Program) restartGap() reports.Gap {
	gap := reports.Gap{Key: "restart", Fix: cmp.Or(p.FixForLease(), check.CorrectFirst), Follows: check.StartsRule}
	problem := p.restartError.Error()
	if failed, hasRun := errors.AsType[*deploy.StartError](p.restartError); hasRun {
		problem, gap.IsNote = failed.Summary(), !failed.HasEnded && p.recoveries == 0 && p.FixForLease() != ""
	}
	gap.Reason = "the webhook does not start again: " + problem
	return gap
}

// FixForLease returns a fix if a restarted process had to wait for the Lease of its leader election,
// and otherwise "". Gatehouse does not delete that Lease: the controllers would then meet the object
// that has crashed them again, after each restart.
func (p *Program) FixForLease() string {
	failed, hasFailed := errors.AsType[*deploy.StartError](p.restartError)
	if p.requestsAfterRestart == nil || (hasFailed && failed.HasEnded) { // a process that ends does not wait
		return ""
	}
	requests := slices.DeleteFunc(p.requestsAfterRestart(), func(r apiproxy.Request) bool {
		return r.GroupResource() != coordinationv1.Resource("leases") || r.Info().Name == "" || r.Code != http.StatusOK
	})
	for i, r := range requests {
		// A process that may take a Lease writes it right after it has read it.
		next := slices.IndexFunc(requests[i+1:], func(other apiproxy.Request) bool { return other.Path == r.Path })
		if r.Method == http.MethodGet && (next < 0 || requests[i+1+next].Method == http.MethodGet) {
			return fmt.Sprintf("The restarted process waited for the Lease %s, so its controllers did not run. "+
				"Turn leader election off for the check, as with the argument --leader-elect=false.", r.Info().Name)
		}
	}
	return ""
}
