package fakeapi_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/suites/source"
)

// manifestFile writes a manifest and returns its path.
func manifestFile(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "manifest.yaml")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestLoad(t *testing.T) {
	server := start(t, fakeapi.Options{Load: []string{manifestFile(t, `
apiVersion: v1
kind: Namespace
metadata: {name: default, labels: {loaded: "yes"}}
---
apiVersion: v1
kind: Namespace
metadata: {name: team}
---
apiVersion: v1
kind: List
items:
- {apiVersion: v1, kind: Pod, metadata: {name: a, namespace: team}, spec: {containers: [{name: c, image: i}]}}
- {apiVersion: apps/v1, kind: Deployment, metadata: {name: d}, spec: {selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: c, image: i}]}}}}
- {apiVersion: v1, kind: ConfigMap, metadata: {generateName: made-}}
`)}})
	client := clientFor(t, server.RESTConfig())
	if namespace, err := client.CoreV1().Namespaces().Get(t.Context(), "default", metav1.GetOptions{}); err != nil ||
		namespace.Labels["loaded"] != "yes" {
		t.Errorf("the namespace that was there before: %+v, %v", namespace, err)
	}
	if pod, err := client.CoreV1().Pods("team").Get(t.Context(), "a", metav1.GetOptions{}); err != nil ||
		pod.Spec.RestartPolicy != "Always" {
		t.Errorf("pod: %+v, %v", pod, err)
	}
	if _, err := client.AppsV1().Deployments("default").Get(t.Context(), "d", metav1.GetOptions{}); err != nil {
		t.Errorf("without a namespace: %v", err)
	}
	if made, err := client.CoreV1().ConfigMaps("default").List(t.Context(), metav1.ListOptions{}); err != nil ||
		len(made.Items) != 1 || !strings.HasPrefix(made.Items[0].Name, "made-") {
		t.Errorf("with generateName: %+v, %v", made, err)
	}
}

// Manifests can come from kustomizations. The server ignores what it cannot create.
func TestLoadDirectory(t *testing.T) {
	dir := t.TempDir()
	for name, content := range map[string]string{
		".github/workflows/ci.yaml": "on: push\n",
		"values.yaml":               "replicas: 1\n",
		"patch.yaml":                "[{op: remove, path: /spec}]\n",
		"a-widget.yaml":             "apiVersion: test.example.com/v1\nkind: Widget\nmetadata: {name: w, namespace: team}\n",
		"certificate.yaml":          "apiVersion: cert-manager.io/v1\nkind: Certificate\nmetadata: {name: web}\n",
		"namespace.yaml":            "apiVersion: v1\nkind: Namespace\nmetadata: {name: team}\n",
		"widgets.yaml": `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.test.example.com}
spec:
  group: test.example.com
  scope: Namespaced
  names: {plural: widgets, kind: Widget}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
`,
		"default/kustomization.yaml": "namePrefix: my-\nresources: [config.yaml]\n",
		"default/config.yaml":        "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: config}\n",
	} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	_, err := fakeapi.Start(t.Context(), fakeapi.Options{Load: []string{filepath.Join(dir, "default")}})
	if err == nil || !strings.Contains(err.Error(), "set Options.Manifests") {
		t.Errorf("Load has the error %v for a kustomization", err)
	}
	manifests, err := source.Read(dir)
	if err != nil {
		t.Fatal(err)
	}
	server := start(t, fakeapi.Options{Manifests: manifests})
	if _, err := clientFor(t, server.RESTConfig()).CoreV1().ConfigMaps("default").Get(t.Context(), "my-config",
		metav1.GetOptions{}); err != nil {
		t.Errorf("the object of the kustomization: %v", err)
	}
	widgets := schema.GroupVersionResource{Group: "test.example.com", Version: "v1", Resource: "widgets"}
	if _, err := dynamic.NewForConfigOrDie(server.RESTConfig()).Resource(widgets).Namespace("team").Get(t.Context(), "w",
		metav1.GetOptions{}); err != nil {
		t.Errorf("the object whose file comes before its CRD: %v", err)
	}
	want := []string{"Certificate web (" + filepath.Join(dir, "certificate.yaml") + ":1)"}
	if got := server.NotLoaded(); !slices.Equal(got, want) {
		t.Errorf("not loaded: %q, want %q", got, want)
	}
}

