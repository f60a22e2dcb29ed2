package preflight_test

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"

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
	expect(t, checkFiles(t, preflight.Options{}, files),
		`apps/eu/prod/type.yaml:6  Service default/eu-web (apps/eu/prod/kustomization.yaml): ...spec.type: Unsupported...`,
		"gap file apps/components/a/kustomization.yaml: no kustomization that was built includes the component",
		"failed: 7 of 7 objects ...")
	expect(t, checkFiles(t, preflight.Options{Exclude: []string{"**/pro?", "apps/components/**"}}, files),
		"passed: 5 of 5 objects checked (a selection: --exclude **/pro? --exclude apps/components/**)")

	files["apps/base/service.yaml"] = strings.Replace(service, "TCP", "tcp", 1)
	expect(t, checkFiles(t, preflight.Options{Manifests: []string{"apps/eu/test", "platform"}}, files),
		"apps/base/service.yaml:9  Service default/web (apps/eu/test/kustomization.yaml): ...", "failed: ...")
}

func TestFlux(t *testing.T) {
	flux := func(name, fields string) string {
		return object("kustomize.toolkit.fluxcd.io/v1 Kustomization", name, "spec: {"+fields+"}") + "\n---\n"
	}
	privileged := workload("Job", "'${APP}'", "", "hostPID: true", "")
	expect(t, checkFiles(t, preflight.Options{}, map[string]string{
		"clusters/all.yaml": strings.Replace(baseline, "default", "shop", 1) + "\n---\n" +
			flux("a", "path: ./apps/a, targetNamespace: shop, components: [../job], postBuild: {substitute: {APP: a}}") +
			flux("b", "path: apps/b, targetNamespace: shop, postBuild: {substitute: {APP: b}}"),
		"apps/a/kustomization.yaml":   "resources: [service.yaml]",
		"apps/a/service.yaml":         service,
		"apps/job/kustomization.yaml": "{apiVersion: kustomize.config.k8s.io/v1alpha1, kind: Component, resources: [job.yaml]}",
		"apps/job/job.yaml":           privileged,
		"apps/b/job.yaml":             privileged,
	}), "apps/b/job.yaml:1  Job shop/b: its pods are denied by Pod Security...",
		"apps/job/job.yaml:1  Job shop/a (apps/a/kustomization.yaml): its pods are denied by Pod Security...",
		"gap kind Kustomization.kustomize.toolkit.fluxcd.io: ...", "failed: ...")
}

func TestLooseFiles(t *testing.T) {
	expect(t, checkFiles(t, preflight.Options{}, map[string]string{
		"a/job.yaml":                workload("Job", "a", "", "", ""),
		"b/job.yaml":                workload("Job", "a", "", "", large),
		"b/other.yaml":              workload("Job", "a", "", "", ""),
		"broken.yaml":               "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: a\n data: {a: '{{ b }}'}\n",
		"merged.yaml":               object("v1 ConfigMap", "m, labels: &l {a: b}, annotations: {<<: *l, a: c}", ""),
		"repeated.yaml":             strings.Replace(service, "  ports:", "  type: NodePort\n  ports:", 1),
		"skaffold.yaml":             "{apiVersion: skaffold/v4beta6, kind: Config, metadata: {name: a}}",
		"tsconfig.json":             "// a comment\n{\"a\": 1,,}",
		"template.yaml":             "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: {{ .Name }}\n",
		"charts/kustomization.yaml": "helmCharts: [{name: redis, repo: 'https://example.com'}]",
	}), "broken.yaml:5  broken.yaml: ...", `repeated.yaml:7  warning: repeated.yaml: the key "type" is repeated...`,
		"b/other.yaml:1  warning: Job default/a: the same directory also has it at b/job.yaml:1...",
		"note: it has a document that is not a Kubernetes object", "note: it has a document that is not a Kubernetes object",
		"note: it replaces the object at a/job.yaml:1",
		"gap file charts/kustomization.yaml: it needs Helm...", "gap file template.yaml: the file is a template",
		"failed: 5 of 5 objects ...")
}

