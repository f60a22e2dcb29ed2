package fakeapi_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
)

// When a client gets the response to a write of a CustomResourceDefinition, the OpenAPI documents
// already describe the change.
func TestOpenAPIFollowsCRDs(t *testing.T) {
	const (
		crds     = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
		document = "/openapi/v3/apis/example.com/v1"
		crd      = `{"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": "widgets.example.com"},
			"spec": {"group": "example.com", "scope": "Cluster", "names": {"plural": "widgets", "kind": "Widget"}, "versions": [{"name": "v1",
				"served": true, "storage": true, "schema": {"openAPIV3Schema": {"type": "object", "description": "the first words"}}}]}}`
	)
	server := start(t, fakeapi.Options{})
	contains := func(path, words string) bool {
		t.Helper()
		return strings.Contains(do(t, server, http.MethodGet, path, "").body, words)
	}
	for _, step := range []struct {
		method, path, body string
		words              string // expected in the documents afterwards
	}{
		{http.MethodPost, crds, crd, "the first words"},
		{http.MethodPatch, crds + "/widgets.example.com",
			`[{"op": "replace", "path": "/spec/versions/0/schema/openAPIV3Schema/description", "value": "better words"}]`, "better words"},
		{http.MethodDelete, crds + "/widgets.example.com", "", ""},
	} {
		contentType := "application/json"
		if step.method == http.MethodPatch {
			contentType = "application/json-patch+json"
		}
		response := do(t, server, step.method, step.path, step.body, "Content-Type", contentType)
		if response.code >= 300 {
			t.Fatalf("%s %s: %d %s", step.method, step.path, response.code, response.body)
		}
		if step.words == "" {
			// A controller removes the CRD later, and the documents change just after that.
			end := time.Now().Add(testTimeout)
			for contains("/openapi/v3", "apis/example.com/v1") || contains("/openapi/v2", "com.example.v1.Widget") ||
				do(t, server, http.MethodGet, document, "").code != http.StatusNotFound {
				if time.Now().After(end) {
					t.Fatal("the documents still describe the custom resource")
				}
			}
			if do(t, server, http.MethodGet, step.path, "").code != http.StatusNotFound {
				t.Error("the CRD is not removed")
			}
			continue
		}
		if !contains("/openapi/v3", "apis/example.com/v1?hash=") || !contains(document, step.words) ||
			!contains("/openapi/v2", step.words) {
			t.Errorf("after %s the documents do not say %q", step.method, step.words)
		}
	}
}