// configMapPolicy has an action for each ConfigMap but its param, which is last.
const configMapPolicy = `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: names}
spec:
  policyName: names
  validationActions: [%s]
  paramRef: {name: limits, namespace: params, parameterNotFoundAction: Deny}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: names}
spec:
  paramKind: {apiVersion: v1, kind: ConfigMap}
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [configmaps]}]
  validations: [{expression: "false", messageExpression: "'not ' + params.metadata.name"}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: limits, namespace: params}
`

// Load creates missing namespaces, accepts the output of kubectl get, and keeps the warnings.
func TestLoadWarnings(t *testing.T) {
	t.Parallel()
	path := manifestFile(t, "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a, namespace: shop, resourceVersion: '7'}\n---\n"+
		fmt.Sprintf(configMapPolicy, "Warn"))
	got := start(t, fakeapi.Options{Load: []string{path}}).LoadWarnings()
	want := path + ":1: ConfigMap shop/a: Validation failed for ValidatingAdmissionPolicy 'names' with binding 'names': not limits"
	if !slices.Equal(got, []string{want}) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// Errors contain the position of the invalid object.
func TestLoadErrors(t *testing.T) {
	const first = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n---\n"
	tests := map[string]struct{ manifest, want string }{
		"syntax": {first + "kind: [", ":5: document 2: "},
		"unknown kind": {first + "apiVersion: v1\nkind: Nope\nmetadata: {name: b}\n",
			":5: document 2: Nope b: v1 Nope is not served: use v1 Node"},
		"misspelled kind": {"apiVersion: rbac.authorization.k8s.io/v1\nkind: Rolebinding\nmetadata: {name: b}\n",
			":1: document 1: Rolebinding b: rbac.authorization.k8s.io/v1 Rolebinding is not served: use rbac.authorization.k8s.io/v1 RoleBinding"},
		"removed version": {"apiVersion: networking.k8s.io/v1beta1\nkind: Ingress\nmetadata: {name: b}\n",
			":1: document 1: Ingress b: networking.k8s.io/v1beta1 Ingress is not served: use networking.k8s.io/v1 Ingress"},
		"removed group": {"apiVersion: extensions/v1beta1\nkind: Deployment\nmetadata: {name: b}\n",
			":1: document 1: Deployment b: extensions/v1beta1 Deployment is not served: use apps/v1 Deployment"},
		"invalid version": {"apiVersion: a/b/c\nkind: A\nmetadata: {name: b}\n",
			`:1: document 1: apiVersion is "a/b/c": want GROUP/VERSION`},
		"removed kind": {"apiVersion: policy/v1beta1\nkind: PodSecurityPolicy\nmetadata: {name: b}\n",
			":1: document 1: PodSecurityPolicy b: policy/v1beta1 PodSecurityPolicy is not served: the kind is unknown"},
		"policy after its object": {first + fmt.Sprintf(configMapPolicy, "Deny"),
			":1: document 1: ConfigMap default/a: configmaps \"a\" is forbidden: ValidatingAdmissionPolicy 'names' with binding 'names' denied request: not limits"},
		"unknown field": {first + "# note\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: b}\ndatta: {}\n",
			`:6: document 2: ConfigMap default/b: `},
		"two errors": {"apiVersion: v1\nkind: Nada\n---\napiVersion: v1\nkind: Nope\nmetadata: {name: b}\n",
			":4: document 2: Nope b: v1 Nope is not served"},
		"twice": {first + "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a, namespace: default}\n",
			`:5: document 2: ConfigMap default/a: an earlier object in this file has the same name`},
		"invalid": {
			"apiVersion: admissionregistration.k8s.io/v1\nkind: ValidatingWebhookConfiguration\nmetadata: {name: w}\nwebhooks:\n- {name: short}\n",
			`:1: document 1: ValidatingWebhookConfiguration w: `},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			path := manifestFile(t, test.manifest)
			server, err := fakeapi.Start(t.Context(), fakeapi.Options{Load: []string{path}})
			if err == nil {
				server.Stop()
				t.Fatal("the server started")
			}
			if !strings.Contains(err.Error(), path+test.want) {
				t.Errorf("error %q\ndoes not contain %q", err, path+test.want)
			}
		})
	}
}
