package check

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
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/deploy"
	"github.com/gatehouse-dev/gatehouse/suites/internal/deploy/apiproxy"
	"github.com/gatehouse-dev/gatehouse/suites/internal/deploy/config"
	"github.com/gatehouse-dev/gatehouse/suites/internal/deploy/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/generate"
	"github.com/gatehouse-dev/gatehouse/suites/internal/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/secrets"
)

// Env is a webhook under test behind an API server. Set the first group of fields and call Start.
// Checks that need only the manifests also work without Start. With StartPolicies, an Env tests policies
// instead.
type Env struct {
	Config    *config.File
	Manifests *manifests.Set
	// Written are the objects that the author has written. Those in samples.setup have no source.
	Written []*Sample
	// Handler makes the webhook's handler if it runs in this process. It must not change dir.
	Handler func(config *rest.Config, dir string) (http.Handler, error)
	// RotationWait is the time that the webhook has to serve a renewed certificate.
	RotationWait time.Duration
	// Vary returns the variations of a sample. The default is generate.Variations.
	Vary func(Object, *generate.Schema) []generate.Edits
	// OmitsTokens sends pods as they are written, without what the plugin ServiceAccount adds in a cluster.
	OmitsTokens bool
	// Schemas lets several Envs share the schemas of built-in kinds. It may be nil.
	Schemas *Schemas

	// Samples are the author's samples and the generated ones. Setup are the objects in samples.setup
	// that steps can remove.
	Samples []*Sample
	Setup   []Object
	// Server is the webhook's server. It is nil if StartError says why it has not started.
	Server     *deploy.Server
	StartError error
	// Proxy is between the webhook and the API server.
	Proxy *apiproxy.Proxy
	// Policies is nil if a webhook is under test.
	Policies *Policies
	// Rejected are the workloads in the manifests that the API server rejects.
	Rejected []*manifest.InvalidError
	// Requests is the number of steps that were made.
	Requests int
	*api

	target          runner.Target
	authority       *certs.Authority
	forwarder       *forwarder
	user            User // of the samples
	isRegistered    bool
	isBound         bool // the bindings of Policies exist
	needsRealWrites bool
	state           state
	hider           secrets.Hider
	counts          counts
	registrations   *registrations
	err             error // of the environment
	restartError    error
	cleanups        []func() error
}

