package apiproxy_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/apiproxy"
)

// serveConfigMap answers the requests of TestProxy like an API server with one ConfigMap.
func serveConfigMap(w http.ResponseWriter, r *http.Request) {
	const object = `{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}}`
	w.Header().Set("Content-Type", "application/json")
	switch {
	case r.Header.Get("Authorization") != "Bearer "+token:
		w.WriteHeader(http.StatusUnauthorized)
	case r.URL.Path == "/version":
		fmt.Fprint(w, `{"major": "1", "minor": "37"}`)
	case r.URL.Query().Has("watch"):
		_ = http.NewResponseController(w).Flush()
		for {
			select {
			case <-created:
				fmt.Fprintf(w, `{"type": "ADDED", "object": %s}`, object)
				_ = http.NewResponseController(w).Flush()
			case <-r.Context().Done(): // the client stopped the watch
				return
			}
		}
	case r.Method == http.MethodPost:
		w.WriteHeader(http.StatusCreated)
		fmt.Fprint(w, object)
		created <- struct{}{}
	case r.Method == http.MethodDelete:
		if body, _ := io.ReadAll(r.Body); len(body) == 0 {
			w.WriteHeader(http.StatusBadRequest)
		}
		fmt.Fprint(w, object)
	default:
		w.WriteHeader(http.StatusNotFound)
	}
}

// created is sent to for each POST request.
var created = make(chan struct{})

// token is the token that the proxy requires.
const token = "of the webhook"

