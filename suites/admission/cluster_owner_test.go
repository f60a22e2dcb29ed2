package admission

import (
	"encoding/json"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/reports"
)

func TestOneWebhookPort(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		check(t, err)
		check(t, l.Close())
		const focus = " --focus ^client-config/(certificates|protocols)/|^timeouts-failure-policy/connections/"
		got := startCluster(t, fakeapi.Options{}, nil).expect(t, "--webhook-address="+l.Addr().String()+focus,
			reports.VerdictPassed)
		if strings.Contains(got.stdout, "case.retried") {
			t.Errorf("the cases disturb each other:\n%s", got.stdout)
		}
	})
}

func TestCasesRunWithoutAudit(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		cluster := startCluster(t, fakeapi.Options{}, nil)
		got := cluster.expect(t, "--focus ^vap-params/several/|outcome/error-with-audit$", reports.VerdictPartial, "left out")
		if counts := got.report.Conformance.Total.CaseCounts; counts.Pass != 5 || counts.NotRun != 1 {
			t.Errorf("got %+v, want that only the case about the audit log does not run", counts)
		}
	})
}

// TestLaggingServer has a server that ignores the policy of a case in some of its runs.
func TestLaggingServer(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		wrongRuns   []int
		flags       string
		verdict     reports.Verdict
		connections int
	}{
		"once":            {[]int{1}, "", reports.VerdictPartial, 4},
		"once, if strict": {[]int{1}, "--strict", reports.VerdictFailed, 4},
		"twice":           {[]int{1, 4}, "", reports.VerdictNotConformant, 4},
		"with long waits": {[]int{1}, "--long-waits", reports.VerdictNotConformant, 1},
	} {
		runInBubble(t, name, func(t *testing.T) {
			var mu sync.Mutex
			var connections []string
			cluster := startCluster(t, fakeapi.Options{},
				func(w http.ResponseWriter, r *http.Request, next http.Handler) {
					mu.Lock()
					if isCreateOfConfigMap(r) {
						connections = append(connections, r.RemoteAddr)
					}
					isWrong := isCreateOfConfigMap(r) && slices.Contains(test.wrongRuns, len(connections))
					mu.Unlock()
					if !isWrong {
						next.ServeHTTP(w, r)
					}
				})
			got := cluster.expect(t, test.flags+" --focus "+deniedCase+"|"+validCase, test.verdict)
			if sets.New(connections...).Len() != test.connections {
				t.Errorf("the runs use %q, want %d connections", connections, test.connections)
			}
			if test.verdict != reports.VerdictNotConformant {
				expectTexts(t, "the output", got.stdout, "only with long waits", "Add --long-waits", "succeeded with code 200")
				expectTexts(t, "junit.xml", readFile(t, got.out, "junit.xml"), "<flakyFailure", "succeeded with code 200")
			}
		})
	}
}

// after returns a middleware that makes a write of the owner after each creation of a resource. A write has a
// method, a path below the new object, and a body.
func after(resource string, writes ...[3]string) middleware {
	return func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		response := httptest.NewRecorder()
		next.ServeHTTP(response, r)
		var created metav1.PartialObjectMetadata
		_ = json.Unmarshal(response.Body.Bytes(), &created)
		for _, write := range writes {
			if response.Code != http.StatusCreated || !strings.HasSuffix(r.URL.Path, resource) {
				break
			}
			path := r.URL.Path + "/" + created.Name + write[1] + "?fieldManager=addon"
			request := httptest.NewRequest(write[0], path, strings.NewReader(write[2]))
			if request.Method == http.MethodPatch {
				request.Header.Set("Content-Type", string(types.JSONPatchType))
			}
			next.ServeHTTP(httptest.NewRecorder(), request)
		}
		maps.Copy(w.Header(), response.Header())
		w.WriteHeader(response.Code)
		_, _ = response.Body.WriteTo(w)
	}
}

// TestAdditionsOfOwner runs a case that tolerates neither a limit nor a sidecar.
func TestAdditionsOfOwner(t *testing.T) {
	t.Parallel()
	const table = `
title: t
behaviors: [demo.read]
steps:
- create: {apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {containers: [{name: c, image: c}]}}
  expect: {object: {spec: {containers: [{name: c}]}}}
cases: [{name: a}]`
	for text, test := range map[string]struct {
		rules    string
		addition middleware
		verdict  reports.Verdict
	}{
		"and policies (sidecar)": {rules: sidecarPolicy(), verdict: reports.VerdictNotConformant},
		"LimitRange owner denies": {verdict: reports.VerdictError, addition: after("/namespaces", // nothing is checked
			[3]string{"POST", "/limitranges",
				`{"metadata": {"name": "owner"}, "spec": {"limits": [{"type": "Pod", "min": {"cpu": "1"}}]}}`})},
		"quota owner denies": {verdict: reports.VerdictError, addition: after("/namespaces",
			[3]string{"POST", "/resourcequotas", `{"metadata": {"name": "owner"}, "spec": {"hard": {"pods": "0"}}}`},
			[3]string{"PATCH", "/resourcequotas/owner/status",
				`[{"op": "add", "path": "/status", "value": {"hard": {"pods": "0"}, "used": {"pods": "0"}}}]`})},
	} {
		runInBubble(t, text, func(t *testing.T) {
			cluster, dir := startCluster(t, fakeapi.Options{}, test.addition), writeTable(t, table)
			loadRules(t, cluster.RESTConfig(), test.rules)
			cluster.expect(t, "--builtin "+dir, test.verdict, text)
		})
	}
}

// TestControllerOfOwner has a controller that edits each new webhook.
func TestControllerOfOwner(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		cluster := startCluster(t, fakeapi.Options{}, after("webhookconfigurations",
			[3]string{"PATCH", "", `[{"op": "add", "path": "/webhooks/0/timeoutSeconds", "value": 5}]`}))
		cluster.expect(t, "--focus ^webhook-config-defaulting/generation/|^object-metadata/configurations/resource",
			reports.VerdictPassed)
	})
}
