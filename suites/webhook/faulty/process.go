package faulty

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

// Server is the server of a webhook that runs in a process of its own.
type Server struct {
	// Address is the address to listen on.
	Address string
	// CertDir is the directory with tls.crt and tls.key.
	CertDir string
	// Handler handles the reviews.
	Handler http.Handler
}

// Main runs the webhook until the process receives SIGTERM or an interrupt.
func (w Webhook) Main(p Server) error {
	p.Handler = w.handler(webhook.Environment{})
	if w.Serve != nil {
		return w.Serve(p)
	}
	return p.run(p.currentCertificate(), (*http.Server).Shutdown)
}

// currentCertificate returns a configuration that reads the certificate again for each handshake.
func (p Server) currentCertificate() *tls.Config {
	return &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		certificate, err := p.load()
		return &certificate, err
	}}
}

func (p Server) load() (tls.Certificate, error) {
	return tls.LoadX509KeyPair(filepath.Join(p.CertDir, "tls.crt"), filepath.Join(p.CertDir, "tls.key"))
}

// run listens until the process receives SIGTERM or an interrupt, and then stops the server with
// end. If end is nil, it closes all connections immediately.
func (p Server) run(config *tls.Config, end func(*http.Server, context.Context) error) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	config.NextProtos = []string{"http/1.1"}
	server := &http.Server{Addr: p.Address, Handler: p.Handler, TLSConfig: config}
	ended := make(chan error, 1)
	go func() {
		<-ctx.Done()
		if end == nil {
			ended <- server.Close()
			return
		}
		limit, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		ended <- end(server, limit)
	}()
	if err := server.ListenAndServeTLS("", ""); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return <-ended
}

// CorrectWithOwnPath returns a correct webhook that writes its path and its rules into its configurations when it
// starts, and makes them match requests. Programs with the webhook library of Knative do this.
func CorrectWithOwnPath() Webhook {
	return Webhook{
		Name: "correct, and writes its own path", NeedsProcess: true,
		Manifests: []Edit{configurationAccess, {"path: /validate}", "path: /}"}, {"  rules:\n  - " + podRule + "\n", ""}},
		Serve: func(p Server) error {
			ctx, client := context.Background(), newClient().AdmissionregistrationV1()
			validating, err := client.ValidatingWebhookConfigurations().Get(ctx, "test-webhook", metav1.GetOptions{})
			if err != nil {
				return err
			}
			validating.Webhooks[0].ClientConfig.Service.Path = new("/validate")
			validating.Webhooks[0].MatchConditions = nil
			_, err = client.ValidatingWebhookConfigurations().Update(ctx, validating, metav1.UpdateOptions{})
			if err != nil {
				return err
			}
			mutating, err := client.MutatingWebhookConfigurations().Get(ctx, "test-webhook", metav1.GetOptions{})
			if err != nil {
				return err
			}
			mutating.Webhooks[0].Rules = []admissionregistrationv1.RuleWithOperations{{
				Operations: []admissionregistrationv1.OperationType{"CREATE", "DELETE"},
				Rule: admissionregistrationv1.Rule{
					APIGroups: []string{""}, APIVersions: []string{"v1"}, Resources: []string{"pods"}},
			}}
			_, err = client.MutatingWebhookConfigurations().Update(ctx, mutating, metav1.UpdateOptions{})
			if err != nil {
				return err
			}
			return p.run(p.currentCertificate(), (*http.Server).Shutdown)
		},
	}
}

// CorrectWithPolicies returns a correct webhook that denies all ConfigMaps while there is a Gadget that the check made
// from its schema, like a policy engine with a policy that has no limits. The check must not report these denials.
func CorrectWithPolicies() Webhook {
	const deployments = "- {apiGroups: [apps], resources: [deployments], verbs: [get]}"
	return Webhook{
		Name: "correct, and reads policies", NeedsProcess: true,
		Manifests: []Edit{{deployments, deployments +
			"\n- {apiGroups: [test.example.com], resources: [gadgets], verbs: [list]}"}},
		Handler: func(webhook.Environment) http.Handler {
			client := newClient().RESTClient()
			return newHandler(func(q *request) *admissionv1.AdmissionResponse {
				if q.path != "/validate" || q.Kind.Kind != "ConfigMap" || q.Operation == admissionv1.Delete ||
					q.object.DeletionTimestamp != nil {
					return correctResponse(q)
				}
				gadgets, err := client.Get().AbsPath("/apis/test.example.com/v1/gadgets").DoRaw(context.Background())
				if err == nil && bytes.Contains(gadgets, []byte(`"name":"gatehouse-`)) {
					return deny("a gadget forbids everything")
				}
				return correctResponse(q)
			})
		},
	}
}

