package webhook_test

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

// TestSmallerRunIsASelection checks that a run with fewer inputs, or without a sample of gatehouse.yaml,
// does not look like a whole one.
func TestSmallerRunIsASelection(t *testing.T) {
	o := project{samples: blue, cases: redIsDenied, files: map[string]string{
		"more/sea.yaml": configMap("sea", ""), "more/all.yaml": "{cases: [{create: sea.yaml}]}",
	}}.options(t)
	t.Chdir(filepath.Dir(o.ConfigFile))
	absolute := beside(o, "blue.yaml")
	for _, test := range []struct {
		inputs         int
		samples, tests []string
		want           string
	}{
		{0, nil, nil, "webhook"},
		{webhook.DefaultInputs, nil, nil, "webhook"},
		{webhook.DefaultInputs + 1, nil, nil, "webhook"},
		{3, nil, nil, "webhook (not a full run: --inputs 3)"},
		{webhook.NoInputs, nil, nil, "case (not a full run: --inputs 0)"},
		{webhook.NoInputs, []string{absolute, "more/sea.yaml"}, []string{"."}, "case (not a full run: --inputs 0)"},
		{webhook.NoInputs, []string{"more/sea.yaml"}, nil, "case (not a full run: --inputs 0 without blue.yaml)"},
		{webhook.NoInputs, nil, []string{"more"}, "case (not a full run: --inputs 0 without test.yaml)"},
	} {
		o.ConfigFile, o.Samples, o.Tests, o.Inputs = "gatehouse.yaml", test.samples, test.tests, test.inputs
		selection, unit, err := webhook.SelectionOf(o)
		got := reports.New(reports.Result{Selection: selection, Unit: unit, Checked: []reports.Item{{Kind: unit}}})
		if err != nil || got.Summary != "passed: checked 1 of 1 "+test.want {
			t.Errorf("%+v: got %q and the error %v", test, got.Summary, err)
		}
	}
}

// TestSmallerRunKeepsEntries has a side effect that only one variation causes. A run that does not
// send it must not take the bug for fixed.
func TestSmallerRunKeepsEntries(t *testing.T) {
	skipIfShort(t, "it sends many requests to a webhook")
	t.Parallel()
	var isFixed atomic.Bool
	p := project{samples: blue, cases: redIsDenied, only: "answers$|no-side-effects"}
	p.review = func(r request) admission.Response {
		if r.has(`"color":"blue"`) && !r.has(`"shape"`) && *r.DryRun && !isFixed.Load() {
			secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{GenerateName: "shape-"}}
			if _, err := r.client.CoreV1().Secrets("default").Create(r.ctx, secret, metav1.CreateOptions{}); err != nil {
				return admission.Errored(http.StatusBadRequest, err)
			}
		}
		return project{}.denyRed(r)
	}
	o := p.options(t)
	o.Baseline, o.WriteBaseline = beside(o, "baseline.yaml"), true
	const more = webhook.DefaultInputs + 1
	for _, run := range []struct {
		name, focus       string
		inputs            int
		isFixed, hasEntry bool
	}{
		{name: "the first run", hasEntry: true},
		{name: "no inputs", inputs: webhook.NoInputs, hasEntry: true},
		{name: "fewer inputs", inputs: 1, hasEntry: true},
		{name: "only that rule", focus: "no-side-effects", hasEntry: true},
		{name: "a whole run after the fix", isFixed: true},
		{name: "more inputs", inputs: more, hasEntry: true},
		{name: "the default, which cannot show the fix", isFixed: true, hasEntry: true},
		{name: "more inputs after the fix", inputs: more, isFixed: true},
	} {
		isFixed.Store(run.isFixed)
		o.Inputs, o.Focus = run.inputs, run.focus
		p.checkWith(t, o)
		written, err := os.ReadFile(o.Baseline)
		if err != nil || strings.Contains(string(written), "key: contract.no-side-effects ") != run.hasEntry {
			t.Fatalf("after %s, want the entry: %t; got %v\n%s", run.name, run.hasEntry, err, written)
		}
	}
}
