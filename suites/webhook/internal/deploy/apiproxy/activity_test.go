package apiproxy_test

import (
	"fmt"
	"net/http"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/apiproxy"
)

func TestWatchIsBehindUntilItsNextEvent(t *testing.T) {
	events := make(chan struct{})
	proxy := startProxy(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		for {
			_ = http.NewResponseController(w).Flush()
			select {
			case <-events:
				fmt.Fprint(w, `{"type": "ADDED", "object": {"apiVersion": "v1", "kind": "ConfigMap"}}`)
			case <-r.Context().Done():
				return
			}
		}
	})
	client := kubernetes.NewForConfigOrDie(proxy.RESTConfig()).CoreV1()
	watch, err := client.ConfigMaps("shop").Watch(t.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer watch.Stop()
	announce := func(path string) func() {
		return proxy.Announce(apiproxy.Request{Method: http.MethodPost, Path: "/api/v1/namespaces/" + path})
	}
	wantBehind := func(situation string, want bool) {
		t.Helper()
		if got := proxy.Activity(); got.IsBehind != want || got.IsRequesting {
			t.Errorf("after %s: got %+v", situation, got)
		}
	}
	deliver := func() {
		events <- struct{}{}
		<-watch.ResultChan()
	}
	announce("shop/secrets")()
	announce("other/configmaps")()
	announce("shop/configmaps")
	wantBehind("writes of other objects, and a failed one", false)
	announce("shop/configmaps")()
	wantBehind("a write", true)
	deliver()
	wantBehind("its event", false)
	hasSucceeded := announce("shop/configmaps")
	deliver()
	hasSucceeded()
	wantBehind("an event that is faster than the response", false)
}
