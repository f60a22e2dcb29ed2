package fakeapi_test

import (
	"context"
	"fmt"
	"log"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	. "github.com/gatehouse-dev/gatehouse/suites/matchers"
)

// This example tests a policy that denies ConfigMaps without the label team, and a webhook for those
// with the label checked. In a Ginkgo suite, use Expect instead of g.Expect.
func Example_matchers() {
	g := NewGomega(func(message string, _ ...int) { fmt.Println(message) })
	ctx := context.Background()
	server, err := fakeapi.Start(ctx, fakeapi.Options{Load: []string{"testdata/matchers.yaml"}})
	if err != nil {
		log.Fatal(err)
	}
	defer server.Stop()
	create := func(name string, labels map[string]string) error {
		object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: labels}}
		client := kubernetes.NewForConfigOrDie(server.RESTConfig()).CoreV1().ConfigMaps("default")
		_, err := client.Create(ctx, object, metav1.CreateOptions{})
		return err
	}

	g.Expect(create("plain", nil)).To(BeDeniedBy("team-label").WithMessage("the label team is missing"))
	g.Expect(create("Upper", map[string]string{"team": "a"})).To(HaveInvalidField("metadata.name"))
	g.Expect(create("web", map[string]string{"team": "a"})).To(Succeed())
	g.Expect(server.DecisionsOn("ConfigMap", "default", "web")).NotTo(HaveCalledWebhook("check.example.com"))

	// This assertion fails, and says why.
	g.Expect(server.DecisionsOn("ConfigMap", "default", "web")).To(HaveCalledWebhook("check.example.com"))
	// Output:
	// Expected a call of the webhook "check.example.com", but the server decided:
	//     CREATE configmaps default/web (v1 ConfigMap) by admin: allowed
	//       validating
	//         policy team-label (binding team-label-everywhere): applied (every validation is true): allowed the request
	//         webhook check.example.com (configuration checks): not called: objectSelector checked=yes does not select the object, whose labels are team=a
}
