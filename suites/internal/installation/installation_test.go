package installation_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/source"
)

const deployment = `
apiVersion: v1
kind: Service
metadata: {name: webhook, namespace: system}
spec: {selector: {app: manager}, ports: [{port: 443}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: manager, namespace: system}
spec: {template: {metadata: {labels: {app: manager}}, spec: {serviceAccountName: manager, containers: [{name: a}]}}}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: manager, namespace: system}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: other, namespace: system}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {name: webhook, namespace: system}
---
apiVersion: v1
kind: Namespace
metadata: {name: system}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: m}
webhooks:
- name: a.example.com
  clientConfig: {service: {name: webhook, namespace: system, path: /mutate}}
  sideEffects: None
  admissionReviewVersions: [v1, v2]
- name: b.example.com
  clientConfig: {url: "https://hooks.example.com:8443/b"}
  sideEffects: NoneOnDryRun
  timeoutSeconds: 3
  reinvocationPolicy: IfNeeded
  failurePolicy: Ignore
  admissionReviewVersions: [v1]
`

func read(t *testing.T, text string) (*installation.Installation, error) {
	t.Helper()
	objects, err := manifest.Parse("stdin", []byte(text))
	if err != nil {
		return nil, err
	}
	return installation.New(objects)
}

func TestRead(t *testing.T) {
	set, err := read(t, deployment)
	if err != nil {
		t.Fatal(err)
	}
	if want := (installation.ServiceAccount{Namespace: "system", Name: "manager"}); set.WebhookServiceAccount() != want {
		t.Errorf("service account %v, want %v", set.WebhookServiceAccount(), want)
	}
	if diff := cmp.Diff([]string{"hooks.example.com", "webhook.system.svc"}, set.ServerNames()); diff != "" {
		t.Errorf("server names (-want +got):\n%s", diff)
	}
	var installed []string
	for _, o := range set.Installed {
		installed = append(installed, o.GetKind())
	}
	inOrder := []string{"Namespace", "ServiceAccount", "ServiceAccount", "Service", "Deployment", "Issuer"}
	if diff := cmp.Diff(inOrder, installed); diff != "" {
		t.Errorf("installed (-want +got):\n%s", diff)
	}
	type webhook struct {
		Path, ServerName, Field                 string
		Timeout                                 time.Duration
		FailsClosed, HasSideEffects, Equivalent bool
		ReviewVersions                          []string
	}
	var got []webhook
	for _, h := range set.Webhooks {
		got = append(got, webhook{
			h.Path(), h.ServerName(), h.Field(), h.Timeout(),
			h.FailsClosed(), h.HasSideEffects(), h.MatchesEquivalent(), h.ReviewVersions(),
		})
	}
	want := []webhook{
		{"/mutate", "webhook.system.svc", "webhooks[0]", 10 * time.Second, true, false, true, []string{"v1"}},
		{"/b", "hooks.example.com", "webhooks[1]", 3 * time.Second, false, true, true, []string{"v1"}},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("webhooks (-want +got):\n%s", diff)
	}
}

// TestURLPath has the paths that kube-apiserver sends, as in fixtures/client-config/requests.yaml.
func TestURLPath(t *testing.T) {
	for config, want := range map[string]string{
		"service: {}":                            "/",
		"service: {path: /}":                     "/",
		"service: {path: /validate/}":            "/validate",
		"url: https://a":                         "/",
		"url: https://a/Site_7/id=a,b~c":         "/Site_7/id=a,b~c",
		"url: https://a//below/./x/../validate/": "/below/validate",
		"url: https://a/a%20b":                   "/a%2520b",
	} {
		var decoded admissionregistrationv1.WebhookClientConfig
		if err := yaml.UnmarshalStrict([]byte(config), &decoded); err != nil {
			t.Fatal(err)
		}
		if got := installation.URLPath(decoded); got != want {
			t.Errorf("%s: got %q, want %q", config, got, want)
		}
	}
}

func TestReadErrors(t *testing.T) {
	for _, test := range []struct{ name, text, want string }{
		{"a wrong type", strings.Replace(deployment, "timeoutSeconds: 3", "timeoutSeconds: soon", 1),
			`stdin:39:19: MutatingWebhookConfiguration m: webhooks[1].timeoutSeconds: `},
	} {
		t.Run(test.name, func(t *testing.T) {
			if _, err := read(t, test.text); err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("got %v, want %s", err, test.want)
			}
		})
	}
}

func TestReadFiles(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "webhook.yaml"), []byte(deployment), 0o600); err != nil {
		t.Fatal(err)
	}
	objects, err := source.Read(dir)
	if err != nil {
		t.Fatal(err)
	}
	set, err := installation.New(objects)
	if err != nil {
		t.Fatal(err)
	}
	if len(set.Webhooks) != 2 || set.Webhooks[0].Position.String() != filepath.Join(dir, "webhook.yaml")+":32:3" {
		t.Errorf("webhooks at %s", set.Webhooks[0].Position)
	}
}

