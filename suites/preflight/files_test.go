package preflight_test

import (
	"errors"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/preflight"
)

// checkFiles returns the digest of a check in a new working directory with some files. The default
// is to check all of them.
func checkFiles(t *testing.T, o preflight.Options, files map[string]string) string {
	t.Helper()
	t.Chdir(t.TempDir())
	tree := fstest.MapFS{}
	for name, text := range files {
		tree[name] = &fstest.MapFile{Data: []byte(text)}
	}
	if err := os.CopyFS(".", tree); err != nil {
		t.Fatal(err)
	}
	if o.Manifests == nil {
		o.Manifests = []string{"."}
	}
	report, err := preflight.Check(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	return digest(report)
}

const service = `apiVersion: v1
kind: Service
metadata:
  name: web
spec:
  type: ClusterIP
  ports:
  - port: 80
    protocol: TCP
`

func TestOverlays(t *testing.T) {
	files := map[string]string{
		"apps/base/kustomization.yaml":         "resources: [service.yaml, job.yaml]",
		"apps/base/service.yaml":               service,
		"apps/base/job.yaml":                   workload("Job", "a", "", "serviceAccountName: shop", ""),
		"apps/kustomization.yaml":              "resources: [base]",
		"apps/eu/prod/kustomization.yaml":      "{resources: [../../base], namePrefix: eu-, patches: [{path: type.yaml}]}",
		"apps/eu/prod/type.yaml":               strings.Replace(service, "ClusterIP", "Cluster", 1),
		"apps/eu/test/kustomization.yaml":      "{resources: [../../base], images: [{name: i, newTag: v2}]}",
		"apps/components/a/kustomization.yaml": "{apiVersion: kustomize.config.k8s.io/v1alpha1, kind: Component, resources: [a.yaml]}",
		"apps/components/a/a.yaml":             object("v1 ConfigMap", "_", ""),
		"platform/accounts.yaml":               object("v1 ServiceAccount", "shop", ""),
	}
	each := preflight.Options{Manifests: []string{"apps/eu/prod", "apps/eu/test"}, Cluster: []string{"platform"},
		Each: true}
	expect(t, checkFiles(t, each, files),
		`apps/eu/prod/type.yaml:6  Service default/eu-web (apps/eu/prod/kustomization.yaml): ...spec.type: Unsupported...`,
		"failed: ...; checked 4 of 4 objects...")
	const nested = "/kustomization.yaml: Gatehouse does not build kustomizations that it finds in subdirectories"
	expect(t, checkFiles(t, preflight.Options{}, files), "gap file apps"+nested, "partial: ...; checked 1 of 1 object...")
	expect(t, checkFiles(t, preflight.Options{Manifests: []string{"apps/eu"}, Exclude: []string{"**/pro?"}}, files),
		"gap file apps/eu/test"+nested, "error: ...nothing was checked)")
	expect(t, checkFiles(t, preflight.Options{Manifests: []string{"platform"}, Cluster: []string{"apps/eu"}}, files),
		"gap file apps/eu/prod"+nested, "gap file apps/eu/test"+nested, "partial: ...")

	files["apps/base/service.yaml"] = strings.Replace(service, "TCP", "tcp", 1)
	expect(t, checkFiles(t, preflight.Options{Manifests: []string{"apps/eu/test", "platform"}}, files),
		"apps/base/service.yaml:9  Service default/web (apps/eu/test/kustomization.yaml): ...", "failed: ...")
}

func TestLooseFiles(t *testing.T) {
	expect(t, checkFiles(t, preflight.Options{Manifests: []string{".", "a"}}, map[string]string{
		"a/job.yaml":     workload("Job", "a", "", "", ""),
		"b/job.yaml":     workload("Job", "a", "", "", ""),
		"b/other.yaml":   workload("Job", "a", "suspend: true", "", ""),
		"broken.yaml":    "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: a\n data: {a: '{{ b }}'}\n",
		"lost-head.yaml": object("v1 ConfigMap", "l", "") + "\n---\ndata: {a: b}",
		"merged.yaml":    object("v1 ConfigMap", "m, labels: &l {a: b}, annotations: {<<: *l, a: c}", ""),
		"repeated.yaml":  strings.Replace(service, "  ports:", "  type: NodePort\n  ports:", 1),
		"skaffold.yaml":  "{apiVersion: skaffold/v4beta6, kind: Config, metadata: {name: a}}",
		"tsconfig.json":  "// a comment\n{\"a\": 1,,}",
		"template.yaml":  "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: {{ .Name }}\n",
	}), "broken.yaml:5  ...", "lost-head.yaml:3  ...it has no apiVersion", "template.yaml:1  ...render the template",
		"b/other.yaml:1  warning: Job default/a: the same object is also at b/job.yaml:1, so this manifest updates it",
		`repeated.yaml:7  warning: repeated.yaml: the key "type" is repeated...`,
		"note: it has no Kubernetes object", "note: it has no Kubernetes object", "failed: ...; checked 6 of 6 objects...")
}

func TestCharts(t *testing.T) {
	files := map[string]string{
		"a.yaml":         rendered("templates/a.yaml", object("v1 ConfigMap", "_", ""))[0],
		"new/Chart.yaml": "name: shop", "new/templates/a.yaml": "",
	}
	o := preflight.Options{Manifests: []string{"a.yaml"}}
	const inTemplate = "new/templates/a.yaml:0  ConfigMap default/_ (a.yaml:2): ..."
	expect(t, checkFiles(t, o, files), inTemplate, "failed: ...")
	files["before/Chart.yaml"], files["before/templates/a.yaml"] = "name: shop", ""
	expect(t, checkFiles(t, o, files), "a.yaml:2  ConfigMap default/_ (shop/templates/a.yaml): ...", "failed: ...")
	o.Charts = []string{"new"}
	expect(t, checkFiles(t, o, files), inTemplate, "failed: ...")
}

// TestUnusedCRD checks that the schema of a CRD in the cluster is read only if something needs it.
func TestUnusedCRD(t *testing.T) {
	const cluster = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  versions:
  - name: v1
    schema:
      openAPIV3Schema:
        properties:

          spec: {type: object, required: [size], properties: {size: {type: integer}}}
        type: object
    served: true
    storage: true
  scope: Namespaced
  names: {kind: Widget, plural: widgets}
`
	o := preflight.Options{Manifests: []string{"a.yaml"}, Cluster: []string{"cluster.yaml"}}
	expect(t, checkFiles(t, o, map[string]string{"cluster.yaml": cluster, "a.yaml": widget("w", "")}),
		"a.yaml:1  ...spec.size: Required value", "failed: ...")
	broken := strings.Replace(cluster, "[size]", "[size", 1)
	expect(t, checkFiles(t, o, map[string]string{"cluster.yaml": broken, "a.yaml": service}), "passed: ...")
}

// TestNothingHidesInARepository has inputs that must not pass.
func TestNothingHidesInARepository(t *testing.T) {
	const one = "resources: [a.yaml]"
	upgrade := preflight.Options{Manifests: []string{"new"}, From: []string{"old"}}
	for want, test := range map[string]struct {
		preflight.Options
		files map[string]string
	}{
		"denied by ValidatingAdmissionPolicy": {preflight.Options{Manifests: []string{"apps", "infra"}},
			map[string]string{
				"infra/kustomization.yaml": one, "infra/a.yaml": "# rules\n" + policy("p", "Deny", "services", "false"),
				"apps/kustomization.yaml": one, "apps/a.yaml": service,
			}},
		"reads a file outside": {preflight.Options{Manifests: []string{"apps"}}, map[string]string{
			"apps/kustomization.yaml": "resources: [../a.yaml]", "a.yaml": service,
		}},
		"does not use":  {files: map[string]string{"kustomization.yaml": one, "a.yaml": service, "b.yaml": service}},
		"it needs Helm": {files: map[string]string{"kustomization.yaml": "helmCharts: [{name: a, repo: 'https://example.com'}]"}},
		"failed: 1 failure; checked 2 of 2": {files: map[string]string{"a.json": `{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}}
{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "_"}}`}},
		"the old CRDs are unknown": {upgrade, map[string]string{
			"old/a.yaml": rendered("templates/a.yaml", service)[0], "new/a.yaml": rendered("crds/a.yaml", definition("", ""))[0],
		}},
		"Helm creates that later": {files: map[string]string{"a.yaml": strings.Join(rendered("templates/a.yaml",
			object("v1 Namespace", "shop", ""), object("v1 ConfigMap", "a, namespace: shop"+
				", annotations: {helm.sh/hook: pre-install}", "")), "\n---\n")}},
		"ex/v1 Widget is not served": {files: map[string]string{"a.yaml": object("ex/v1 Widget", "a", "spec: {}")}},
		"needs a name":               {files: map[string]string{"a.yaml": object("v1 ConfigMap", "'', generateName: a-", "")}},
		"kustomization.yaml:0  Service": {files: map[string]string{"a.yaml": service, "kustomization.yaml": `{resources: [a.yaml],
  patches: [{target: {kind: Service}, patch: '[{"op": "replace", "path": "/spec/ports/0/port", "value": -80}]'}]}`}},
	} {
		if got := checkFiles(t, test.Options, test.files); !strings.Contains(got, want) {
			t.Errorf("want %q, got\n%s", want, got)
		}
	}
}

func TestNothingVanishes(t *testing.T) {
	files := map[string]string{
		"stdin": service, "empty.yaml": "", "charts/umbrella/Chart.yaml": "name: umbrella",
		"items.yaml": object("v1 ConfigMap", "a", "items: []"),
	}
	with := func(path, stdin string) preflight.Options {
		return preflight.Options{Manifests: []string{"stdin", path}, Stdin: strings.NewReader(stdin)}
	}
	expect(t, checkFiles(t, with("empty.yaml", ""), files), "note: it has no Kubernetes object", "passed: ...")
	expect(t, checkFiles(t, with("charts", ""), files), "gap file charts/umbrella: this is a Helm chart, ...", "partial: ...")
	expect(t, checkFiles(t, with("items.yaml", ""), files), "items.yaml:1  ...it has the field items...", "failed: ...")
	expect(t, checkFiles(t, with("-", object("v1 ConfigMap", "_", "")), files), "stdin:1  ...", "failed: ...")
	if _, err := preflight.Check(t.Context(), with("-", "")); !errors.As(err, new(*reports.InputError)) {
		t.Errorf("for empty standard input, got %v, want an InputError", err)
	}
}

func TestGapOfOnePartHidesNothingInAnother(t *testing.T) {
	o := preflight.Options{Manifests: []string{"a.yaml", "charts"}, Cluster: []string{"cluster.yaml"}, Each: true}
	expect(t, checkFiles(t, o, map[string]string{
		"cluster.yaml":        "---\n{apiVersion: gatehouse.dev/v1, kind: Snapshot, version: v1.37.0}",
		"a.yaml":              object("v1 ConfigMap", "a, namespace: shop", ""),
		"charts/a/Chart.yaml": "name: a",
	}), `a.yaml:1  ...neither the cluster nor the manifests have "shop"`, "gap file charts/a: ...", "failed: ...")
}
