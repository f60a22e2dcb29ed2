package undertest

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/apiproxy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/pod"
)

// Program is the server of a webhook, with its way to the API server. It redacts the values of Secrets in
// its output.
type Program struct {
	// Endpoint is nil if the server has not started.
	Endpoint *deploy.Endpoint
	// Proxy is between the webhook and the API server.
	Proxy *apiproxy.Proxy
	// Effects knows what the program has written.
	Effects *Effects
	// StartError says why the process has not become ready, or is nil.
	StartError *StartError
	// Container is the one that the process stands for, and CommandLine has the words that have started it. Both
	// are empty if the manifests have no workload for the webhook.
	Container   pod.Container
	CommandLine []string
	// Images is nil for a local program.
	Images *deploy.Images
	// HasExitedOnce is that of the first Endpoint.
	HasExitedOnce bool

	options   *Options
	redactor  secrets.Redactor
	api       *api
	authority *certs.Authority
	token     string // of the service account
	// ownSecrets are the Secrets to which Gatehouse has given its certificate.
	ownSecrets   []pod.MountedSecret
	recoveries   int
	restartError error
}

// Protection names the objects that the program cannot change. The zero value names none.
type Protection struct {
	// Has reports whether the object at a URL path is protected.
	Has func(path string) bool
	// OnWrite gets the object that a write of the program would have stored there.
	OnWrite func(path string, written Object)
}

// start starts the proxy and the server. Call stop in any case.
func (p *Program) start(ctx context.Context, protection Protection) error {
	if err := p.startProxy(ctx); err != nil {
		return err
	}
	p.Proxy.IsProtected, p.Proxy.OnProtected = protection.Has, protection.OnWrite
	return p.startServer(ctx)
}

func (p *Program) stop() (err error) {
	if p.Endpoint != nil {
		err = p.Endpoint.Stop()
	}
	if p.Proxy != nil {
		err = errors.Join(err, p.Proxy.Stop())
	}
	return err
}

// startProxy starts the proxy, with the credentials of the webhook's service account. A webhook
// without manifests may do everything.
func (p *Program) startProxy(ctx context.Context) error {
	account, object := p.options.Manifests.WebhookAccount(), p.options.account()
	err := p.api.install(ctx, edit.NewNamespace(account.Namespace, nil))
	if _, notFound := p.api.Read(ctx, object); notFound != nil {
		err = errors.Join(err, p.api.install(ctx, object))
	}
	delete(p.api.defaults, p.api.PathOf(object)) // the token would end with the account
	if len(p.options.Config.Manifests) == 0 {
		subject := Object{"kind": "ServiceAccount", "name": account.Name, "namespace": account.Namespace}
		err = errors.Join(err, p.api.install(ctx, newBinding("cluster-admin", subject)), p.api.waitUntilInEffect(ctx))
	}
	answer := p.api.prepare(ctx, http.MethodPost, p.api.PathOf(object)+"/token",
		Object{"spec": Object{"expirationSeconds": 24 * 60 * 60}})
	if err := errors.Join(err, answer.Err()); err != nil {
		return fmt.Errorf("create a token of the service account %s/%s: %w", account.Namespace, account.Name, err)
	}
	certificate, err := p.authority.Server("127.0.0.1")
	if err != nil {
		return err
	}
	p.token, _ = edit.Get(answer.Fields(), "status", "token").(string)
	p.Proxy, err = apiproxy.Start(p.api.target.RESTConfig(), p.token, certificate, p.authority.PEM())
	if err != nil {
		return err
	}
	p.Proxy.OnWrite = func(r apiproxy.Request) { p.Effects.beforeWrite(context.WithoutCancel(ctx), r) }
	p.Proxy.OnCreated = p.Effects.afterCreation
	return nil
}

// startServer starts the webhook's server, or connects to it if it is already running.
func (p *Program) startServer(ctx context.Context) (err error) {
	p.Endpoint, err = p.newServer(ctx)
	if failed, hasRun := errors.AsType[*deploy.StartError](p.redactOutput(err)); hasRun {
		p.StartError = p.explainStart(failed)
		return nil
	}
	p.HasExitedOnce = err == nil && p.Endpoint.HasExitedOnce
	return err
}

