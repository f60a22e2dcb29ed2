package fakeapi_test

import (
	"context"
	"encoding/json"
	"net"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/datafile"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/store"
)

const gadgetCRD = `{
	"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
	"metadata": {"name": "gadgets.example.com"},
	"spec": {
		"group": "example.com", "scope": "Namespaced",
		"names": {"plural": "gadgets", "singular": "gadget", "kind": "Gadget", "listKind": "GadgetList"},
		"versions": [{"name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema": {"type": "object"}}}]
	}
}`

// items returns the objects at a path, in JSON.
func items(t *testing.T, server *fakeapi.Server, path string) string {
	t.Helper()
	response := do(t, server, http.MethodGet, path, "")
	var list struct{ Items json.RawMessage }
	if err := json.Unmarshal([]byte(response.body), &list); err != nil || len(list.Items) == 0 {
		t.Fatalf("GET %s: %d %s", path, response.code, response.body)
	}
	return string(list.Items)
}

func TestDataDir(t *testing.T) {
	options := fakeapi.Options{
		Storage: fakeapi.Storage{Dir: t.TempDir()},
		Load: []string{manifestFile(t, `
apiVersion: v1
kind: List
items:
- {apiVersion: v1, kind: Namespace, metadata: {name: default, labels: {loaded: "yes"}}}
- {apiVersion: v1, kind: ConfigMap, metadata: {name: probe, labels: {team: a}}}
- {apiVersion: v1, kind: Service, metadata: {name: probe}, spec: {ports: [{port: 80}]}}
- `+gadgetCRD+`
- {apiVersion: example.com/v1, kind: Gadget, metadata: {name: probe}}
`)},
	}
	first := start(t, options)
	admin := first.RESTConfig()
	user, err := first.UserConfig("jane", "system:masters")
	if err != nil {
		t.Fatal(err)
	}
	configMaps := clientFor(t, admin).CoreV1().ConfigMaps("default")
	deleted, err := configMaps.Create(t.Context(), configMap("deleted"), metav1.CreateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if err := configMaps.Delete(t.Context(), "deleted", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	want := map[string]string{"/api/v1/namespaces": "", "/api/v1/configmaps?labelSelector=team": "",
		"/api/v1/services": "", "/api/v1/endpoints": "", "/apis/example.com/v1/gadgets": "",
		"/apis/rbac.authorization.k8s.io/v1/clusterroles":         "",
		"/apis/apiextensions.k8s.io/v1/customresourcedefinitions": ""}
	for path := range want {
		want[path] = items(t, first, path)
	}
	first.Stop()

	second := start(t, options)
	for path, want := range want {
		if got := items(t, second, path); got != want {
			t.Errorf("after a restart %s has\n%s\nwant\n%s", path, got, want)
		}
	}
	for name, config := range map[string]*rest.Config{"admin": admin, "user": user} {
		created, err := clientFor(t, config).CoreV1().ConfigMaps("default").Create(t.Context(), configMap(name),
			metav1.CreateOptions{})
		if err != nil {
			t.Fatalf("with the earlier configuration of the %s: %v", name, err)
		}
		if order, err := resourceversion.CompareResourceVersion(created.ResourceVersion,
			deleted.ResourceVersion); err != nil || order <= 0 {
			t.Errorf("created version %s, want more than %s", created.ResourceVersion, deleted.ResourceVersion)
		}
	}
	watching, err := clientFor(t, admin).CoreV1().ConfigMaps("default").Watch(t.Context(),
		metav1.ListOptions{ResourceVersion: deleted.ResourceVersion})
	if err != nil {
		t.Fatal(err)
	}
	defer watching.Stop()
	if event := <-watching.ResultChan(); !apierrors.IsResourceExpired(apierrors.FromObject(event.Object)) {
		t.Errorf("a watch from before the restart gets %+v, want status 410", event)
	}
	second.Stop()

	options.InMemory = true
	third := start(t, options)
	if endpoints := items(t, third, "/api/v1/endpoints"); !strings.Contains(endpoints, `"port":443`) {
		t.Errorf("the server has another address, but the endpoints are %s", endpoints)
	}
}

// TestDataOfKilledServer starts a server with the data of a server that was killed before it had
// finished what follows a write.
func TestDataOfKilledServer(t *testing.T) {
	directory := t.TempDir()
	file, err := datafile.Open(directory)
	if err != nil {
		t.Fatal(err)
	}
	for key, object := range map[string]string{
		"/apiextensions.k8s.io/customresourcedefinitions/gadgets.example.com": gadgetCRD,
		"/namespaces/ending": `{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "ending", "uid": "1",
			"deletionTimestamp": "2026-01-01T00:00:00Z"}, "spec": {"finalizers": ["kubernetes"]}}`,
	} {
		record := store.Record{Key: key, Revision: 2, Data: []byte(object)}
		if err := file.Section("/registry").Write(record); err != nil {
			t.Fatal(err)
		}
	}
	if err := file.Close(); err != nil {
		t.Fatal(err)
	}

	server := start(t, fakeapi.Options{Storage: fakeapi.Storage{Dir: directory}})
	if response := do(t, server, http.MethodGet, "/apis/example.com/v1/gadgets", ""); response.code != http.StatusOK {
		t.Errorf("the CRD has no effect: %d %s", response.code, response.body)
	}
	if response := do(t, server, http.MethodGet, "/api/v1/namespaces/default", ""); response.code != http.StatusOK {
		t.Errorf("the server does not create the objects that are missing: %d %s", response.code, response.body)
	}
	for end := time.Now().Add(testTimeout); ; time.Sleep(time.Millisecond) {
		response := do(t, server, http.MethodGet, "/api/v1/namespaces/ending", "")
		if response.code == http.StatusNotFound {
			break
		}
		if time.Now().After(end) {
			t.Fatalf("the namespace still exists: %s", response.body)
		}
	}
}

func TestDataURL(t *testing.T) {
	directory := t.TempDir()
	// serve runs ServeData until the returned function is called.
	serve := func(address string) (url string, stop func()) {
		t.Helper()
		listener, err := net.Listen("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- fakeapi.ServeData(ctx, listener, directory) }()
		return "http://" + listener.Addr().String(), func() {
			cancel()
			if err := <-done; err != nil {
				t.Error(err)
			}
		}
	}
	url, stop := serve("127.0.0.1:0")
	server := start(t, fakeapi.Options{Storage: fakeapi.Storage{URL: url + "/registry"}})
	other := start(t, fakeapi.Options{Storage: fakeapi.Storage{URL: url + "/other"}})
	create := func(server *fakeapi.Server, name string) error {
		_, err := clientFor(t, server.RESTConfig()).CoreV1().ConfigMaps("default").Create(t.Context(), configMap(name),
			metav1.CreateOptions{})
		return err
	}
	for _, server := range []*fakeapi.Server{server, other} {
		if err := create(server, "a"); err != nil {
			t.Fatal(err)
		}
	}
	stop()
	if err := create(server, "b"); !apierrors.IsInternalError(err) {
		t.Errorf("without a connection: %v, want an internal error", err)
	}
	_, stop = serve(strings.TrimPrefix(url, "http://"))
	defer stop()
	if err := create(server, "b"); err != nil {
		t.Errorf("with a new connection: %v", err)
	}
	const path = "/api/v1/namespaces/default/configmaps"
	want := items(t, server, path)
	server.Stop()
	if got := items(t, start(t, fakeapi.Options{Storage: fakeapi.Storage{URL: url + "/registry"}}), path); got != want {
		t.Errorf("after a restart there are the config maps\n%s\nwant\n%s", got, want)
	}
}

// Each start repairs the default objects, unless an annotation protects them.
func TestDefaultObjectsAreReconciled(t *testing.T) {
	t.Parallel()
	const (
		role      = rolesPath + "/system:discovery"
		protected = rolesPath + "/system:basic-user"
		binding   = "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings/system:discovery"
		schema    = "/apis/flowcontrol.apiserver.k8s.io/v1/flowschemas/probes"
		own       = "rules: [{nonResourceURLs: [/own], verbs: [get]}]"
	)
	options := fakeapi.Options{Storage: fakeapi.Storage{Dir: t.TempDir()}}
	s := script{t, start(t, options)}
	s.must("PATCH "+role, own)
	s.must("PATCH "+protected, "{metadata: {annotations: {rbac.authorization.kubernetes.io/autoupdate: 'false'}}, "+own+"}")
	s.must("PATCH "+binding, "subjects: [{kind: User, name: jane}]")
	s.must("PATCH "+schema, "spec: {matchingPrecedence: 77}")
	untouched := s.send("GET "+rolesPath+"/admin", "")
	s.server.Stop()

	s.server = start(t, options)
	s.get(role, "/own", "/healthz")
	s.get(protected, "/own", "!selfsubjectaccessreviews")
	s.get(binding, "jane", "system:authenticated")
	s.get(schema, `"matchingPrecedence":2,`)
	s.get(rolesPath+"/admin", regexp.QuoteMeta(untouched))
}
