package compare

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"text/template"
	"time"

	"github.com/google/go-cmp/cmp"
	admissionv1 "k8s.io/api/admission/v1"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/discovery"
	"sigs.k8s.io/yaml"
)

// TestRandomScenarios installs random webhooks and policies in a kube-apiserver and in fakeapi. It sends the same
// requests to both, and compares the responses and the calls of the webhooks.
func TestRandomScenarios(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: it needs a real kube-apiserver")
	}
	t.Parallel()
	reference, server := startServers(t)
	kubeAPIServer, fake := newClient(t, reference.RESTConfig()), newClient(t, server.RESTConfig())
	webhooks := startWebhooks(t)
	var all []scenario
	for n := range *scenarios {
		s := drawScenario(t, generator{rand.New(rand.NewPCG(*seed, uint64(n)))}, fmt.Sprint("scenario-", n))
		s.URL, s.CABundle = webhooks.url, webhooks.caBundle
		all = append(all, s)
	}
	install(t, kubeAPIServer, all)
	install(t, fake, all)
	err := reference.WaitUntilEffective(t.Context(), corev1.Resource("secrets"),
		admissionregistrationv1.Resource("mutatingwebhookconfigurations"),
		admissionregistrationv1.Resource("validatingwebhookconfigurations"),
		admissionregistrationv1.Resource("mutatingadmissionpolicies"),
		admissionregistrationv1.Resource("validatingadmissionpolicies"))
	if err != nil {
		t.Fatal(err)
	}
	codes, calls := map[int]int{}, 0
	for _, s := range all {
		for _, r := range s.requests {
			want, got := webhooks.observe(t, kubeAPIServer, r), webhooks.observe(t, fake, r)
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("%s %s %s, dry run: %t (-kube-apiserver +fakeapi):\n%s%s", r.method, r.path, r.body, r.dryRun,
					diff, render(t, "configurations", s))
			}
			codes[want.Response.Code]++
			calls += len(want.Mutating) + len(want.Validating)
		}
	}
	t.Logf("seed %d, %d calls of webhooks, number of responses by status code: %v", *seed, calls, codes)
	if calls == 0 {
		t.Error("no webhook was called")
	}
}

// render returns a part of testdata/scenario.tmpl.
func render(t *testing.T, part string, s scenario) []byte {
	var text bytes.Buffer
	if err := template.Must(template.ParseFiles("testdata/scenario.tmpl")).ExecuteTemplate(&text, part, s); err != nil {
		t.Fatal(err)
	}
	return text.Bytes()
}

// install creates the objects of the scenarios, and then their configurations.
func install(t *testing.T, client discovery.DiscoveryInterface, all []scenario) {
	creations := func(part string, s scenario) (requests []request) {
		var objects []unstructured.Unstructured
		if err := yaml.Unmarshal(render(t, part, s), &objects); err != nil {
			t.Fatal(err)
		}
		for _, o := range objects {
			resource, _ := meta.UnsafeGuessKindToResource(o.GroupVersionKind())
			path := collectionPath(o.GetAPIVersion(), o.GetNamespace(), resource.Resource)
			requests = append(requests, request{method: http.MethodPost, path: path, body: encode(t, o.Object)})
		}
		return requests
	}
	objects, configurations := creations("crd", scenario{}), []request(nil)
	for _, s := range all {
		objects = slices.Concat(objects, creations("namespace", s), s.setup)
		configurations = append(configurations, creations("configurations", s)...)
	}
	for _, r := range append(objects, configurations...) {
		var got response
		retryWhileKindIsNew(t, func() bool {
			got = r.send(t, client)
			return got.Code == http.StatusNotFound || got.Code == http.StatusInternalServerError
		})
		if got.Code != http.StatusCreated {
			t.Fatalf("%s %s: %v", r.path, r.body, got.Status)
		}
	}
}

// retryWhileKindIsNew repeats a request for which a kube-apiserver may not know the CRD yet.
func retryWhileKindIsNew(t *testing.T, isTooEarly func() bool) {
	isDone := func(context.Context) (bool, error) { return !isTooEarly(), nil }
	// The caller checks the last response.
	_ = wait.PollUntilContextTimeout(t.Context(), 100*time.Millisecond, 30*time.Second, true, isDone)
}

