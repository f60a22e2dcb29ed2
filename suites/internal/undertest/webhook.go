package undertest

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/deploy"
	"github.com/gatehouse-dev/gatehouse/suites/internal/deploy/apiproxy"
	"github.com/gatehouse-dev/gatehouse/suites/internal/deploy/config"
	"github.com/gatehouse-dev/gatehouse/suites/internal/deploy/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/secrets"
)

// Webhook is a webhook under test behind an API server. Set the first group of fields and call Start.
// Checks that need only the manifests also work without Start.
type Webhook struct {
	Config    *config.File
	Manifests *manifests.Set
	// Written are the objects that the author has written. Those in samples.setup have no source.
	Written []*check.Sample
	// Handler makes the webhook's handler if it runs in this process. It must not change dir.
	Handler func(config *rest.Config, dir string) (http.Handler, error)
	// RotationWait is the time that the webhook has to serve a renewed certificate.
	RotationWait time.Duration
	// OmitsTokens sends pods as they are written, without what the plugin ServiceAccount adds in a cluster.
	OmitsTokens bool

	// Server is the webhook's server. It is nil if StartError says why it has not started.
	Server     *deploy.Server
	StartError error
	// Proxy is between the webhook and the API server.
	Proxy *apiproxy.Proxy
	// Rejected are the workloads in the manifests that the API server rejects.
	Rejected []*manifest.InvalidError
	cluster

	samples       []*check.Sample // the author's and the generated ones
	authority     *certs.Authority
	forwarder     *forwarder
	isRegistered  bool
	counts        counts
	registrations *registrations
	restartError  error
	cleanups      []func() error
}

// WebhookOf returns the webhook of a check that is only for webhooks.
func WebhookOf(p *check.Pass) *Webhook { return p.UnderTest.(*Webhook) }

