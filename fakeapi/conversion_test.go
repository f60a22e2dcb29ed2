package fakeapi_test

import (
	"cmp"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
)

// conversionWebhook returns a conversion webhook. It sets the desired apiVersion, and the field by to the URL
// that was called.
func conversionWebhook(t *testing.T) http.HandlerFunc {
	return func(w http.ResponseWriter, req *http.Request) {
		var review apiextensionsv1.ConversionReview
		if err := json.NewDecoder(req.Body).Decode(&review); err != nil {
			t.Error(err)
			return
		}
		response := &apiextensionsv1.ConversionResponse{
			UID: review.Request.UID, Result: metav1.Status{Status: metav1.StatusSuccess},
		}
		for _, object := range review.Request.Objects {
			converted := &unstructured.Unstructured{}
			if err := converted.UnmarshalJSON(object.Raw); err != nil {
				t.Error(err)
				return
			}
			converted.SetAPIVersion(review.Request.DesiredAPIVersion)
			converted.Object["by"] = cmp.Or(req.TLS, &tls.ConnectionState{}).ServerName + " " + req.Host + req.URL.Path
			response.ConvertedObjects = append(response.ConvertedObjects, runtime.RawExtension{Object: converted})
		}
		review.Request, review.Response = nil, response
		if err := json.NewEncoder(w).Encode(review); err != nil {
			t.Error(err)
		}
	}
}

// If a conversion webhook has a clientConfig.service, the server connects to the address in
// ServiceAddresses, and uses the name of the service for TLS and HTTP. A handler needs neither.
func TestServiceAddressesOfConversion(t *testing.T) {
	certificate, bundle := servingCertificate(t, "hook.team.svc")
	webhookServer := httptest.NewUnstartedServer(conversionWebhook(t))
	webhookServer.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
	webhookServer.StartTLS()
	defer webhookServer.Close()
	server := start(t, fakeapi.Options{
		ServiceAddresses: map[string]string{"team/hook:8443": webhookServer.Listener.Addr().String()},
	})
	server.HandleWebhooks("own.team.svc:443", conversionWebhook(t))
	for service, want := range map[string]struct {
		code int
		body string
	}{
		`{"namespace":"team","name":"hook","port":8443,"path":"/convert"}`: {http.StatusOK,
			`"by":"hook.team.svc hook.team.svc:8443/convert"`},
		`{"namespace":"team","name":"own","path":"/convert"}`: {http.StatusOK, `"by":" own.team.svc:443/convert"`},
		`{"namespace":"team","name":"hook"}`: {http.StatusInternalServerError,
			`service \"hook\" not found`},
	} {
		crd := thingCRD(fmt.Sprintf(`{"caBundle":%q,"service":%s}`,
			base64.StdEncoding.EncodeToString(bundle), service))
		mustDo(t, server, "PATCH",
			"/apis/apiextensions.k8s.io/v1/customresourcedefinitions/things.example.com?fieldManager=test&force=true",
			crd, "application/apply-patch+yaml")
		mustDo(t, server, "PATCH", "/apis/example.com/v1/things/a?fieldManager=test",
			`{"apiVersion":"example.com/v1","kind":"Thing","metadata":{"name":"a"}}`, "application/apply-patch+yaml")
		response := do(t, server, "GET", "/apis/example.com/v2/things/a", "")
		if response.code != want.code || !strings.Contains(string(response.body), want.body) {
			t.Errorf("service %s: %d %s; want %d with %s", service, response.code, response.body, want.code, want.body)
		}
	}
}