// observation is what a request has caused.
type observation struct {
	Response response
	// Mutating has the calls in their order, and Validating by the names of their webhooks.
	Mutating, Validating []call
}

type call struct {
	Webhook string
	Request map[string]any
}

// webhookServer serves the webhooks of all scenarios. The path of a call says how it ends.
type webhookServer struct {
	url, caBundle string

	mu    sync.Mutex
	calls map[string][]call // by phase
}

func startWebhooks(t *testing.T) *webhookServer {
	s, mux := &webhookServer{calls: map[string][]call{}}, http.NewServeMux()
	mux.Handle("/{phase}/{name}/{ending}", s)
	server := httptest.NewTLSServer(mux)
	t.Cleanup(server.Close)
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	s.url, s.caBundle = server.URL, base64.StdEncoding.EncodeToString(certificate)
	return s
}

// observe sends a request. No other one may run at the same time.
func (s *webhookServer) observe(t *testing.T, client discovery.DiscoveryInterface, r request) (o observation) {
	retryWhileKindIsNew(t, func() bool {
		o.Response = r.send(t, client)
		s.mu.Lock()
		defer s.mu.Unlock()
		o.Mutating, o.Validating = ofLastWrite(s.calls["Mutating"]), ofLastWrite(s.calls["Validating"])
		clear(s.calls)
		return o.Response.Code == http.StatusServiceUnavailable &&
			strings.Contains(o.Response.Status.Message, "Kind=Thing")
	})
	slices.Sort(o.Response.Warnings)
	slices.SortStableFunc(o.Validating, func(a, b call) int { return strings.Compare(a.Webhook, b.Webhook) })
	sortManagedFields(o.Response.Object)
	return o
}

// ofLastWrite returns only the calls for the second write if a deletion has two, as that of a pod does. A
// kube-apiserver first tries that write with the object in its cache, and so may repeat the earlier calls.
func ofLastWrite(calls []call) []call {
	isTerminating := func(c call) bool {
		_, is, _ := unstructured.NestedString(c.Request, "oldObject", "metadata", "deletionTimestamp")
		return is
	}
	return calls[max(slices.IndexFunc(calls, isTerminating), 0):]
}

// sortManagedFields sorts the entries by their content. Servers sort them by time, in whole seconds.
func sortManagedFields(object any) {
	fields, _ := object.(map[string]any)
	managed, _, _ := unstructured.NestedFieldNoCopy(fields, "metadata", "managedFields")
	entries, _ := managed.([]any)
	slices.SortFunc(entries, func(a, b any) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
}

func (s *webhookServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var review admissionv1.AdmissionReview
	received := call{Webhook: r.PathValue("name")}
	body, err := io.ReadAll(r.Body)
	if err := errors.Join(err, json.Unmarshal(body, &review), json.Unmarshal(masked(body), &received)); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	sortManagedFields(received.Request["object"])
	s.mu.Lock()
	s.calls[r.PathValue("phase")] = append(s.calls[r.PathValue("phase")], received)
	s.mu.Unlock()

	response := &admissionv1.AdmissionResponse{UID: review.Request.UID, Allowed: true}
	switch r.PathValue("ending") {
	case "fails":
		w.WriteHeader(http.StatusInternalServerError)
		return
	case "denies":
		response.Allowed = false
	case "warns":
		response.Warnings = []string{"from " + received.Webhook}
	case "changes":
		addLabels(response, received)
	}
	review.Request, review.Response = nil, response
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(review) // the API server reports a short response
}

// addLabels adds a patch with the label changed and one with the name of the webhook, if the object has metadata.
func addLabels(response *admissionv1.AdmissionResponse, c call) {
	metadata, hasMetadata, _ := unstructured.NestedMap(c.Request, "object", "metadata")
	if !hasMetadata {
		return
	}
	old, _, _ := unstructured.NestedStringMap(metadata, "labels")
	value := labels.Merge(old, labels.Set{"changed": "yes", c.Webhook: "called"})
	response.Patch, _ = json.Marshal([]map[string]any{{"op": "add", "path": "/metadata/labels", "value": value}})
	response.PatchType = new(admissionv1.PatchTypeJSONPatch)
}
