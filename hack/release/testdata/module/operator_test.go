// Package operator_test is the test of an operator in another module. It uses each public part of Gatehouse.
package operator_test

import (
	"context"
	"net/http"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	own "example.com/operator/v2/internal/webhook"
	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/policy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

func TestAPIServer(t *testing.T) {
	server, err := fakeapi.Start(t.Context(), fakeapi.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Stop()
	client, err := kubernetes.NewForConfig(server.RESTConfig())
	if err != nil {
		t.Fatal(err)
	}
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "payments"}}
	if _, err := client.CoreV1().Namespaces().Create(t.Context(), namespace, metav1.CreateOptions{}); err != nil {
		t.Error(err)
	}
}

func TestPolicies(t *testing.T) {
	report, err := policy.Test(t.Context(), policy.Options{Paths: []string{"policies"}})
	if err != nil {
		t.Fatal(err)
	}
	for _, result := range report.Cases {
		if result.Outcome != reports.Pass {
			t.Errorf("%s: %s: %v", result.ID, result.Outcome, result.Failures)
		}
	}
}

// TestWebhook checks a webhook that never answers with a review. The check must find this.
func TestWebhook(t *testing.T) {
	report, err := webhook.Check(t.Context(), webhook.Options{
		Manifests: []string{"webhook.yaml"},
		Handler:   func(context.Context, *rest.Config) (http.Handler, error) { return own.Handler(), nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	if report.Verdict != reports.VerdictFailed {
		t.Errorf("got %s, want a failure", report.Summary)
	}
}
