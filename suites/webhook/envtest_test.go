package webhook_test

import (
	"os"
	"slices"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/target"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

// TestEnvtest checks a webhook with two bugs, and its fixed twin, behind both API servers. A real one needs real
// time.
func TestEnvtest(t *testing.T) {
	skipIfShort(t, "it starts a real kube-apiserver")
	if os.Getenv("KUBEBUILDER_ASSETS") == "" {
		t.Skip("KUBEBUILDER_ASSETS is not set")
	}
	t.Parallel()
	faulty := project{webhook: validating("CREATE", "v1", "configmaps"), bug: needsShape}
	failures := []string{
		"contract.answers colors.example.com create v1 ConfigMap -data.shape",
		"contract.no-bypass colors.example.com update v1 ConfigMap data.color",
	}
	for _, test := range []struct {
		project
		server  string
		want    []string
		verdict reports.Verdict
	}{
		{faulty, target.FakeAPI, failures, reports.VerdictFailed},
		{faulty, target.Envtest, failures, reports.VerdictFailed},
		{project{}, target.Envtest, nil, reports.VerdictPassed},
	} {
		test.samples, test.cases, test.inputs = blue, redIsDenied, 20
		o := test.options(t)
		o.Target.Name = test.server
		report, err := webhook.Check(t.Context(), o)
		checktest.NoError(t, err)
		got := slices.Sorted(slices.Values(keys(report, reports.LevelFailure)))
		if !slices.Equal(got, test.want) || report.Verdict != test.verdict || report.Target.Name != test.server {
			t.Errorf("%s: got %q, want %q and the verdict %s:\n%s", test.server, got, test.want, test.verdict,
				text(report))
		}
	}
}
