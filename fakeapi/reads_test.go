package fakeapi_test

import (
	"bufio"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
)

// withReference returns options that audit the responses to the user reference. So that user gets
// them from Kubernetes' handlers alone, and never from the encodings that the store keeps.
func withReference(options fakeapi.Options) fakeapi.Options {
	options.Audit.Policy = &auditv1.Policy{Rules: []auditv1.PolicyRule{
		{Level: auditv1.LevelRequestResponse, Users: []string{"reference"}},
	}}
	return options
}

// readers are a usual client and the user reference.
type readers struct {
	t                *testing.T
	host             string
	usual, reference *http.Client
}

func newReaders(t *testing.T, server *fakeapi.Server) readers {
	t.Helper()
	connect := func(name string) *http.Client {
		config, err := server.UserConfig(name, "system:masters")
		if err != nil {
			t.Fatal(err)
		}
		client, err := rest.HTTPClientFor(config)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(client.CloseIdleConnections)
		return client
	}
	return readers{t, server.RESTConfig().Host, connect("usual"), connect("reference")}
}

func (r readers) open(client *http.Client, path, accept string) *http.Response {
	r.t.Helper()
	request, err := http.NewRequestWithContext(r.t.Context(), http.MethodGet, r.host+path, nil)
	if err != nil {
		r.t.Fatal(err)
	}
	request.Header.Set("Accept", accept)
	received, err := client.Do(request)
	if err != nil {
		r.t.Fatal(err)
	}
	return received
}

func (r readers) read(client *http.Client, path, accept string) response {
	r.t.Helper()
	received := r.open(client, path, accept)
	defer received.Body.Close()
	body, err := io.ReadAll(received.Body)
	if err != nil {
		r.t.Fatal(err)
	}
	return response{received.StatusCode, received.Header, ages.ReplaceAllString(string(body), `"AGE"`)}
}

// compare returns the response to a get or list, and checks that the reference gets the same.
func (r readers) compare(path, accept string) response {
	r.t.Helper()
	want := r.read(r.reference, path, accept)
	for {
		got := r.read(r.usual, path, accept)
		if got.code == want.code && got.body == want.body &&
			got.header.Get("Content-Type") == want.header.Get("Content-Type") {
			return got
		}
		// A write in the background changes the resource version of all lists.
		before := want
		if want = r.read(r.reference, path, accept); want.body == before.body {
			r.t.Fatalf("GET %s as %s: got %d %q, want %d %q", path, accept, got.code, got.body, want.code, want.body)
		}
	}
}

// eventStream is a watch in JSON.
type eventStream struct {
	io.Closer
	lines *bufio.Reader
}

func (r readers) watch(path, accept string) eventStream {
	r.t.Helper()
	received := r.open(r.usual, path, accept)
	if received.StatusCode != http.StatusOK {
		r.t.Fatalf("GET %s: %s", path, received.Status)
	}
	return eventStream{received.Body, bufio.NewReader(received.Body)}
}

// next returns the type of the next event, and its object as in the response to a get.
func (s eventStream) next(t *testing.T) (eventType, object string) {
	t.Helper()
	line, err := s.lines.ReadBytes('\n')
	if err != nil {
		t.Fatal(err)
	}
	var event metav1.WatchEvent
	if err := json.Unmarshal(line, &event); err != nil {
		t.Fatal(err)
	}
	return event.Type, string(event.Object.Raw) + "\n"
}

const (
	plainJSON    = "application/json"
	onlyMetadata = "application/json;as=PartialObjectMetadata;v=v1;g=meta.k8s.io"
	asTable      = "application/json;as=Table;v=v1;g=meta.k8s.io"
)

// ages matches the cells of a table that follow the clock.
var ages = regexp.MustCompile(`"(\d+[smhd])+( ago)?"`)

