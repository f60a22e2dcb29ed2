package fakeapi_test

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
)

// TestStaticManifests tests what the conformance cases of the area static-configurations do not cover:
// the exact number of reloads, and the credentials for webhooks.
func TestStaticManifests(t *testing.T) {
	dir := t.TempDir()
	write := func(name, content string) {
		t.Helper()
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		// Replace the file in one step, so that the server does not read a part of it.
		if err := os.WriteFile(path+".new", []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(path+".new", path); err != nil {
			t.Fatal(err)
		}
	}
	credentials := make(chan string, 1)
	hook := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		credentials <- req.Header.Get("Authorization")
		w.WriteHeader(http.StatusInternalServerError)
	}))
	t.Cleanup(hook.Close)
	write("admission.yaml", strings.ReplaceAll(`
apiVersion: apiserver.config.k8s.io/v1
kind: AdmissionConfiguration
plugins:
- name: ValidatingAdmissionPolicy
  configuration:
    apiVersion: apiserver.config.k8s.io/v1
    kind: ValidatingAdmissionPolicyConfiguration
    staticManifestsDir: DIR/policies
- name: ValidatingAdmissionWebhook
  configuration:
    apiVersion: apiserver.config.k8s.io/v1
    kind: WebhookAdmissionConfiguration
    staticManifestsDir: DIR/webhooks
    kubeConfigFile: DIR/kubeconfig
`, "DIR", dir))
	address := hook.Listener.Addr().String()
	write("kubeconfig", fmt.Sprintf(`{apiVersion: v1, kind: Config, users: [{name: %q, user: {token: secret}}]}`,
		address))
	write("webhooks/a.yaml", fmt.Sprintf(`
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: a.static.k8s.io}
webhooks:
- name: a.example.com
  failurePolicy: Ignore
  clientConfig: {url: "https://%s/", caBundle: %s}
  rules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [secrets]}]
  sideEffects: None
  admissionReviewVersions: [v1]
`, address, base64.StdEncoding.EncodeToString(certificateOf(hook))))
	policy := func(message string) string {
		return fmt.Sprintf(`
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: a.static.k8s.io}
spec:
  matchConstraints:
    resourceRules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [configmaps]}]
  validations: [{expression: "false", message: %s}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: a.static.k8s.io}
spec: {policyName: a.static.k8s.io, validationActions: [Deny]}
`, message)
	}
	write("policies/a.yaml", policy("before"))
	server := start(t, fakeapi.Options{
		Admission: fakeapi.Admission{ConfigFile: filepath.Join(dir, "admission.yaml")},
	})

	mustDo(t, server, "POST", "/api/v1/namespaces/default/secrets", `{"metadata":{"name":"a"}}`, "application/json")
	if got := <-credentials; got != "Bearer secret" {
		t.Errorf("the webhook got the credentials %q", got)
	}
	client := clientFor(t, server.RESTConfig())
	denies := func(message string) func() error {
		return func() error {
			_, err := client.CoreV1().ConfigMaps("default").Create(t.Context(), configMap("a"), metav1.CreateOptions{})
			if err == nil || !strings.HasSuffix(err.Error(), message) {
				return fmt.Errorf("got %v, want a denial with the message %s", err, message)
			}
			return nil
		}
	}
	if err := denies("before")(); err != nil {
		t.Error(err)
	}
	write("policies/a.yaml", policy("after"))
	eventually(t, "the changed policy", denies("after"))
	write("policies/a.yaml", "kind: [")
	eventually(t, "the failed reload", func() error {
		if page := metricsOf(t, server); !strings.Contains(page, `plugin="ValidatingAdmissionPolicy",status="failure"`) {
			return fmt.Errorf("got the metrics:\n%s", page)
		}
		return nil
	})
	// Each change causes several events, and each event a reload, but only new content counts.
	const twice = `plugin="ValidatingAdmissionPolicy",status="success"} 2` + "\n"
	if page := metricsOf(t, server); !strings.Contains(page, twice) {
		t.Errorf("got the metrics:\n%s\nwant two successful reloads", page)
	}
	if err := denies("after")(); err != nil {
		t.Errorf("after a broken change: %v", err)
	}
}
