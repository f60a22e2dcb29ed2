package fakeapi_test

import (
	"fmt"
	"testing"

	"github.com/onsi/gomega"
	"github.com/onsi/gomega/gleak"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
)

// Many servers can run in one process, each with its own objects. A stopped server ends only
// its own watches, and leaves no goroutines behind.
func TestManyServers(t *testing.T) {
	const count = 20
	g := gomega.NewWithT(t)
	before := gleak.Goroutines()

	type runningServer struct {
		server           *fakeapi.Server
		watch            watch.Interface
		closeConnections func()
	}
	servers := make([]runningServer, count)
	for i := range servers {
		server, err := fakeapi.Start(t.Context(), fakeapi.Options{InMemory: i%2 == 0})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(server.Stop)
		config := server.RESTConfig()
		connection, err := rest.HTTPClientFor(config)
		if err != nil {
			t.Fatal(err)
		}
		clients, err := kubernetes.NewForConfigAndClient(config, connection)
		if err != nil {
			t.Fatal(err)
		}
		watching, err := clients.CoreV1().ConfigMaps("default").Watch(t.Context(), metav1.ListOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := clients.CoreV1().ConfigMaps("default").Create(t.Context(), configMap(fmt.Sprint("of-", i)),
			metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
		servers[i] = runningServer{server, watching, connection.CloseIdleConnections}
	}
	for i, s := range servers {
		if event := <-s.watch.ResultChan(); event.Object.(*corev1.ConfigMap).Name != fmt.Sprint("of-", i) {
			t.Errorf("server %d: event %+v", i, event)
		}
		s.server.Stop()
		for event := range s.watch.ResultChan() { // wait until the watch ends
			t.Errorf("server %d: event %+v", i, event)
		}
		s.closeConnections()
	}
	g.Eventually(gleak.Goroutines).WithTimeout(testTimeout).ShouldNot(gleak.HaveLeaked(before))
}
