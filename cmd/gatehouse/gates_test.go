package main

import (
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
)

// exchange is a request, and a text that the response must contain.
type exchange struct {
	request string // the method and the path
	headers map[string]string
	body    string
	// want is a part of "CODE CONTENT-TYPE BODY". If it begins with !, the rest must be absent.
	want string
}

const registration = "POST /apis/admissionregistration.k8s.io/"

// TestFeatureGates tests the code that replaces code of Kubernetes with feature gates. The expected
// responses are those of a kube-apiserver with the same flags. Gates apply to a whole process, so each
// server has its own.
func TestFeatureGates(t *testing.T) {
	t.Parallel()
	cbor := map[string]string{"Accept": "application/cbor"}
	unreachable := func(name, resource string) string {
		return `{"metadata": {"name": "` + name + `"}, "webhooks": [{"name": "down.example.com", "sideEffects": "None",
			"admissionReviewVersions": ["v1"], "clientConfig": {"url": "https://127.0.0.1:1/"},
			"rules": [{"apiGroups": ["*"], "apiVersions": ["*"], "operations": ["*"], "resources": ["` + resource + `"]}]}]}`
	}
	const webhooks = registration + "v1/validatingwebhookconfigurations"
	const crds = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
	const anything = `"served": true, "schema": {"openAPIV3Schema": {"type": "object"}}`
	tests := map[string]struct {
		flags     []string
		exchanges []exchange
	}{
		"webhooks for reviews": {[]string{"--emulated-version=1.36"}, []exchange{
			{request: webhooks, body: unreachable("reviews", "selfsubjectreviews"), want: "201 "},
			{request: "POST /apis/authentication.k8s.io/v1/selfsubjectreviews", body: "{}", want: "failed calling webhook"},
		}},
		"stored configuration with the name of a static one": {[]string{"--emulated-version=1.36"}, []exchange{
			{request: webhooks, body: unreachable("a.static.k8s.io", "validatingwebhookconfigurations"), want: "201 "},
			{request: webhooks, body: `{"metadata": {"name": "b"}}`, want: "201 "},
		}},
		"no mutating policies": {[]string{"--feature-gates=MutatingAdmissionPolicy=false"}, []exchange{
			{request: registration + "v1/mutatingadmissionpolicies", want: "201 ", body: `{"metadata": {"name": "a"},
				"spec": {"reinvocationPolicy": "Never", "matchConstraints": {"resourceRules": [
					{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["configmaps"]}]},
				"mutations": [{"patchType": "JSONPatch",
					"jsonPatch": {"expression": "[JSONPatch{op: 'add', path: '/data', value: {'mutated': ''}}]"}}]}}`},
			{request: registration + "v1/mutatingadmissionpolicybindings", want: "201 ",
				body: `{"metadata": {"name": "a"}, "spec": {"policyName": "a"}}`},
			{request: "POST /api/v1/namespaces/default/configmaps", body: `{"metadata": {"name": "a"}}`, want: "!mutated"},
		}},
		"no errors for corrupt objects": {[]string{"--emulated-version=1.36"}, []exchange{
			{request: "POST " + crds, want: "201 ", body: `{"metadata": {"name": "notes.example.com"},
				"spec": {"group": "example.com", "scope": "Cluster", "names": {"plural": "notes", "kind": "Note"},
				"versions": [{"name": "v1", "storage": true, ` + anything + `}, {"name": "v2", ` + anything + `}],
				"conversion": {"strategy": "Webhook",
					"webhook": {"conversionReviewVersions": ["v1"], "clientConfig": {"url": "https://127.0.0.1:1/"}}}}}`},
			{request: "POST /apis/example.com/v1/notes", want: "201 ",
				body: `{"apiVersion": "example.com/v1", "kind": "Note", "metadata": {"name": "a"}}`},
			{request: "GET /apis/example.com/v2/notes/a", want: `"message":"conversion webhook for`},
			{request: "GET /apis/example.com/v2/notes", want: `"message":"conversion webhook for`},
		}},
		"CBOR": {[]string{"--feature-gates=CBORServingAndStorage=true"}, []exchange{
			{request: "GET /api/v1/namespaces/default", headers: cbor, want: "200 application/cbor"},
			{request: "GET /api/v1/namespaces", headers: cbor, want: "200 application/cbor"},
			{request: "GET " + crds, headers: cbor, want: "200 application/cbor"},
			{request: "GET /apis/apps/v1", headers: cbor, want: "200 application/cbor"},
			{request: "GET /apis/apps/v1/unknown", headers: cbor, want: "404 application/cbor"},
			{request: "PATCH /api/v1/namespaces/default/configmaps/a?fieldManager=a", want: "201 ",
				headers: map[string]string{"Content-Type": "application/apply-patch+cbor"},
				body:    "\xa3\x6aapiVersion\x62v1\x64kind\x69ConfigMap\x68metadata\xa1\x64name\x61a"},
		}},
		"discovery": {[]string{"--emulated-version=1.34", "--feature-gates=AggregatedDiscoveryRemoveBetaType=false," +
			"StorageVersionHash=false,InPlacePodVerticalScaling=false"}, []exchange{
			{request: "GET /api/v1", want: "!storageVersionHash"},
			{request: "GET /api/v1", want: "!pods/resize"},
			{request: "GET /apis", want: `"apiVersion":"apidiscovery.k8s.io/v2beta1"`, headers: map[string]string{
				"Accept": "application/json;g=apidiscovery.k8s.io;v=v2beta1;as=APIGroupDiscoveryList"}},
		}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			args := []string{"serve", "--kubeconfig-out", filepath.Join(t.TempDir(), "kubeconfig")}
			server, _ := startServeProcess(t, append(args, test.flags...))
			config, err := clientcmd.BuildConfigFromFlags("", server.kubeconfig(t))
			check(t, err)
			for _, e := range test.exchanges {
				e.check(t, config)
			}
		})
	}
}

// check sends the request and compares the response.
func (e exchange) check(t *testing.T, config *rest.Config) {
	t.Helper()
	client, err := rest.HTTPClientFor(config)
	check(t, err)
	method, path, _ := strings.Cut(e.request, " ")
	request, err := http.NewRequestWithContext(t.Context(), method, strings.TrimSuffix(config.Host, "/")+path,
		strings.NewReader(e.body))
	check(t, err)
	request.Header.Set("Content-Type", "application/json")
	for name, value := range e.headers {
		request.Header.Set(name, value)
	}
	response, err := client.Do(request)
	check(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	check(t, err)
	got := response.Status[:4] + response.Header.Get("Content-Type") + " " + string(body)
	if text, isAbsent := strings.CutPrefix(e.want, "!"); strings.Contains(got, text) == isAbsent {
		t.Errorf("%s: got %.500s, want %q", e.request, got, e.want)
	}
}
