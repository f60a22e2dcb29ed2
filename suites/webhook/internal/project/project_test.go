package project

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
)

func load(t *testing.T, manifests, samples string) *Project {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "samples.yaml"), []byte(samples), 0o600); err != nil {
		t.Fatal(err)
	}
	p := New()
	p.Config = &config.File{Dir: dir, Manifests: []string{"-"}, Samples: []string{filepath.Join(dir, "samples.yaml")}}
	if err := p.Load(strings.NewReader(manifests)); err != nil {
		t.Fatal(err)
	}
	return p
}

const (
	secret  = "{apiVersion: v1, kind: Secret, metadata: {name: a}, stringData: {a: correct-horse}}"
	forPods = `
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: test}
webhooks:
- name: test.example.com
  clientConfig: {url: "https://example.com"}
  rules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [pods]}]
  namespaceSelector:
    matchLabels: {kubernetes.io/metadata.name: shop}
    matchExpressions: [{key: inject, operator: In, values: [always, once]}, {key: skip, operator: DoesNotExist}]
`
)

func TestLoad(t *testing.T) {
	const crd = "{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: a.b.c}}"
	p := load(t, forPods, crd+"\n---\n"+secret)
	if len(p.Written) != 1 || len(p.Manifests.CRDs) != 1 {
		t.Errorf("got %d samples and %d CRDs, want the CRD among the manifests", len(p.Written), len(p.Manifests.CRDs))
	}
	if got := p.Redactor().Text("it is correct-horse"); strings.Contains(got, "horse") {
		t.Errorf("the Secret of a sample is not redacted: %s", got)
	}
}

func TestSelection(t *testing.T) {
	p := load(t, forPods, secret)
	for name, want := range map[string]string{"pods": "shop", "secrets": check.Namespace} {
		r := &check.Resource{}
		r.Version, r.Resource = "v1", name
		if got := p.NamespaceFor(r, nil); got != want || p.Mutates(r) != (name == "pods") {
			t.Errorf("%s: got the namespace %s, want %s; is mutated: %t", name, got, want, p.Mutates(r))
		}
	}
	want := Object{"kubernetes.io/metadata.name": "shop", "inject": "always"}
	if got := edit.Get(p.NewNamespace("shop"), "metadata", "labels"); !reflect.DeepEqual(got, want) {
		t.Errorf("got the labels %v, want %v", got, want)
	}
}
