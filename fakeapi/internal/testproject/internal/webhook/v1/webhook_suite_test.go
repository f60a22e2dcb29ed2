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

	netv1 "github.com/gatehouse-dev/gatehouse/fakeapi/internal/testproject/api/v1"
	netv2 "github.com/gatehouse-dev/gatehouse/fakeapi/internal/testproject/api/v2"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/matchers"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

var (
	scheme    = runtime.NewScheme()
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

// newHandler returns the webhooks of the manager. Gatehouse serves them over HTTPS.
func newHandler(config *rest.Config) (http.Handler, error) {
	mgr, err := ctrl.NewManager(config, ctrl.Options{Scheme: scheme})
	if err != nil {
		return nil, err
	}
	if err := SetupRelayWebhookWithManager(mgr); err != nil {
		return nil, err
	}
	return mgr.GetWebhookServer().WebhookMux(), nil
}

var _ = BeforeSuite(func(ctx SpecContext) {
	ctrl.SetLogger(GinkgoLogr)
	Expect(errors.Join(netv1.AddToScheme(scheme), netv2.AddToScheme(scheme))).To(Succeed())

	By("starting fakeapi with the project's manifests and webhooks")
	server, err := webhook.Start(ctx, options)
	Expect(err).NotTo(HaveOccurred())
	DeferCleanup(server.Stop)

	k8sClient, err = client.New(server.RESTConfig(), client.Options{Scheme: scheme})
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
})

// These specs have a server of their own. They run the table, and check the properties of every webhook.
var _ = webhook.Specs(options)
