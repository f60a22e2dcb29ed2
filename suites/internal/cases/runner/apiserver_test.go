package runner

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/fstest"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
)

// caseOf loads a fixture file with one case.
func caseOf(t *testing.T, text string) *format.LoadedCase {
	t.Helper()
	set, err := format.Load(fstest.MapFS{
		"behaviors.yaml": {Data: []byte(`
areas: [{id: area, title: Area, description: An area.}]
behaviors: [{id: webhook.x, area: area, statement: It is so., level: must, kind: documented, sources: [x], api: [v1]}]
faults: [{id: bug, symptom: It is not so., issue: x, fixed: [1.35.0], absentOn: [1.35.0]}]
`)},
		"area/file.yaml": {Data: []byte("title: it is so\n" + strings.TrimPrefix(text, "\n") +
			"\nbehaviors: [webhook.x]\ncases: [{name: one}]\n")},
	}, "fixtures")
	if err != nil {
		t.Fatal(err)
	}
	return set.Cases[0]
}

func itoa(n int) string { return strconv.Itoa(n) }

// apiServer is a minimal REST API for tests of the runner. It stores objects in a map.
type apiServer struct {
	client *client.Client
	server *httptest.Server
	reject string            // the resource whose creation is rejected
	dieAt  string            // the resource whose creation makes the server stop
	at     func(line string) // called for every request

	dead atomic.Bool

	mu      sync.Mutex
	objects map[string]map[string]any
	count   int
}

func newAPIServer(t *testing.T) (*apiServer, *fakeTarget) {
	t.Helper()
	s := &apiServer{objects: map[string]map[string]any{}}
	s.server = httptest.NewServer(http.HandlerFunc(s.serve))
	t.Cleanup(s.server.Close)
	config := &rest.Config{Host: s.server.URL}
	var err error
	if s.client, err = client.New(config); err != nil {
		t.Fatal(err)
	}
	return s, &fakeTarget{api: s, config: config, version: "v1.37.4"}
}

// die makes the server stop responding, even to requests in progress.
func (s *apiServer) die() {
	s.dead.Store(true)
	s.server.Listener.Close()
}

// left returns the paths of all stored objects.
func (s *apiServer) left() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.objects))
}

