package webhook_test

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

// json-patch panics for this patch. The API server has to answer it, also for a pod with a token.
func TestInvalidPatchForAPod(t *testing.T) {
	t.Parallel()
	p := project{samples: blue, table: `cases:
- name: no-value
  setup: [{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {containers: [{name: web, image: web}]}}]
  patch: {apiVersion: v1, kind: Pod, metadata: {name: web}}
  json: [{op: replace, path: ""}]
  expect: allowed`, inputs: webhook.NoInputs}
	report := p.check(t)
	if got := text(report); report.Verdict != reports.VerdictFailed || !strings.Contains(got, "failed with code 500") {
		t.Errorf("want the API server's error:\n%s", got)
	}
}

func TestSampleOfAPatchWithANamesake(t *testing.T) {
	t.Parallel()
	const settings = "{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}}"
	for target, want := range map[string][2]string{ // the keys of the right sample, and of the wrong one
		settings:                               {"added own", "added other"},
		settings + "\n    namespace: platform": {"added other", "added own"},
		checktest.With(settings, "metadata: {namespace: platform}"): {"added other", "added own"},
	} {
		p := project{samples: blue, table: `cases:
- name: patched
  setup:
  - {apiVersion: v1, kind: Namespace, metadata: {name: platform}}
  - {apiVersion: v1, kind: ConfigMap, metadata: {name: settings, namespace: platform}, data: {other: a}}
  - {apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {own: a}}
  steps:
  - merge: {data: {added: a}}
    expect: allowed
    patch: ` + target, focus: "patched|samples", inputs: 1}
		var mu sync.Mutex
		created := sets.New[string]()
		p.review = func(r request) admission.Response {
			var object corev1.ConfigMap
			if r.Operation == "CREATE" && json.Unmarshal(r.Object.Raw, &object) == nil {
				mu.Lock()
				defer mu.Unlock()
				created.Insert(strings.Join(slices.Sorted(maps.Keys(object.Data)), " "))
			}
			return admission.Allowed("")
		}
		p.check(t)
		if !created.Has(want[0]) || created.Has(want[1]) {
			t.Errorf("patch %s: got the keys %q, want %q and not %q", target, sets.List(created), want[0], want[1])
		}
	}
}
