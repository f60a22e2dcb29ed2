package v1

import (
	"context"
	"errors"
	"net/http"
	"os"
	"testing"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	netv1 "github.com/gatehouse-dev/gatehouse/fakeapi/internal/testproject/api/v1"
	netv2 "github.com/gatehouse-dev/gatehouse/fakeapi/internal/testproject/api/v2"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/matchers"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

var (
	scheme    = runtime.NewScheme()
	api       *fakeapi.Server
	cfg       *rest.Config
	k8sClient client.Client

	options = webhook.Options{
		Manifests: []string{"../../../config/default"},
		Tests:     []string{"../../../test/relays.yaml"},
		Handler:   newHandler,
		Inputs:    10,
		Reports:   output.Files{Dir: os.Getenv("REPORTS")},
	}
)

func TestWebhooks(t *testing.T) {
	RegisterFailHandler(Fail)
	RunSpecs(t, "Webhook Suite")
}

// newHandler returns the webhooks of a manager. Gatehouse serves them over HTTPS.
func newHandler(ctx context.Context, config *rest.Config) (http.Handler, error) {
	mgr, err := newManager(ctx, config)
	if err != nil {
		return nil, err
	}
	return mgr.GetWebhookServer().WebhookMux(), nil
}

// newManager returns a manager with the webhooks. Its cache runs until ctx is done.
func newManager(ctx context.Context, config *rest.Config) (ctrl.Manager, error) {
	mgr, err := ctrl.NewManager(config, ctrl.Options{Scheme: scheme})
	if err != nil {
		return nil, err
	}
	if err := SetupRelayWebhookWithManager(mgr); err != nil {
		return nil, err
	}
	// mgr.GetClient reads from the cache. Do not call mgr.Start, which needs a certificate and a port.
	go func() { _ = mgr.GetCache().Start(ctx) }() // it fails only if it was started before
	if !mgr.GetCache().WaitForCacheSync(ctx) {
		return nil, context.Cause(ctx)
	}
	return mgr, nil
}

var _ = BeforeSuite(func(ctx SpecContext) {
	ctrl.SetLogger(GinkgoLogr)
	Expect(errors.Join(netv1.AddToScheme(scheme), netv2.AddToScheme(scheme))).To(Succeed())

	By("starting fakeapi with the project's manifests and webhooks")
	server, err := webhook.Start(ctx, options)
	Expect(err).NotTo(HaveOccurred())
	DeferCleanup(server.Stop)

	api, cfg = server.FakeAPI(), server.RESTConfig()
	k8sClient, err = client.New(cfg, client.Options{Scheme: scheme})
	Expect(err).NotTo(HaveOccurred())
})

var _ = Describe("A Relay", func() {
	It("cannot forward to localhost", func(ctx context.Context) {
		err := k8sClient.Create(ctx, &netv1.Relay{
			ObjectMeta: metav1.ObjectMeta{Name: "loop", Namespace: "default"},
			Spec:       netv1.RelaySpec{Target: "localhost"},
		})
		Expect(err).To(matchers.BeDeniedBy("vrelay-v1.kb.io"))
		Expect(err).To(matchers.HaveInvalidField("spec.target"))
	})

	It("gets a warning without replicas", func(ctx context.Context) {
		warnings := &matchers.WarningRecorder{}
		config := rest.CopyConfig(cfg)
		config.WarningHandlerWithContext = warnings
		warned, err := client.New(config, client.Options{Scheme: scheme})
		Expect(err).NotTo(HaveOccurred())

		Expect(warned.Create(ctx, &netv1.Relay{
			ObjectMeta: metav1.ObjectMeta{Name: "idle", Namespace: "default"},
			Spec:       netv1.RelaySpec{Target: "mail", Replicas: new(int32(0))},
		})).To(Succeed())
		Expect(warnings).To(matchers.HaveWarning("forwards nothing"))

		By("asking the server, which says why if it has not called a webhook")
		decisions := api.DecisionsOn("Relay", "default", "idle")
		Expect(decisions).To(matchers.HaveCalledWebhook("mrelay-v1.kb.io"))
		Expect(decisions[0].Steps).NotTo(ContainElement(HaveField("Configuration", HavePrefix("gatehouse"))))

		By("converting it")
		Expect(k8sClient.Get(ctx, client.ObjectKey{Namespace: "default", Name: "idle"}, &netv2.Relay{})).To(Succeed())
	})

	It("can be read by a webhook", func(ctx context.Context) {
		mgr, err := newManager(ctx, cfg)
		Expect(err).NotTo(HaveOccurred())
		Expect(mgr.GetClient().List(ctx, &netv1.RelayList{})).To(Succeed())
	})
})

// These specs have a server of their own. They run the table, and check the properties of every webhook.
var _ = webhook.Specs(options)
