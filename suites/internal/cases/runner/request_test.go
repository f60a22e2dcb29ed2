package runner

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// discovered returns a client of a server that serves some kinds.
func discovered(t *testing.T) *client.Client {
	mux := http.NewServeMux()
	for path, resources := range map[string][]metav1.APIResource{
		"/api/v1": {
			{Name: "pods", Kind: "Pod", Namespaced: true},
			{Name: "pods/eviction", Kind: "Eviction", Namespaced: true, Group: "policy", Version: "v1"},
			{Name: "configmaps", Kind: "ConfigMap", Namespaced: true},
			{Name: "namespaces", Kind: "Namespace"},
		},
		"/apis/apps/v1": {{Name: "deployments", Kind: "Deployment", Namespaced: true}},
		"/apis/other/v1": {
			{Name: "deployments", Kind: "Deployment"}, {Name: "deployments/status", Kind: "Deployment"},
			{Name: "things", Kind: "Thing"}, {Name: "things/eviction", Kind: "Eviction"},
		},
	} {
		mux.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) {
			version := strings.SplitN(path, "/", 3)[2]
			_ = json.NewEncoder(w).Encode(metav1.APIResourceList{GroupVersion: version, APIResources: resources})
		})
	}
	for path, document := range map[string]string{
		"/api":  `{"versions": ["v1"]}`,
		"/apis": `{"groups": [{"name": "other", "versions": [{"groupVersion": "other/v1", "version": "v1"}]}]}`,
	} {
		mux.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, document) })
	}
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	c, err := client.New(&rest.Config{Host: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestPrepare(t *testing.T) {
	configMap := format.Object{"apiVersion": "v1", "kind": "ConfigMap", "metadata": map[string]any{"name": "a"}}
	elsewhere := format.Object{"apiVersion": "v1", "kind": "ConfigMap",
		"metadata": map[string]any{"name": "a", "namespace": "other"}}
	namespace := format.Object{"apiVersion": "v1", "kind": "Namespace", "metadata": map[string]any{"name": "a"}}
	pod := format.Object{"apiVersion": "v1", "kind": "Pod", "metadata": map[string]any{"name": "a"}}
	body := `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"a"}}`
	for name, test := range map[string]struct {
		step                    format.Step
		line, contentType, body string
		writes                  bool
		object                  string
	}{
		"create": {format.Step{Create: configMap}, "POST /api/v1/namespaces/own/configmaps", "application/json", body,
			true, "/api/v1/namespaces/own/configmaps/a"},
		"create elsewhere": {
			format.Step{Create: elsewhere}, "POST /api/v1/namespaces/other/configmaps", "application/json",
			`{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"a","namespace":"other"}}`, true,
			"/api/v1/namespaces/other/configmaps/a",
		},
		"create in the namespace of the step": {
			format.Step{Create: elsewhere, Namespace: new("third")}, "POST /api/v1/namespaces/third/configmaps",
			"application/json",
			`{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"a","namespace":"other"}}`, true,
			"/api/v1/namespaces/third/configmaps/a",
		},
		"create cluster-scoped": {
			format.Step{Create: namespace}, "POST /api/v1/namespaces", "application/json",
			`{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"a"}}`, true, "/api/v1/namespaces/a",
		},
		"create with options": {
			format.Step{Create: configMap, DryRun: true, FieldManager: "me",
				Options: format.Object{"fieldValidation": "Strict"}},
			"POST /api/v1/namespaces/own/configmaps?dryRun=All&fieldManager=me&fieldValidation=Strict",
			"application/json",
			body, false, "/api/v1/namespaces/own/configmaps/a",
		},
		"create a subresource": {
			format.Step{Create: format.Object{"apiVersion": "policy/v1", "kind": "Eviction",
				"metadata": map[string]any{"name": "a"}}, Subresource: "eviction"},
			"POST /api/v1/namespaces/own/pods/a/eviction", "application/json",
			`{"apiVersion":"policy/v1","kind":"Eviction","metadata":{"name":"a"}}`,
			true, "/api/v1/namespaces/own/pods/a",
		},
		"get a subresource that only a kind of another group has": {
			format.Step{Get: format.Object{"apiVersion": "apps/v1", "kind": "Deployment",
				"metadata": map[string]any{"name": "a"}}, Subresource: "status"},
			"GET /apis/apps/v1/namespaces/own/deployments/a/status", "", "", false,
			"/apis/apps/v1/namespaces/own/deployments/a",
		},
		"update": {format.Step{Update: configMap}, "PUT /api/v1/namespaces/own/configmaps/a", "application/json",
			body,
			true, "/api/v1/namespaces/own/configmaps/a"},
		"update a subresource of a resource named in full": {
			format.Step{Update: format.Object{"apiVersion": "autoscaling/v1", "kind": "Scale",
				"metadata": map[string]any{"name": "a"}}, Resource: "deployments.v1.apps", Subresource: "scale"},
			"PUT /apis/apps/v1/namespaces/own/deployments/a/scale", "application/json",
			`{"apiVersion":"autoscaling/v1","kind":"Scale","metadata":{"name":"a"}}`, true,
			"/apis/apps/v1/namespaces/own/deployments/a",
		},
		"JSON patch": {
			format.Step{Patch: configMap, JSON: []format.Object{{"op": "remove", "path": "/x"}}},
			"PATCH /api/v1/namespaces/own/configmaps/a", "application/json-patch+json", `[{"op":"remove","path":"/x"}]`,
			true, "/api/v1/namespaces/own/configmaps/a",
		},
		"merge patch": {
			format.Step{Patch: configMap, Merge: format.Object{"data": nil}},
			"PATCH /api/v1/namespaces/own/configmaps/a", "application/merge-patch+json", `{"data":null}`, true,
			"/api/v1/namespaces/own/configmaps/a",
		},
		"strategic merge patch": {
			format.Step{Patch: configMap, Strategic: format.Object{}}, "PATCH /api/v1/namespaces/own/configmaps/a",
			"application/strategic-merge-patch+json", `{}`, true,
			"/api/v1/namespaces/own/configmaps/a",
		},
		"apply": {
			format.Step{Patch: configMap, Apply: configMap, Options: format.Object{"force": true}},
			"PATCH /api/v1/namespaces/own/configmaps/a?fieldManager=gatehouse&force=true",
			"application/apply-patch+yaml",
			body, true, "/api/v1/namespaces/own/configmaps/a",
		},
		"apply as a manager": {
			format.Step{Patch: configMap, Apply: configMap, FieldManager: "me"},
			"PATCH /api/v1/namespaces/own/configmaps/a?fieldManager=me", "application/apply-patch+yaml", body, true,
			"/api/v1/namespaces/own/configmaps/a",
		},
		"delete": {format.Step{Delete: configMap}, "DELETE /api/v1/namespaces/own/configmaps/a", "", "", true,
			"/api/v1/namespaces/own/configmaps/a"},
		"delete dry run": {format.Step{Delete: configMap, DryRun: true},
			"DELETE /api/v1/namespaces/own/configmaps/a?dryRun=All", "", "", false,
			"/api/v1/namespaces/own/configmaps/a"},
		"delete with options": {
			format.Step{Delete: configMap, DryRun: true, Options: format.Object{"gracePeriodSeconds": 0}},
			"DELETE /api/v1/namespaces/own/configmaps/a", "application/json",
			`{"apiVersion":"v1","dryRun":["All"],"gracePeriodSeconds":0,"kind":"DeleteOptions"}`, false,
			"/api/v1/namespaces/own/configmaps/a",
		},
		"delete a collection": {
			format.Step{DeleteCollection: &format.Collection{APIVersion: "v1", Kind: "ConfigMap",
				LabelSelector: "a=b"}},
			"DELETE /api/v1/namespaces/own/configmaps?labelSelector=a%3Db", "", "", true, "",
		},
		"get": {format.Step{Get: configMap}, "GET /api/v1/namespaces/own/configmaps/a", "", "", false,
			"/api/v1/namespaces/own/configmaps/a"},
		"list": {format.Step{List: &format.Collection{APIVersion: "v1", Kind: "ConfigMap",
			FieldSelector: "metadata.name=a"}}, "GET /api/v1/namespaces/own/configmaps?fieldSelector=metadata.name%3Da",
			"",
			"", false, ""},
		"list everywhere": {
			format.Step{List: &format.Collection{APIVersion: "v1", Kind: "ConfigMap"}, Namespace: new("")},
			"GET /api/v1/configmaps", "", "", false, "",
		},
		"watch": {
			format.Step{Watch: &format.Collection{APIVersion: "apps/v1", Kind: "Deployment"},
				Options: format.Object{"timeoutSeconds": int64(1)}},
			"GET /apis/apps/v1/namespaces/own/deployments?timeoutSeconds=1&watch=true", "", "", false, "",
		},
		"watch without a time": {
			format.Step{Watch: &format.Collection{APIVersion: "v1", Kind: "Namespace"}},
			"GET /api/v1/namespaces?timeoutSeconds=10&watch=true", "", "", false, "",
		},
		"connect": {
			format.Step{Connect: pod, Subresource: "exec", Options: format.Object{"command": []any{"ls", "-l"},
				"stdin": true}},
			"POST /api/v1/namespaces/own/pods/a/exec?command=ls&command=-l&stdin=true", "", "", false,
			"/api/v1/namespaces/own/pods/a",
		},
		"connect by another method": {format.Step{Connect: pod, Subresource: "proxy", Method: "GET"},
			"GET /api/v1/namespaces/own/pods/a/proxy", "", "", false, "/api/v1/namespaces/own/pods/a"},
		"http": {format.Step{HTTP: &format.HTTPRequest{Path: "/healthz?verbose"}},
			"GET /healthz?verbose", "", "", false, ""},
		"http with an object": {
			format.Step{HTTP: &format.HTTPRequest{
				Method: "PUT", Path: "/api/v1/namespaces/b/configmaps/a?dryRun=All",
				Body: map[string]any{"x": 1}}},
			"PUT /api/v1/namespaces/b/configmaps/a?dryRun=All", "application/json", `{"x":1}`, true,
			"/api/v1/namespaces/b/configmaps/a",
		},
		"http on a namespace": {
			format.Step{HTTP: &format.HTTPRequest{Method: "DELETE", Path: "/api/v1/namespaces/b"}},
			"DELETE /api/v1/namespaces/b", "", "", true, "/api/v1/namespaces/b",
		},
		"http with text": {format.Step{HTTP: &format.HTTPRequest{Method: "POST", Path: "/x", Body: "{"}}, "POST /x",
			"", "{", true, ""},
	} {
		t.Run(name, func(t *testing.T) {
			a, err := prepare(context.Background(), discovered(t), test.step, "own")
			if err != nil {
				t.Fatal(err)
			}
			got := []any{a.request.Line(), a.request.ContentType, string(a.request.Body), a.writes, a.objectPath(nil)}
			want := []any{test.line, test.contentType, test.body, test.writes, test.object}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("line, content type, body, writes, object (-want +got):\n%s", diff)
			}
		})
	}
}

func TestPrepareErrors(t *testing.T) {
	pod := format.Object{"apiVersion": "v1", "kind": "Pod", "metadata": map[string]any{"name": "a"}}
	for name, step := range map[string]format.Step{
		"no verb":            {},
		"a patch of no kind": {Patch: pod},
		"a nested parameter": {Get: pod, Options: format.Object{"x": map[string]any{}}},
		"a broken version":   {Get: format.Object{"apiVersion": "a/b/c", "kind": "Pod"}},
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := prepare(context.Background(), discovered(t), step, "own"); err == nil {
				t.Error("no error")
			}
		})
	}
}

func TestObjectPathOfAGeneratedName(t *testing.T) {
	step := format.Step{Create: format.Object{"apiVersion": "v1", "kind": "Pod",
		"metadata": map[string]any{"generateName": "a-"}}}
	a, err := prepare(context.Background(), discovered(t), step, "own")
	if err != nil {
		t.Fatal(err)
	}
	if got := a.objectPath(nil); got != "" {
		t.Errorf("before the response: %q, want an empty path", got)
	}
	got := a.objectPath(&client.Response{Object: edit.With(nil, "a-x7f2k", "metadata", "name")})
	if want := "/api/v1/namespaces/own/pods/a-x7f2k"; got != want {
		t.Errorf("after the response: %q, want %q", got, want)
	}
}

func TestNotServed(t *testing.T) {
	_, err := discovered(t).ResourceOf(context.Background(),
		schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Thing"})
	if _, ok := errors.AsType[*client.NotServedError](err); !ok {
		t.Errorf("error %v, want that it is not served", err)
	}
}
