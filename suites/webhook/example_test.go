package webhook_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"net/http"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/ginkgo/v2/types"
	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/suites/source"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

// This example checks one rule for a handler of controller-runtime. In a test, use Run or Specs.
func Example() {
	allowAll := admission.HandlerFunc(func(context.Context, admission.Request) admission.Response {
		return admission.Allowed("")
	})
	report, err := webhook.Check(context.Background(), webhook.Options{
		Manifests: []string{"example/manifests.yaml"},
		Handler: func(context.Context, *rest.Config) (http.Handler, error) {
			return &admission.Webhook{Handler: allowAll}, nil
		},
		Focus:  "contract.answers",
		Inputs: 5,
	})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(report.Summary)
	// Output: passed: checked 1 of 1 rule (not a full run: --focus contract.answers --inputs 5)
}

// limitReplicas is the webhook of the directory example, in Go.
func limitReplicas(context.Context, *rest.Config) (http.Handler, error) {
	handle := func(_ context.Context, r admission.Request) admission.Response {
		var d appsv1.Deployment
		if err := json.Unmarshal(r.Object.Raw, &d); err != nil {
			return admission.Errored(http.StatusBadRequest, err)
		}
		if *d.Spec.Replicas > 10 && d.Labels["size"] != "large" {
			return admission.Denied("more than 10 replicas need the label size: large")
		}
		return admission.Allowed("")
	}
	return &admission.Webhook{Handler: admission.HandlerFunc(handle)}, nil
}

// This example lists the specs that the label case selects. A suite runs them with ginkgo.RunSpecs.
func ExampleSpecs() {
	webhook.Specs(webhook.Options{
		ConfigFile: "example/gatehouse.yaml", Tests: []string{"example/test.yaml"}, Handler: limitReplicas,
	})

	config, _ := ginkgo.GinkgoConfiguration()
	config.LabelFilter = "case"
	specs := ginkgo.PreviewSpecs("replicas", config).SpecReports.WithLeafNodeType(types.NodeTypeIt)
	for _, spec := range specs.WithState(types.SpecStatePassed) {
		fmt.Println(spec.LeafNodeText)
	}
	// Output:
	// example/test/large
	// example/test/too-many
	// example/test/label-changed
}

func ExampleStart() {
	ctx := context.Background()
	server, err := webhook.Start(ctx, webhook.Options{ConfigFile: "example/gatehouse.yaml", Handler: limitReplicas})
	if err != nil {
		log.Fatal(err)
	}
	defer server.Stop()

	objects, err := source.Read("example/too-many.yaml")
	if err != nil {
		log.Fatal(err)
	}
	deployments := dynamic.NewForConfigOrDie(server.RESTConfig()).Resource(appsv1.SchemeGroupVersion.WithResource("deployments"))
	_, err = deployments.Namespace("default").Create(ctx, objects[0].Unstructured, metav1.CreateOptions{})
	fmt.Println(err) // in a spec: Expect(err).To(matchers.BeDeniedBy("replicas.example.com"))
	// Output: admission webhook "replicas.example.com" denied the request: more than 10 replicas need the label size: large
}
