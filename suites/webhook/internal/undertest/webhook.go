package undertest

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"reflect"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/tables"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/webhookserver"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
	"github.com/gatehouse-dev/gatehouse/suites/target"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/apiproxy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/pod"
)

// Webhook is a webhook under test behind an API server. Call [NewWebhook] and Start. Checks that need
// only the manifests also work without Start.
type Webhook struct {
	Options
	Results
	running
	cluster
}

// Options describe a webhook.
type Options struct {
	Config    *config.File
	Manifests *manifests.Installation
	// Written are the author's samples. Check removes the source of those that are only setup.
	Written []*check.Sample
	// Tables have the author's cases.
	Tables *tables.Loaded
	// Handler makes the webhook's handler if it runs in this process.
	Handler func(*rest.Config) (http.Handler, error)
	Waits   Waits
}

// Results say what has happened to a webhook. They stay valid after Close.
type Results struct {
	// Target describes the API server.
	Target reports.TargetInfo
	// StartError says why the process has not become ready, or is nil.
	StartError *StartError
	// Container is the one that the process stands for, and CommandLine has the words that have started it. Both
	// are empty if the manifests have no workload for the webhook.
	Container   pod.Container
	CommandLine []string
	// Rejected are the objects in the manifests that the API server rejects, although the webhook can run without
	// them. Undefined are those of kinds that it does not serve.
	Rejected  []*manifest.InvalidError
	Undefined []manifest.Object
	// Unregistered says why the API server has rejected some webhooks, or is nil. A check reports that too.
	Unregistered error

	counts    counts
	hasVaried bool // Check has run with variations
}

// running is the state between Start and Close.
type running struct {
	// Server is the webhook's server. It is nil if that has not started.
	Server *deploy.Endpoint
	// Proxy is between the webhook and the API server.
	Proxy *apiproxy.Proxy

	forwarder *forwarder
	authority *certs.Authority
	token     string          // of the service account
	samples   []*check.Sample // the author's and the generated ones
	cleanups  []func() error
	runner    *runner.Runner

	registrations *registrations
	registered    []Object // the configurations of the check
	isRegistered  bool
	isIsolated    bool // the API server skips all webhooks but those of the check

	// postponed are the objects that the API server has not accepted without the webhook.
	postponed []manifest.Object
	// ownSecrets are the Secrets to which Gatehouse has given its certificate.
	ownSecrets []pod.MountedSecret

	// finalizes has the results of addsFinalizer.
	finalizes map[schema.GroupResource]bool

	// survived has the steps that have reached the process and have not ended it.
	survived sets.Set[string]
	// crashes has the steps that have ended the process, and recoveries counts them.
	crashes                map[string][]*check.Result
	recoveries, reconnects int
	restartError           error
}

// NewWebhook returns a webhook with the default waits. Set its other options before Start.
func NewWebhook() *Webhook {
	return &Webhook{Options: Options{Tables: &tables.Loaded{}, Waits: DefaultWaits()}}
}

// Surroundings returns what checks know about the webhook.
func (w *Webhook) Surroundings() check.Surroundings {
	account := w.Manifests.WebhookAccount()
	return check.Surroundings{
		Webhooks:   w.Manifests.AllWebhooks(),
		Controller: check.ServiceAccount(account.Namespace, account.Name), AddsFinalizer: w.addsFinalizer,
	}
}

// addsFinalizer stores the old object of a step, and waits for a controller. It does so once for each kind.
func (w *Webhook) addsFinalizer(ctx context.Context, step check.Step) bool {
	kind := w.ResourceOf(step.Old).GroupResource()
	hasNew := func() bool {
		stored, err := w.Read(ctx, step.Old)
		return err == nil && !reflect.DeepEqual(get(stored, "metadata", "finalizers"), get(w.state.stored, "metadata", "finalizers"))
	}
	if _, isKnown := w.finalizes[kind]; !isKnown && w.Proxy.IsUsed() && w.arrange(ctx, step) {
		w.finalizes[kind] = w.Waits.Until(ctx, w.Waits.Caches, hasNew)
	}
	return w.finalizes[kind]
}