func TestMatchesPattern(t *testing.T) {
	for _, test := range []struct {
		pattern, resource string
		want              bool
	}{
		{"pods", "pods", true},
		{"pods", "pods/status", false},
		{"pods/*", "pods/status", true},
		{"pods/*", "pods", true},
		{"*", "pods", true},
		{"*", "pods/status", false},
		{"*/*", "pods", true},
		{"*/scale", "deployments/scale", true},
		{"*/scale", "deployments", false},
	} {
		if got := installation.MatchesPattern(test.pattern, test.resource); got != test.want {
			t.Errorf("%s matches %s: %t, want %t", test.pattern, test.resource, got, test.want)
		}
	}
}

func TestSpellOut(t *testing.T) {
	crd := func(plural, scope, version string) string {
		return fmt.Sprintf("---\n{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: "+
			"{name: %[1]s.a.io}, spec: {group: a.io, scope: %s, names: {plural: %[1]s}, versions: [{served: true, %[3]s}]}}\n",
			plural, scope, version)
	}
	set, err := read(t, crd("routes", "Namespaced", "name: v1, subresources: {status: {}}")+crd("meshes", "Cluster", "name: v2"))
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{
		`{apiGroups: [a.io], apiVersions: ["*"], resources: ["*"]}`:                   "[routes.a.io meshes.a.io]",
		`{apiGroups: [a.io], apiVersions: ["*"], resources: ["*/*"]}`:                 "[routes/*.a.io meshes/*.a.io]",
		`{apiGroups: [a.io], apiVersions: ["*"], resources: ["*/status", "*/scale"]}`: "[routes/status.a.io */scale.a.io]",
		`{apiGroups: [a.io], apiVersions: ["*"], resources: ["*status", "**"]}`:       "[*status.a.io **.a.io]",
		`{apiGroups: [a.io], apiVersions: [v2], resources: ["*"]}`:                    "[meshes.a.io]",
		`{apiGroups: [a.io], apiVersions: ["*"], resources: ["*"], scope: Cluster}`:   "[meshes.a.io]",
		`{apiGroups: [a.io, apps], apiVersions: [v1], resources: ["*"]}`:              "[routes.a.io *.apps]",
		`{apiGroups: ["*"], apiVersions: ["*"], resources: ["*"]}`:                    "[*.*]",
	} {
		var rule admissionregistrationv1.RuleWithOperations
		if err := yaml.Unmarshal([]byte(text), &rule); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(installation.ResourcesIn(set.SpellOut(rule)...)); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestHandler(t *testing.T) {
	newWebhook := func(path, resource string) *installation.Webhook {
		h := &installation.Webhook{}
		h.ClientConfig.Service = &admissionregistrationv1.ServiceReference{Name: "a", Namespace: "a", Path: &path}
		rule := admissionregistrationv1.Rule{APIGroups: []string{""}, Resources: []string{resource}}
		h.Rules = []admissionregistrationv1.RuleWithOperations{{Rule: rule}}
		return h
	}
	same, mutating := newWebhook("/", "pods"), newWebhook("/", "pods")
	same.Name, same.ClientConfig.Service.Port, mutating.Mutating = "other", new(int32(443)), true
	for other, want := range map[*installation.Webhook]bool{
		same: true, mutating: false, newWebhook("/b", "pods"): false, newWebhook("/", "secrets"): false,
	} {
		if got := newWebhook("/", "pods").Handler() == other.Handler(); got != want {
			t.Errorf("%s: got %t, want %t", other.Handler(), got, want)
		}
	}
}

func TestIsLoopback(t *testing.T) {
	for host, want := range map[string]bool{
		"localhost": true, "127.0.0.1": true, "::1": true, "": false, "example.com": false, "192.0.2.1": false,
	} {
		if got := installation.IsLoopback(host); got != want {
			t.Errorf("%q: got %t", host, got)
		}
	}
}

// TestWrongValueIsNamedWithItsLine has a correct object before each wrong value.
func TestWrongValueIsNamedWithItsLine(t *testing.T) {
	const pod = "apiVersion: v1\nkind: Pod\nmetadata: {name: a}\nspec:\n  containers:\n  - name: a\n  - name: b\n    "
	const webhooks = "apiVersion: admissionregistration.k8s.io/v1\nkind: MutatingWebhookConfiguration\n" +
		"metadata: {name: a}\nwebhooks:\n- name: a\n- name: b\n  "
	for text, want := range map[string]string{
		pod + "env: [{name: A, value: true}]":                        ":8:28: Pod a: spec.containers[1].env[0].value: a value has the type bool, want string",
		pod + "args: [a, 8443]":                                      ":8:15: Pod a: spec.containers[1].args[1]: a value has the type number, want string",
		pod + "command: python3":                                     ":8:14: Pod a: spec.containers[1].command: a value has the type string, want array",
		pod + `ports: [{containerPort: "80"}]`:                       "spec.containers[1].ports[0].containerPort: a value has the type string, want int32",
		pod + "resources: {limits: {cpu: x}}":                        "spec.containers[1].resources.limits.cpu: the value is not a valid resource.Quantity",
		webhooks + "timeoutSeconds: 5s":                              ":7:19: MutatingWebhookConfiguration a: webhooks[1].timeoutSeconds: a value has",
		"apiVersion: v1\nkind: SERVICE\nmetadata: {name: a}":         `:2:7: SERVICE a: kind: "SERVICE" is unknown: use Service`,
		"apiVersion: apps/v1\nkind: Deploymnet\nmetadata: {name: a}": "use Deployment",
	} {
		if _, err := read(t, text); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got the error %v, want %q", err, want)
		}
	}
}