// Each built-in kind is sent as Kubernetes' handlers send it, in each version and also the second time.
func TestReadsOfAllKinds(t *testing.T) {
	server := start(t, withReference(fakeapi.Options{
		Storage: fakeapi.Storage{Raw: true},
		API:     fakeapi.API{LegacyWorkloads: true, RuntimeConfig: map[string]string{"api/all": "true"}},
	}))
	mustDo(t, server, "POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", gadgetCRD, plainJSON)
	_, versions, err := clientFor(t, server.RESTConfig()).ServerGroupsAndResources()
	if err != nil {
		t.Fatal(err)
	}
	// The storages of these kinds add fields to old objects when they read them.
	oldSpecs := map[string]string{
		"Service":               `{"clusterIP":"10.0.0.77","ports":[{"port":80}]}`,
		"PersistentVolumeClaim": `{"dataSource":{"kind":"PersistentVolumeClaim","name":"other"}}`,
	}
	clients, count := newReaders(t, server), 0
	for _, version := range versions {
		root := strings.Replace("/apis/"+version.GroupVersion, "/apis/v1", "/api/v1", 1)
		for _, resource := range version.APIResources {
			if !slices.Contains(resource.Verbs, "watch") {
				continue
			}
			count++
			path := root + "/" + resource.Name
			if resource.Namespaced {
				path = root + "/namespaces/default/" + resource.Name
			}
			for _, name := range []string{"a", "b"} {
				if items(t, server, path) != "[]" && !resource.Namespaced {
					break
				}
				spec := "{}"
				if old, ok := oldSpecs[resource.Kind]; ok {
					spec = old
				}
				err := server.StoreRaw(t.Context(), fmt.Appendf(nil,
					`{"apiVersion":%q,"kind":%q,"metadata":{"namespace":"default","name":%q,"labels":{"a":"<&>"}},"spec":%s}`,
					version.GroupVersion, resource.Kind, name, spec))
				if err != nil {
					t.Fatal(err)
				}
			}
			compareFirstObject(t, clients, path)
		}
	}
	if count < 50 {
		t.Errorf("compared %d resources, want at least 50", count)
	}
}

// compareFirstObject compares a list, and its first object in a get and in a watch.
func compareFirstObject(t *testing.T, clients readers, path string) {
	t.Helper()
	var list metav1.PartialObjectMetadataList
	if err := json.Unmarshal([]byte(clients.compare(path, plainJSON).body), &list); err != nil || len(list.Items) == 0 {
		t.Fatalf("%s: %d items, error %v", path, len(list.Items), err)
	}
	first := path + "/" + list.Items[0].Name
	for _, accept := range []string{protobuf + "," + plainJSON, plainJSON} {
		clients.compare(first, accept)
		clients.compare(path+"?limit=2", accept)
	}
	clients.compare(path, asTable)
	clients.compare(path+"?includeObject=Object", asTable)
	clients.compare(path, strings.Replace(asTable, "v=v1", "v=v1beta1", 1))
	events := clients.watch(path+"?watch=1&allowWatchBookmarks=1", plainJSON) // these events are compressed
	defer events.Close()
	_, got := events.next(t)
	if ages.ReplaceAllString(got, `"AGE"`) != clients.read(clients.reference, first, plainJSON).body {
		t.Errorf("%s: the event differs from a get: %s", first, got)
	}
}

// Writes, changes of a CRD and restarts in a random order never make a read stale.
func TestReadsAreNeverStale(t *testing.T) {
	webhook := httptest.NewTLSServer(conversionWebhook(t))
	defer webhook.Close()
	for seed := range uint64(2) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			m := &readModel{
				t: t, random: rand.New(rand.NewPCG(seed, 0)), webhook: webhook, objects: map[string]modelObject{},
				options: withReference(fakeapi.Options{Storage: fakeapi.Storage{Dir: t.TempDir()}}),
			}
			m.server = start(t, m.options)
			m.clients = newReaders(t, m.server)
			m.changeCRD()
			for m.step = 1; m.step <= 60; m.step++ {
				switch {
				case m.step%25 == 0:
					m.restartFromDisk()
				case m.step%20 == 0:
					m.restartInMemory()
				case m.random.IntN(6) == 0:
					m.changeCRD()
				default:
					m.write()
				}
				for range 3 {
					m.read()
				}
			}
		})
	}
}

// readModel knows what each read must return.
type readModel struct {
	t       *testing.T
	random  *rand.Rand
	options fakeapi.Options
	webhook *httptest.Server
	server  *fakeapi.Server
	clients readers
	step    int

	objects map[string]modelObject // by the name of the resource and of the object
	// crdStep is the step that has last changed the CRD. It is in the name of a field with a default.
	crdStep    int
	hasWebhook bool
}

// modelObject is the state of a stored object.
type modelObject struct {
	team string // a label
	step int    // of its last write, an annotation
}

// modelResource is a resource in one version. The first version of each is the one that is written.
type modelResource struct{ version, kind, name string }

