package webhook_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

// This file tests that the files of users work as they are: as samples, in cases, and as manifests.

// received runs a check of only the cases and the samples. It returns the report, and the objects that the
// webhook has got in creations, by their names.
func received(t *testing.T, files map[string]string) (reports.Report, map[string]any) {
	t.Helper()
	var mu sync.Mutex
	objects := map[string]any{}
	p := project{samples: blue, cases: redIsDenied, files: files, inputs: webhook.NoInputs}
	p.review = func(r request) admission.Response {
		mu.Lock()
		defer mu.Unlock()
		var object map[string]any
		if r.Operation == "CREATE" && json.Unmarshal(r.Object.Raw, &object) == nil && !generated.MatchString(r.Name) {
			metadata := object["metadata"].(map[string]any)
			delete(metadata, "managedFields")
			delete(metadata, "creationTimestamp")
			objects[r.Name] = object
		}
		return admission.ValidationResponse(r.Name != "fire", "not red")
	}
	return p.check(t), objects
}

// saveFromServer returns what kubectl get prints for some objects after kubectl apply, on a server with
// another range of addresses.
func saveFromServer(t *testing.T, text string) string {
	t.Helper()
	server, err := fakeapi.Start(t.Context(), fakeapi.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Stop()
	client, _ := rest.HTTPClientFor(server.RESTConfig())
	loader, loaderErr := manifest.NewLoader(server.RESTConfig(), client)
	objects, err := manifest.Parse("file.yaml", []byte(text))
	if err := errors.Join(loaderErr, err); err != nil {
		t.Fatal(err)
	}
	loader.Method = manifest.ClientSide
	var items []json.RawMessage
	for _, o := range objects {
		result, err := loader.Load(t.Context(), o)
		if err != nil {
			t.Fatal(err)
		}
		items = append(items, result.JSON)
	}
	list, _ := yaml.Marshal(map[string]any{"apiVersion": "v1", "kind": "List", "items": items})
	return strings.ReplaceAll(string(list), "10.0.0.", "172.20.14.")
}

func TestSavedObjectsGiveTheResultOfTheirFiles(t *testing.T) {
	t.Parallel()
	const pod = `{restartPolicy: Never, containers: [{name: a, image: "a:v1"}]}`
	objects := func(name string) string {
		return fmt.Sprintf(`{apiVersion: v1, kind: Service, metadata: {name: %[1]s-a, namespace: default}, spec: {ports: [{port: 1}]}}
---
{apiVersion: batch/v1, kind: Job, metadata: {name: %[1]s-b, namespace: default}, spec: {template: {spec: `+pod+`}}}
---
{apiVersion: v1, kind: Pod, metadata: {name: %[1]s-c, namespace: default}, spec: `+pod+`}
`, name)
	}
	c := validating("CREATE, UPDATE", "v1, batch/v1", "configmaps, services, jobs, pods")
	written := map[string]string{
		"colors.yaml": objects("manifest") + c.String(),
		"blue.yaml":   objects("sample"), "objects.yaml": objects("case"),
	}
	saved := map[string]string{}
	for name, text := range written {
		saved[name] = saveFromServer(t, text)
	}
	var results []string
	for _, files := range []map[string]string{written, saved} {
		files["test.yaml"] = "{cases: [{create: red.yaml, expect: denied}, {create: objects.yaml, expect: allowed}]}"
		report, got := received(t, files)
		if report.Verdict != reports.VerdictPassed {
			t.Errorf("the run does not pass:\n%s", text(report))
		}
		delete(got, "fire") // its namespace is random
		sent, _ := yaml.Marshal(got)
		results = append(results, allocated.ReplaceAllString(string(sent), "allocated"))
	}
	if diff := cmp.Diff(results[0], results[1]); diff != "" || !strings.Contains(results[0], "sample-c:") {
		t.Errorf("the webhook gets other objects (-files +saved):\n%s", diff)
	}
}

var (
	allocated = regexp.MustCompile(`10\.0\.0\.\d+|[0-9a-f]{8}-[0-9a-f-]{27}`)
	generated = regexp.MustCompile(`-b-\w{5}$`) // the name of a Job's pod
)

// TestNoFileIsLost puts objects below the paths of the samples, the tests and the manifests, in random
// places and forms. Each must reach the webhook, or the ordinary output must name its file. Only a gap
// can stand for a webhook.
func TestNoFileIsLost(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	for range 4 {
		files := map[string]string{
			"gatehouse.yaml": "{manifests: [manifests], samples: [samples], tests: [tests]}",
			"tests/t.yaml":   "{cases: [{create: ../red.yaml, expect: denied}]}",
		}
		for root, content := range map[string]string{"manifests": colors, "samples": configMapNamed("listed")} {
			dir := root + pick("/", "/nested/")
			files[dir+"listed.yaml"], files[dir+"kustomization.yaml"] = content, "resources: [listed.yaml]"
		}
		paths := map[string]string{}
		for i := range 30 {
			name, root := fmt.Sprint("n", i), pick("manifests", "samples", "tests")
			object := configMapNamed(name)
			if root == "manifests" {
				object = checktest.With(configuration{Name: name}.String())
			}
			forms := []string{object, "[" + object + "]", `{"apiVersion": "v1", "kind": "List", "items": [` + object + "]}"}
			if root != "manifests" {
				forms = append(forms, `{"kind": "AdmissionReview", "request": {"object": `+object+"}}")
			}
			dir := pick("/", "/nested/", "/other/deep/", "/denied-/", "/.hidden/")
			if root == "tests" && dir == "/.hidden/" { // a documented way to leave files out
				dir = "/"
			}
			paths[name] = root + dir + name + pick(".yaml", ".yml", ".json", ".YAML", ".yaml.tmpl", ".ymal", "")
			files[paths[name]] = pick(forms...)
		}
		report, got := received(t, files)
		named := sets.New[string]()
		for _, gap := range report.Gaps {
			for _, item := range gap.Items {
				named.Insert(filepath.Base(item.Position.File))
			}
		}
		for _, f := range report.Findings {
			if f.Rule == reports.UnusedRule().ID && !f.AboutRun {
				named.Insert(regexp.MustCompile(`(samples|tests)/\S*[^\s,]`).FindAllString(f.Message, -1)...)
			}
		}
		for _, d := range report.Decisions {
			got[strings.Split(d.Webhook, ".")[0]] = d
		}
		for _, name := range slices.Sorted(maps.Keys(paths)) {
			if got[name] == nil && !named.HasAny(filepath.Base(paths[name]), paths[name]) {
				t.Errorf("%s is neither used nor named: %s", paths[name], files[paths[name]])
			}
		}
	}
}

func configMapNamed(name string) string {
	return `{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "` + name + `"}}`
}

// TestFilesThatAreSamples has the files whose use only a run shows. Package report tests the unused ones.
func TestFilesThatAreSamples(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		files map[string]string
		want  map[string]int
	}{
		{map[string]string{ // two overlays differ in a sample
			"gatehouse.yaml": "{manifests: [colors.yaml], samples: [s], tests: [test.yaml]}",
			"s/a/a.yaml":     configMapNamed("fire"), "s/a/kustomization.yaml": "resources: [a.yaml]",
			"s/b/a.yaml":             configMapNamed("fire"),
			"s/b/kustomization.yaml": "{resources: [a.yaml], commonAnnotations: {a: b}}",
		}, map[string]int{`^ConfigMap v1 +2 `: 1}},
		{map[string]string{ // samples below the manifests are not installed
			"gatehouse.yaml": "{manifests: [m], samples: [m/s], tests: [m/t]}", "m/a.yaml": colors,
			"m/s/a.yaml": configMapNamed("a"), "m/t/b.yaml": configMapNamed("fire"), "m/t/c.yaml": configMapNamed("c"),
			"m/t/test.yaml": "cases: [{create: b.yaml, expect: denied}]",
		}, map[string]int{"^passed": 1, `and objects: .*c.yaml \(ConfigMap c\)$`: 1, "adds: 1 object": 1}},
		{map[string]string{ // a sample was saved from the namespace default
			"colors.yaml": configuration{
				Client: "{service: {namespace: colors, name: colors}}", Namespaces: "{matchLabels: {a: b}}",
			}.String(),
			"blue.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: default, uid: u}}",
			"test.yaml": "cases: [{create: red.yaml, namespace: {labels: {a: b}}, expect: denied}]",
		}, map[string]int{"^passed": 1}},
	} {
		report, _ := received(t, test.files)
		wantMatches(t, allText(report), test.want)
	}
}