// processFaults returns webhooks with faults that only a separate process can have.
func processFaults() []Webhook {
	return []Webhook{
		untrustedServer(),
		{Rule: "contract.endpoint.https-post-json", Name: "needs a permission that it does not have, to start",
			NeedsProcess: true,
			Serve: func(p Server) error {
				if _, err := newClient().CoreV1().Nodes().List(context.Background(), metav1.ListOptions{}); err != nil {
					return err
				}
				return p.run(p.currentCertificate(), (*http.Server).Shutdown)
			}},
		{Rule: "contract.availability.graceful-shutdown", Name: "closes all connections on SIGTERM",
			NeedsProcess: true,
			Serve: func(p Server) error {
				return p.run(p.currentCertificate(), nil)
			}},
		{Rule: "contract.availability.cert-rotation", Name: "reads its certificate only at the start",
			NeedsProcess: true,
			Serve: func(p Server) error {
				certificate, err := p.load()
				if err != nil {
					return err
				}
				return p.run(&tls.Config{Certificates: []tls.Certificate{certificate}}, (*http.Server).Shutdown)
			}},
		{Rule: "contract.availability.restart", Name: "denies requests until its cache is filled", NeedsProcess: true,
			Serve: untilCached(newHandler(func(*request) *admissionv1.AdmissionResponse {
				return deny("the cache is not filled")
			}))},
		{Rule: "contract.availability.restart", Name: "changes no objects until its cache is filled",
			NeedsProcess: true,
			Serve:        untilCached(newHandler(func(*request) *admissionv1.AdmissionResponse { return allow() }))},
		{Rule: "contract.availability.restart", Name: "answers no review until its cache is filled", NeedsProcess: true,
			Serve: untilCached(http.NotFoundHandler())},
		{Rule: "contract.availability.restart", Name: "writes the caBundle of its new certificate only once",
			NeedsProcess: true, Manifests: []Edit{configurationAccess}, Serve: withOwnCertificate(false)},
		{Rule: "contract.availability.restart", Name: "has replicas that replace each other's caBundle",
			NeedsProcess: true, Serve: withOwnCertificate(true),
			Manifests: []Edit{configurationAccess, {"spec:\n  selector: {matchLabels: {app: webhook}}",
				"spec:\n  replicas: 2\n  selector: {matchLabels: {app: webhook}}"}}},
		{Rule: "contract.availability.restart", Name: "needs itself to start", NeedsProcess: true,
			Serve: func(p Server) error {
				object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "webhook-settings"}}
				_, err := newClient().CoreV1().ConfigMaps("default").Create(context.Background(), object,
					metav1.CreateOptions{})
				if err != nil && !apierrors.IsAlreadyExists(err) {
					return err
				}
				return p.run(p.currentCertificate(), (*http.Server).Shutdown)
			}},
		{Rule: "contract.availability.restart", Name: "needs the resources of all API groups to start",
			NeedsProcess: true,
			Serve: func(p Server) error {
				if _, _, err := newClient().Discovery().ServerGroupsAndResources(); err != nil {
					return err
				}
				return p.run(p.currentCertificate(), (*http.Server).Shutdown)
			}},
		{Rule: "contract.availability.restart", Name: "needs the resources of all API groups for new pods",
			NeedsProcess: true,
			Serve: func(p Server) error {
				client, usual := newClient().Discovery(), p.Handler
				p.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if r.URL.Path == "/mutate" {
						if _, _, err := client.ServerGroupsAndResources(); err != nil {
							http.Error(w, err.Error(), http.StatusInternalServerError)
							return
						}
					}
					usual.ServeHTTP(w, r)
				})
				return p.run(p.currentCertificate(), (*http.Server).Shutdown)
			}},
		{Rule: "contract.availability.restart", Name: "starts only once", NeedsProcess: true,
			Serve: func(p Server) error {
				object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "webhook-lock"}}
				_, err := newClient().CoreV1().ConfigMaps(metav1.NamespaceSystem).Create(context.Background(), object,
					metav1.CreateOptions{})
				if err != nil {
					return err
				}
				return p.run(p.currentCertificate(), (*http.Server).Shutdown)
			}},
		{Rule: "contract.endpoint.https-post-json", Name: "needs a resource that not every cluster has, to start",
			NeedsProcess: true, Manifests: []Edit{{"- {apiGroups: [apps], resources: [deployments], verbs: [get]}",
				"- {apiGroups: [apps], resources: [deployments], verbs: [get]}\n" +
					"- {apiGroups: [gateway.networking.k8s.io], resources: [gateways], verbs: [list]}"}},
			Serve: func(p Server) error {
				path := "/apis/gateway.networking.k8s.io/v1/gateways"
				if _, err := newClient().RESTClient().Get().AbsPath(path).DoRaw(context.Background()); err != nil {
					return fmt.Errorf("%s: %w", path, err)
				}
				return p.run(p.currentCertificate(), (*http.Server).Shutdown)
			}},
		{Rule: "contract.endpoint.https-post-json", Name: "waits for something before it listens", NeedsProcess: true,
			Serve: func(Server) error {
				time.Sleep(time.Hour) // the check ends the process earlier
				return nil
			}},
		{Rule: "contract.endpoint.https-post-json", Name: "sends an invalid object to start", NeedsProcess: true,
			Serve: func(p Server) error {
				object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "Settings"}}
				_, err := newClient().CoreV1().ConfigMaps(metav1.NamespaceDefault).Create(context.Background(), object,
					metav1.CreateOptions{})
				if err != nil {
					return err
				}
				return p.run(p.currentCertificate(), (*http.Server).Shutdown)
			}},
		{Rule: "contract.endpoint.large-objects", Name: "ends its process with a large object", NeedsProcess: true,
			Handler: intercept(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
				if r.ContentLength > 1<<20 && r.ContentLength < 8<<20 {
					os.Exit(1)
				}
				next.ServeHTTP(w, r)
			})},
		{Rule: "contract.time.memory", Name: "keeps data of every request in memory", NeedsProcess: true,
			Handler: keepRequests},
	}
}

