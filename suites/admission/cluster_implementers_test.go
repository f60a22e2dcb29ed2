package admission

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/version"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// These tests use the suite as the author of an API server does in CI.

func TestConfigSelectsItsServer(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	report, err := Run(t.Context(), Options{
		Target: target.Options{Config: &rest.Config{Host: server.URL}}, Confirm: func(string) error { return nil },
		Selection: reports.Selection{Focus: validCase},
	})
	if report.Verdict != reports.VerdictError || !strings.Contains(fmt.Sprint(err), server.URL) {
		t.Errorf("got %q and the error %v, want an error of the server", report.Summary, err)
	}
}

func TestNoOptionIsIgnored(t *testing.T) {
	config := &rest.Config{Host: "https://127.0.0.1:1"}
	for want, o := range map[string]Options{
		"set Confirm":      {Target: target.Options{Config: config}},
		"not with fakeapi": {Target: target.Options{Config: config, Name: target.FakeAPI}},
		"not with envtest": {Target: target.Options{Config: config, Name: target.Envtest}},
		"only one of them": {Target: target.Options{Config: config, Context: "other"}},
		"Isolated":         {Target: target.Options{Isolated: true}},
		"EmulatedVersion":  {Target: target.Options{EmulatedVersion: version.MajorMinor(1, 35)}},
		"Shared":           {Target: target.Options{Shared: &target.Shared{}}},
		"unknown target":   {Target: target.Options{Name: "mine"}},
		"select nothing":   {Selection: reports.Selection{Ginkgo: "--focus a"}},
	} {
		o.Selection.Focus = validCase
		_, err := Run(t.Context(), o)
		if !errors.As(err, new(*reports.InputError)) || !strings.Contains(err.Error(), want) {
			t.Errorf("got the error %v, want an InputError with %q", err, want)
		}
	}
	err := Cleanup(t.Context(), target.Options{Name: target.Envtest}, io.Discard, nil)
	expectTexts(t, "the error", fmt.Sprint(err), "a cleanup is only for kubeconfig")
}

// delaying returns a correct server on which the suite sees the webhook configurations of the cases
// only after some delays. The last delay is repeated.
func delaying(delays ...time.Duration) middleware {
	var mu sync.Mutex
	var ready time.Time
	return func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		body, _ := io.ReadAll(r.Body) // the server rejects a partial body
		r.Body = io.NopCloser(bytes.NewReader(body))
		mu.Lock()
		if strings.HasSuffix(r.URL.Path, "webhookconfigurations") && bytes.Contains(body, []byte(".example.com")) {
			ready, delays = time.Now().Add(delays[0]), delays[min(1, len(delays)-1):]
		}
		isLate := time.Now().Before(ready)
		mu.Unlock()
		if !isLate || r.Method != http.MethodPost || !strings.HasSuffix(r.URL.Path, "/leases") {
			next.ServeHTTP(w, r)
			return
		}
		cluster.Sleep(r.Context(), 700*time.Millisecond) // for fewer requests; the bubble has its own clock
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write(body) // the wait may have run out
	}
}

func TestSlowServerIsNotWrong(t *testing.T) {
	const focus = " --focus ^matching-rules/operations/((create|update|delete)-(validating|mutating)|two-of-four)$"
	const slow, tooSlow = 12 * time.Second, 65 * time.Second
	type server struct {
		flags  string
		delays []time.Duration
	}
	runEach(t, map[string]server{
		"for some minutes":       {"--long-waits", []time.Duration{slow, tooSlow, tooSlow, tooSlow, slow}},
		"from the first case on": {"", []time.Duration{time.Hour}},
	}, func(t *testing.T, s server) {
		start := time.Now()
		got := startCluster(t, fakeapi.Options{}, delaying(s.delays...)).expect(t, "--procs 1 "+s.flags+focus,
			reports.VerdictError)
		count := reports.Count(len(got.report.CasesInError()), "error")
		expectTexts(t, "the output", got.stdout, count+": the server is too slow; use fewer --procs error: "+count)
		if took := time.Since(start); took > 15*time.Minute {
			t.Errorf("the run took %s", took)
		}
	})
}

// TestWriteThatNeverTakesEffect has the bugs that are nearest to a slow server.
func TestWriteThatNeverTakesEffect(t *testing.T) {
	runEach(t, map[string][]string{
		"new": {http.MethodPost}, "changed": {http.MethodPut, http.MethodPatch}, "deleted": {http.MethodDelete},
	}, func(t *testing.T, methods []string) {
		handle := func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if slices.Contains(methods, r.Method) && strings.Contains(r.URL.Path, "/mutatingwebhookconfigurations") {
				r.URL.RawQuery = "dryRun=All"
			}
			next.ServeHTTP(w, r)
		}
		startCluster(t, fakeapi.Options{}, handle).expect(t, "--focus ^matching-rules/taking-effect/mutating$",
			reports.VerdictNotConformant)
	})
}

// TestUnknownKind has a server whose mutating policies never learn the schema of a kind.
func TestUnknownKind(t *testing.T) {
	dir := writeTable(t, `{title: t, behaviors: [demo.read], steps: [{http: {path: "${path}"}}], cases: [
  {name: built-in, set: {path: /apis/apps/v1/namespaces/default/deployments/unknown}},
  {name: custom, set: {path: /apis/gateway.networking.k8s.io/v1/gatewayclasses/unknown}}]}`)
	inBubble(t, func(t *testing.T) {
		server := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if !strings.HasSuffix(r.URL.Path, "/unknown") {
				next.ServeHTTP(w, r)
				return
			}
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(http.StatusServiceUnavailable)
			fmt.Fprintf(w, `{"kind": "Status", "code": 503, "message": %q}`, cluster.UnknownKind)
		})
		server.expect(t, "--builtin "+dir+" --focus built-in", reports.VerdictNotConformant)
		server.expect(t, "--builtin "+dir+" --focus custom", reports.VerdictError)
	})
}

// TestOneBugIsOneRow has a server whose authorizer for policies allows nothing.
func TestOneBugIsOneRow(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		const flags = "--long-waits --focus ^vap-evaluation/authorizer/(the-administrator|paths|selectors)$"
		server := startCluster(t, fakeapi.Options{}, rewriting(`\.allowed\(\)`, ".errored()"))
		got := server.expect(t, flags, reports.VerdictNotConformant,
			"WHAT HAPPENED 3 vap-evaluation/authorizer warnings: got 2 warnings, want 0 (in 2 cases); this breaks: ")
		expectTexts(t, "the progress", got.stderr, "FAIL")
		expectTexts(t, "report.html", readFile(t, got.out, "report.html"), "<title>Gatehouse: Admission of API server v1.")

		baseline := " --baseline " + filepath.Join(t.TempDir(), "baseline.yaml")
		for _, more := range []string{baseline + " --write-baseline", baseline} {
			if got := server.expect(t, flags+more, reports.VerdictPassed); strings.Contains(got.stderr, "FAIL") {
				t.Errorf("%s: the progress shows an accepted case:\n%s", more, got.stderr)
			}
		}
	})
}