// Lists convert each object only once, including the conversion for selectors. A get converts the
// object each time.
func TestConversionsOfList(t *testing.T) {
	var conversions atomic.Int32
	convert := conversionWebhook(t)
	webhookServer := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		conversions.Add(1)
		convert(w, req)
	}))
	defer webhookServer.Close()
	server := start(t, fakeapi.Options{})
	client := fmt.Sprintf(`{"url":%q,"caBundle":%q}`, webhookServer.URL,
		base64.StdEncoding.EncodeToString(certificateOf(webhookServer)))
	mustDo(t, server, "POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", thingCRD(client),
		"application/json")
	for name, label := range map[string]string{"a": "yes", "b": "yes", "c": "no"} {
		body := fmt.Sprintf(
			`{"apiVersion":"example.com/v1","kind":"Thing","metadata":{"name":%q,"labels":{"listed":%q}}}`, name, label)
		mustDo(t, server, "POST", "/apis/example.com/v1/things", body, "application/json")
	}
	const path = "/apis/example.com/v2/things"
	for _, read := range []struct {
		path string
		want int32
	}{
		{path + "?labelSelector=listed%3Dyes&limit=1", 1},
		{path + "?labelSelector=listed%3Dyes", 2},
		{path + "?fieldSelector=metadata.name%3Dc", 0},
		{path, 0},
		{path + "/a", 1},
		{path + "/a", 1},
		{"/apis/example.com/v1/things", 0},
	} {
		conversions.Store(0)
		if response := do(t, server, "GET", read.path, ""); response.code != http.StatusOK ||
			conversions.Load() != read.want {
			t.Errorf("GET %s: %d with %d conversions, want %d\n%s", read.path, response.code, conversions.Load(),
				read.want, response.body)
		}
	}
	mustDo(t, server, "PATCH", "/apis/example.com/v1/things/a", `{"by":"hand"}`, "application/merge-patch+json")
	conversions.Store(0)
	if response := do(t, server, "GET", path, ""); conversions.Load() != 1 ||
		!strings.Contains(string(response.body), `"generation":2`) {
		t.Errorf("after a change: %d conversions, want 1\n%s", conversions.Load(), response.body)
	}
}

func TestEndlessResponseOfConversion(t *testing.T) {
	webhookServer := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		spaces := []byte(strings.Repeat(" ", 1<<20))
		for range 200 {
			if _, err := w.Write(spaces); err != nil {
				return
			}
		}
	}))
	defer webhookServer.Close()
	server := start(t, fakeapi.Options{})
	client := fmt.Sprintf(`{"url":%q,"caBundle":%q}`, webhookServer.URL,
		base64.StdEncoding.EncodeToString(certificateOf(webhookServer)))
	mustDo(t, server, "POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", thingCRD(client),
		"application/json")
	mustDo(t, server, "POST", "/apis/example.com/v1/things",
		`{"apiVersion":"example.com/v1","kind":"Thing","metadata":{"name":"a"}}`, "application/json")
	response := do(t, server, "GET", "/apis/example.com/v2/things/a", "")
	if want := "the response has more than 67108864 bytes"; !strings.Contains(string(response.body), want) {
		t.Errorf("got %d %.300s, want %q", response.code, response.body, want)
	}
}

// certificateOf returns the certificate of a test server. It is self-signed.
func certificateOf(server *httptest.Server) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
}

// thingCRD returns a CRD with two versions. client is the clientConfig of its conversion
// webhook, in JSON.
func thingCRD(client string) string {
	return fmt.Sprintf(`{"apiVersion":"apiextensions.k8s.io/v1","kind":"CustomResourceDefinition","metadata":{"name":"things.example.com"},"spec":{
		"group":"example.com","scope":"Cluster","names":{"plural":"things","kind":"Thing"},
		"conversion":{"strategy":"Webhook","webhook":{"conversionReviewVersions":["v1"],"clientConfig":%s}},
		"versions":[
			{"name":"v1","served":true,"storage":true,"schema":{"openAPIV3Schema":{"type":"object","properties":{"by":{"type":"string"}}}}},
			{"name":"v2","served":true,"storage":false,"schema":{"openAPIV3Schema":{"type":"object","properties":{"by":{"type":"string"}}}}}]}}`, client)
}

// mustDo sends a request that must succeed.
func mustDo(t testing.TB, server *fakeapi.Server, method, path, body, contentType string) {
	t.Helper()
	response := do(t, server, method, path, body, "Content-Type", contentType)
	if response.code >= http.StatusBadRequest {
		t.Fatalf("%s %s: %d %s", method, path, response.code, response.body)
	}
}
