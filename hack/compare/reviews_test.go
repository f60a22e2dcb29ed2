package compare

import (
	"context"
	"encoding/json"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/onsi/gomega"
	"gomodules.xyz/jsonpatch/v2"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/suites/target/assets"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

const recorderConfiguration = `
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: recorder}
webhooks:
- name: recorder.example.com
  clientConfig: {url: "https://127.0.0.1/"}
  rules: [{operations: [CREATE], apiGroups: ["", apps], apiVersions: [v1], resources: [pods, deployments]}]
  sideEffects: None
  admissionReviewVersions: [v1]
`

const probeDeployment = `
metadata: {name: probe}
spec:
  selector: {matchLabels: {app: probe}}
  template: {metadata: {labels: {app: probe}}, spec: {containers: [{name: a, image: a}]}}
`

// recorder is a webhook that changes the template of Deployments, and keeps a review of the pod of each workload.
type recorder struct{ reviews sync.Map }

// chosenAtRandom matches uids, times, and the names of a token's volume and of a revision.
var chosenAtRandom = regexp.MustCompile(`\w{8}(-\w{4}){3}-\w{12}|\d{4}-\d\d-\d\dT[\d:]+Z|kube-api-access-\w+|db-\w{8,10}\b`)

func (r *recorder) Handle(_ context.Context, request admission.Request) admission.Response {
	if request.Kind.Kind == "Deployment" {
		return admission.Patched("", jsonpatch.NewOperation("add", "/spec/template/spec/hostname", "patched"))
	}
	var pod corev1.Pod
	if json.Unmarshal(request.Object.Raw, &pod) == nil && len(pod.OwnerReferences) > 0 && !*request.DryRun {
		pod.ManagedFields = nil // the guide names this difference
		request.Object = runtime.RawExtension{Object: &pod}
		review, _ := yaml.Marshal(request.AdmissionRequest) // no error for API types
		r.reviews.LoadOrStore(pod.Labels["app"], chosenAtRandom.ReplaceAllString(string(review), "RANDOM"))
	}
	return admission.Allowed("")
}

// TestReviewsOfPods compares what a webhook gets from gatehouse webhook with what it gets in a cluster.
func TestReviewsOfPods(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: it needs a real kube-apiserver")
	}
	t.Parallel()
	if os.Getenv(assets.Variable) == "" {
		t.Skipf("%s is not set: set it to the directory that `make envtest-assets` prints", assets.Variable)
	}
	const workloads = "testdata/workloads.yaml"
	var inCluster, inCheck recorder
	config := startCluster(t)
	register(t, config, &admission.Webhook{Handler: &inCluster})
	for id, err := range apply(t, config, workloads) {
		if err != nil {
			t.Fatalf("%s: %v", id, err)
		}
	}
	_, err := webhook.Check(t.Context(), webhook.Options{
		Manifests: []string{"-"}, Stdin: strings.NewReader(recorderConfiguration), Samples: []string{workloads},
		Handler: func(context.Context, *rest.Config) (http.Handler, error) {
			return &admission.Webhook{Handler: &inCheck}, nil
		},
		Inputs: webhook.NoInputs,
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, app := range []string{"web", "db", "report"} {
		var want any
		gomega.NewWithT(t).Eventually(func() any {
			want, _ = inCluster.reviews.Load(app)
			return want
		}, time.Minute).ShouldNot(gomega.BeNil())
		got, _ := inCheck.reviews.Load(app)
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("the pod of %s (-cluster +gatehouse):\n%s", app, diff)
		}
	}
}

// register serves a recorder, and waits until the API server calls it.
func register(t *testing.T, config *rest.Config, handler http.Handler) {
	server := httptest.NewTLSServer(handler)
	t.Cleanup(server.Close)
	g, client := gomega.NewWithT(t), kubernetes.NewForConfigOrDie(config)
	var configuration admissionregistrationv1.MutatingWebhookConfiguration
	g.Expect(yaml.Unmarshal([]byte(recorderConfiguration), &configuration)).To(gomega.Succeed())
	configuration.Webhooks[0].ClientConfig = admissionregistrationv1.WebhookClientConfig{
		URL: &server.URL, CABundle: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}),
	}
	configurations := client.AdmissionregistrationV1().MutatingWebhookConfigurations()
	g.Expect(configurations.Create(t.Context(), &configuration, metav1.CreateOptions{})).NotTo(gomega.BeNil())
	waitForControllers(t, config)
	var probe appsv1.Deployment
	g.Expect(yaml.Unmarshal([]byte(probeDeployment), &probe)).To(gomega.Succeed())
	dryRun := metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}}
	g.Eventually(func() (*appsv1.Deployment, error) {
		return client.AppsV1().Deployments(metav1.NamespaceDefault).Create(t.Context(), &probe, dryRun)
	}, time.Minute).Should(gomega.HaveField("Spec.Template.Spec.Hostname", "patched"))
}
