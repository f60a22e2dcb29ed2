package fakeapi_test

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http/httpguts"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/cbor/direct"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
)

// FuzzRequest sends any request. The server must accept or reject it without an internal error.
func FuzzRequest(f *testing.F) {
	if testing.Short() {
		f.Skip("slow: it sends many inputs")
	}
	const (
		maps   = "/api/v1/namespaces/default/configmaps"
		crds   = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
		object = `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"a","labels":{"a":"1"}},"data":{"k":"v"}}`
	)
	f.Add("POST", maps, "application/json", []byte(object))
	f.Add("POST", maps+"?dryRun=All&fieldValidation=Strict", "application/yaml",
		[]byte("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: b}\n"))
	f.Add("POST", maps, "application/vnd.kubernetes.protobuf", encodedProtobuf(f))
	encoded, err := direct.Marshal(map[string]any{"apiVersion": "v1", "kind": "ConfigMap", "metadata": map[string]any{"name": "d"}})
	if err != nil {
		f.Fatal(err)
	}
	f.Add("POST", maps, "application/cbor", encoded)
	f.Add("PUT", maps+"/a", "application/json", []byte(object))
	f.Add("PATCH", maps+"/a", "application/json-patch+json", []byte(`[{"op":"add","path":"/data/x","value":"1"}]`))
	f.Add("PATCH", maps+"/a", "application/merge-patch+json", []byte(`{"data":{"x":null}}`))
	f.Add("PATCH", maps+"/a", "application/strategic-merge-patch+json",
		[]byte(`{"metadata":{"$deleteFromPrimitiveList/finalizers":["a/b"]}}`))
	f.Add("PATCH", maps+"/a?fieldManager=m&force=true", "application/apply-patch+yaml", []byte(object))
	f.Add("DELETE", maps+"/a", "application/json",
		[]byte(`{"propagationPolicy":"Foreground","preconditions":{"uid":"x"}}`))
	f.Add("DELETE", maps+"?labelSelector=a+in+(1,2),!b&fieldSelector=metadata.name%21%3Dx", "", []byte(nil))
	f.Add("GET", maps+"?limit=1&continue=eyJ2IjoibWV0YS5rOHMuaW8vdjEiLCJydiI6MSwic3RhcnQiOiJhXHUwMDAwIn0", "",
		[]byte(nil))
	f.Add("GET", maps+"?resourceVersion=1&resourceVersionMatch=NotOlderThan", "", []byte(nil))
	f.Add("POST", crds, "application/json", []byte(thingCRD(`{"url":"https://127.0.0.1:1"}`)))
	f.Add("POST", crds, "application/yaml", []byte(`
metadata: {name: parts.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: parts, kind: Part}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}, scale: {specReplicasPath: .spec.n, statusReplicasPath: .status.n}}
    additionalPrinterColumns: [{name: N, type: integer, jsonPath: .spec.n}]
    selectableFields: [{jsonPath: .spec.n}]
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec: {type: object, properties: {n: {type: integer, default: 1}}, x-kubernetes-validations: [{rule: self.n > 0}]}
`))
	f.Add("POST", "/apis/example.com/v1/namespaces/default/parts", "application/json",
		[]byte(`{"apiVersion":"example.com/v1","kind":"Part","metadata":{"name":"a"},"spec":{"n":2}}`))
	server := start(f, fakeapi.Options{})
	client, err := rest.HTTPClientFor(server.RESTConfig())
	if err != nil {
		f.Fatal(err)
	}
	f.Cleanup(client.CloseIdleConnections)
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	f.Fuzz(func(t *testing.T, method, path, contentType string, body []byte) {
		address, err := url.Parse(server.RESTConfig().Host + path)
		switch {
		case err != nil || !strings.HasPrefix(path, "/") || !httpguts.ValidHeaderFieldValue(contentType) ||
			!slices.Contains([]string{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"}, method):
			t.Skip("clients cannot send this")
		case address.Query().Has("watch"):
			t.Skip("a watch does not end")
		}
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
		defer cancel()
		request, err := http.NewRequestWithContext(ctx, method, address.String(), bytes.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		request.Header.Set("Content-Type", contentType)
		response, err := client.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close() // the body has been read
		content, err := io.ReadAll(response.Body)
		// A kube-apiserver answers with 500 too if an apply configuration does not fit the schema.
		isUnfit := bytes.Contains(content, []byte("failed to create typed patch object"))
		if err != nil || (response.StatusCode == http.StatusInternalServerError && !isUnfit) {
			t.Errorf("%d %s %v", response.StatusCode, content, err)
		}
	})
}

// encodedProtobuf returns a ConfigMap in the protobuf encoding of Kubernetes.
func encodedProtobuf(t testing.TB) []byte {
	info, _ := runtime.SerializerInfoForMediaType(scheme.Codecs.SupportedMediaTypes(), protobuf)
	object := configMap("c")
	object.APIVersion, object.Kind = "v1", "ConfigMap"
	encoded, err := runtime.Encode(info.Serializer, object)
	if err != nil {
		t.Fatal(err)
	}
	return encoded
}

// FuzzConversion lets a conversion webhook answer with anything. Clients get a converted object or an error that
// names the webhook or what is missing in the object. UID stands for the uid of the review, and METADATA for the
// metadata of the object, which must not change.
func FuzzConversion(f *testing.F) {
	if testing.Short() {
		f.Skip("slow: it sends many inputs")
	}
	const review = `{"apiVersion":"apiextensions.k8s.io/v1","kind":"ConversionReview","response":{"uid":"UID",`
	f.Add(review + `"result":{"status":"Success"},"convertedObjects":[{"apiVersion":"example.com/v2","kind":"Thing","metadata":METADATA,"by":"x"}]}}`)
	f.Add(review + `"result":{"status":"Failure","message":"no"}}}`)
	f.Add(review + `"result":{"status":"Success"},"convertedObjects":[{"apiVersion":"v1","kind":"List","items":[null]},null]}}`)
	f.Add("apiVersion: apiextensions.k8s.io/v1\nkind: ConversionReview\nresponse: {uid: UID}\n")
	var body atomic.Pointer[string]
	webhook := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var review apiextensionsv1.ConversionReview
		_ = json.NewDecoder(r.Body).Decode(&review)
		var object struct{ Metadata json.RawMessage }
		_ = json.Unmarshal(review.Request.Objects[0].Raw, &object)
		_, _ = strings.NewReplacer("UID", string(review.Request.UID), "METADATA", string(object.Metadata)).
			WriteString(w, *body.Load())
	}))
	f.Cleanup(webhook.Close)
	server := start(f, fakeapi.Options{})
	mustDo(f, server, "POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", thingCRD(fmt.Sprintf(
		`{"url":%q,"caBundle":%q}`, webhook.URL, base64.StdEncoding.EncodeToString(certificateOf(webhook)))), "application/json")
	mustDo(f, server, "POST", "/apis/example.com/v1/things",
		`{"apiVersion":"example.com/v1","kind":"Thing","metadata":{"name":"a"}}`, "application/json")
	f.Fuzz(func(t *testing.T, text string) {
		body.Store(&text)
		response := do(t, server, "GET", "/apis/example.com/v2/things/a", "")
		isConverted := response.code == http.StatusOK &&
			strings.Contains(response.body, `"apiVersion":"example.com/v2"`)
		if !isConverted && !strings.Contains(response.body, "conversion webhook for example.com/v1") &&
			!strings.Contains(response.body, "Object 'Kind' is missing") {
			t.Errorf("%d %s", response.code, response.body)
		}
	})
}
