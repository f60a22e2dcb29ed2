package webhook_test

import (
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
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

// atURL is like options, but the handler of the project already runs.
func (p project) atURL(t *testing.T) webhook.Options {
	server := httptest.NewTLSServer(p.handler)
	t.Cleanup(server.Close)
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	p.files = map[string]string{"ca.pem": string(ca)}
	o := p.options(t)
	o.Handler, o.URL, o.CA = nil, server.URL, beside(o, "ca.pem")
	return o
}

// withSideEffects returns the options for a running webhook with side effects, and a function that returns the
// requests that were no dry runs for it.
func withSideEffects(t *testing.T, cases string) (webhook.Options, func() []string) {
	var mu sync.Mutex
	var real []string
	handle := func(r request) admission.Response {
		mu.Lock()
		defer mu.Unlock()
		if !*r.DryRun || !strings.Contains(string(r.Options.Raw), `"dryRun":["All"]`) {
			real = append(real, fmt.Sprint(r.Operation, " ", r.Name))
		}
		return admission.ValidationResponse(r.Name != "fire", "not red")
	}
	c := configuration{Rules: checktest.Rule("CREATE, UPDATE, DELETE", "v1", "configmaps"), SideEffects: "NoneOnDryRun"}
	o := project{webhook: c, samples: blue, cases: cases, handler: reviewing(handle), inputs: 5}.atURL(t)
	return o, func() []string {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(real)
	}
}

func TestOnlyStepsAreRealAtAURL(t *testing.T) {
	t.Parallel()
	const other = "{apiVersion: v1, kind: ConfigMap, metadata: {name: other}}"
	o, real := withSideEffects(t, "{create: red.yaml, expect: denied}, {name: blue, setup: ["+other+"], create: blue.yaml}")
	report := check(t, o)
	if want := []string{"CREATE fire", "CREATE sky"}; !slices.Equal(real(), want) {
		t.Errorf("got the real requests %q, want %q", real(), want)
	}
	if report.Verdict != reports.VerdictPassed || report.Decisions[0].Allowed < 50 {
		t.Errorf("want a pass after many requests:\n%s", allText(report))
	}
	wantMatches(t, oneLine(text(report)), map[string]int{
		`may remain: CREATE ConfigMap \S+/fire, CREATE ConfigMap \S+/sky`: 1, "did not start the webhook's process": 1,
	})
}

func TestInitSendsOnlyDryRunsToAURL(t *testing.T) {
	t.Parallel()
	o, real := withSideEffects(t, "")
	o.Inputs, o.Tests = 1, []string{filepath.Join(t.TempDir(), "generated")}
	if _, err := webhook.Init(t.Context(), o); err != nil || len(real()) > 0 {
		t.Errorf("got the error %v and the real requests %q", err, real())
	}
}
