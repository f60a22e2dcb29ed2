package preflight_test

import (
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/suites/preflight"
)

// startDenier starts a webhook for example.com that denies everything, and counts its calls.
func startDenier(t *testing.T) (server *httptest.Server, caBundle string, calls *atomic.Int32) {
	calls = new(atomic.Int32)
	server = httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		calls.Add(1)
		var review admissionv1.AdmissionReview
		if json.NewDecoder(r.Body).Decode(&review) == nil {
			review.Response = &admissionv1.AdmissionResponse{UID: review.Request.UID, Result: &metav1.Status{Message: "never"}}
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(review)
		}
	}))
	t.Cleanup(server.Close)
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	return server, base64.StdEncoding.EncodeToString(certificate), calls
}

func TestWebhooks(t *testing.T) {
	server, caBundle, calls := startDenier(t)
	t.Cleanup(func() {
		if calls.Load() != 1 {
			t.Errorf("the webhook got %d calls, want only that with an address", calls.Load())
		}
	})
	byURL := "clientConfig: {url: '" + server.URL + "', caBundle: " + caBundle + "}"
	const byService = "clientConfig: {service: {namespace: a, name: b}, caBundle: Cg==}"
	runAll(t, map[string]scenario{
		"matched, not called": {
			cluster: []string{limits, webhook("Validating", "pods",
				byURL+`, matchConditions: [{name: a, expression: "!object.metadata.generateName.startsWith('c')"}]`)},
			manifests: []string{deployment("a", 2), workload("Job", "b", "", "", large), deployment("c", 1)},
			want: []string{"new:3  Job default/b: " + tooLarge, "gap webhook validating.example.com: ...",
				"failed: ...; checked 3 of 3 objects..."},
		},
		"denial after a mutating webhook": {
			cluster:   []string{limits, webhook("Mutating", "jobs", byService)},
			manifests: []string{workload("Job", "a", "", "", large), workload("DaemonSet", "b", "", "", large)},
			want: []string{"new:1  Job default/a: " + tooLarge + " (the mutating webhook mutating.example.com was not called...)",
				"new:3  DaemonSet default/b: " + tooLarge, "gap webhook mutating.example.com: ...",
				"failed: ...; checked 2 of 2 objects..."},
		},
		"for everything": { // it also matches the write that establishes the CRD
			cluster:   []string{strings.Replace(webhook("Mutating", "'*/*'", byURL), "CREATE", "'*'", 1)},
			manifests: []string{widget("a", ""), definition("", "")},
			want:      []string{"gap webhook mutating.example.com: ...", "partial: 1 gap; checked 2 of 2 objects and 0 of 1 webhook"},
		},
		"with an address": {
			cluster: []string{webhook("Validating", "pods",
				"clientConfig: {url: 'https://example.com', caBundle: "+caBundle+"}")},
			manifests: []string{deployment("a", 1)},
			options: preflight.Options{
				ServiceAddresses: map[string]string{"example.com:443": server.Listener.Addr().String()},
			},
			want: []string{"new:1  Deployment default/a: its pods are denied by webhook validating.example.com of " +
				"ValidatingWebhookConfiguration w (cluster:1): ...never", "failed: ...; checked 1 of 1 object..."},
		},
		"fails open": { // it has no caBundle
			cluster:   []string{webhook("Validating", "pods", "clientConfig: {url: 'https://example.com'}, failurePolicy: Ignore")},
			manifests: []string{deployment("a", 1)},
			options: preflight.Options{
				ServiceAddresses: map[string]string{"example.com:443": server.Listener.Addr().String()},
			},
			want: []string{"gap webhook validating.example.com: the webhook gave no valid response: ...", "partial: ..."},
		},
		"with the address of its Service": { // the certificate is for another name
			cluster: []string{webhook("Validating", "deployments",
				"clientConfig: {service: {namespace: a, name: b}, caBundle: "+caBundle+"}")},
			manifests: []string{deployment("a", 1)},
			options:   preflight.Options{ServiceAddresses: map[string]string{"a/b": server.Listener.Addr().String()}},
			want: []string{"new:1  ...denied by webhook validating.example.com ...not b.a.svc", "gap webhook ...",
				"gap workload ...", "failed: ...; checked 1 of 1 object..."},
		},
		"conversion": {
			manifests: []string{widget("a", ""), object("example.com/v2 Widget", "b", "spec: {size: 3}"), definition("maximum: 2",
				"conversion: {strategy: Webhook, webhook: {conversionReviewVersions: [v1], "+byURL+"}}"), object("example.com/v2 Widget", "c", "")},
			want: []string{"new:3  Widget default/b: it is invalid: spec.size...",
				"gap webhook Widget.example.com (conversion): ...", "failed: ...; checked 4 of 4 objects..."},
		},
		"among the manifests": {
			manifests: []string{object("v1 ConfigMap", "a", ""), strings.Replace(webhook("Validating", "configmaps, pods/exec",
				byURL+", failurePolicy: Ignore"), "apiGroups: ['*']", "apiGroups: ['']", 1)},
			want: []string{"new:3  warning: ValidatingWebhookConfiguration w: webhooks[0].rules[0]...",
				"gap webhook validating.example.com: ...",
				"partial: 1 warning, 1 gap; checked 2 of 2 objects and 0 of 1 webhook"},
		},
	})
}

func TestWebhookWithSideEffectsGetsOnlyDryRuns(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var review admissionv1.AdmissionReview
		_ = json.NewDecoder(r.Body).Decode(&review) // the API server has encoded it
		isDryRun := *review.Request.DryRun && strings.Contains(string(review.Request.Options.Raw), `"dryRun":["All"]`)
		review.Response = &admissionv1.AdmissionResponse{UID: review.Request.UID, Allowed: isDryRun}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(review)
	}))
	t.Cleanup(server.Close)
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	config := "clientConfig: {url: 'https://example.com', caBundle: " + base64.StdEncoding.EncodeToString(certificate) + "}"
	scenarios := map[string]scenario{}
	for _, kind := range []string{"Validating", "Mutating"} {
		scenarios[kind] = scenario{
			cluster:   []string{strings.Replace(webhook(kind, "deployments", config), "None", "NoneOnDryRun", 1)},
			manifests: []string{deployment("a", 1)},
			options: preflight.Options{
				ServiceAddresses: map[string]string{"example.com:443": server.Listener.Addr().String()},
			},
			want: []string{"passed: checked 1 of 1 object"},
		}
	}
	runAll(t, scenarios)
}