// configurationAccess lets the webhook change its configurations.
var configurationAccess = Edit{"- {apiGroups: [apps], resources: [deployments], verbs: [get]}",
	`- {apiGroups: [apps], resources: [deployments], verbs: [get]}
- apiGroups: [admissionregistration.k8s.io]
  resources: [validatingwebhookconfigurations, mutatingwebhookconfigurations]
  verbs: [get, update]`}

// withOwnCertificate returns a function that runs the webhook with a new certificate, and a moment later writes its
// authority into the webhook configurations. If replaces is false, it keeps a caBundle that is already there.
func withOwnCertificate(replaces bool) func(Server) error {
	return func(p Server) error {
		authority, err := certs.NewAuthority("test-webhook")
		if err != nil {
			return err
		}
		certificate, err := authority.Server("webhook.test-webhook.svc")
		if err != nil {
			return err
		}
		time.AfterFunc(time.Second, func() {
			if err := writeCABundle(authority.PEM(), replaces); err != nil {
				panic(err)
			}
		})
		return p.run(&tls.Config{Certificates: []tls.Certificate{certificate}}, (*http.Server).Shutdown)
	}
}

func writeCABundle(caBundle []byte, replaces bool) error {
	ctx, client := context.Background(), newClient().AdmissionregistrationV1()
	validating, err := client.ValidatingWebhookConfigurations().Get(ctx, "test-webhook", metav1.GetOptions{})
	if err != nil || len(validating.Webhooks[0].ClientConfig.CABundle) > 0 && !replaces {
		return err
	}
	mutating, err := client.MutatingWebhookConfigurations().Get(ctx, "test-webhook", metav1.GetOptions{})
	if err != nil {
		return err
	}
	validating.Webhooks[0].ClientConfig.CABundle = caBundle
	mutating.Webhooks[0].ClientConfig.CABundle = caBundle
	_, err = client.ValidatingWebhookConfigurations().Update(ctx, validating, metav1.UpdateOptions{})
	if err != nil {
		return err
	}
	_, err = client.MutatingWebhookConfigurations().Update(ctx, mutating, metav1.UpdateOptions{})
	return err
}

// newClient returns a client with the configuration that the process gets.
func newClient() *kubernetes.Clientset {
	config, err := clientcmd.BuildConfigFromFlags("", os.Getenv("KUBECONFIG"))
	if err != nil {
		panic(err)
	}
	config.QPS = -1 // no limit
	return kubernetes.NewForConfigOrDie(config)
}

// untilCached returns a function that runs the webhook, with another handler until it has listed objects.
func untilCached(early http.Handler) func(Server) error {
	return func(p Server) error {
		var isFilled atomic.Bool
		go func() {
			_, err := newClient().CoreV1().ConfigMaps("").List(context.Background(), metav1.ListOptions{})
			isFilled.Store(err == nil)
		}()
		usual := p.Handler
		p.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if isFilled.Load() {
				usual.ServeHTTP(w, r)
			} else {
				early.ServeHTTP(w, r)
			}
		})
		return p.run(p.currentCertificate(), (*http.Server).Shutdown)
	}
}

// keepRequests returns a handler that keeps 32 KiB of memory for each request.
func keepRequests(webhook.Environment) http.Handler {
	var mu sync.Mutex
	var kept [][]byte
	return newHandler(func(q *request) *admissionv1.AdmissionResponse {
		memory := make([]byte, 32<<10)
		for i := 0; i < len(memory); i += 4 << 10 { // the system only allocates pages that are written to
			memory[i] = 1
		}
		mu.Lock()
		kept = append(kept, memory)
		mu.Unlock()
		return correctResponse(q)
	})
}