var modelResources = [][]modelResource{
	{{"example.com/v1", "Thing", "things"}, {"example.com/v2", "Thing", "things"}},
	{
		{"autoscaling/v2", "HorizontalPodAutoscaler", "horizontalpodautoscalers"},
		{"autoscaling/v1", "HorizontalPodAutoscaler", "horizontalpodautoscalers"},
	},
}

func (r modelResource) path() string { return "/apis/" + r.version + "/namespaces/default/" + r.name }

func pick[T any](random *rand.Rand, values ...T) T { return values[random.IntN(len(values))] }

func (m *readModel) restartInMemory() {
	if err := m.server.Restart(m.t.Context()); err != nil {
		m.t.Fatal(err)
	}
	m.clients = newReaders(m.t, m.server)
}

func (m *readModel) restartFromDisk() {
	m.server.Stop()
	m.server = start(m.t, m.options)
	m.clients = newReaders(m.t, m.server)
}

// changeCRD changes the field that has a default, and the path of the conversion webhook or whether there is one.
func (m *readModel) changeCRD() {
	m.crdStep, m.hasWebhook = m.step, m.random.IntN(3) == 0
	conversion := `{"strategy":"None"}`
	if m.hasWebhook {
		conversion = fmt.Sprintf(
			`{"strategy":"Webhook","webhook":{"conversionReviewVersions":["v1"],"clientConfig":{"url":"%s/%d","caBundle":%q}}}`,
			m.webhook.URL, m.step, base64.StdEncoding.EncodeToString(certificateOf(m.webhook)))
	}
	// Each CRD has another field, so that stored objects lose the old one and get the new one when they are read.
	schema := fmt.Sprintf(`{"openAPIV3Schema":{"type":"object","properties":{
		"by":{"type":"string"},"since%d":{"type":"boolean","default":true}}}}`, m.step)
	mustDo(m.t, m.server, "PATCH",
		"/apis/apiextensions.k8s.io/v1/customresourcedefinitions/things.example.com?fieldManager=test",
		fmt.Sprintf(`{"apiVersion":"apiextensions.k8s.io/v1","kind":"CustomResourceDefinition",
		"metadata":{"name":"things.example.com"},"spec":{"group":"example.com","scope":"Namespaced",
		"names":{"plural":"things","kind":"Thing"},"conversion":%s,"versions":[
		{"name":"v1","served":true,"storage":true,"schema":%s},{"name":"v2","served":true,"storage":false,"schema":%[2]s}]}}`,
			conversion, schema), "application/apply-patch+yaml")
}

// write creates, changes or deletes an object, and checks what watches see of that.
func (m *readModel) write() {
	versions, name := pick(m.random, modelResources...), pick(m.random, "a", "b", "c")
	written, key := versions[0], versions[0].name+"/"+name
	before, existed := m.objects[key]
	var list metav1.List
	if err := json.Unmarshal([]byte(m.clients.compare(written.path(), plainJSON).body), &list); err != nil {
		m.t.Fatal(err)
	}
	after, exists := modelObject{team: pick(m.random, "x", "y"), step: m.step}, !existed || m.random.IntN(4) > 0
	metadata := fmt.Sprintf(`"metadata":{"name":%q,"labels":{"team":%q},"annotations":{"step":"%d"}}`,
		name, after.team, after.step)
	switch {
	case !exists:
		mustDo(m.t, m.server, "DELETE", written.path()+"/"+name, "", plainJSON)
		delete(m.objects, key)
	case existed:
		mustDo(m.t, m.server, "PATCH", written.path()+"/"+name, "{"+metadata+"}", "application/merge-patch+json")
		m.objects[key] = after
	default:
		mustDo(m.t, m.server, "POST", written.path(), fmt.Sprintf(`{"apiVersion":%q,"kind":%q,%s,
			"spec":{"maxReplicas":2,"scaleTargetRef":{"apiVersion":"apps/v1","kind":"Deployment","name":"a"}}}`,
			written.version, written.kind, metadata), plainJSON)
		m.objects[key] = after
	}
	for range 3 {
		resource, team := pick(m.random, versions...), pick(m.random, "", "x", "y")
		matched, matches := existed && isInTeam(before, team), exists && isInTeam(after, team)
		switch {
		case matched && matches:
			m.checkEvent(resource, team, list.ResourceVersion, "MODIFIED", after)
		case matches:
			m.checkEvent(resource, team, list.ResourceVersion, "ADDED", after)
		case matched:
			m.checkEvent(resource, team, list.ResourceVersion, "DELETED", before)
		}
	}
	// The object before the write has another resource version than in the event of its deletion.
	for _, resource := range versions {
		m.clients.compare(resource.path()+"?resourceVersionMatch=Exact&resourceVersion="+list.ResourceVersion, plainJSON)
	}
}

