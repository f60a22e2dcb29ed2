package capture

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes"

	"github.com/gatehouse-dev/gatehouse/fakeapi/bounded"
	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/runner"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/apiproxy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/exchange"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/manifests"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/process"
	"github.com/gatehouse-dev/gatehouse/suites/webhookserver"
)

// testEnv holds the servers that a check starts, and the clients for them.
type testEnv struct {
	target runner.Target
	api    *apiClient
	// testServers are webhook servers of the suite, which record calls.
	testServers *webhookserver.Pool
	// proxy passes the webhook's requests on to the API server and records them.
	proxy     *apiproxy.Proxy
	authority *certs.Authority
	// server is the server of the webhook under test, and clients send reviews to it.
	server     *process.Server
	clients    map[*manifests.Webhook]*exchange.Client
	converters map[schema.GroupKind]converter
	matcher    matcher
	starts     int // see startAgain
	// answering is how long the webhook took for all reviews except edge cases. omitted counts the
	// reviews that were not sent because it is slow.
	answering time.Duration
	omitted   int
	answered  int // the size of the answers that the check keeps, in bytes

	cleanups []func() error
}

// omits reports whether to omit a review that is not needed for most rules, because the webhook is slow or
// its answers are very large.
func (env *testEnv) omits() bool {
	const limit, maxAnswered = 10 * time.Second, 128 << 20
	if env.answering < limit && env.answered < maxAnswered {
		return false
	}
	env.omitted++
	return true
}

// addCleanup makes close call f.
func (env *testEnv) addCleanup(f func() error) { env.cleanups = append(env.cleanups, f) }

// close stops what was started, in reverse order.
func (env *testEnv) close() error {
	var errs []error
	for i := len(env.cleanups) - 1; i >= 0; i-- {
		errs = append(errs, env.cleanups[i]())
	}
	env.cleanups = nil
	return errors.Join(errs...)
}

// addServerOutput adds the output of the webhook's process to an error, if the process has ended.
func (env *testEnv) addServerOutput(err error) error {
	if env.server == nil {
		return err
	}
	if exitError := env.server.ExitError(); exitError != nil {
		return fmt.Errorf("%w\nThe webhook's process has ended (%w). The end of its output:\n%s",
			err, exitError, env.server.Log())
	}
	return err
}

// addLastPanic adds the last panic in the log of the webhook to the problem of a call, if the webhook closed the
// connection.
func (env *testEnv) addLastPanic(c *Call) {
	if c.Fault != exchange.ConnectionClosed {
		return
	}
	if reason := env.server.LastPanic(); reason != "" {
		c.Problem += ". The last panic in its log: " + reason
	}
}

// maxStarts limits how often a process is started again.
const maxStarts = 5

// startAgain starts the webhook's process again after a review ended it, as Kubernetes does, so that the following
// reviews get answers. It reports whether the process started.
func (env *testEnv) startAgain(ctx context.Context) bool {
	if env.starts == maxStarts {
		return false
	}
	env.starts++
	server, err := env.server.Restart(ctx)
	if err != nil {
		return false
	}
	env.server = server
	env.addCleanup(server.Stop)
	return true
}

// startAPIServer starts the API server and creates the objects that the webhook's server needs.
func (env *testEnv) startAPIServer(ctx context.Context, in Input) (reports.TargetInfo, error) {
	opened, err := in.OpenTarget(ctx)
	if err != nil {
		return reports.TargetInfo{Name: in.TargetName}, err
	}
	env.target = opened
	env.addCleanup(opened.Stop)
	info := opened.Info()
	if env.testServers, err = webhookserver.NewPool(opened.WebhookAddress()); err != nil {
		return info, err
	}
	env.addCleanup(env.testServers.Close)
	if env.api, err = newAPIClient(opened); err != nil {
		return info, err
	}
	for _, object := range in.Manifests.Installed {
		if err := env.api.install(ctx, object); err != nil {
			return info, &UsageError{fmt.Errorf("the API server rejects the manifest of %s %s: %w",
				object.GetKind(), object.GetName(), err)}
		}
	}
	if err := installConfigurations(ctx, env.api, in.Manifests.Webhooks); err != nil {
		return info, err
	}
	return info, env.api.waitUntilInEffect(ctx)
}

