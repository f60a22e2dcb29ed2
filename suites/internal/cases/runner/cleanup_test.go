package runner

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
)

func TestLeftoversInOrder(t *testing.T) {
	var reported []string
	left := &leftovers{namespace: "own", caseName: "x", onChange: func(all []string) { reported = all }}
	for _, path := range []string{
		"/api/v1/namespaces/x-other",
		"/apis/rbac.authorization.k8s.io/v1/clusterroles/x",
		"/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies/x",
		"/api/v1/namespaces/own/pods/a", // deleted with the namespace
		"/api/v1/namespaces/x-other/pods/a",
		"/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings/x",
		"/api/v1/namespaces/x-other/pods/a",
	} {
		left.add(path, nil)
	}
	want := []string{
		"/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings/x",
		"/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies/x",
		"/api/v1/namespaces/x-other/pods/a",
		"/apis/rbac.authorization.k8s.io/v1/clusterroles/x",
		"/api/v1/namespaces/x-other",
		"/api/v1/namespaces/own",
	}
	if diff := cmp.Diff(want, left.all()); diff != "" {
		t.Errorf("order of deletion (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff(want, reported); diff != "" {
		t.Errorf("paths passed to onChange (-want +got):\n%s", diff)
	}
}

func TestLeftoversKeepExpectedObjects(t *testing.T) {
	left := &leftovers{namespace: "own", caseName: "x7f2k", onChange: func([]string) {}}
	forget := left.addExpected("/api/v1/namespaces/rejected-x7f2k")
	left.addExpected("/api/v1/namespaces/lost-x7f2k")
	left.addExpected("/api/v1/namespaces/default") // does not contain the case's name, so it must not be deleted
	left.addExpected("")
	forget()
	left.add("/api/v1/namespaces/own/pods/kept", parse(t, `{metadata: {finalizers: [example.com/x]}}`))
	want := []string{"/api/v1/namespaces/lost-x7f2k", "/api/v1/namespaces/own/pods/kept"}
	if diff := cmp.Diff(want, left.paths); diff != "" {
		t.Errorf("left over (-want +got):\n%s", diff)
	}
}

func TestRemove(t *testing.T) {
	const path = "/apis/example.com/v1/things/x"
	const crd = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/x"
	const finalized = `200 {"metadata":{"finalizers":["example.com/x"]}}`
	for name, test := range map[string]struct {
		path    string
		replies map[string][]string
		want    []string
	}{
		"deleted":         {path, map[string][]string{"DELETE " + path: {"200 {}"}}, []string{"DELETE " + path}},
		"already deleted": {path, map[string][]string{}, []string{"DELETE " + path}},
		"rejected at first": {
			path, map[string][]string{"DELETE " + path: {"403 {}", "500 {}", "200 {}"}},
			[]string{"DELETE " + path, "DELETE " + path, "DELETE " + path},
		},
		"finalizers are removed": {
			path, map[string][]string{"DELETE " + path: {finalized}, "PATCH " + path: {"200 {}"}},
			[]string{"DELETE " + path, "PATCH " + path},
		},
		"the server's own finalizers stay": {crd, map[string][]string{"DELETE " + crd: {finalized}},
			[]string{"DELETE " + crd}},
	} {
		t.Run(name, func(t *testing.T) {
			server := newFakeServer(t)
			for line, answers := range test.replies {
				server.replies(line, answers...)
			}
			if err := remove(context.Background(), server.client, test.path, time.Now().Add(time.Minute)); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(test.want, server.requests()); diff != "" {
				t.Errorf("requests (-want +got):\n%s", diff)
			}
		})
	}
}

// TestRemoveAfterDeadline checks that an object that used up the time does not keep the next one.
func TestRemoveAfterDeadline(t *testing.T) {
	server := newFakeServer(t)
	server.replies("DELETE /api/v1/nodes/x", `500 {"message":"cannot delete"}`)
	past := time.Now().Add(-time.Hour)
	if err := remove(t.Context(), server.client, "/api/v1/nodes/x", past); err == nil ||
		!strings.Contains(err.Error(), "cannot delete") {
		t.Errorf("got %v, want the server's reason", err)
	}
	server.replies("DELETE /api/v1/nodes/y", `200 {}`)
	if err := remove(t.Context(), server.client, "/api/v1/nodes/y", past); err != nil {
		t.Error(err)
	}
}

func TestRemoveReportsReason(t *testing.T) {
	server := newFakeServer(t)
	server.replies("DELETE /api/v1/namespaces/x", `403 {"message":"denied by a webhook"}`)
	ctx, cancel := context.WithCancel(context.Background())
	respond := server.answer["DELETE /api/v1/namespaces/x"]
	server.answer["DELETE /api/v1/namespaces/x"] = func(w http.ResponseWriter, body string) {
		respond(w, body)
		if len(server.lines) > 1 {
			cancel()
		}
	}
	err := (&Runner{client: server.client}).Remove(ctx, []string{"/api/v1/namespaces/x"})
	if err == nil || !strings.Contains(err.Error(), "/api/v1/namespaces/x was not deleted") ||
		!strings.Contains(err.Error(), "denied by a webhook") {
		t.Errorf("error %v, want the path and the reason", err)
	}
	if !slices.Contains(server.requests(), "DELETE /api/v1/namespaces/x") {
		t.Error("the namespace was not deleted")
	}
}

// TestWaitUntilGone checks that a namespace is finalized if no controller does it.
func TestWaitUntilGone(t *testing.T) {
	const path = "/api/v1/namespaces/x"
	for name, test := range map[string]struct {
		can  sets.Set[format.Need]
		want []string
	}{
		"without controllers": {nil, []string{"GET " + path, "PUT " + path + "/finalize", "GET " + path}},
		"with controllers":    {sets.New(format.NeedControllers), []string{"GET " + path, "GET " + path}},
	} {
		t.Run(name, func(t *testing.T) {
			server := newFakeServer(t)
			server.replies("GET "+path, `200 {"spec": {"finalizers": ["kubernetes"]}}`, "404 {}")
			server.answer["PUT "+path+"/finalize"] = func(w http.ResponseWriter, body string) {
				if strings.Contains(body, "kubernetes") {
					t.Errorf("the finalizer is still there: %s", body)
				}
			}
			s := &Runner{client: server.client, can: test.can}
			if err := s.WaitUntilGone(t.Context(), []string{path}); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(test.want, server.requests()); diff != "" {
				t.Errorf("requests (-want +got):\n%s", diff)
			}
		})
	}
}
