package target_test

import (
	"context"
	"fmt"
	"log"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// With the name target.Envtest, this example starts a real kube-apiserver instead.
func Example() {
	t, err := target.Open(context.Background(), target.Options{Name: target.FakeAPI})
	if err != nil {
		log.Fatal(err)
	}
	defer t.Stop()
	client := kubernetes.NewForConfigOrDie(t.RESTConfig())
	namespace, err := client.CoreV1().Namespaces().Get(context.Background(), "default", metav1.GetOptions{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(t.Info().Name, namespace.Status.Phase)
	// Output: fakeapi Active
}
