package webhook_test

import (
	"context"
	"encoding/pem"
	"fmt"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

// atURL returns the options for a running webhook with side effects, and a function that returns the
// requests that were no dry runs for it.
func atURL(t *testing.T, cases string) (webhook.Options, func() []string) {
	var mu sync.Mutex
	var real []string
	handle := func(_ context.Context, r admission.Request) admission.Response {
		mu.Lock()
		defer mu.Unlock()
		if !*r.DryRun || !strings.Contains(string(r.Options.Raw), `"dryRun":["All"]`) {
			real = append(real, fmt.Sprint(r.Operation, " ", r.Name))
		}
		return admission.ValidationResponse(r.Name != "fire", "not red")
	}
	server := httptest.NewTLSServer(&admission.Webhook{Handler: admission.HandlerFunc(handle)})
	t.Cleanup(server.Close)
	o := project(t, nil, map[string]string{
		"colors.yaml": strings.NewReplacer("None", "NoneOnDryRun", "UPDATE", "UPDATE, DELETE").Replace(colors),
		"ca.pem":      string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})),
		"test.yaml":   "cases: [" + cases + "]",
	})
	o.Handler, o.URL, o.CA, o.Inputs = nil, server.URL, filepath.Join(filepath.Dir(o.ConfigFile), "ca.pem"), 5
	return o, func() []string {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(real)
	}
}

func TestOnlyStepsAreRealAtAURL(t *testing.T) {
	t.Parallel()
	const other = "{apiVersion: v1, kind: ConfigMap, metadata: {name: other}}"
	o, real := atURL(t, "{create: red.yaml, expect: denied}, {name: blue, setup: ["+other+"], create: blue.yaml}")
	report := checkWithClock(t, o, newFakeClock())
	if want := []string{"CREATE fire", "CREATE sky"}; !slices.Equal(real(), want) {
		t.Errorf("got the real requests %q, want %q", real(), want)
	}
	if report.Verdict != reports.VerdictPassed || report.Decisions[0].Allowed < 50 {
		t.Errorf("want a pass after many requests:\n%s", allText(report))
	}
	wantMatches(t, strings.Join(strings.Fields(text(report)), " "), map[string]int{
		`may remain: CREATE ConfigMap \S+/fire, CREATE ConfigMap \S+/sky`: 1, "did not start the webhook's process": 1,
	})
}

func TestInitSendsOnlyDryRunsToAURL(t *testing.T) {
	t.Parallel()
	o, real := atURL(t, "")
	o.Inputs, o.Tests = 1, []string{filepath.Join(t.TempDir(), "generated")}
	if _, err := webhook.Init(t.Context(), o); err != nil || len(real()) > 0 {
		t.Errorf("got the error %v and the real requests %q", err, real())
	}
}