// startProxy starts a proxy to an API server that answers with a handler.
func startProxy(t *testing.T, handler http.HandlerFunc) *apiproxy.Proxy {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	authority, err := certs.NewAuthority("test")
	if err != nil {
		t.Fatal(err)
	}
	certificate, err := authority.Server("127.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	proxy, err := apiproxy.Start(&rest.Config{Host: server.URL}, token, certificate, authority.PEM())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = proxy.Stop() })
	return proxy
}

// TestProxy tests that the proxy forwards and records requests, including watches.
func TestProxy(t *testing.T) {
	proxy := startProxy(t, serveConfigMap)
	kubeconfig, err := client.Kubeconfig(proxy.RESTConfig(), "shop")
	if err != nil {
		t.Fatal(err)
	}
	config, err := clientcmd.RESTConfigFromKubeConfig(kubeconfig)
	if err != nil {
		t.Fatal(err)
	}
	if version, err := kubernetes.NewForConfigOrDie(config).ServerVersion(); err != nil || version.Minor != "37+" {
		t.Errorf("version %+v, %v; want the minor version 37+", version, err)
	}
	maps := kubernetes.NewForConfigOrDie(config).CoreV1().ConfigMaps("default")
	watch, err := maps.Watch(t.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	create := func() {
		t.Helper()
		object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "a"}}
		if _, err := maps.Create(t.Context(), object, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	create()
	if event := <-watch.ResultChan(); event.Type != "ADDED" {
		t.Errorf("watch event %v", event)
	}
	release := proxy.HoldEvents()
	create()
	select {
	case event := <-watch.ResultChan():
		t.Errorf("watch event %v while events are held back", event)
	case <-time.After(20 * time.Millisecond):
	}
	release()
	if event := <-watch.ResultChan(); event.Type != "ADDED" {
		t.Errorf("watch event %v after the release", event)
	}
	watch.Stop()
	if _, err := maps.Get(t.Context(), "b", metav1.GetOptions{}); !apierrors.IsNotFound(err) {
		t.Errorf("get an object that does not exist: %v", err)
	}
	dryRun := metav1.DeleteOptions{DryRun: []string{metav1.DryRunAll}}
	for _, contentType := range []string{"application/json", "application/vnd.kubernetes.protobuf"} {
		config.ContentType = contentType
		maps := kubernetes.NewForConfigOrDie(config).CoreV1().ConfigMaps("default")
		if err := errors.Join(maps.Delete(t.Context(), "a", dryRun), maps.Delete(t.Context(), "a",
			metav1.DeleteOptions{})); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := maps.Get(t.Context(), "b", metav1.GetOptions{}); !apierrors.IsNotFound(err) {
		t.Errorf("get an object: %v", err)
	}
	type line struct {
		Line   string
		Code   int
		Writes bool
	}
	var got []line
	for _, r := range proxy.Requests() {
		got = append(got, line{r.String(), r.Code, r.IsWrite()})
	}
	want := []line{
		{"GET /version", 200, false},
		{"GET /api/v1/namespaces/default/configmaps", 200, false},
		{"POST /api/v1/namespaces/default/configmaps", 201, true},
		{"POST /api/v1/namespaces/default/configmaps", 201, true},
		{"GET /api/v1/namespaces/default/configmaps/b", 404, false},
		{"DELETE /api/v1/namespaces/default/configmaps/a", 200, false},
		{"DELETE /api/v1/namespaces/default/configmaps/a", 200, true},
		{"DELETE /api/v1/namespaces/default/configmaps/a", 200, false},
		{"DELETE /api/v1/namespaces/default/configmaps/a", 200, true},
		{"GET /api/v1/namespaces/default/configmaps/b", 404, false},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestIsWrite(t *testing.T) {
	for _, test := range []struct {
		request apiproxy.Request
		want    bool
	}{
		{apiproxy.Request{Method: "PATCH", Path: "/api/v1/namespaces/a/pods/b"}, true},
		{apiproxy.Request{Method: "DELETE", Path: "/api/v1/namespaces/a/pods/b"}, true},
		{apiproxy.Request{Method: "POST", Path: "/api/v1/namespaces/a/pods", DryRun: true}, false},
		{apiproxy.Request{Method: "GET", Path: "/api/v1/namespaces/a/pods"}, false},
		{apiproxy.Request{Method: "POST", Path: "/apis/authorization.k8s.io/v1/subjectaccessreviews"}, false},
		{apiproxy.Request{Method: "POST", Path: "/api/v1/namespaces/a/serviceaccounts/b/token"}, false},
		{apiproxy.Request{Method: "PUT", Path: "/apis/coordination.k8s.io/v1/namespaces/a/leases/leader"}, false},
	} {
		if got := test.request.IsWrite(); got != test.want {
			t.Errorf("%s: %t, want %t", test.request, got, test.want)
		}
	}
}

func TestUnserved(t *testing.T) {
	for _, test := range []struct {
		request apiproxy.Request
		want    string
	}{
		{apiproxy.Request{Method: "GET", Path: "/apis/example.com/v1/widgets", Code: 404}, "widgets.example.com"},
		{apiproxy.Request{Method: "GET", Path: "/apis/example.com/v1", Code: 404}, "example.com/v1"},
		{apiproxy.Request{Method: "GET", Path: "/apis/example.com/v1/widgets", Code: 200}, ""},
		{apiproxy.Request{Method: "GET", Path: "/apis/example.com/v1/widgets/one", Code: 404}, ""},
		{apiproxy.Request{Method: "GET", Path: "/apis/optional.example.org/v1/widgets", Code: 404}, ""},
		{apiproxy.Request{Method: "GET", Path: "/healthz/unknown", Code: 404}, ""},
	} {
		if got := test.request.Unserved("no matches in example.com/v1"); got != test.want {
			t.Errorf("%s: %q, want %q", test.request, got, test.want)
		}
	}
	unserved := apiproxy.Request{Method: "GET", Path: "/apis/example.com/v1/widgets", Code: 404}
	if got := unserved.Unserved("install: the server could not find the requested resource\n"); got == "" {
		t.Error("the error of client-go is ignored")
	}
}

func TestProxyRequiresToken(t *testing.T) {
	proxy := startProxy(t, func(_ http.ResponseWriter, r *http.Request) { t.Errorf("the API server got %s", r.URL) })
	for _, token := range []string{"", "of somebody else"} {
		config := proxy.RESTConfig()
		config.BearerToken = token
		secrets := kubernetes.NewForConfigOrDie(config).CoreV1().Secrets("default")
		_, getErr := secrets.Get(t.Context(), "a", metav1.GetOptions{})
		_, createErr := secrets.Create(t.Context(), &corev1.Secret{}, metav1.CreateOptions{})
		if !apierrors.IsUnauthorized(getErr) || !apierrors.IsUnauthorized(createErr) {
			t.Errorf("token %q: errors %v and %v, want Unauthorized", token, getErr, createErr)
		}
	}
	if requests := proxy.Requests(); len(requests) > 0 {
		t.Errorf("recorded %v as requests of the webhook", requests)
	}
}

func TestTooManyRequests(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: it sends many inputs")
	}
	proxy := startProxy(t, func(http.ResponseWriter, *http.Request) {})
	client := kubernetes.NewForConfigOrDie(proxy.RESTConfig()).CoreV1().Pods("default")
	for range 130 {
		_, _ = client.Get(t.Context(), strings.Repeat("x", 512<<10), metav1.GetOptions{}) // the response is empty
	}
	if err := proxy.Stop(); len(proxy.Requests()) != 127 || !errors.As(err, new(manifest.TooLargeError)) {
		t.Errorf("%d requests of 512 KiB are recorded, error %v", len(proxy.Requests()), err)
	}
}