// Start installs the manifests on the target, starts the webhook and registers it. A webhook that
// does not start because of a fault of its own is no error; see StartError. Call Close in any case.
func (e *Env) Start(ctx context.Context, target runner.Target) (err error) {
	e.target, e.counts, e.hider = target, newCounts(), secrets.NewHider(e.objects()...)
	if e.api, err = newAPI(target.RESTConfig(), e.Schemas); err != nil {
		return err
	}
	if e.authority, err = certs.NewAuthority("gatehouse-webhook-check"); err != nil {
		return err
	}
	if e.forwarder, err = newForwarder(e.authority, e.hider); err != nil {
		return err
	}
	e.cleanups = append(e.cleanups, e.forwarder.server.Stop)
	if err := e.installManifests(ctx); err != nil {
		return err
	}
	if err := e.watchRegistrations(ctx); err != nil {
		return err
	}
	if err := e.startProxy(ctx); err != nil {
		return err
	}
	if e.Server, err = e.startServer(ctx); err != nil {
		if ctx.Err() == nil && e.isFaultOfWebhook(err) {
			e.StartError, err = errors.Unwrap(err), nil
		}
		return err
	}
	e.cleanups = append(e.cleanups, func() error {
		e.forwarder.disconnect()
		return e.Server.Stop()
	})
	for _, step := range []func(context.Context) error{e.waitForWebhooks, e.connect, e.prepareSamples, e.register} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Close stops all that Start has started, except the target.
func (e *Env) Close() error {
	var errs []error
	for _, cleanup := range slices.Backward(e.cleanups) {
		errs = append(errs, cleanup())
	}
	return errors.Join(errs...)
}

// installManifests creates the objects that the webhook's server needs.
func (e *Env) installManifests(ctx context.Context) error {
	if err := e.discover(ctx, nil); err != nil {
		return err
	}
	var rejected []error
	for _, object := range e.Manifests.Installed {
		if err := e.install(ctx, object.Object); err != nil {
			rejected = append(rejected, e.rejection(object.Object, object.Position, err))
		}
	}
	if len(rejected) > 0 {
		return errors.Join(rejected...)
	}
	e.installConfigurations(ctx)
	return e.waitUntilInEffect(ctx)
}

// rejection returns the error for a manifest that was not created. It is a *manifest.InvalidError, unless
// the API server has not answered.
func (e *Env) rejection(object Object, at manifest.Position, err error) error {
	failure, hasAnswered := errors.AsType[*apierrors.StatusError](err)
	if hasAnswered {
		err = errors.New(e.hider.Status(failure.ErrStatus, secrets.Is(object)).Message)
	} else if e.ResourceOf(object) != nil {
		return err
	}
	return &manifest.InvalidError{
		Position: at, Object: fmt.Sprint(object["kind"], " ", nameOf(object)),
		Err: fmt.Errorf("the API server rejects the object: %w", err),
	}
}

// objects returns all objects that the author has written.
func (e *Env) objects() (objects []Object) {
	for _, o := range e.Manifests.Installed {
		objects = append(objects, o.Object)
	}
	for _, s := range e.Written {
		objects = append(objects, s.Object)
	}
	return objects
}

// Hide returns a text of the webhook without the values of Secrets.
func (e *Env) Hide(text string) string { return e.hider.Hide(text) }

// waitUntilInEffect waits until all that was installed affects new requests.
func (e *Env) waitUntilInEffect(ctx context.Context) error {
	var resources []schema.GroupResource
	for _, name := range []string{
		"mutatingwebhookconfigurations.admissionregistration.k8s.io",
		"validatingwebhookconfigurations.admissionregistration.k8s.io",
		"validatingadmissionpolicybindings.admissionregistration.k8s.io",
		"customresourcedefinitions.apiextensions.k8s.io", "clusterrolebindings.rbac.authorization.k8s.io", "namespaces",
	} {
		resources = append(resources, schema.ParseGroupResource(name))
	}
	return e.target.WaitUntilEffective(ctx, resources...)
}

// startProxy starts the proxy, with the credentials of the webhook's service account. A webhook
// without manifests may do everything.
func (e *Env) startProxy(ctx context.Context) error {
	account := e.Manifests.WebhookAccount()
	object := Object{"apiVersion": "v1", "kind": "ServiceAccount",
		"metadata": Object{"name": account.Name, "namespace": account.Namespace}}
	err := e.install(ctx, object)
	if len(e.Config.Manifests) == 0 {
		subject := Object{"kind": "ServiceAccount", "name": account.Name, "namespace": account.Namespace}
		err = errors.Join(err, e.install(ctx, newBinding("cluster-admin", subject)), e.waitUntilInEffect(ctx))
	}
	answer := e.prepare(ctx, http.MethodPost, e.ResourceOf(object).path(object)+"/token",
		Object{"spec": Object{"expirationSeconds": 24 * 60 * 60}})
	if err := errors.Join(err, answer.err); err != nil {
		return fmt.Errorf("create a token of the service account %s/%s: %w", account.Namespace, account.Name, err)
	}
	certificate, err := e.authority.Server("127.0.0.1")
	if err != nil {
		return err
	}
	token, _ := get(answer.object, "status", "token").(string)
	if e.Proxy, err = apiproxy.Start(e.target.RESTConfig(), token, certificate, e.authority.PEM()); err != nil {
		return err
	}
	e.cleanups = append(e.cleanups, e.Proxy.Stop)
	return nil
}

// startServer starts the webhook's server, or connects to it if it is already running.
func (e *Env) startServer(ctx context.Context) (server *deploy.Server, err error) {
	var content []byte
	switch {
	case e.Handler != nil:
		dir, err := os.MkdirTemp("", "gatehouse-webhook-*")
		if err != nil {
			return nil, err
		}
		e.cleanups = append(e.cleanups, func() error { return os.RemoveAll(dir) })
		handler, err := e.Handler(e.Proxy.RESTConfig(), dir)
		if err != nil {
			return nil, fmt.Errorf("make the webhook's handler: %w", err)
		}
		return deploy.Serve(handler, e.authority, e.Manifests.ServerNames(), dir)
	case e.Config.Run != nil:
		if content, err = e.Proxy.Kubeconfig(); err != nil {
			return nil, err
		}
		server, err = deploy.Start(ctx, deploy.Command{
			Run: *e.Config.Run, ConfigDir: e.Config.Dir, Kubeconfig: content,
			Authority: e.authority, ServerNames: e.Manifests.ServerNames(),
		})
		if err != nil {
			return nil, &reports.InputError{Err: fmt.Errorf("%s: run: %w", e.Config.Path, err)}
		}
		return server, nil
	case e.Config.CA != "":
		if content, err = manifest.ReadFile(e.Config.Resolve(e.Config.CA)); err != nil {
			return nil, &reports.InputError{Err: err}
		}
	}
	if server, err = deploy.Connect(ctx, e.Config.URL, content); err == nil {
		return server, nil
	}
	if err = fmt.Errorf("%s: %w", e.Config.Path, err); errors.As(err, new(*net.OpError)) { // it is not running
		return nil, err
	}
	return nil, &reports.InputError{Err: err}
}

// isFaultOfWebhook reports whether a process has not started because of the webhook, and not because of
// its command in gatehouse.yaml: it runs without listening, or the API server has rejected its requests.
func (e *Env) isFaultOfWebhook(err error) bool {
	return errors.Is(err, deploy.ErrNotReady) || slices.ContainsFunc(e.Proxy.Requests(), func(r apiproxy.Request) bool {
		return r.Code == http.StatusForbidden || r.Code == http.StatusUnprocessableEntity || r.Unserved(err.Error()) != ""
	})
}

// WaitUntilIdle waits a short time until the webhook's process sends no more requests to the API server.
func (e *Env) WaitUntilIdle(ctx context.Context) {
	for range 25 {
		requests := e.Proxy.Follow()
		Sleep(ctx, 20*time.Millisecond)
		if len(requests()) == 0 {
			return
		}
	}
}

// connect makes the clients of the webhooks. A process that makes its own certificate gets some
// seconds to write the issuer into its configurations.
func (e *Env) connect(ctx context.Context) error {
	for attempt := 1; ; attempt++ {
		caBundles, err := e.adoptConfigurations(ctx)
		if err != nil {
			return err
		}
		clients, isTrusted := map[*manifests.Webhook]*deploy.Client{}, true
		shared := map[[2]string]*deploy.Client{} // so that webhooks share connections
		for _, h := range e.Manifests.AllWebhooks() {
			identity := [2]string{h.ServerName(), string(caBundles[h])}
			if shared[identity] == nil {
				client := e.Server.NewClient(ctx, h.ServerName(), caBundles[h])
				if client.Certificate != nil && e.IsOwn(client.Certificate) { // a webhook may register any name later
					client = e.Server.NewClient(ctx, "localhost", nil)
				}
				shared[identity] = client
			}
			clients[h] = shared[identity]
			if clients[h].Certificate != nil {
				_, err := clients[h].Certificate.Verify(x509.VerifyOptions{Roots: clients[h].TLS.RootCAs})
				isTrusted = isTrusted && !errors.As(err, new(x509.UnknownAuthorityError))
			}
		}
		if isTrusted || e.Config.URL != "" || attempt == 50 {
			e.forwarder.connect(clients)
			return e.forwardConversions(ctx)
		}
		Sleep(ctx, 100*time.Millisecond)
	}
}

// Client returns the client with which the forwarder calls a webhook.
func (e *Env) Client(h *manifests.Webhook) *deploy.Client { return e.forwarder.client(h) }

// IsOwn reports whether Gatehouse has made a certificate.
func (e *Env) IsOwn(certificate *x509.Certificate) bool {
	return certificate.CheckSignatureFrom(e.authority.Certificate) == nil
}

// Restart stops the webhook's process and starts it again. If isRegistered is true, the API server
// calls the webhook for the requests of the starting process, as in a cluster.
func (e *Env) Restart(ctx context.Context, isRegistered bool) error {
	if e.Config.Run == nil {
		return deploy.ErrNotStarted
	}
	e.forwarder.disconnect()
	e.forwarder.locked(func() { e.forwarder.isOff = !isRegistered })
	defer e.forwarder.locked(func() { e.forwarder.isOff = false })
	server, err := e.Server.Restart(ctx)
	e.restartError = err
	if err != nil {
		return err
	}
	e.Server = server
	e.err = cmp.Or(e.err, e.connect(ctx))
	return nil
}

// Recover starts the webhook's process again if it has ended, as Kubernetes does. It reports whether
// the process had ended.
func (e *Env) Recover(ctx context.Context) bool {
	if e.Config.Run == nil || !e.Server.HasEnded(ctx) {
		return false
	}
	_ = e.Restart(ctx, false) // later checks say that it has failed
	return true
}

// lacks returns why a check cannot run. The gap has no reason if it can.
func (e *Env) lacks(need Need) reports.Gap {
	switch {
	case need == NeedManifests, need == NeedServer:
		return reports.Gap{}
	case e.Server == nil:
		return reports.Gap{Key: "start", Reason: "the webhook does not start"}
	case e.restartError != nil:
		return reports.Gap{Key: "restart", Reason: "the webhook does not start again"}
	}
	for _, h := range e.Manifests.Webhooks {
		if e.Reached(h) && !e.HasAnswered(h) {
			return reports.Gap{Key: "answers " + h.Name, Reason: h.Name + " gives no valid answer"}
		}
	}
	if need == NeedProxy && e.Config.URL != "" || need == NeedProcess && e.Config.Run == nil {
		return reports.Gap{
			Key: "process", Reason: "Gatehouse has not started the webhook's process",
			Remedy: "Set run in gatehouse.yaml.",
		}
	}
	return reports.Gap{}
}

// RunCases runs cases in the format of the fixtures while the webhooks are registered.
func (e *Env) RunCases(ctx context.Context, cases []*format.LoadedCase) (_ []reports.Case, err error) {
	e.arrange(ctx, Step{}, true)
	server, stop, err := runner.Connect(e.target)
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
