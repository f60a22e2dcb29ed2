package apiproxy_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/websocket"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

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

func TestWatchOverAWebSocketIsFollowedAndHeld(t *testing.T) {
	events := make(chan string)
	defer close(events)
	proxy := startProxy(t, websocket.Handler(func(c *websocket.Conn) {
		for event := range events {
			_ = websocket.Message.Send(c, event) // the test notices a missing event
		}
	}).ServeHTTP)
	host := strings.TrimPrefix(proxy.RESTConfig().Host, "https://")
	config, err := websocket.NewConfig("wss://"+host+"/api/v1/configmaps?watch=true", "https://"+host)
	if err != nil {
		t.Fatal(err)
	}
	config.Header.Set("Authorization", "Bearer "+token)
	if config.TlsConfig, err = rest.TLSConfigFor(proxy.RESTConfig()); err != nil {
		t.Fatal(err)
	}
	config.TlsConfig.NextProtos = nil // HTTP/2 has no upgrade
	watch, err := config.DialContext(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = watch.Close() }()
	receive := func(limit time.Duration) (event string) {
		_ = watch.SetReadDeadline(time.Now().Add(limit))
		_ = websocket.Message.Receive(watch, &event) // "" after the limit
		return event
	}
	proxy.Announce(apiproxy.Request{Method: http.MethodPost, Path: "/api/v1/namespaces/shop/configmaps"})()
	release := proxy.HoldEvents()
	events <- "added"
	if got := receive(50 * time.Millisecond); got != "" {
		t.Fatalf("got the event %q, which should be held", got)
	}
	release()
	if got := receive(time.Minute); got != "added" || proxy.Activity().IsBehind {
		t.Errorf("got the event %q and %+v", got, proxy.Activity())
	}
}