// Start starts an API server, installs the manifests, starts the webhook and registers it. A process that does
// not become ready is no error; see StartError. Call Close in any case.
func (w *Webhook) Start(ctx context.Context, options target.Options) error {
	w.counts, w.hider = newCounts(), secrets.NewHider(w.Objects()...)
	w.finalizes = map[schema.GroupResource]bool{}
	w.namespaces = map[string]Object{}
	w.crashes, w.survived = map[string][]*check.Result{}, sets.New[string]()
	if w.Config.Run != nil {
		w.Manifests.Program = w.Config.Run.Command[0]
	}
	if err := w.open(ctx, options); err != nil {
		return err
	}
	before := []func(context.Context) error{
		w.installManifests, w.watchRegistrations, w.startProxy, w.startServer,
	}
	if err := inOrder(ctx, before...); err != nil || w.StartError != nil {
		return err
	}
	w.cleanups = append(w.cleanups, func() error {
		w.forwarder.disconnect()
		return w.Server.Stop()
	})
	return inOrder(ctx, w.waitForWebhooks, w.connect, w.register, w.installPostponed)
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
func (w *Webhook) open(ctx context.Context, options target.Options) (err error) {
	if w.authority, err = certs.NewAuthority("gatehouse-webhook-check"); err != nil {
		return err
	}
	if w.forwarder, err = newForwarder(w.authority, w.hider); err != nil {
		return err
	}
	w.cleanups = append(w.cleanups, w.forwarder.server.Stop)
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
	w.isIsolated = options.Name == target.FakeAPI
	options.Isolated, options.Reachable = w.isIsolated, append(options.Reachable, w.forwarder.server.Address)
	opened, err := target.Open(ctx, options)
	if err != nil {
		return err
	}
	w.target, w.Target, w.cleanups = opened, opened.Info(), append(w.cleanups, opened.Stop)
	if w.runner, err = runner.New(unobserved{opened}, scripted); err != nil {
		return err
	}
	w.api, err = newAPI(opened.RESTConfig())
	return err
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

// Objects returns all objects that the author has written.
func (w *Webhook) Objects() (objects []Object) {
	for _, o := range w.Manifests.Installed {
		objects = append(objects, o.Object)
	}
	for _, c := range w.Tables.Cases {
		objects = append(objects, runner.ObjectsOf(c)...)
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
	if err := errors.Join(err, answer.Err()); err != nil {
		return fmt.Errorf("create a token of the service account %s/%s: %w", account.Namespace, account.Name, err)
	}
	certificate, err := w.authority.Server("127.0.0.1")
	if err != nil {
		return err
	}
	w.token, _ = get(answer.Fields(), "status", "token").(string)
	if w.Proxy, err = apiproxy.Start(w.target.RESTConfig(), w.token, certificate, w.authority.PEM()); err != nil {
		return err
	}
	w.cleanups = append(w.cleanups, w.Proxy.Stop)
	return nil
}

// startServer starts the webhook's server, or connects to it if it is already running.
func (w *Webhook) startServer(ctx context.Context) (err error) {
	w.Server, err = w.newServer(ctx)
	if failed, hasRun := errors.AsType[*deploy.StartError](err); hasRun {
		w.StartError = w.explainStart(failed)
		return nil
	}
	return err
}

func (w *Webhook) newServer(ctx context.Context) (server *deploy.Endpoint, err error) {
	var content []byte
	switch {
	case w.Handler != nil:
		handler, err := w.Handler(w.Proxy.RESTConfig())
		if err != nil {
			return nil, fmt.Errorf("make the webhook's handler: %w", err)
		}
		return deploy.Serve(handler, w.authority, w.Manifests.ServerNames())
	case w.Config.Run != nil:
		return w.startProcess(ctx)
	case w.Config.CA != "":
		if content, err = manifest.ReadFile(w.Config.Resolve(w.Config.CA)); err != nil {
			return nil, &reports.InputError{Err: err}
		}
	}
	server, err = deploy.Connect(ctx, w.Config.URL, content)
	if err == nil {
		return server, nil
	}
	err = fmt.Errorf("%s: %w", w.Config.Path, err)
	if errors.As(err, new(*net.OpError)) { // it is not running
		return nil, err
	}
	return nil, &reports.InputError{Err: err}
}

// WaitUntilIdle waits a short time until the webhook's process sends no more requests to the API server.
func (w *Webhook) WaitUntilIdle(ctx context.Context) {
	w.Waits.Until(ctx, w.Waits.Idle, func() bool {
		requests := w.Proxy.Follow()
		w.Waits.Sleep(ctx, w.Waits.Interval)
		return len(requests()) == 0
	})
}

// connect makes the clients of the webhooks. A process that makes its own certificate gets some
// seconds to write the issuer into its configurations.
func (w *Webhook) connect(ctx context.Context) (err error) {
	var clients map[*manifests.Webhook]*deploy.Client
	w.Waits.Until(ctx, w.Waits.Issuer, func() (isTrusted bool) {
		var caBundles map[*manifests.Webhook][]byte
		if caBundles, err = w.adoptConfigurations(ctx); err != nil {
			return true
		}
		clients, isTrusted = w.newClients(ctx, caBundles)
		return isTrusted || w.Config.URL != ""
	})
	if err != nil {
		return err
	}
	w.forwarder.connect(clients)
	if w.Server.RequiresClientCertificate(ctx) {
		return errors.New("the webhook wants a client certificate, which API servers send only if their " +
			"administrator has set that up: turn it off for the check, with a flag after the program or in run.env")
	}
	return nil
}

// newClients returns a client for each webhook, and whether all of them know the issuer of the server.
func (w *Webhook) newClients(
	ctx context.Context, caBundles map[*manifests.Webhook][]byte,
) (map[*manifests.Webhook]*deploy.Client, bool) {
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
	return clients, isTrusted
}

// RESTConfig returns the client configuration of an administrator.
func (w *Webhook) RESTConfig() *rest.Config { return w.target.RESTConfig() }

// Client returns the client with which the forwarder calls a webhook.
func (w *Webhook) Client(h *manifests.Webhook) *deploy.Client { return w.forwarder.client(h) }

// IsOwn reports whether Gatehouse has made a certificate.
func (w *Webhook) IsOwn(certificate *x509.Certificate) bool {
	return certificate.CheckSignatureFrom(w.authority.Certificate) == nil
}

// Restart stops the webhook's process and starts it again. The API server does not call the webhook
// in the meantime.
func (w *Webhook) Restart(ctx context.Context) error {
	w.forwarder.locked(func() { w.forwarder.isOff = true })
	defer w.forwarder.locked(func() { w.forwarder.isOff = false })
	return w.RestartAsInCluster(ctx)
}

// RestartAsInCluster is like Restart, but the API server calls the webhook for the requests of the
// starting process.
func (w *Webhook) RestartAsInCluster(ctx context.Context) error {
	if w.Config.Run == nil {
		return deploy.ErrNotStarted
	}
	w.forwarder.disconnect()
	server, err := w.Server.Restart(ctx)
	w.restartError = err
	if err != nil {
		return err
	}
	w.Server = server
	w.err = cmp.Or(w.err, w.connect(ctx))
	return nil
}

// RestartError returns why the process no longer runs, or nil.
func (w *Webhook) RestartError() error { return w.restartError }

// maxRecoveries is how often a process that has ended is started again.
const maxRecoveries = 12

var errEndsOften = fmt.Errorf("the webhook's process has ended more than %d times", maxRecoveries)

// Recover starts the webhook's process again if it has ended, as Kubernetes does. It reports whether
// the process had ended.
func (w *Webhook) Recover(ctx context.Context) bool {
	if w.Config.Run == nil || !w.Server.HasEnded(ctx) {
		return false
	}
	w.recoveries++
	if w.recoveries > maxRecoveries {
		w.restartError = errEndsOften
	} else {
		_ = w.Restart(ctx) // later checks say that it has failed
	}
	return true
}

const correctFirst = "Correct that first."

// Lacks returns why a check cannot run. The gap has no reason if it can.
func (w *Webhook) Lacks(need check.Need) reports.Gap {
	switch {
	case need == check.NeedManifests, need == check.NeedServer:
		return reports.Gap{}
	case w.lacksServer().Reason != "":
		return w.lacksServer()
	}
	all := w.Manifests.Webhooks
	if w.counts.ofChecks > 0 && slices.ContainsFunc(all, w.Reached) && !slices.ContainsFunc(all, w.hasAnswered) {
		return reports.Gap{Key: "answers", Reason: "the webhook gives no valid answer", Remedy: correctFirst}
	}
	if need == check.NeedProxy && w.Config.URL != "" || need == check.NeedProcess && w.Config.Run == nil {
		return reports.Gap{
			Key: "process", Reason: "Gatehouse has not started the webhook's process",
			Remedy: "Set run in gatehouse.yaml.",
		}
	}
	return reports.Gap{}
}

// lacksServer returns why the webhook's server does not run. The gap has no reason if it does.
func (w *Webhook) lacksServer() reports.Gap {
	switch {
	case w.Server == nil:
		return reports.Gap{Key: "start", Reason: "the webhook does not start", Remedy: correctFirst}
	case errors.Is(w.restartError, errEndsOften):
		return reports.Gap{Key: "restart", Reason: errEndsOften.Error(), Remedy: "Correct the crashes first."}
	case w.restartError != nil:
		return reports.Gap{Key: "restart", Reason: "the webhook does not start again", Remedy: correctFirst}
	}
	return reports.Gap{}
}
