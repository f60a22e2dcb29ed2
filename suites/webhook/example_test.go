package webhook_test

import (
	"context"
	"fmt"
	"log"
	"net/http"

	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

// This example checks one rule for a handler of controller-runtime. In a test, use Run or Specs.
func Example() {
	allowAll := admission.HandlerFunc(func(context.Context, admission.Request) admission.Response {
		return admission.Allowed("")
	})
	report, err := webhook.Check(context.Background(), webhook.Options{
		Manifests: []string{"example/manifests.yaml"},
		Handler:   func(webhook.Environment) (http.Handler, error) { return &admission.Webhook{Handler: allowAll}, nil },
		Focus:     "contract.answers",
		Inputs:    5,
	})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(report.Summary)
	// Output: passed: 1 of 1 rule checked (a selection: --focus contract.answers)
}
