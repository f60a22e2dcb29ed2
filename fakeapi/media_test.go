package fakeapi_test

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
)

const protobuf = "application/vnd.kubernetes.protobuf"

// The server compresses large responses if the client supports it.
func TestLargeResponsesAreCompressed(t *testing.T) {
	t.Parallel()
	server := start(t, fakeapi.Options{})
	const path = "/api/v1/namespaces/default/configmaps"
	for _, object := range []struct {
		name string
		size int
	}{{"small", 1000}, {"large", 200_000}} {
		body := fmt.Sprintf(`{"metadata":{"name":%q},"data":{"k":%q}}`, object.name, strings.Repeat("x", object.size))
		if got := do(t, server, "POST", path, body, "Content-Type", "application/json"); got.code != 201 {
			t.Fatalf("%d %s", got.code, got.body)
		}
	}
	for _, test := range []struct {
		path, accept, want string
	}{
		{path + "/small", "gzip", ""},
		{path + "/large", "gzip", "gzip"},
		{path, "gzip", "gzip"},
		{path, "identity", ""},
		{path, "br", ""},
		{path + "?limit=1&fieldSelector=metadata.name%3Dsmall", "gzip", ""},
		{path + "?pretty=1", "gzip", "gzip"},
		// Of the watches, only those that mark the end of their first events are compressed.
		{path + "?watch=1&timeoutSeconds=1", "gzip", ""},
		{path + "?watch=1&timeoutSeconds=1&allowWatchBookmarks=1", "gzip", "gzip"},
	} {
		// The client decompresses responses only if it sets this header itself.
		got := do(t, server, "GET", test.path, "", "Accept-Encoding", test.accept)
		if encoding := got.header.Get("Content-Encoding"); got.code != 200 || encoding != test.want {
			t.Errorf("GET %s, accepting %s: %d, encoding %q, want %q", test.path, test.accept, got.code, encoding,
				test.want)
			continue
		}
		if vary := got.header.Get("Vary"); (vary == "Accept-Encoding") != (test.want == "gzip") {
			t.Errorf("GET %s, accepting %s: Vary is %q", test.path, test.accept, vary)
		}
		if test.want == "gzip" {
			reader, err := gzip.NewReader(strings.NewReader(got.body))
			if err != nil {
				t.Fatal(err)
			}
			content, err := io.ReadAll(reader)
			if err != nil || !strings.Contains(string(content), `"large"`) {
				t.Errorf("GET %s: error %v, content %.100s", test.path, err, content)
			}
		}
	}
}

// The maximum size of a request body is 3 MiB. For larger ones, the server returns the same error
// as kube-apiserver v1.37.4.
func TestRequestBodyLimit(t *testing.T) {
	server := start(t, fakeapi.Options{})
	const limit = 3 << 20
	body := func(size int) string {
		const frame = `{"metadata":{"name":"large"},"unknown":""}`
		return strings.Replace(frame, `""`, `"`+strings.Repeat("x", size-len(frame))+`"`, 1)
	}
	const collection = "/api/v1/namespaces/default/configmaps"
	if got := do(t, server, "POST", collection, body(limit), "Content-Type", "application/json"); got.code != 201 {
		t.Errorf("POST of %d bytes: %d %.200s", limit, got.code, got.body)
	}
	for _, test := range []struct{ method, path, contentType string }{
		{"POST", collection, "application/json"},
		{"PUT", collection + "/large", "application/json"},
		{"PATCH", collection + "/large", "application/merge-patch+json"},
		{"PATCH", collection + "/large?fieldManager=m", "application/apply-patch+yaml"},
		{"DELETE", collection + "/large", "application/json"},
		{"DELETE", collection, "application/json"},
	} {
		got := do(t, server, test.method, test.path, body(limit+1), "Content-Type", test.contentType)
		if status := got.status(t); got.code != 413 || status.Reason != metav1.StatusReasonRequestEntityTooLarge ||
			status.Message != "Request entity too large: limit is 3145728" {
			t.Errorf("%s of %d bytes: %d %s: %s", test.method, limit+1, got.code, status.Reason, status.Message)
		}
	}
}