func isInTeam(object modelObject, team string) bool { return team == "" || object.team == team }

func teamSelector(team string) string {
	if team == "" {
		return "?labelSelector="
	}
	return "?labelSelector=team%3D" + team
}

// checkEvent checks the first event after a resource version.
func (m *readModel) checkEvent(resource modelResource, team, since, wantType string, want modelObject) {
	accept := pick(m.random, plainJSON, plainJSON, onlyMetadata)
	events := m.clients.watch(resource.path()+teamSelector(team)+"&watch=1&resourceVersion="+since, accept)
	defer events.Close()
	eventType, data := events.next(m.t)
	object := m.checkObject(resource, accept, []byte(data), want)
	order, err := resourceversion.CompareResourceVersion(object.GetResourceVersion(), since)
	if eventType != wantType || order <= 0 || err != nil {
		m.t.Fatalf("step %d: got %s %s, want %s after version %s", m.step, eventType, data, wantType, since)
	}
}

// read checks a get or a list.
func (m *readModel) read() {
	resource := pick(m.random, pick(m.random, modelResources...)...)
	accept := pick(m.random, plainJSON, plainJSON, protobuf+","+plainJSON, "application/yaml", plainJSON+";pretty=1")
	if pick(m.random, true, false) {
		name := pick(m.random, "a", "b", "c")
		m.clients.compare(resource.path()+"/"+name, accept)
		got := m.clients.compare(resource.path()+"/"+name, plainJSON)
		if want, exists := m.objects[resource.name+"/"+name]; exists {
			m.checkObject(resource, plainJSON, []byte(got.body), want)
		} else if got.code != http.StatusNotFound {
			m.t.Fatalf("step %d: got the deleted object %s", m.step, got.body)
		}
		return
	}
	team := pick(m.random, "", "x", "y")
	m.clients.compare(resource.path()+teamSelector(team)+pick(m.random, "", "&limit=2"), pick(m.random, accept, asTable))
	var list struct{ Items []json.RawMessage }
	body := m.clients.compare(resource.path()+teamSelector(team), plainJSON).body
	if err := json.Unmarshal([]byte(body), &list); err != nil {
		m.t.Fatal(err)
	}
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(m.objects)), func(key string) bool {
		return !strings.HasPrefix(key, resource.name+"/") || !isInTeam(m.objects[key], team)
	})
	if len(list.Items) != len(keys) {
		m.t.Fatalf("step %d: got %s, want %v", m.step, body, keys)
	}
	for i, key := range keys {
		m.checkObject(resource, plainJSON, list.Items[i], m.objects[key])
	}
}

// checkObject compares an object with the model, and returns it.
func (m *readModel) checkObject(
	resource modelResource, accept string, data []byte, want modelObject,
) *unstructured.Unstructured {
	object := &unstructured.Unstructured{}
	if err := json.Unmarshal(data, &object.Object); err != nil {
		m.t.Fatal(err)
	}
	expect := func(what string, isRight bool) {
		if !isRight {
			m.t.Fatalf("step %d, %s as %s: wrong %s in %s, want %+v", m.step, resource.path(), accept, what, data, want)
		}
	}
	expect("label", object.GetLabels()["team"] == want.team)
	expect("annotation", object.GetAnnotations()["step"] == fmt.Sprint(want.step))
	switch {
	case accept == onlyMetadata:
		expect("kind", object.GetKind() == "PartialObjectMetadata")
	case resource.kind == "Thing":
		by, _ := object.Object["by"].(string)
		isConverted := m.hasWebhook && resource.version == "example.com/v2"
		expect("version", object.GetAPIVersion() == resource.version)
		expect("default", object.Object[fmt.Sprint("since", m.crdStep)] == true)
		expect("conversion", isConverted == strings.HasSuffix(by, fmt.Sprint("/", m.crdStep)))
	default:
		_, hasMetrics, _ := unstructured.NestedSlice(object.Object, "spec", "metrics")
		expect("version", hasMetrics == (resource.version == "autoscaling/v2"))
	}
	return object
}
