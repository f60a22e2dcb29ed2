package check

import (
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/onsi/gomega"
	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	admissionv1 "k8s.io/api/admission/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	utiljson "k8s.io/apimachinery/pkg/util/json"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/client"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

const document = `{"kind": "K", "a": {"a": 1, "b": [{"a": 2}, 3], "c/d": {"a": null}}, "b": [4, {"b": {"a": 5}}], "": {"a": 6}}`

// randomPatch returns a patch with some values for document, which is at a pointer.
func randomPatch(random *rand.Rand, at string, values ...any) []byte {
	pick := func(values ...any) any { return values[random.IntN(len(values))] }
	pointer := func() string {
		text := at
		for range 1 + random.IntN(3) {
			text += fmt.Sprint("/", pick("a", "a", "a", "b", "b", "b", "c~1d", "0", "1", "-", "-1", "kind"))
		}
		return text
	}
	var operations []Object
	for range 1 + random.IntN(3) {
		o := Object{"op": pick("add", "add", "remove", "replace", "replace", "move", "copy", "test"), "path": pointer()}
		if o["op"] == "move" || o["op"] == "copy" {
			o["from"] = pointer()
		} else {
			o["value"] = pick(values...)
		}
		operations = append(operations, o)
	}
	patch, _ := json.Marshal(operations)
	return patch
}

const patchingManifests = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: notes.example.com}
spec:
  group: example.com
  scope: Cluster
  names: {plural: notes, kind: Note}
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: notes}
webhooks:
- name: notes.example.com
  clientConfig: {url: %q, caBundle: %s}
  rules: [{operations: [CREATE], apiGroups: [example.com], apiVersions: [v1], resources: [notes]}]
  sideEffects: None
  admissionReviewVersions: [v1]`

// startPatching starts an API server with a webhook that answers with the field patch of a Note.
func startPatching(t *testing.T, name string) *client.Client {
	g := gomega.NewWithT(t)
	webhook := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var review admissionv1.AdmissionReview
		_ = json.NewDecoder(r.Body).Decode(&review) // the API server has encoded it
		review.Response = &admissionv1.AdmissionResponse{
			UID: review.Request.UID, Allowed: true, PatchType: new(admissionv1.PatchTypeJSONPatch),
			Patch: []byte((&Call{Request: review.Request}).object()["patch"].(string)),
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(review)
	}))
	t.Cleanup(webhook.Close)
	server, err := target.Open(t.Context(), target.Options{Name: name})
	g.Expect(err).NotTo(gomega.HaveOccurred())
	t.Cleanup(func() { g.Expect(server.Stop()).To(gomega.Succeed()) })
	api, err := client.New(server.RESTConfig())
	g.Expect(err).NotTo(gomega.HaveOccurred())

	issuer := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: webhook.Certificate().Raw})
	text := fmt.Appendf(nil, patchingManifests, webhook.URL, base64.StdEncoding.EncodeToString(issuer))
	objects, err := manifest.Parse("test.yaml", text)
	g.Expect(err).NotTo(gomega.HaveOccurred())
	for _, o := range objects {
		resource, _ := meta.UnsafeGuessKindToResource(o.GroupVersionKind())
		body, _ := o.MarshalJSON()
		g.Expect(post(t, api, o.GetAPIVersion()+"/"+resource.Resource, body).Err()).To(gomega.Succeed())
		g.Expect(server.WaitUntilEffective(t.Context(), resource.GroupResource())).To(gomega.Succeed())
	}
	return api
}

func post(t *testing.T, api *client.Client, path string, body []byte) *client.Response {
	return api.Send(t.Context(), &client.Request{
		Method: http.MethodPost, Path: "/apis/" + path, ContentType: "application/json", Body: body,
	})
}

// TestPatchesApplyAsOnTheServer uses a real kube-apiserver if KUBEBUILDER_ASSETS is set.
func TestPatchesApplyAsOnTheServer(t *testing.T) {
	name := target.FakeAPI
	if os.Getenv("KUBEBUILDER_ASSETS") != "" {
		name = target.Envtest
	}
	const copyAndRemove = `{"op": "copy", "from": "/patch", "path": "/a"}, {"op": "remove", "path": "/a"}`
	patches := [][]byte{
		[]byte(`[{"op": "replace", "path": "/spec/absent", "value": 1}]`),
		[]byte(`[{"op": "add", "path": "/spec/a"}]`),
		[]byte(`[{"op": "replace", "path": ""}]`),
		[]byte("[" + strings.Repeat(copyAndRemove+",", 300) + copyAndRemove + "]"),
	}
	random := rand.New(rand.NewPCG(3, 4))
	for range 1000 {
		patches = append(patches, randomPatch(random, "/spec", nil, 1, math.MaxInt64, Object{"b": nil}, []any{9}))
	}
	api, applied := startPatching(t, name), 0
	for _, patch := range patches {
		const note = `{"apiVersion": "example.com/v1", "kind": "Note", "metadata": {"name": "a"}, "spec": %s, "patch": %q}`
		c := &Call{Request: &admissionv1.AdmissionRequest{}}
		c.Request.Object.Raw = fmt.Appendf(nil, note, document, patch)
		c.Response.Allowed, c.Response.Patch = true, patch
		response := post(t, api, "example.com/v1/notes?dryRun=All", c.Request.Object.Raw)
		if applies := (&Result{Calls: []*Call{c}}).patchesApply(); applies != response.Succeeded() {
			t.Fatalf("%.300s: applies is %t, but the server's error is %v", patch, applies, response.Err())
		}
		if !response.Succeeded() {
			continue
		}
		applied++
		if got, want := c.Patched()["spec"], response.Fields()["spec"]; !reflect.DeepEqual(got, want) {
			t.Fatalf("%s: got %v, want %v", patch, got, want)
		}
	}
	if applied < 100 {
		t.Errorf("only %d patches applied", applied)
	}
}

// TestOperationsAgreeWithTheWholePatch compares the operations, which are applied to parts of an object, with what
// the library makes of the whole object.
func TestOperationsAgreeWithTheWholePatch(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	applied := 0
	for range 3000 {
		c := &Call{Request: &admissionv1.AdmissionRequest{Object: runtime.RawExtension{Raw: []byte(document)}}}
		c.Response.Patch = randomPatch(random, "", 7, Object{"b": 8}, []any{9})
		patch, _ := jsonpatch.DecodePatch(c.Response.Patch)

		whole := c.Request.Object.Raw
		for i, got := range (&Result{Calls: []*Call{c}}).Operations() {
			patched, err := manifest.ApplyPatch(patch[:i+1], []byte(document))
			var before, after Object
			_, _ = utiljson.Unmarshal(whole, &before), utiljson.Unmarshal(patched, &after)
			if (err == nil) != (got.Err == nil) ||
				(err == nil && fmt.Sprint(got.Changes) != fmt.Sprint(changesBetween(before, after))) {
				t.Fatalf("%s: operation %d: got %v and %v, want %s and %v",
					c.Response.Patch, i, got.Changes, got.Err, patched, err)
			}
			whole = patched
			applied += len(got.Changes)
		}
	}
	if applied < 500 {
		t.Errorf("the patches have made only %d changes", applied)
	}
}

// The first operation inserts an item, so the later ones have other indexes than the sent object.
func TestBlameAfterAnInsertion(t *testing.T) {
	call := &Call{
		Webhook: &installation.Webhook{Mutating: true},
		Request: &admissionv1.AdmissionRequest{Object: runtime.RawExtension{
			Raw: []byte(`{"containers": [{"name": "app", "env": [{"name": "A"}]}]}`),
		}},
		Response: admissionv1.AdmissionResponse{Allowed: true, Patch: []byte(`[
			{"op": "add", "path": "/containers/0", "value": {"name": "sidecar"}},
			{"op": "add", "path": "/containers/0/env", "value": [{"name": "B"}]},
			{"op": "add", "path": "/containers/1/env", "value": [{"name": "C"}]}]`)},
	}
	blamed := map[string]int{}
	for _, change := range call.Changes() {
		blamed[change.String()] = Diagnostic{Result: &Result{Calls: []*Call{call}}}.Blame(change).Operation.Index
	}
	gomega.NewWithT(t).Expect(blamed).To(gomega.Equal(map[string]int{
		`containers gets an item: {"env":[{"name":"B"}],"name":"sidecar"}`: 0,
		`containers[0].env[0] is removed: {"name":"A"}`:                    2,
		`containers[0].env gets an item: {"name":"C"}`:                     2,
	}))
}

// A finding names the same field whether it blames a change or only an operation.
func TestBlamedFieldHasNoIndexes(t *testing.T) {
	for pointer, want := range map[string]string{
		"/containers/0/image": "/containers/image",
		"/containers/-":       "/containers",
		"/data/1.conf":        "/data/1.conf",
		"/data/80":            "/data/80",
		"/data/a~1b":          "/data/a~1b",
	} {
		call := &Call{
			Webhook: &installation.Webhook{Mutating: true},
			Request: &admissionv1.AdmissionRequest{Object: runtime.RawExtension{
				Raw: []byte(`{"containers": [{"name": "app"}], "data": {"a": "b"}}`),
			}},
			Response: admissionv1.AdmissionResponse{
				Allowed: true, Patch: []byte(`[{"op": "add", "path": "` + pointer + `", "value": "new"}]`),
			},
		}
		f := Diagnostic{Result: &Result{Calls: []*Call{call}}}
		ofChange := f.Blame(call.Changes()[0]).blamedField
		ofOperation := f.blaming(func(Operation) bool { return true }).blamedField
		if ofChange != want || ofOperation != want {
			t.Errorf("%s: got %s for the change and %s for the operation, want %s",
				pointer, ofChange, ofOperation, want)
		}
	}
}