func (s *apiServer) serve(w http.ResponseWriter, r *http.Request) {
	if s.at != nil {
		s.at(r.Method + " " + r.URL.Path)
	}
	if s.dead.Load() {
		panic(http.ErrAbortHandler)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.count++
	w.Header().Set("Audit-ID", itoa(s.count))
	w.Header().Set("Seen-User", r.Header.Get("Impersonate-User"))
	w.Header().Set("Seen-Group", r.Header.Get("Impersonate-Group"))
	path := r.URL.Path
	switch {
	case path == "/version":
		fmt.Fprint(w, "{}")
	case path == "/counter":
		fmt.Fprintf(w, `{"count": %d}`, s.count-1)
	case strings.Count(path, "/") <= 3 && (strings.HasPrefix(path, "/apis/") || path == "/api/v1") &&
		!strings.Contains(strings.TrimPrefix(path, "/api/v1"), "/v1/"):
		s.discovery(w, path)
	case r.Method == http.MethodPost:
		s.create(w, r)
	default:
		s.other(w, r)
	}
}

func (s *apiServer) discovery(w http.ResponseWriter, path string) {
	if definition := s.definition(path); definition != nil {
		names := definition["spec"].(map[string]any)["names"].(map[string]any)
		fmt.Fprintf(w, `{"resources": [{"name": %q, "kind": %q, "namespaced": true}]}`, names["plural"], names["kind"])
		return
	}
	document, served := map[string]string{
		"/apis/apiextensions.k8s.io/v1": `{"resources": [{"name": "customresourcedefinitions", "kind": "CustomResourceDefinition"}]}`,
		"/api/v1": `{"resources": [{"name": "configmaps", "kind": "ConfigMap", "namespaced": true}, {"name": "secrets", "kind": "Secret", "namespaced": true},
			{"name": "namespaces", "kind": "Namespace"}, {"name": "nodes", "kind": "Node"}]}`,
		"/apis/rbac.authorization.k8s.io/v1": `{"resources": [{"name": "clusterroles", "kind": "ClusterRole"}, {"name": "clusterrolebindings", "kind": "ClusterRoleBinding"}]}`,
		"/apis/admissionregistration.k8s.io/v1": `{"resources": [{"name": "validatingwebhookconfigurations", "kind": "ValidatingWebhookConfiguration"},
			{"name": "validatingadmissionpolicies", "kind": "ValidatingAdmissionPolicy"}]}`,
	}[path]
	if !served {
		status(w, http.StatusNotFound, "not found", "")
		return
	}
	io.WriteString(w, document)
}

// definition returns the CRD for the group in a path, or nil.
func (s *apiServer) definition(path string) map[string]any {
	for at, object := range s.objects {
		if strings.Contains(at, "/customresourcedefinitions/") && strings.HasPrefix(path,
			"/apis/"+object["spec"].(map[string]any)["group"].(string)+"/") {
			return object
		}
	}
	return nil
}

func (s *apiServer) create(w http.ResponseWriter, r *http.Request) {
	resource := r.URL.Path[strings.LastIndex(r.URL.Path, "/")+1:]
	switch resource {
	case s.dieAt:
		s.die()
		panic(http.ErrAbortHandler)
	case s.reject:
		status(w, http.StatusForbidden, "no", "")
		return
	}
	var object map[string]any
	if err := json.NewDecoder(r.Body).Decode(&object); err != nil {
		status(w, http.StatusBadRequest, err.Error(), "")
		return
	}
	metadata := object["metadata"].(map[string]any)
	metadata["uid"] = "uid-" + itoa(s.count)
	s.objects[r.URL.Path+"/"+metadata["name"].(string)] = object
	w.WriteHeader(http.StatusCreated)
	json.NewEncoder(w).Encode(object)
}

func (s *apiServer) other(w http.ResponseWriter, r *http.Request) {
	object, there := s.objects[r.URL.Path]
	if !there && s.definition(r.URL.Path) != nil {
		io.WriteString(w, `{"items": []}`)
		return
	}
	if !there {
		parts := strings.Split(r.URL.Path, "/")
		status(w, http.StatusNotFound, "not found", fmt.Sprintf(`{"name": %q, "kind": %q}`, parts[len(parts)-1],
			parts[len(parts)-2]))
		return
	}
	if r.Method == http.MethodDelete {
		delete(s.objects, r.URL.Path)
		for path := range s.objects {
			if strings.HasPrefix(path, r.URL.Path+"/") {
				delete(s.objects, path)
			}
		}
	}
	json.NewEncoder(w).Encode(object)
}

func status(w http.ResponseWriter, code int, message, details string) {
	if details == "" {
		details = "null"
	}
	w.WriteHeader(code)
	reason := strings.ReplaceAll(http.StatusText(code), " ", "")
	fmt.Fprintf(w, `{"kind": "Status", "apiVersion": "v1", "code": %d, "reason": %q, "message": %q, "details": %s}`,
		code, reason, message, details)
}

// fakeTarget is a target that uses an apiServer.
type fakeTarget struct {
	api     *apiServer
	config  *rest.Config
	version string
	waitErr error

	waited   []string // the sorted resources of each call of WaitUntilEffective
	restarts []format.StaticOrder
}

func (f *fakeTarget) Info() reports.TargetInfo {
	return reports.TargetInfo{Name: "fake", Version: f.version}
}
func (f *fakeTarget) RESTConfig() *rest.Config      { return rest.CopyConfig(f.config) }
func (f *fakeTarget) WebhookAddress() string        { return "" }
func (f *fakeTarget) IsExistingCluster() bool       { return false }
func (f *fakeTarget) Labels() map[string]string     { return nil }
func (f *fakeTarget) Explain(auditID string) string { return "decided on " + auditID }
func (f *fakeTarget) Logs() string                  { return "last line\n" }
func (f *fakeTarget) StaticDir() string             { return "" }
func (f *fakeTarget) Stop() error                   { return nil }
func (f *fakeTarget) Abilities() sets.Set[format.Need] {
	return sets.New(format.NeedAudit, format.NeedRawStore, format.NeedDisposable, format.NeedRestart,
		format.NeedStaticConfigurations)
}

func (f *fakeTarget) Restart(_ context.Context, order format.StaticOrder) error {
	f.restarts = append(f.restarts, order)
	return nil
}

func (f *fakeTarget) WaitUntilEffective(_ context.Context, resources ...schema.GroupResource) error {
	var names []string
	for _, r := range resources {
		names = append(names, r.String())
	}
	slices.Sort(names)
	f.waited = append(f.waited, strings.Join(names, " "))
	return f.waitErr
}

func (f *fakeTarget) AuditEvents(_ context.Context, auditID string) ([]auditv1.Event, error) {
	return []auditv1.Event{{AuditID: "x", Annotations: map[string]string{"a": "1"}}}, nil
}

func (f *fakeTarget) StoreRaw(_ context.Context, data []byte) error {
	var object map[string]any
	if err := json.Unmarshal(data, &object); err != nil {
		return err
	}
	metadata := object["metadata"].(map[string]any)
	f.api.mu.Lock()
	defer f.api.mu.Unlock()
	f.api.objects[fmt.Sprintf("/api/v1/namespaces/%s/configmaps/%s", metadata["namespace"], metadata["name"])] = object
	return nil
}

func runFixture(ctx context.Context, s *Runner, c *format.LoadedCase) reports.Case {
	return Observe(ctx, s, c, NoOwner{}).Case
}
