package fakeapi_test

import (
	"context"
	"fmt"
	"log"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/fakeapi/decision"
)

// This example keeps the setup of an envtest suite, and asks why a webhook was not called. envtest
// installs the CRDs and the webhooks as before, but starts no server.
func Example_envtest() {
	ctx := context.Background()
	server, err := fakeapi.Start(ctx, fakeapi.Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer server.Stop()

	testEnv := &envtest.Environment{
		UseExistingCluster:    new(true),
		Config:                server.RESTConfig(),
		WebhookInstallOptions: envtest.WebhookInstallOptions{Paths: []string{"testdata/webhook.yaml"}},
	}
	cfg, err := testEnv.Start()
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = testEnv.Stop() }() // it only removes the certificates
	// Start the manager here, with the address and the certificate in testEnv.WebhookInstallOptions.

	configMaps := kubernetes.NewForConfigOrDie(cfg).CoreV1().ConfigMaps("default")
	if _, err := configMaps.Create(ctx, &corev1.ConfigMap{Name: "password"}, metav1.CreateOptions{}); err != nil {
		log.Fatal(err)
	}
	for _, record := range server.DecisionsOn("ConfigMap", "default", "password") {
		record.AuditID = "" // it differs in each run
		fmt.Println(decision.Explain(record))
	}
	// Output:
	// CREATE configmaps default/password (v1 ConfigMap) by admin: allowed
	//   validating
	//     webhook vconfigmap-v1.kb.io (configuration validating-webhook-configuration): not called: namespaceSelector guarded=yes does not select namespace default, which has no labels
}
