package webhook_test

import (
	"net/http"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
	. "github.com/gatehouse-dev/gatehouse/suites/matchers"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

// These tests ask the server of Start for its decisions.

// startServers runs the servers of a project until the end of the test.
func (p project) startServers(t *testing.T) *webhook.Instance {
	t.Helper()
	instance, err := webhook.Start(t.Context(), p.options(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { NewWithT(t).Expect(instance.Stop()).To(Succeed()) })
	return instance
}

// createRed creates a red ConfigMap, and returns the decisions and the error.
func createRed(t *testing.T, instance *webhook.Instance, name string) ([]decision.Record, error) {
	object := &corev1.ConfigMap{Name: name, Data: map[string]string{"color": "red"}}
	_, err := checktest.Client(instance.RESTConfig()).Create(t.Context(), object, metav1.CreateOptions{})
	return instance.FakeAPI().DecisionsOn("ConfigMap", "default", name), err
}

func TestDecisionsHaveTheUsersNames(t *testing.T) {
	t.Parallel()
	for _, client := range []string{colorsURL, "{service: {namespace: shop, name: colors, port: 8443}}"} {
		g := NewWithT(t)
		instance := project{
			webhook: configuration{Client: client, Namespaces: "{matchLabels: {guarded: 'yes'}}"},
		}.startServers(t)

		decisions, err := createRed(t, instance, "skipped")
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(decisions).To(HaveExactElements(HaveField("Steps", HaveExactElements(And(
			HaveField("Configuration", "colors"), HaveField("Name", "colors.example.com"),
			HaveField("Reason", HavePrefix("namespaceSelector guarded=yes does not select namespace default")),
		)))))

		// A change takes effect, also if the writer sets clientConfig again.
		admin := &program{t: t, client: kubernetes.NewForConfigOrDie(instance.RESTConfig())}
		admin.patch("colors", "namespaceSelector: null, matchConditions: null, clientConfig: "+client)
		decisions, err = createRed(t, instance, "denied")
		g.Expect(err).To(BeDeniedBy("colors.example.com"))
		g.Expect(decisions).To(HaveCalledWebhook("colors.example.com"))
		g.Expect(decisions[0].Steps).To(HaveLen(1))
	}
}

func TestProgramMayRestoreItsConfiguration(t *testing.T) {
	t.Parallel()
	g := NewWithT(t)
	var first []admissionregistrationv1.ValidatingWebhook
	instance := project{more: administrator, start: func(client *kubernetes.Clientset) error {
		read, err := client.AdmissionregistrationV1().ValidatingWebhookConfigurations().
			Get(t.Context(), "colors", metav1.GetOptions{})
		first = read.Webhooks
		return err
	}}.startServers(t)

	all := kubernetes.NewForConfigOrDie(instance.RESTConfig()).AdmissionregistrationV1().ValidatingWebhookConfigurations()
	restored := &admissionregistrationv1.ValidatingWebhookConfiguration{Name: "colors", Webhooks: first}
	current, err := all.Get(t.Context(), "colors", metav1.GetOptions{})
	g.Expect(err).NotTo(HaveOccurred())
	restored.ResourceVersion = current.ResourceVersion
	g.Expect(all.Update(t.Context(), restored, metav1.UpdateOptions{})).Error().NotTo(HaveOccurred())
	_, err = createRed(t, instance, "a")
	g.Expect(err).To(BeDeniedBy("colors.example.com"))
}

func TestDecisionsShowAnIgnoredFailure(t *testing.T) {
	t.Parallel()
	g := NewWithT(t)
	instance := project{
		webhook: configuration{Fields: "failurePolicy: Ignore"}, handler: http.NotFoundHandler(),
	}.startServers(t)
	decisions, err := createRed(t, instance, "a")
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(decisions[0].Steps).To(HaveExactElements(HaveField("Outcome", decision.FailedOpen)))
}

func TestStartToleratesFlawedConfigurations(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]configuration{
		"a caBundle for an injector": {Client: `{url: "https://colors.example.com/", caBundle: ` + dummyBundle + `}`},
		"a rejected configuration":   {Annotations: "{'not a key': a}"},
	} {
		_, err := createRed(t, project{webhook: c}.startServers(t), "a")
		NewWithT(t).Expect(err).To(BeDeniedBy("colors.example.com"), name)
	}
}

// dummyBundle is too long to count as a placeholder.
var dummyBundle = strings.Repeat("AAAA", 200)
