package fakeapi_test

import (
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	admissionv1 "k8s.io/api/admission/v1"
	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/memconn"
)

// Paths of collections.
const (
	bindingsPath = "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings"
	claimsPath   = "/api/v1/namespaces/default/persistentvolumeclaims"
	crdsPath     = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
	podsPath     = "/api/v1/namespaces/default/pods"
	policiesPath = "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies"
	rolesPath    = "/apis/rbac.authorization.k8s.io/v1/clusterroles"
	servicesPath = "/api/v1/namespaces/default/services"
	webhooksPath = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"
)

// script sends requests as the administrator. A request is a method and a path, a body is YAML, and
// a patch is a merge patch.
type script struct {
	*testing.T
	server *fakeapi.Server
}

// inBubble runs a script on a new server in a bubble of testing/synctest. There, synctest.Wait
// returns when the server has done its work in the background.
func inBubble(t *testing.T, options fakeapi.Options, run func(script)) {
	t.Helper()
	options.InMemory = true
	synctest.Test(t, func(t *testing.T) { run(script{t, start(t, options)}) })
}

// withWebhook is like inBubble, with a webhook server in the bubble. The script registers it.
func withWebhook(
	t *testing.T, response func() *admissionv1.AdmissionResponse, run func(s script, clientConfig string),
) {
	t.Helper()
	handle := func(w http.ResponseWriter, r *http.Request) {
		var review admissionv1.AdmissionReview
		if json.NewDecoder(r.Body).Decode(&review) != nil {
			return // the server has stopped
		}
		review.Response = response()
		review.Response.UID = review.Request.UID
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(review)
	}
	synctest.Test(t, func(t *testing.T) {
		listener := memconn.Listen("127.0.0.1:1")
		webhook := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(handle)}}
		webhook.StartTLS()
		t.Cleanup(webhook.Close)
		ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: webhook.Certificate().Raw})
		clientConfig := fmt.Sprintf("{url: %q, caBundle: %s}", webhook.URL, base64.StdEncoding.EncodeToString(ca))
		run(script{t, start(t, fakeapi.WithWebhookListener(fakeapi.Options{InMemory: true}, listener))}, clientConfig)
	})
}

// send returns the code and the body of the response.
func (s script) send(request, body string) string {
	s.Helper()
	method, path, _ := strings.Cut(request, " ")
	contentType := "application/json"
	if method == "PATCH" {
		contentType = "application/merge-patch+json"
	}
	if body != "" {
		encoded, err := yaml.YAMLToJSON([]byte(body))
		if err != nil {
			s.Fatal(err)
		}
		body = string(encoded)
	}
	response := do(s, s.server, method, path, body, "Content-Type", contentType)
	return fmt.Sprint(response.code, " ", response.body)
}

// expect checks that the code and the body of the response match regular expressions, except those
// that begin with an exclamation mark.
func (s script) expect(request, body string, patterns ...string) {
	s.Helper()
	response := s.send(request, body)
	for _, pattern := range patterns {
		expression, isAbsent := strings.CutPrefix(pattern, "!")
		if regexp.MustCompile(expression).MatchString(response) == isAbsent {
			s.Errorf("%s: want %s, got %.3000s", request, pattern, response)
		}
	}
}

// must sends a request that must succeed.
func (s script) must(request, body string) {
	s.Helper()
	s.expect(request, body, "^20[01] ")
}

func (s script) get(path string, patterns ...string) {
	s.Helper()
	s.expect("GET "+path, "", patterns...)
}

// crdOf returns a CRD in the group example.com. more has further fields of its spec.
func crdOf(plural, names, more string) string {
	return `{metadata: {name: ` + plural + `.example.com}, spec: {group: example.com, scope: Cluster,
  names: {plural: ` + plural + `, ` + names + `}, versions: [{name: v1, served: true, storage: true,
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}], ` + more + `}}`
}

func claimOf(name, more string) string {
	return `{metadata: {name: ` + name + `}, spec: {accessModes: [ReadWriteOnce],
  resources: {requests: {storage: 1Gi}}, ` + more + `}}`
}

func podWith(name, more string) string {
	return `{metadata: {name: ` + name + `}, spec: {containers: [{name: main, image: web}], ` + more + `}}`
}
