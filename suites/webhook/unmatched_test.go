package webhook_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

const (
	builder = "{apiVersion: v1, kind: ServiceAccount, metadata: {name: builder}}"
	token   = "{apiVersion: v1, kind: Secret, metadata: {name: registry}}"
)

// withUnmatched returns a webhook for ConfigMaps, with more samples. Its program lists ServiceAccounts, and
// denies a ConfigMap with the key builds if the ServiceAccount builder is missing.
func withUnmatched(data, cases string, samples ...string) project {
	return project{
		more: administrator, cases: "{create: red.yaml, expect: denied}, " + cases, inputs: webhook.NoInputs,
		samples: documents(documents(samples...), configMap("sky, labels: {app: builder}", data)),
		review: func(r request) admission.Response {
			_, _ = r.client.CoreV1().ServiceAccounts("").List(r.ctx, metav1.ListOptions{}) // as an informer would
			_, err := r.client.CoreV1().ServiceAccounts(r.Namespace).Get(r.ctx, "builder", metav1.GetOptions{})
			isMissing := err != nil && r.has("builds")
			return admission.ValidationResponse(r.Name != "fire" && !isMissing, "no")
		},
	}
}

func TestSampleThatNoWebhookGets(t *testing.T) {
	t.Parallel()
	const accounts, secrets = "gap unmatched ServiceAccount", "gap unmatched Secret"
	second := checktest.With(builder, "metadata: {name: tester}")
	skipped := "{name: other, expect: skipped, create: " + second + "}"
	for name, test := range map[string]struct {
		data, cases   string
		samples, want []string
	}{
		"one gap for each kind": {samples: []string{builder, second, token}, want: []string{accounts, secrets}},
		"a sample refers to it": {data: "serviceAccount: builder", samples: []string{builder}},
		"the webhook needs it":  {data: "builds: all", samples: []string{builder, token}, want: []string{secrets}},
		"a case expects it":     {cases: skipped, samples: []string{builder, token}, want: []string{secrets}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			report := withUnmatched(test.data, test.cases, test.samples...).check(t)
			if !slices.Equal(gapKeys(report), test.want) || (report.ExitStatus == 4) != (test.want != nil) {
				t.Errorf("got the gaps %q, want %q:\n%s", gapKeys(report), test.want, text(report))
			}
		})
	}
}

func TestInitExpectsUnmatchedSamplesToBeSkipped(t *testing.T) {
	skipIfShort(t, "it starts the webhook four times")
	t.Parallel()
	o := withUnmatched("", "", builder, token).options(t)
	o.Inputs, o.Tests = 1, []string{beside(o, "generated")}
	if _, err := webhook.Init(t.Context(), o); err != nil {
		t.Fatal(err)
	}
	table, _ := os.ReadFile(filepath.Join(o.Tests[0], "webhook.yaml"))
	o.Inputs, o.Tests = webhook.NoInputs, append(o.Tests, beside(o, "test.yaml"))
	report := check(t, o)
	if report.Verdict != reports.VerdictPassed || strings.Count(string(table), "expect: skipped") != 2 {
		t.Errorf("got\n%s\nfor the table\n%s", text(report), table)
	}
}