// A client that uses protobuf gets all responses in protobuf, including errors.
func TestProtobuf(t *testing.T) {
	server := start(t, fakeapi.Options{})
	info, ok := runtime.SerializerInfoForMediaType(scheme.Codecs.SupportedMediaTypes(), protobuf)
	if !ok {
		t.Fatal("no serializer")
	}
	codec := scheme.Codecs.CodecForVersions(info.Serializer, info.Serializer, corev1.SchemeGroupVersion,
		corev1.SchemeGroupVersion)
	object := configMap("probe")
	object.Data = map[string]string{"k": "v"}
	body, err := runtime.Encode(codec, object)
	if err != nil {
		t.Fatal(err)
	}
	const path = "/api/v1/namespaces/default/configmaps"
	for _, want := range []int{http.StatusCreated, http.StatusConflict} {
		got := do(t, server, "POST", path, string(body), "Content-Type", protobuf, "Accept", protobuf)
		if got.code != want || got.header.Get("Content-Type") != protobuf {
			t.Fatalf("%d %s, want %d %s", got.code, got.header.Get("Content-Type"), want, protobuf)
		}
		decoded, err := runtime.Decode(codec, []byte(got.body))
		if err != nil {
			t.Fatal(err)
		}
		switch response := decoded.(type) {
		case *corev1.ConfigMap:
			if response.Data["k"] != "v" || response.UID == "" {
				t.Errorf("created %+v", response)
			}
		case *metav1.Status:
			if response.Reason != metav1.StatusReasonAlreadyExists {
				t.Errorf("response %+v", response)
			}
		}
	}
}

// TestConnections checks that the server does not connect to the addresses in nodes and pods.
func TestConnections(t *testing.T) {
	server := start(t, fakeapi.Options{Objects: []runtime.Object{
		&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "node"}},
		&corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "pod"},
			Spec:       corev1.PodSpec{NodeName: "node", Containers: []corev1.Container{{Name: "c", Image: "i"}}},
		},
	}})
	address := `{"status":{"addresses":[{"type":"InternalIP","address":"10.1.2.3"}]}}`
	if got := do(t, server, "PATCH", "/api/v1/nodes/node/status", address, "Content-Type",
		"application/merge-patch+json"); got.code != 200 {
		t.Fatalf("%d %s", got.code, got.body)
	}
	status := `{"status":{"podIP":"10.1.2.3","podIPs":[{"ip":"10.1.2.3"}]}}`
	if got := do(t, server, "PATCH", "/api/v1/namespaces/default/pods/pod/status", status, "Content-Type",
		"application/merge-patch+json"); got.code != 200 {
		t.Fatalf("%d %s", got.code, got.body)
	}
	const pod = "/api/v1/namespaces/default/pods/pod"
	for _, test := range []struct{ method, path string }{
		{"GET", pod + "/log"},
		{"GET", pod + "/proxy/index.html"},
		{"GET", "/api/v1/nodes/node/proxy/metrics"},
	} {
		got := do(t, server, test.method, test.path, "")
		if got.code < 500 || !strings.Contains(string(got.body), "no containers run") {
			t.Errorf("%s %s: %d %s", test.method, test.path, got.code, got.body)
		}
	}
}

// As on a kube-apiserver, a client that prefers CBOR gets the resources of a CRD in JSON.
func TestDiscoveryOfCRDsHasNoCBOR(t *testing.T) {
	if os.Getenv("WITH_CBOR") == "" { // the feature gate applies to the whole process
		command := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		command.Env = append(os.Environ(), "WITH_CBOR=1", "KUBE_FEATURE_ClientsAllowCBOR=true",
			"KUBE_FEATURE_ClientsPreferCBOR=true")
		if output, err := command.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, output)
		}
		return
	}
	if err := utilfeature.DefaultMutableFeatureGate.Set("CBORServingAndStorage=true"); err != nil {
		t.Fatal(err)
	}
	s := script{t, start(t, fakeapi.Options{})}
	s.must("POST "+crdsPath, crdOf("as", "kind: A", ""))
	found, err := clientFor(t, s.server.RESTConfig()).Discovery().ServerResourcesForGroupVersion("example.com/v1")
	if err != nil || len(found.APIResources) != 1 {
		t.Errorf("got %v and the error %v", found, err)
	}
	for path, isJSON := range map[string]bool{"/apis/apps/v1": false, "/apis/example.com/v1": true} {
		response := do(t, s.server, "GET", path, "", "Accept", "application/json;q=0.9,application/cbor")
		if json.Valid([]byte(response.body)) != isJSON {
			t.Errorf("%s: got %q", path, response.body)
		}
	}
}