// Start installs the manifests on the target, starts the webhook and registers it. A webhook that
// does not start because of a fault of its own is no error; see StartError. Call Close in any case.
func (w *Webhook) Start(ctx context.Context, target runner.Target) (err error) {
	w.target, w.counts, w.hider = target, newCounts(), secrets.NewHider(w.objects()...)
	w.addsTokens = !w.OmitsTokens
	w.beforeWrite = func(context.Context) {}  // no webhook is called for the user who prepares steps
	w.selections = func() (all []Selection) { // the process may change them
		for _, h := range w.Manifests.Webhooks {
			all = append(all, selectionOf(h))
		}
		return all
	}
	if w.api, err = newAPI(target.RESTConfig(), nil); err != nil {
		return err
	}
	if w.authority, err = certs.NewAuthority("gatehouse-webhook-check"); err != nil {
		return err
	}
	if w.forwarder, err = newForwarder(w.authority, w.hider); err != nil {
		return err
	}
	w.cleanups = append(w.cleanups, w.forwarder.server.Stop)
	if err := w.installManifests(ctx); err != nil {
		return err
	}
	if err := w.watchRegistrations(ctx); err != nil {
		return err
	}
	if err := w.startProxy(ctx); err != nil {
		return err
	}
	if w.Server, err = w.startServer(ctx); err != nil {
		if ctx.Err() == nil && w.isFaultOfWebhook(err) {
			w.StartError, err = errors.Unwrap(err), nil
		}
		return err
	}
	w.cleanups = append(w.cleanups, func() error {
		w.forwarder.disconnect()
		return w.Server.Stop()
	})
	for _, step := range []func(context.Context) error{w.waitForWebhooks, w.connect, w.prepareSamples, w.register} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Close stops all that Start has started, except the target.
func (w *Webhook) Close() error {
	var errs []error
	for _, cleanup := range slices.Backward(w.cleanups) {
		errs = append(errs, cleanup())
	}
	return errors.Join(errs...)
}

// installManifests creates the objects that the webhook's server needs.
func (w *Webhook) installManifests(ctx context.Context) error {
	if err := w.discover(ctx, nil); err != nil {
		return err
	}
	var rejected []error
	for _, object := range w.Manifests.Installed {
		if err := w.install(ctx, object.Object); err != nil {
			rejected = append(rejected, w.rejection(object.Object, object.Position, err))
		}
	}
	if len(rejected) > 0 {
		return errors.Join(rejected...)
	}
	w.installConfigurations(ctx)
	return w.waitUntilInEffect(ctx)
}

// rejection returns the error for a manifest that was not created. It is a *manifest.InvalidError, unless
// the API server has not answered.
func (w *Webhook) rejection(object Object, at manifest.Position, err error) error {
	failure, hasAnswered := errors.AsType[*apierrors.StatusError](err)
	if hasAnswered {
		err = errors.New(w.hider.Status(failure.ErrStatus, secrets.Is(object)).Message)
	} else if w.ResourceOf(object) != nil {
		return err
	}
	return &manifest.InvalidError{
		Position: at, Object: fmt.Sprint(object["kind"], " ", nameOf(object)),
		Err: fmt.Errorf("the API server rejects the object: %w", err),
	}
}

// objects returns all objects that the author has written.
func (w *Webhook) objects() (objects []Object) {
	for _, o := range w.Manifests.Installed {
		objects = append(objects, o.Object)
	}
	return append(objects, objectsOf(w.Written)...)
}

// startProxy starts the proxy, with the credentials of the webhook's service account. A webhook
// without manifests may do everything.
func (w *Webhook) startProxy(ctx context.Context) error {
	account := w.Manifests.WebhookAccount()
	object := Object{"apiVersion": "v1", "kind": "ServiceAccount",
		"metadata": Object{"name": account.Name, "namespace": account.Namespace}}
	err := w.install(ctx, object)
	if len(w.Config.Manifests) == 0 {
		subject := Object{"kind": "ServiceAccount", "name": account.Name, "namespace": account.Namespace}
		err = errors.Join(err, w.install(ctx, newBinding("cluster-admin", subject)), w.waitUntilInEffect(ctx))
	}
	answer := w.prepare(ctx, http.MethodPost, objectPath(w.ResourceOf(object), object)+"/token",
		Object{"spec": Object{"expirationSeconds": 24 * 60 * 60}})
	if err := errors.Join(err, answer.err); err != nil {
		return fmt.Errorf("create a token of the service account %s/%s: %w", account.Namespace, account.Name, err)
	}
	certificate, err := w.authority.Server("127.0.0.1")
	if err != nil {
		return err
	}
	token, _ := get(answer.object, "status", "token").(string)
	if w.Proxy, err = apiproxy.Start(w.target.RESTConfig(), token, certificate, w.authority.PEM()); err != nil {
		return err
	}
	w.cleanups = append(w.cleanups, w.Proxy.Stop)
	return nil
}

// startServer starts the webhook's server, or connects to it if it is already running.
func (w *Webhook) startServer(ctx context.Context) (server *deploy.Server, err error) {
	var content []byte
	switch {
	case w.Handler != nil:
		dir, err := os.MkdirTemp("", "gatehouse-webhook-*")
		if err != nil {
			return nil, err
		}
		w.cleanups = append(w.cleanups, func() error { return os.RemoveAll(dir) })
		handler, err := w.Handler(w.Proxy.RESTConfig(), dir)
		if err != nil {
			return nil, fmt.Errorf("make the webhook's handler: %w", err)
		}
		return deploy.Serve(handler, w.authority, w.Manifests.ServerNames(), dir)
	case w.Config.Run != nil:
		if content, err = w.Proxy.Kubeconfig(); err != nil {
			return nil, err
		}
		server, err = deploy.Start(ctx, deploy.Command{
			Run: *w.Config.Run, ConfigDir: w.Config.Dir, Kubeconfig: content,
			Authority: w.authority, ServerNames: w.Manifests.ServerNames(),
		})
		if err != nil {
			return nil, &reports.InputError{Err: fmt.Errorf("%s: run: %w", w.Config.Path, err)}
		}
		return server, nil
	case w.Config.CA != "":
		if content, err = manifest.ReadFile(w.Config.Resolve(w.Config.CA)); err != nil {
			return nil, &reports.InputError{Err: err}
		}
	}
	if server, err = deploy.Connect(ctx, w.Config.URL, content); err == nil {
		return server, nil
	}
	if err = fmt.Errorf("%s: %w", w.Config.Path, err); errors.As(err, new(*net.OpError)) { // it is not running
		return nil, err
	}
	return nil, &reports.InputError{Err: err}
}

// isFaultOfWebhook reports whether a process has not started because of the webhook, and not because of
// its command in gatehouse.yaml: it runs without listening, or the API server has rejected its requests.
func (w *Webhook) isFaultOfWebhook(err error) bool {
	return errors.Is(err, deploy.ErrNotReady) || slices.ContainsFunc(w.Proxy.Requests(), func(r apiproxy.Request) bool {
		return r.Code == http.StatusForbidden || r.Code == http.StatusUnprocessableEntity || r.Unserved(err.Error()) != ""
	})
}

// WaitUntilIdle waits a short time until the webhook's process sends no more requests to the API server.
func (w *Webhook) WaitUntilIdle(ctx context.Context) {
	for range 25 {
		requests := w.Proxy.Follow()
		check.Sleep(ctx, 20*time.Millisecond)
		if len(requests()) == 0 {
			return
		}
	}
}

// connect makes the clients of the webhooks. A process that makes its own certificate gets some
// seconds to write the issuer into its configurations.
func (w *Webhook) connect(ctx context.Context) error {
	for attempt := 1; ; attempt++ {
		caBundles, err := w.adoptConfigurations(ctx)
		if err != nil {
			return err
		}
		clients, isTrusted := map[*manifests.Webhook]*deploy.Client{}, true
		shared := map[[2]string]*deploy.Client{} // so that webhooks share connections
		for _, h := range w.Manifests.AllWebhooks() {
			identity := [2]string{h.ServerName(), string(caBundles[h])}
			if shared[identity] == nil {
				client := w.Server.NewClient(ctx, h.ServerName(), caBundles[h])
				if client.Certificate != nil && w.IsOwn(client.Certificate) { // a webhook may register any name later
					client = w.Server.NewClient(ctx, "localhost", nil)
				}
				shared[identity] = client
			}
			clients[h] = shared[identity]
			if clients[h].Certificate != nil {
				_, err := clients[h].Certificate.Verify(x509.VerifyOptions{Roots: clients[h].TLS.RootCAs})
				isTrusted = isTrusted && !errors.As(err, new(x509.UnknownAuthorityError))
			}
		}
		if isTrusted || w.Config.URL != "" || attempt == 50 {
			w.forwarder.connect(clients)
			return w.forwardConversions(ctx)
		}
		check.Sleep(ctx, 100*time.Millisecond)
	}
}

// Client returns the client with which the forwarder calls a webhook.
func (w *Webhook) Client(h *manifests.Webhook) *deploy.Client { return w.forwarder.client(h) }

// IsOwn reports whether Gatehouse has made a certificate.
func (w *Webhook) IsOwn(certificate *x509.Certificate) bool {
	return certificate.CheckSignatureFrom(w.authority.Certificate) == nil
}

// Restart stops the webhook's process and starts it again. If isRegistered is true, the API server
// calls the webhook for the requests of the starting process, as in a cluster.
func (w *Webhook) Restart(ctx context.Context, isRegistered bool) error {
	if w.Config.Run == nil {
		return deploy.ErrNotStarted
	}
	w.forwarder.disconnect()
	w.forwarder.locked(func() { w.forwarder.isOff = !isRegistered })
	defer w.forwarder.locked(func() { w.forwarder.isOff = false })
	server, err := w.Server.Restart(ctx)
	w.restartError = err
	if err != nil {
		return err
	}
	w.Server = server
	w.err = cmp.Or(w.err, w.connect(ctx))
	return nil
}

// Recover starts the webhook's process again if it has ended, as Kubernetes does. It reports whether
// the process had ended.
func (w *Webhook) Recover(ctx context.Context) bool {
	if w.Config.Run == nil || !w.Server.HasEnded(ctx) {
		return false
	}
	_ = w.Restart(ctx, false) // later checks say that it has failed
	return true
}

// Lacks returns why a check cannot run. The gap has no reason if it can.
func (w *Webhook) Lacks(need check.Need) reports.Gap {
	switch {
	case need == check.NeedManifests, need == check.NeedServer:
		return reports.Gap{}
	case w.Server == nil:
		return reports.Gap{Key: "start", Reason: "the webhook does not start"}
	case w.restartError != nil:
		return reports.Gap{Key: "restart", Reason: "the webhook does not start again"}
	}
	for _, h := range w.Manifests.Webhooks {
		if w.Reached(h) && !w.HasAnswered(h) {
			return reports.Gap{Key: "answers " + h.Name, Reason: h.Name + " gives no valid answer"}
		}
	}
	if need == check.NeedProxy && w.Config.URL != "" || need == check.NeedProcess && w.Config.Run == nil {
		return reports.Gap{
			Key: "process", Reason: "Gatehouse has not started the webhook's process",
			Remedy: "Set run in gatehouse.yaml.",
		}
	}
	return reports.Gap{}
}

// RunCases runs cases in the format of the fixtures while the webhooks are registered.
func (w *Webhook) RunCases(ctx context.Context, cases []*format.LoadedCase) (_ []reports.Case, err error) {
	w.arrangeFor(ctx, check.Step{AwaitsInformers: true})
	server, stop, err := runner.Connect(w.target)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, stop()) }()
	var results []reports.Case
	for _, c := range cases {
		results = append(results, runner.Run(ctx, server, c))
	}
	return results, nil
}
