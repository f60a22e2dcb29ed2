package webhook_test

import (
	"context"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

// TestReplacedPathsAreASelection checks that a flag cannot drop a sample of gatehouse.yaml silently.
func TestReplacedPathsAreASelection(t *testing.T) {
	t.Chdir(filepath.Dir(project(t, nil, map[string]string{
		"more/sea.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: sea}}",
		"more/all.yaml": "{cases: [{create: sea.yaml}]}",
	}).ConfigFile))
	absolute, err := filepath.Abs("blue.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		samples, tests []string
		want           string
	}{
		{want: "(a selection: --inputs 0)"},
		{samples: []string{absolute, "more/sea.yaml"}, tests: []string{"."}, want: "(a selection: --inputs 0)"},
		{samples: []string{"more/sea.yaml"}, want: "(a selection: --inputs 0 without blue.yaml)"},
		{tests: []string{"more"}, want: "(a selection: --inputs 0 without test.yaml)"},
	} {
		o := project(t, nil, nil)
		o.ConfigFile, o.Samples, o.Tests, o.Inputs = "gatehouse.yaml", test.samples, test.tests, webhook.NoInputs
		if got := check(t, o).Summary; !strings.HasSuffix(got, test.want) {
			t.Errorf("samples %q and tests %q: got %q, want %q at its end", test.samples, test.tests, got, test.want)
		}
	}
}

// TestSmallerRunKeepsEntries has a side effect that only one variation causes. A run that does not
// send it must not take the bug for fixed.
func TestSmallerRunKeepsEntries(t *testing.T) {
	skipIfShort(t, "it sends many requests to a webhook")
	t.Parallel()
	var isFixed atomic.Bool
	o := project(t, nil, nil)
	o.Baseline, o.WriteBaseline = filepath.Join(t.TempDir(), "baseline.yaml"), true
	o.Handler = func(_ context.Context, config *rest.Config) (http.Handler, error) {
		client, err := kubernetes.NewForConfig(config)
		handle := func(ctx context.Context, r admission.Request) admission.Response {
			var c corev1.ConfigMap
			err := json.Unmarshal(r.Object.Raw, &c)
			if c.Data["color"] == "blue" && c.Data["shape"] == "" && *r.DryRun && !isFixed.Load() {
				secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{GenerateName: "shape-"}}
				_, err = client.CoreV1().Secrets("default").Create(ctx, secret, metav1.CreateOptions{})
			}
			if err != nil {
				return admission.Errored(http.StatusBadRequest, err)
			}
			return admission.ValidationResponse(c.Data["color"] != "red" || c.DeletionTimestamp != nil, "not red")
		}
		return &admission.Webhook{Handler: admission.HandlerFunc(handle)}, err
	}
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
		checkWithClock(t, o, newFakeClock())
		written, err := os.ReadFile(o.Baseline)
		if err != nil || strings.Contains(string(written), "key: contract.no-side-effects ") != run.hasEntry {
			t.Fatalf("after %s, want the entry: %t; got %v\n%s", run.name, run.hasEntry, err, written)
		}
	}
}