// startWebhook starts the webhook's server with the credentials of its service account, and
// connects to it. It returns the certificates that the server presents.
func (env *testEnv) startWebhook(ctx context.Context, in Input) (_ map[*manifests.Webhook]Certificate, err error) {
	if env.authority, err = certs.NewAuthority("gatehouse-webhook-check"); err != nil {
		return nil, err
	}
	token, err := env.serviceAccountToken(ctx, in.Manifests.WebhookAccount())
	if err != nil {
		return nil, err
	}
	certificate, err := env.authority.Server("127.0.0.1")
	if err != nil {
		return nil, err
	}
	env.proxy, err = apiproxy.Start(env.target.RESTConfig(), token, certificate, env.authority.PEM())
	if err != nil {
		return nil, err
	}
	env.addCleanup(env.proxy.Stop)
	if env.server, err = env.startServer(ctx, in); err != nil {
		return nil, err
	}
	env.addCleanup(env.server.Stop)
	env.waitUntilIdle(ctx) // the process may write its configurations
	if in.startsWebhook() {
		env.waitUntilTrusted(ctx, in.Manifests.Webhooks[0])
	}
	certificates := env.connect(ctx, in.Manifests.Webhooks)
	return certificates, env.forwardConversions(ctx, in.Manifests.CRDs)
}

// isFault reports whether a server that did not start is a fault of the webhook, not of its command in gatehouse.yaml:
// it runs without listening, or the API server rejected one of its requests because it lacks a permission, because
// there is no such resource, or because the request is invalid.
func (env *testEnv) isFault(startError error) bool {
	return errors.Is(startError, process.ErrNotReady) ||
		env.proxy != nil && slices.ContainsFunc(env.proxy.Requests(), func(r apiproxy.Request) bool {
			return r.Code == http.StatusForbidden || r.Code == http.StatusUnprocessableEntity ||
				r.Unserved(startError.Error()) != ""
		})
}

// serviceAccountToken returns a token of a service account. It creates the account if necessary.
func (env *testEnv) serviceAccountToken(ctx context.Context, account manifests.Account) (string, error) {
	clientset, err := kubernetes.NewForConfig(env.target.RESTConfig())
	if err != nil {
		return "", err
	}
	if err := env.api.ensureNamespace(ctx, account.Namespace, nil); err != nil {
		return "", err
	}
	accounts := clientset.CoreV1().ServiceAccounts(account.Namespace)
	object := &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Name: account.Name}}
	switch _, err := accounts.Create(ctx, object, metav1.CreateOptions{}); {
	case err == nil:
		env.api.addCreated(fmt.Sprintf("/api/v1/namespaces/%s/serviceaccounts/%s", account.Namespace, account.Name))
	case !apierrors.IsAlreadyExists(err):
		return "", fmt.Errorf("create the service account %s/%s: %w", account.Namespace, account.Name, err)
	}
	answer, err := accounts.CreateToken(ctx, account.Name, &authenticationv1.TokenRequest{}, metav1.CreateOptions{})
	if err != nil {
		return "", fmt.Errorf("create a token of the service account %s/%s: %w", account.Namespace, account.Name, err)
	}
	return answer.Status.Token, nil
}

// startServer starts the webhook's server, or connects to it if it is already running.
func (env *testEnv) startServer(ctx context.Context, in Input) (*process.Server, error) {
	switch {
	case in.Handler != nil:
		dir, err := os.MkdirTemp("", "gatehouse-webhook-*")
		if err != nil {
			return nil, err
		}
		env.addCleanup(func() error { return os.RemoveAll(dir) })
		handler, err := in.Handler(Environment{RESTConfig: env.proxy.RESTConfig(), Dir: dir})
		if err != nil {
			return nil, fmt.Errorf("make the webhook's handler: %w", err)
		}
		return process.Serve(handler, env.authority, in.Manifests.ServerNames(), dir)
	case in.Config.Run != nil:
		kubeconfig, err := env.proxy.Kubeconfig()
		if err != nil {
			return nil, err
		}
		server, err := process.Start(ctx, process.Command{
			Run: *in.Config.Run, ConfigDir: in.Config.Dir, Kubeconfig: kubeconfig,
			Authority: env.authority, ServerNames: in.Manifests.ServerNames(),
		})
		if err != nil {
			return nil, &UsageError{fmt.Errorf("%s: run: %w", in.Config.Path, err)}
		}
		return server, nil
	}
	var ca []byte
	if in.Config.CA != "" {
		var err error
		if ca, err = bounded.ReadFile(in.Config.Resolve(in.Config.CA)); err != nil {
			return nil, &UsageError{err}
		}
	}
	server, err := process.Connect(ctx, in.Config.URL, ca)
	switch {
	case errors.As(err, new(*net.OpError)): // the server is not running
		return nil, fmt.Errorf("%s: %w", in.Config.Path, err)
	case err != nil:
		return nil, &UsageError{fmt.Errorf("%s: %w", in.Config.Path, err)}
	}
	return server, nil
}

// waitUntilIdle waits until controllers in the webhook's process send no more requests to the API server.
func (env *testEnv) waitUntilIdle(ctx context.Context) {
	const pause, limit = 20 * time.Millisecond, 500 * time.Millisecond
	count := -1
	for start := time.Now(); time.Since(start) < limit; {
		now := len(env.proxy.Requests())
		if now == count {
			return
		}
		count = now
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
	}
}