// TestBrokenFileIsReportedWithItsCause tries each slip in each kind of file.
func TestBrokenFileIsReportedWithItsCause(t *testing.T) {
	t.Parallel()
	for broken, want := range map[string]string{
		"apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: a\n data: {}\n":   "broken.yaml:5: document 1: YAML syntax",
		"apiVersion: v1\nmetadata: {name: a}\n":                                "broken.yaml:1: document 1: not a Kubernetes object: it has no kind",
		"# a\nkind: ConfigMap\nmetadata: {name: a}\n":                          "broken.yaml:2: document 1: not a Kubernetes object: it has no apiVersion",
		"metadata: {name: a}\n":                                                "broken.yaml:1: document 1: not a Kubernetes object",
		"apiVersion: v1\nkind: ConfigMap\nmetadata:\n  labels: {version: 2}\n": "broken.yaml:4: document 1: metadata.labels",
	} {
		for _, files := range []map[string]string{
			{"gatehouse.yaml": "{manifests: [colors.yaml], samples: [broken.yaml]}"},
			{"gatehouse.yaml": "{manifests: [broken.yaml], samples: [blue.yaml]}"},
			{"test.yaml": "cases: [{create: broken.yaml}]"},
			{"test.yaml": "cases: [{setup: [broken.yaml], create: red.yaml}]"},
			{"gatehouse.yaml": "{manifests: [colors.yaml], samples: [broken.yaml], tests: [test.yaml]}", "test.yaml": "cases: 1"},
		} {
			files["broken.yaml"] = broken
			o := project{samples: blue, cases: redIsDenied, files: files, inputs: webhook.NoInputs}.options(t)
			report, err := webhook.Check(t.Context(), o)
			got := fmt.Sprint(err)
			if err == nil {
				first := report.Findings[0]
				got = fmt.Sprint(first.Position, ": ", first.Message)
			}
			if firstLine, _, _ := strings.Cut(got, "\n"); !strings.Contains(firstLine, want) {
				t.Errorf("%v: got %s, want %s", files, got, want)
			}
		}
	}
}

