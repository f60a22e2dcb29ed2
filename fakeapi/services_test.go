package fakeapi_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
)

// chartWithWebhooks has a Service whose endpoint is a pod, and three webhooks behind it. The
// CRD has a conversion webhook.
var chartWithWebhooks = `
{apiVersion: v1, kind: Service, metadata: {name: hook}, spec: {ports: [{port: 443}]}}
---
` + endpointsOfHook("10.128.0.1") + `
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: hook}
webhooks:
- name: mutate.example.com
  admissionReviewVersions: [v1]
  sideEffects: None
  failurePolicy: Ignore
  clientConfig: {service: {namespace: default, name: hook}}
  rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [configmaps, secrets]}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: hook}
webhooks:
- name: validate.example.com
  admissionReviewVersions: [v1]
  sideEffects: None
  clientConfig: {service: {namespace: default, name: hook}}
  rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [configmaps]}]
---
` + thingCRD(`{"service":{"namespace":"default","name":"hook"}}`) + `
---
{apiVersion: example.com/v1, kind: Thing, metadata: {name: a}}
`

func endpointsOfHook(address string) string {
	return fmt.Sprintf(`{"apiVersion":"discovery.k8s.io/v1","kind":"EndpointSlice","addressType":"IPv4",
  "metadata":{"namespace":"default","name":"hook","labels":{"kubernetes.io/service-name":"hook"}},
  "endpoints":[{"addresses":[%q]}],"ports":[{"name":"","port":1}]}`, address)
}

func TestClusterIPIsNotDialed(t *testing.T) {
	var mu sync.Mutex
	var dialed []string
	options := fakeapi.Options{
		Load:    []string{manifestFile(t, chartWithWebhooks)},
		Storage: fakeapi.Storage{Raw: true},
	}
	server, err := fakeapi.Start(t.Context(), fakeapi.WithDialRecorder(options, func(address string, _ bool) {
		mu.Lock()
		defer mu.Unlock()
		dialed = append(dialed, address)
	}))
	if err != nil {
		t.Fatal(err)
	}
	defer server.Stop()
	check := func(method, path string, code int, message string, wantDialed ...string) {
		t.Helper()
		response := do(t, server, method, path, `{"metadata":{"name":"a"}}`, "Content-Type", "application/json")
		if response.code != code || !strings.Contains(string(response.body), message) {
			t.Errorf("%s %s: %d %s, want %d with %q", method, path, response.code, response.body, code, message)
		}
		mu.Lock()
		defer mu.Unlock()
		if !slices.Equal(slices.Compact(dialed), wantDialed) {
			t.Errorf("%s %s: the server connects to %q, want %q", method, path, dialed, wantDialed)
		}
		dialed = nil
	}
	const namespace, thing = "/api/v1/namespaces/default/", "/apis/example.com/v2/things/a"
	const advice = "no address for the service default/hook:443: no containers run; use --service default/hook:443=HOST:PORT"
	check("POST", namespace+"configmaps", http.StatusInternalServerError, advice)
	check("POST", namespace+"secrets", http.StatusCreated, "")
	check("GET", thing, http.StatusInternalServerError, advice)

	if err := server.StoreRaw(t.Context(), []byte(endpointsOfHook("127.0.0.1"))); err != nil {
		t.Fatal(err)
	}
	check("POST", namespace+"configmaps", http.StatusInternalServerError, "connection refused", "127.0.0.1:1")
	check("GET", thing, http.StatusInternalServerError, "connection refused", "127.0.0.1:1")
}

func TestSkipUnreachableWebhooks(t *testing.T) {
	skipped := make(chan string, 10)
	server := start(t, fakeapi.Options{
		Load:      []string{manifestFile(t, chartWithWebhooks)},
		Storage:   fakeapi.Storage{Raw: true},
		Admission: fakeapi.Admission{SkipUnreachableWebhooks: func(_, webhook string, _ error) { skipped <- webhook }},
	})
	const path, body = "/api/v1/namespaces/default/configmaps?dryRun=All", `{"metadata":{"name":"a"}}`
	mustDo(t, server, "POST", path, body, "application/json")
	if len(skipped) != 2 || <-skipped != "mutate.example.com" || <-skipped != "validate.example.com" {
		t.Error("the server does not name the two webhooks that it skips")
	}
	if response := do(t, server, "GET", "/apis/example.com/v2/things/a", ""); response.code == http.StatusOK {
		t.Errorf("the server skips a conversion webhook: %s", response.body)
	}

	if err := server.StoreRaw(t.Context(), []byte(endpointsOfHook("127.0.0.1"))); err != nil {
		t.Fatal(err)
	}
	response := do(t, server, "POST", path, body, "Content-Type", "application/json")
	if !strings.Contains(string(response.body), "connection refused") || len(skipped) > 0 {
		t.Errorf("the server skips a webhook that has an address: %d %s", response.code, response.body)
	}
}