func TestCharts(t *testing.T) {
	files := map[string]string{
		"a.yaml": rendered("templates/job.yaml", workload("Job", "a", "", "", ""))[0] + "\n---\n" +
			definition("maximum: 1", ""),
		"b.yaml": strings.Join(rendered("templates/job.yaml", workload("Job", "a", "", "", large),
			widget("w", "size: 2")), "\n---\n"),
		"x/y/z/Chart.yaml":         "name: shop",
		"x/y/z/templates/job.yaml": "",
	}
	o := preflight.Options{Manifests: []string{"a.yaml", "b.yaml"}, Each: true, Charts: []string{"x/y/z"}}
	expect(t, checkFiles(t, o, files), "x/y/z/templates/job.yaml:0  Widget default/w (b.yaml:5): ...", "failed: 4 of 4 objects ...")
}

func TestUpgradeOfOverlays(t *testing.T) {
	files := map[string]string{}
	for dir, container := range map[string]string{"old/a": "", "old/b": large, "new/a": "", "new/b": ""} {
		files[dir+"/kustomization.yaml"] = "resources: [job.yaml]"
		files[dir+"/job.yaml"] = workload("Job", "a", "", "", container)
	}
	expect(t, checkFiles(t, preflight.Options{Manifests: []string{"new"}, From: []string{"old"}}, files),
		"new/b/job.yaml:1  ...field is immutable...", "gap workload ...", "failed: 2 of 2 objects ...")
}

// TestUnusedDefinition checks that the schema of a definition in the cluster is read only if something needs it.
func TestUnusedDefinition(t *testing.T) {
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
	privileged, open := workload("Job", "a", "", "hostPID: true", ""), object("v1 Namespace", "default", "")
	flux := func(fields string) string {
		return object("kustomize.toolkit.fluxcd.io/v1 Kustomization", "a", "spec: {"+fields+"}")
	}
	upgrade := preflight.Options{Manifests: []string{"new"}, From: []string{"old"}}
	job, changed := workload("Job", "a", "", "", ""), workload("Job", "a", "", "", large)
	for want, test := range map[string]struct {
		preflight.Options
		files map[string]string
	}{
		"denied by Pod Security": {files: map[string]string{
			"infra/dev/kustomization.yaml": one, "infra/dev/a.yaml": open,
			"infra/prod/kustomization.yaml": one, "infra/prod/a.yaml": baseline,
			"apps/prod/kustomization.yaml": one, "apps/prod/a.yaml": privileged,
		}},
		"in different forms": {files: map[string]string{
			"a/kustomization.yaml": one, "a/a.yaml": open, "b/kustomization.yaml": one, "b/a.yaml": baseline,
			"c/kustomization.yaml": one, "c/a.yaml": privileged,
		}},
		"may meet the wrong one": {files: map[string]string{"a/a.yaml": baseline, "a/b.yaml": privileged,
			"b/a.yaml": open}},
		"it has no kustomization": {files: map[string]string{
			"flux.yaml": flux("path: apps, patches: [{patch: '[]'}]"), "apps/a.yaml": job,
		}},
		"is not in the input": {files: map[string]string{"flux.yaml": flux("path: typo"), "apps/a.yaml": job}},
		"gap variables": {files: map[string]string{
			"flux.yaml":   flux("path: apps, postBuild: {substituteFrom: [{kind: ConfigMap, name: a}]}"),
			"apps/a.yaml": object("v1 ConfigMap", "'${NAME:=_}'", ""),
		}},
		"field is immutable": {upgrade, map[string]string{
			"old/a/kustomization.yaml": one, "old/a/a.yaml": job + "\n---\n" + service,
			"new/a/kustomization.yaml": one, "new/a/a.yaml": service,
			"new/b/kustomization.yaml": one, "new/b/a.yaml": changed,
		}},
		"the old definitions are unknown": {upgrade, map[string]string{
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