// bundle has a verb for the resource of its webhook.
const bundle = `apiVersion: operators.coreos.com/v1alpha1
kind: ClusterServiceVersion
metadata: {name: colors.v1, namespace: placeholder}
spec:
  installModes: [{type: AllNamespaces, supported: true}]
  install:
    spec:
      deployments:
      - name: colors
        spec:
          selector: {matchLabels: {app: colors}}
          template: {metadata: {labels: {app: colors}}, spec: {containers: [{name: manager, image: "colors:v1"}]}}
  webhookdefinitions:
  - type: ValidatingAdmissionWebhook
    generateName: colors.example.com
    deploymentName: colors
    targetPort: 9443
    rules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [%s]}]
    sideEffects: None
    admissionReviewVersions: [v1]
`

func TestWebhooksOfABundle(t *testing.T) {
	t.Parallel()
	report, got := received(t, map[string]string{"colors.yaml": fmt.Sprintf(bundle, "configmaps")})
	if report.Verdict != reports.VerdictPassed || got["sky"] == nil {
		t.Errorf("want a run that passes and sends the sample:\n%s", text(report))
	}
	o := project{manifests: fmt.Sprintf(bundle, "configmap")}.options(t)
	o.Focus = "contract.registration.(rules-match|ca-bundle|service)"
	wantMatches(t, text(check(t, o)), map[string]int{"^FAIL": 1, `colors.yaml:1[48]:`: 1})
}

func TestSavedFindingsAreNotSamples(t *testing.T) {
	t.Parallel()
	o := project{settings: "samples: [s]", cases: redIsDenied, files: map[string]string{
		"s/a.yaml": configMapNamed("a"), "s/b.yaml": configMap("b", "color: red"),
	}}.options(t)
	dir := beside(o, "s")
	o.Inputs, o.Failures = webhook.NoInputs, filepath.Join(dir, "out", "failures")
	first := check(t, o)
	if err := os.Remove(filepath.Join(dir, "b.yaml")); err != nil || first.Findings[0].Saved.Name == "" {
		t.Fatalf("got the error %v and\n%s", err, text(first))
	}
	if second := check(t, o); second.Verdict != reports.VerdictPassed {
		t.Errorf("the second run does not pass:\n%s", text(second))
	}
}

func TestConfigurationEndsInYML(t *testing.T) {
	t.Parallel()
	o := project{samples: blue, cases: redIsDenied}.options(t)
	dir := filepath.Dir(o.ConfigFile)
	if err := os.Rename(o.ConfigFile, filepath.Join(dir, "gatehouse.yml")); err != nil {
		t.Fatal(err)
	}
	o.ConfigFile, o.Inputs = dir, webhook.NoInputs
	wantMatches(t, text(check(t, o)), map[string]int{`^passed: checked 1 of 1 case \(not a full run: --inputs 0\)$`: 1})
}
