package fakeapi_test

import (
	"context"
	"fmt"
	"log"
	"net/http"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
)

// This example loads a webhook configuration that names a Service, and answers its calls with a
// handler. The handler needs no certificate and no port.
func Example_handlers() {
	ctx := context.Background()
	deny := admission.HandlerFunc(func(context.Context, admission.Request) admission.Response {
		return admission.Denied("store passwords in a Secret")
	})
	mux := http.NewServeMux() // for a manager's webhooks, see Server.HandleWebhooks
	mux.Handle("/validate--v1-configmap", &admission.Webhook{Handler: deny})

	server, err := fakeapi.Start(ctx, fakeapi.Options{
		Load:      []string{"testdata/webhook.yaml"},
		Objects:   []runtime.Object{&corev1.Namespace{Name: "shop", Labels: map[string]string{"guarded": "yes"}}},
		Admission: fakeapi.Admission{Handlers: map[string]http.Handler{"webhook-service.system.svc:443": mux}},
	})
	if err != nil {
		log.Fatal(err)
	}
	defer server.Stop()

	for _, namespace := range []string{"shop", "default"} {
		configMaps := kubernetes.NewForConfigOrDie(server.RESTConfig()).CoreV1().ConfigMaps(namespace)
		_, err := configMaps.Create(ctx, &corev1.ConfigMap{Name: "password"}, metav1.CreateOptions{})
		fmt.Println(namespace, "→", err)
	}
	fmt.Println(server.DecisionsOn("ConfigMap", "default", "password")[0].Steps[0].Reason)
	// Output:
	// shop → admission webhook "vconfigmap-v1.kb.io" denied the request: store passwords in a Secret
	// default → <nil>
	// namespaceSelector guarded=yes does not select namespace default, which has no labels
}
