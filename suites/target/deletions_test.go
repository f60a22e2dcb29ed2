package target

import (
	"slices"
	"testing"

	"github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/dynamic"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/target/internal/probe"
)

// TestInertObjects checks that inert.yaml has a valid object for each kind that a case creates in a cluster.
func TestInertObjects(t *testing.T) {
	g := gomega.NewWithT(t)
	server, err := fakeapi.Start(t.Context(), fakeapi.Options{})
	g.Expect(err).NotTo(gomega.HaveOccurred())
	defer server.Stop()
	objects, err := probe.InertObjects("test")
	g.Expect(err).NotTo(gomega.HaveOccurred())
	kinds := sets.New("Namespace", "ClusterParam") // a ClusterParam is deleted with its CRD
	dryRun := metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}}
	for _, object := range objects {
		resource, _ := meta.UnsafeGuessKindToResource(object.GroupVersionKind())
		_, err := dynamic.NewForConfigOrDie(server.RESTConfig()).Resource(resource).Create(t.Context(), object, dryRun)
		g.Expect(err).NotTo(gomega.HaveOccurred())
		kinds.Insert(object.GetKind())
	}
	set, err := format.Builtin()
	g.Expect(err).NotTo(gomega.HaveOccurred())
	for _, c := range set.Cases {
		if !kinds.HasAll(c.ClusterKinds...) && !slices.Contains(c.Needs, format.NeedDisposable) {
			t.Errorf("%s creates %v: add the missing kind to inert.yaml, or give the case the need disposable",
				c.ID, c.ClusterKinds)
		}
	}
}
