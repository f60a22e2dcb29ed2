package fakeapi_test

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
)

// TestMetrics tests what the conformance cases of the area metrics do not cover: that each server has its
// own metrics, and the values of labels that Kubernetes does not document.
func TestMetrics(t *testing.T) {
	server, other := start(t, fakeapi.Options{Storage: fakeapi.Storage{Raw: true}}), start(t, fakeapi.Options{})
	const group = `"apiVersion": "admissionregistration.k8s.io/v1", "metadata": {"name": "a"}`
	const rules = `[{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["configmaps"]}]`
	for _, object := range []string{
		`{"kind": "ValidatingAdmissionPolicy", ` + group + `, "spec": {"matchConstraints": {"resourceRules": ` + rules + `},
			"validations": [{"expression": "true"}, {"expression": "false"}, {"expression": "("}]}}`,
		`{"kind": "ValidatingAdmissionPolicyBinding", ` + group + `,
			"spec": {"policyName": "a", "validationActions": ["Warn"]}}`,
		`{"kind": "ValidatingWebhookConfiguration", ` + group + `, "webhooks": [{"name": "down.example.com",
			"admissionReviewVersions": ["v1"], "clientConfig": {"url": "https://127.0.0.1:1/"}, "rules": ` + rules + `}]}`,
	} {
		if err := server.StoreRaw(t.Context(), []byte(object)); err != nil {
			t.Fatal(err)
		}
	}
	configMaps := clientFor(t, server.RESTConfig()).CoreV1().ConfigMaps("default")
	if _, err := configMaps.Create(t.Context(), configMap("a"), metav1.CreateOptions{}); err == nil {
		t.Fatal("the webhook did not reject the request")
	}

	const feature = `kubernetes_feature_enabled{name="InPlacePodVerticalScaling",stage=""} 1`
	if !strings.Contains(metricsOf(t, server), feature) {
		t.Errorf("the metrics lack %s", feature)
	}
	const checks = `apiserver_validating_admission_policy_check_total{enforcement_action="warn",`
	for _, line := range []string{
		checks + `error_type="invalid_error",policy="a",policy_binding="a"} 1`,
		checks + `error_type="compile_error",policy="a",policy_binding="a"} 1`,
		`apiserver_admission_webhook_rejection_count{error_type="calling_webhook_error",name="down.example.com",` +
			`operation="CREATE",rejection_code="503",type="validating"} 1`,
	} {
		if page := metricsOf(t, server); !strings.Contains(page, line+"\n") {
			t.Errorf("the metrics lack %s:\n%s", line, page)
		}
		if strings.Contains(metricsOf(t, other), line) {
			t.Errorf("another server has %s", line)
		}
	}
}

func metricsOf(t *testing.T, server *fakeapi.Server) string {
	t.Helper()
	page, err := clientFor(t, server.RESTConfig()).RESTClient().Get().AbsPath("/metrics").DoRaw(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return string(page)
}
