package cluster

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
)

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
			for line, responses := range test.replies {
				server.replies(line, responses...)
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
	respond := server.response["DELETE /api/v1/namespaces/x"]
	server.response["DELETE /api/v1/namespaces/x"] = func(w http.ResponseWriter, body string) {
		respond(w, body)
		if len(server.lines) > 1 {
			cancel()
		}
	}
	err := Remove(ctx, server.client, []string{"/api/v1/namespaces/x"})
	if err == nil || !strings.Contains(err.Error(), "/api/v1/namespaces/x was not deleted") ||
		!strings.Contains(err.Error(), "denied by a webhook") {
		t.Errorf("error %v, want the path and the reason", err)
	}
	if !slices.Contains(server.requests(), "DELETE /api/v1/namespaces/x") {
		t.Error("the namespace was not deleted")
	}
}

// fakeServer is an HTTP server that responds with its functions and records the requests.
type fakeServer struct {
	client   *client.Client
	response map[string]func(w http.ResponseWriter, body string) // by method and path, such as "GET /version"

	mu    sync.Mutex
	lines []string
}

func newFakeServer(t *testing.T) *fakeServer {
	t.Helper()
	f := &fakeServer{response: map[string]func(http.ResponseWriter, string){}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		line := r.Method + " " + r.URL.Path
		f.mu.Lock()
		f.lines = append(f.lines, line)
		response := f.response[line]
		f.mu.Unlock()
		if response == nil {
			w.WriteHeader(http.StatusNotFound)
			return
		}
		response(w, string(body))
	}))
	t.Cleanup(server.Close)
	var err error
	if f.client, err = client.New(&rest.Config{Host: server.URL}); err != nil {
		t.Fatal(err)
	}
	return f
}

func (f *fakeServer) requests() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.lines)
}

// replies sets the responses to a request, each with a code and a body. The server sends them in
// order and then repeats the last one.
func (f *fakeServer) replies(line string, responses ...string) {
	count := 0
	f.response[line] = func(w http.ResponseWriter, _ string) {
		code, body, _ := strings.Cut(responses[min(count, len(responses)-1)], " ")
		count++
		var status int
		fmt.Sscan(code, &status)
		w.WriteHeader(status)
		io.WriteString(w, body)
	}
}
