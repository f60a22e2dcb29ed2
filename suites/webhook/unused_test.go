package webhook_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

// This file tests that only what the user has named or registered makes a run fail.

// amongSamples returns a project whose directory of samples has a listed sample, and further files. Its
// webhook denies red ConfigMaps, and crashes for those with the key crash.
func amongSamples(files map[string]string) project {
	all := map[string]string{
		"s/kustomization.yaml": "resources: [listed.yaml]", "s/listed.yaml": blue,
		"t/test.yaml": "cases: [{create: ../red.yaml, expect: denied}]",
	}
	maps.Copy(all, files)
	return project{
		settings: "samples: [s]\ntests: [t]", files: all, inputs: webhook.NoInputs,
		bug: func(c corev1.ConfigMap) { panicIf(c.Data["crash"] != "", "the key crash") },
	}
}

func TestHarmlessFilesAreOneNote(t *testing.T) {
	t.Parallel()
	const foreign = "{apiVersion: monitoring.example.org/v1, kind: Alert, metadata: {name: full}}"
	const removed = "{apiVersion: policy/v1beta1, kind: PodDisruptionBudget, metadata: {name: old}}"
	const invalid = "{apiVersion: v1, kind: Secret, metadata: {name: later}, data: {a: <base64>}}"
	harmless := map[string]string{
		"s/storage.yaml":   "{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: a}, provisioner: a}",
		"s/alert.yaml":     foreign,
		"s/patch.yaml":     configMap("sky, $patch: replace", "crash: a"),
		"s/operations.yml": "[{op: add, path: /metadata/labels, value: {kind: a}}]",
		"s/listed.yaml~":   configMap("backup", "crash: a"),
		"s/webhook.tpl":    "kind: ValidatingWebhookConfiguration\n{{ end }}",
		"s/README.md":      "Use kind: ConfigMap.",
		"t/00-assert.yaml": configMap("asserted", "crash: a"),
	}
	p := amongSamples(harmless)
	p.files["s/listed.yaml"] = documents(blue, builder, foreign, removed, invalid)
	p.files["s/allowed.yaml"], p.files["s/denied.yaml"] = configMap("grass", ""), configMap("sky", "color: red")
	var mu sync.Mutex
	var reviews []string
	p.review = func(r request) admission.Response {
		mu.Lock()
		defer mu.Unlock()
		reviews = append(reviews, fmt.Sprint(r.Operation, " ", r.Name))
		return p.denyRed(r)
	}
	p.inputs, p.only = 3, "answers$|samples.admitted"
	report := p.check(t)
	want := map[string]int{
		"^passed": 1, "^NOTE input.unused no webhook received 12 of your files and objects": 1, `^ConfigMap v1 +3 `: 1,
		"^NOTE contract.samples.admitted v1 ConfigMap sky: .*no kustomization lists: not red$": 1,
	}
	wantMatches(t, text(report), want)
	wantContains(t, allText(report), slices.Collect(maps.Keys(harmless))...)
	wantContains(t, allText(report),
		"listed.yaml (ServiceAccount builder, Alert full, PodDisruptionBudget old, Secret later)")
	wantMatches(t, strings.Join(reviews, "\n"), map[string]int{"grass": 1, "^CREATE grass$": 1})
}

func TestChartAmongTheSamplesIsANote(t *testing.T) {
	t.Parallel()
	p := project{settings: "samples: [s]", cases: redIsDenied, inputs: webhook.NoInputs, files: map[string]string{
		"s/a.yaml": blue, "s/chart/Chart.yaml": "{apiVersion: v2, name: a, version: 1.0.0}",
		"s/chart/templates/a.yaml": "apiVersion: v1\nkind: ConfigMap\n{{ end }}",
	}}
	wantMatches(t, text(p.check(t)), map[string]int{"^passed": 1, "received 1 of your files and objects: .*s/chart$": 1})
}

func TestWhatStaysRedAmongTheSamples(t *testing.T) {
	t.Parallel()
	report := amongSamples(map[string]string{
		"s/crash.yaml":  configMap("sky", "crash: a"),
		"s/broken.yaml": "a: [b",
		"s/typo.yaml":   strings.Replace(configuration{Name: "typo"}.String(), "apiVersion:", "apiversion:", 1),
		"s/table.yaml":  "cases: [{create: listed.yaml}]",
		"s/other.yaml":  configuration{Name: "other"}.String(),
		"s/listed.yaml": documents(blue, "{apiVersion: v1, kind: ConfigMpa, metadata: {name: typo}}"),
	}).check(t)
	wantMatches(t, text(report), map[string]int{
		"^failed: 2 failures, 4 gaps": 1, "crash.yaml:1: the request fails: .*the key crash": 1,
		"does not serve the kind ConfigMpa": 1, "^NOT CHECKED file .*s/(broken|typo|table|other).yaml": 4,
	})
}
