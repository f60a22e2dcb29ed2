package webhook_test

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

const (
	builder = "{apiVersion: v1, kind: ServiceAccount, metadata: {name: builder}}"
	token   = "{apiVersion: v1, kind: Secret, metadata: {name: registry}}"
	// readsAll lets the program read each kind.
	readsAll = "---\n{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, metadata: {name: all}, " +
		"roleRef: {kind: ClusterRole, name: cluster-admin}, subjects: [{kind: Group, name: 'system:serviceaccounts'}]}"
)

// withUnmatched returns a webhook for ConfigMaps, with more samples. Its program lists ServiceAccounts, and
// denies a ConfigMap with the key account if that one is missing.
func withUnmatched(t *testing.T, data, cases string, samples ...string) webhook.Options {
	o := project(t, nil, map[string]string{
		"colors.yaml": colors + readsAll,
		"test.yaml":   "cases: [{create: red.yaml, expect: denied}, " + cases + "]",
		"blue.yaml": strings.Join(samples, "\n---\n") + "\n---\n" +
			"{apiVersion: v1, kind: ConfigMap, metadata: {name: sky, labels: {app: builder}}, data: {" + data + "}}",
	})
	o.Inputs, o.Handler = webhook.NoInputs, func(_ context.Context, config *rest.Config) (http.Handler, error) {
		client := kubernetes.NewForConfigOrDie(config).CoreV1()
		return &admission.Webhook{Handler: admission.HandlerFunc(
			func(ctx context.Context, r admission.Request) admission.Response {
				_, _ = client.ServiceAccounts("").List(ctx, metav1.ListOptions{}) // as an informer would
				_, err := client.ServiceAccounts(r.Namespace).Get(ctx, "builder", metav1.GetOptions{})
				isMissing := err != nil && strings.Contains(string(r.Object.Raw), "builds")
				return admission.ValidationResponse(r.Name != "fire" && !isMissing, "no")
			})}, nil
	}
	return o
}

func TestSampleThatNoWebhookGets(t *testing.T) {
	t.Parallel()
	const accounts, secrets = "gap unmatched ServiceAccount", "gap unmatched Secret"
	second, withToken := strings.Replace(builder, "builder", "tester", 1), "{secrets: [{name: registry}], "+builder[1:]
	skipped := func(object string) string { return "{name: other, expect: skipped, create: " + object + "}" }
	for name, test := range map[string]struct {
		data, cases   string
		samples, want []string
	}{
		"one gap for each kind": {samples: []string{builder, second, token}, want: []string{accounts, secrets}},
		"only a name is equal":  {data: "app: builder", samples: []string{builder}, want: []string{accounts}},
		"a sample refers to it": {data: "serviceAccount: builder", samples: []string{builder}},
		"but not to the second": {
			data: "serviceAccount: builder", samples: []string{builder, second}, want: []string{accounts},
		},
		"a chain of references":   {data: "serviceAccount: builder", samples: []string{token, withToken}},
		"a chain without a start": {samples: []string{token, withToken}, want: []string{secrets, accounts}},
		"the webhook needs it":    {data: "builds: all", samples: []string{builder, token}, want: []string{secrets}},
		"a case expects it":       {cases: skipped(second), samples: []string{builder, token}, want: []string{secrets}},
		"a case tests an exemption": {
			cases: skipped(strings.Replace(builder, "}}", ", labels: {exempt: always}}}", 1)), samples: []string{builder},
			want: []string{accounts},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			report := checkWithClock(t, withUnmatched(t, test.data, test.cases, test.samples...), newFakeClock())
			if !slices.Equal(gapKeys(report), test.want) || (report.ExitStatus == 4) != (test.want != nil) {
				t.Errorf("got the gaps %q, want %q:\n%s", gapKeys(report), test.want, text(report))
			}
		})
	}
}

func TestInitExpectsUnmatchedSamplesToBeSkipped(t *testing.T) {
	skipIfShort(t, "it starts the webhook four times")
	t.Parallel()
	o := withUnmatched(t, "", "", builder, token)
	o.Inputs, o.Tests = 1, []string{filepath.Join(filepath.Dir(o.ConfigFile), "generated")}
	if _, err := webhook.Init(t.Context(), o); err != nil {
		t.Fatal(err)
	}
	table, _ := os.ReadFile(filepath.Join(o.Tests[0], "webhook.yaml"))
	o.Inputs, o.Tests = webhook.NoInputs, append(o.Tests, filepath.Join(filepath.Dir(o.ConfigFile), "test.yaml"))
	report := checkWithClock(t, o, newFakeClock())
	if report.Verdict != reports.VerdictPassed || strings.Count(string(table), "expect: skipped") != 2 {
		t.Errorf("got\n%s\nfor the table\n%s", text(report), table)
	}
}
