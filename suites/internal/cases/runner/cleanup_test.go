package runner

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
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
		"/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations/x", // a policy can protect it
		"/api/v1/namespaces/x-other/pods/a",
	} {
		left.add(path, nil)
	}
	want := []string{
		"/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings/x",
		"/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies/x",
		"/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations/x",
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
	left.add("/api/v1/namespaces/own/pods/kept", edit.With(nil, []any{"example.com/x"}, "metadata", "finalizers"))
	want := []string{"/api/v1/namespaces/lost-x7f2k", "/api/v1/namespaces/own/pods/kept"}
	if diff := cmp.Diff(want, left.paths); diff != "" {
		t.Errorf("left over (-want +got):\n%s", diff)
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
			var requests []string
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				requests = append(requests, r.Method+" "+r.URL.Path)
				switch body, _ := io.ReadAll(r.Body); {
				case len(requests) == 1:
					_, _ = io.WriteString(w, `{"spec": {"finalizers": ["kubernetes"]}}`)
				case r.Method == http.MethodGet:
					w.WriteHeader(http.StatusNotFound)
				case strings.Contains(string(body), "kubernetes"):
					t.Errorf("the finalizer is still there: %s", body)
				}
			}))
			defer server.Close()
			c, err := client.New(&rest.Config{Host: server.URL})
			if err != nil {
				t.Fatal(err)
			}
			s := &Runner{client: c, can: test.can}
			if err := s.WaitUntilGone(t.Context(), []string{path}); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(test.want, requests); diff != "" {
				t.Errorf("requests (-want +got):\n%s", diff)
			}
		})
	}
}