func (p *Program) newServer(ctx context.Context) (server *deploy.Endpoint, err error) {
	var content []byte
	switch {
	case p.options.Handler != nil:
		handler, err := p.options.Handler(p.Proxy.RESTConfig())
		if err != nil {
			return nil, fmt.Errorf("make the webhook's handler: %w", err)
		}
		return deploy.Serve(handler, p.authority, p.options.Manifests.ServerNames())
	case p.options.Config.Run != nil:
		return p.startProcess(ctx)
	case p.options.Config.CA != "":
		if content, err = manifest.ReadFile(p.options.Config.Resolve(p.options.Config.CA)); err != nil {
			return nil, &reports.InputError{Err: err}
		}
	}
	server, err = deploy.Connect(ctx, p.options.Config.URL, content)
	if err == nil {
		return server, nil
	}
	err = fmt.Errorf("%s: %w", p.options.Config.Path, err)
	if errors.As(err, new(*net.OpError)) { // it is not running
		return nil, err
	}
	return nil, &reports.InputError{Err: err}
}

// Follow returns a function that returns the end of the output after this call.
func (p *Program) Follow() func() string {
	output := p.Endpoint.Follow()
	return func() string { return p.redactor.Text(output()) }
}

// redactOutput redacts the output in the error of a start, and returns the error.
func (p *Program) redactOutput(err error) error {
	if failed, hasRun := errors.AsType[*deploy.StartError](err); hasRun {
		failed.Output = p.redactor.Text(failed.Output)
	}
	return err
}

// IsOwn reports whether Gatehouse has made a certificate.
func (p *Program) IsOwn(certificate *x509.Certificate) bool {
	return certificate.CheckSignatureFrom(p.authority.Certificate) == nil
}

// isProcess reports whether Gatehouse starts the program as a process.
func (p *Program) isProcess() bool { return p.options.Config.Run != nil }

// restart stops the process and starts it again.
func (p *Program) restart(ctx context.Context) error {
	if !p.isProcess() {
		return deploy.ErrNotStarted
	}
	if err := p.lost(); err != nil {
		p.restartError, p.api.err = err, err
		return err
	}
	endpoint, err := p.Endpoint.Restart(ctx)
	if p.Images != nil && !errors.As(err, new(*deploy.StartError)) { // the engine or an init container has failed
		p.api.err = cmp.Or(p.api.err, err)
	}
	p.Endpoint, p.restartError = cmp.Or(endpoint, p.Endpoint), p.redactOutput(err)
	return err
}

// lost returns an error if Gatehouse has lost the container in which the program should run.
func (p *Program) lost() error {
	if p.Endpoint == nil || p.restartError != nil {
		return nil
	}
	return p.Endpoint.Err()
}

// RestartError returns why the process no longer runs, or nil.
func (p *Program) RestartError() error { return p.restartError }

// maxRecoveries is how often a process that has ended is started again.
const maxRecoveries = 20

var errEndsOften = fmt.Errorf("the webhook's process has ended more than %d times", maxRecoveries)

// mayRecover counts a crash, and reports whether the process should be started again.
func (p *Program) mayRecover() bool {
	p.recoveries++
	if p.recoveries > maxRecoveries {
		p.restartError = errEndsOften
	}
	return p.recoveries <= maxRecoveries
}

// lacksServer returns why the webhook's server does not run. The gap has no reason if it does.
func (p *Program) lacksServer() reports.Gap {
	switch {
	case p.Endpoint == nil:
		return reports.Gap{Key: "start", Reason: "the webhook does not start", Remedy: correctFirst}
	case errors.Is(p.restartError, errEndsOften):
		return reports.Gap{Key: "restart", Reason: errEndsOften.Error(), Remedy: "Correct the crashes first."}
	case p.restartError != nil:
		reason := "the webhook does not start again: " + p.redactor.Text(p.restartError.Error())
		return reports.Gap{Key: "restart", Reason: reason, Remedy: correctFirst}
	}
	return reports.Gap{}
}
