package suites_test

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/config"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/faulty"
)

// correctOptions returns options to check the correct test webhook in this process, for a short
// time.
func correctOptions(t *testing.T) webhook.Options {
	t.Helper()
	files, err := faulty.Correct().Files()
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "manifests.yaml")
	if err := os.WriteFile(path, []byte(files["manifests.yaml"]), 0o600); err != nil {
		t.Fatal(err)
	}
	return webhook.Options{
		Manifests: []string{path}, Handler: faulty.Correct().NewHandler,
		Limits: webhook.Limits{Load: time.Millisecond},
	}
}

// TestWebhook tests that Run passes for a correct webhook.
func TestWebhook(t *testing.T) {
	if report := webhook.Run(t, correctOptions(t)); report.ExitStatus != 0 {
		t.Errorf("exit status %d: %q", report.ExitStatus, report.Reasons)
	}
}

// TestWebhookSetup tests that the webhook can read the status of setup samples, and that the check finds that
// it does not allow to remove objects after a setup sample was deleted.
func TestWebhookSetup(t *testing.T) {
	o := correctOptions(t)
	path := filepath.Join(t.TempDir(), "setup.yaml")
	const setup = `apiVersion: apps/v1
kind: Deployment
metadata: {name: database, namespace: default}
spec:
  selector: {matchLabels: {app: db}}
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: db, image: "registry.example/db:v1"}]}}
status: {readyReplicas: 1, replicas: 1}
`
	if err := os.WriteFile(path, []byte(setup), 0o600); err != nil {
		t.Fatal(err)
	}
	o.Samples.Setup = []string{path}
	manifests, err := os.ReadFile(o.Manifests[0])
	if err != nil {
		t.Fatal(err)
	}
	manifests = bytes.Replace(manifests, []byte(`apiGroups: [""], resources: [configmaps]`),
		[]byte(`apiGroups: ["", apps], resources: [configmaps, deployments]`), 1)
	if err := os.WriteFile(o.Manifests[0], manifests, 0o600); err != nil {
		t.Fatal(err)
	}
	var replicas atomic.Int32
	o.Handler = func(env webhook.Environment) (http.Handler, error) {
		client, err := kubernetes.NewForConfig(env.RESTConfig)
		if err != nil {
			return nil, err
		}
		next, err := faulty.Correct().NewHandler(env)
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			deployment, err := client.AppsV1().Deployments("default").Get(r.Context(), "database", metav1.GetOptions{})
			if err != nil {
				http.Error(w, err.Error(), http.StatusNotFound)
				return
			}
			replicas.Store(deployment.Status.ReadyReplicas)
			next.ServeHTTP(w, r)
		}), err
	}
	report, err := webhook.Check(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range report.Results {
		want := reports.Pass
		if r.Behaviors[0] == "contract.requests.clean-up" {
			want = reports.Fail
		}
		if strings.HasPrefix(r.ID, "webhook-contract/requests/") && r.Outcome != want {
			t.Errorf("%s: %s, want %s", r.ID, r.Outcome, want)
		}
	}
	if got := replicas.Load(); got != 1 {
		t.Errorf("the webhook reads status.readyReplicas %d, want 1", got)
	}
}

// TestWebhookWithoutRequests tests that a check warns if it could not send any review.
func TestWebhookWithoutRequests(t *testing.T) {
	o := correctOptions(t)
	o.Samples, o.Strict = config.Samples{}, true
	const manifests = `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: gizmos, annotations: {cert-manager.io/inject-ca-from: gizmos/webhook}}
webhooks:
- name: gizmos.example.com
  clientConfig: {url: "https://gizmos.example.com/validate"}
  rules: [{operations: [CREATE], apiGroups: [example.com], apiVersions: [v1], resources: [gizmos]}]
  sideEffects: None
  admissionReviewVersions: [v1]
`
	if err := os.WriteFile(o.Manifests[0], []byte(manifests), 0o600); err != nil {
		t.Fatal(err)
	}
	report, err := webhook.Check(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range report.Results {
		if want := r.Behaviors[0] == "contract.samples.valid"; want != (len(r.Failures) > 0) {
			t.Errorf("%s: %s with the findings %v", r.ID, r.Outcome, r.Failures)
		}
	}
	if report.ExitStatus != 1 {
		t.Errorf("exit status %d with Strict, want 1", report.ExitStatus)
	}
}

// TestWebhookWithController tests that the writes of a controller in the webhook's process do not count as
// side effects of reviews.
func TestWebhookWithController(t *testing.T) {
	o := correctOptions(t)
	ctx, stop := context.WithCancel(t.Context())
	var controller sync.WaitGroup
	o.Handler = func(env webhook.Environment) (http.Handler, error) {
		client, err := kubernetes.NewForConfig(env.RESTConfig)
		if err != nil {
			return nil, err
		}
		controller.Go(func() {
			for ctx.Err() == nil {
				_, _ = client.CoreV1().ConfigMaps("test-webhook").Create(ctx,
					&corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{GenerateName: "record-"}}, metav1.CreateOptions{})
				time.Sleep(5 * time.Millisecond)
			}
		})
		return faulty.Correct().NewHandler(env)
	}
	report, err := webhook.Check(t.Context(), o)
	stop()
	controller.Wait()
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range report.Results {
		if r.Outcome == reports.Warn || r.Outcome == reports.Fail {
			t.Errorf("%s: %+v", r.ID, r.Failures)
		}
	}
}

// TestWebhookInterrupted tests that the report of an interrupted check says so and has no results of
// rules.
func TestWebhookInterrupted(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	o := correctOptions(t)
	o.Progress = func(stage string) {
		if stage == "sending the reviews for new objects to the webhook" {
			interrupt()
		}
	}
	report, err := webhook.Check(ctx, o)
	if !errors.Is(err, context.Canceled) {
		t.Fatalf("got error %v, want context.Canceled", err)
	}
	want := "sending the reviews for new objects to the webhook: context canceled"
	if report.Interrupted != want || report.ExitStatus != 3 {
		t.Errorf("interrupted %q, exit status %d; want %q and 3", report.Interrupted, report.ExitStatus, want)
	}
	if len(report.Results) != len(webhook.RuleIDs()) {
		t.Errorf("%d results for %d rules", len(report.Results), len(webhook.RuleIDs()))
	}
	for _, r := range report.Results {
		if r.Outcome != reports.NotRun || r.Cause != reports.CauseInterrupted {
			t.Errorf("%s: %s (%s)", r.ID, r.Outcome, r.Cause)
		}
	}
}

// TestControllerRuntimeWebhook tests that the check does not report what controller-runtime causes, and says so.
func TestControllerRuntimeWebhook(t *testing.T) {
	o := correctOptions(t)
	o.Handler = func(webhook.Environment) (http.Handler, error) {
		return admission.StandaloneWebhook(&admission.Webhook{
			Handler: admission.HandlerFunc(func(_ context.Context, r admission.Request) admission.Response {
				return admission.Allowed("")
			}),
		}, admission.StandaloneOptions{})
	}
	report := checkWithoutFindings(t, o)
	want := "Caused by controller-runtime, not by your code: contract.endpoint.content-type"
	if !slices.ContainsFunc(report.Webhook.Notes, func(note string) bool { return strings.HasPrefix(note, want) }) {
		t.Errorf("got notes %q, want one that begins with %q", report.Webhook.Notes, want)
	}
}

// TestWebhookDeniesUnusualObjects tests that a webhook may deny other forms of a kind and invalid
// values, with any code.
func TestWebhookDeniesUnusualObjects(t *testing.T) {
	o := correctOptions(t)
	o.Samples.Admitted = []string{filepath.Join(t.TempDir(), "widget.yaml")}
	const widget = "apiVersion: test.example.com/v1\nkind: Widget\nmetadata: {name: small}\nspec: {size: 3}"
	if err := os.WriteFile(o.Samples.Admitted[0], []byte(widget), 0o600); err != nil {
		t.Fatal(err)
	}
	denied := map[string]*atomic.Bool{`"size":-1`: {}, `"binaryData"`: {}}
	handle := func(_ context.Context, r admission.Request) admission.Response {
		for text, wasSent := range denied {
			if bytes.Contains(r.Object.Raw, []byte(text)) {
				wasSent.Store(true)
				return admission.Errored(http.StatusInternalServerError, errors.New(text+" is not supported"))
			}
		}
		return admission.Allowed("")
	}
	o.Handler = func(webhook.Environment) (http.Handler, error) {
		return &admission.Webhook{Handler: admission.HandlerFunc(handle)}, nil
	}
	checkWithoutFindings(t, o)
	for text, wasSent := range denied {
		if !wasSent.Load() {
			t.Errorf("no object had %s", text)
		}
	}
}

// checkWithoutFindings checks a webhook that must get no failures or warnings.
func checkWithoutFindings(t *testing.T, o webhook.Options) reports.Report {
	t.Helper()
	report, err := webhook.Check(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range report.Results {
		if r.Outcome == reports.Warn || r.Outcome == reports.Fail {
			t.Errorf("%s: %+v", r.ID, r.Failures)
		}
	}
	return report
}
