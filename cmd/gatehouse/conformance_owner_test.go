package main

import (
	"encoding/json"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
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
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	check(t, l.Close())
	const focus = " --focus ^client-config/(certificates|protocols)/|^timeouts-failure-policy/connections/"
	got := startCluster(t, fakeapi.Options{}, nil).expect(t, "--webhook-address="+l.Addr().String()+focus,
		reports.VerdictPassed)
	if strings.Contains(got.stdout, "case.retried") {
		t.Errorf("the cases disturb each other:\n%s", got.stdout)
	}
}

func TestCasesRunWithoutAudit(t *testing.T) {
	t.Parallel()
	cluster := startCluster(t, fakeapi.Options{}, nil)
	got := cluster.expect(t, "--focus ^vap-params/several/|outcome/error-with-audit$", reports.VerdictPartial, "left out")
	if counts := got.report.Conformance.Total.CaseCounts; counts.Pass != 5 || counts.NotRun != 1 {
		t.Errorf("got %+v, want that only the case about the audit log does not run", counts)
	}
}

// TestLaggingServer has a server that ignores the policy of a case in some of its runs.
func TestLaggingServer(t *testing.T) {
	t.Parallel()
	for want, wrongRuns := range map[reports.Verdict][]int{reports.VerdictPassed: {1},
		reports.VerdictNotConformant: {1, 4}} {
		t.Run(string(want), func(t *testing.T) {
			t.Parallel()
			var mu sync.Mutex
			var ofSteps, ofProbes []string // the connections
			cluster := startCluster(t, fakeapi.Options{},
				func(w http.ResponseWriter, r *http.Request, next http.Handler) {
					mu.Lock()
					if isCreateOfConfigMap(r) {
						ofSteps = append(ofSteps, r.RemoteAddr)
					} else if strings.HasSuffix(r.URL.Path, "/leases") && ofSteps == nil {
						ofProbes = append(ofProbes, r.RemoteAddr)
					}
					isWrong := isCreateOfConfigMap(r) && slices.Contains(wrongRuns, len(ofSteps))
					mu.Unlock()
					if !isWrong {
						next.ServeHTTP(w, r)
					}
				})
			got := cluster.expect(t, "--focus "+deniedCase, want)
			if sets.New(ofSteps...).Len() != 4 || !sets.New(ofProbes...).Equal(sets.New(ofSteps[0])) {
				t.Errorf("the runs use %q and the first probes %q, want four connections and the first", ofSteps,
					ofProbes)
			}
			if strings.Contains(got.junit, "it then passed 3 times") != (want == reports.VerdictPassed) {
				t.Errorf("JUnit is wrong about the retry:\n%s", got.junit)
			}
		})
	}
}

// after returns a middleware that makes a write of the owner after each creation of a resource. A write has a
// method, a path below the new object, and a body.
func after(resource string, writes ...[3]string) middleware {
	return func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		answer := httptest.NewRecorder()
		next.ServeHTTP(answer, r)
		var created metav1.PartialObjectMetadata
		_ = json.Unmarshal(answer.Body.Bytes(), &created)
		for _, write := range writes {
			if answer.Code != http.StatusCreated || !strings.HasSuffix(r.URL.Path, resource) {
				break
			}
			path := r.URL.Path + "/" + created.Name + write[1] + "?fieldManager=addon"
			request := httptest.NewRequest(write[0], path, strings.NewReader(write[2]))
			if request.Method == http.MethodPatch {
				request.Header.Set("Content-Type", string(types.JSONPatchType))
			}
			next.ServeHTTP(httptest.NewRecorder(), request)
		}
		maps.Copy(w.Header(), answer.Header())
		w.WriteHeader(answer.Code)
		_, _ = answer.Body.WriteTo(w)
	}
}

// TestAdditionsOfOwner runs two cases with each addition. The second also has a mismatch that the addition does
// not explain.
func TestAdditionsOfOwner(t *testing.T) {
	t.Parallel()
	const (
		pod = `
- create: {apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {containers: [{name: c, image: c}]}}
  expect: {object: {spec: {containers: [{name: c, resources: {limits: null}, imagePullPolicy: "${want}"}]}}}`
		configuration = `
- create:
    apiVersion: admissionregistration.k8s.io/v1
    kind: ValidatingWebhookConfiguration
    metadata: {name: "${case}", labels: {pull: Always}}
    webhooks: [{name: a.example.com, clientConfig: {url: "https://127.0.0.1:1"}, objectSelector: "${thisCase}",
      sideEffects: None, admissionReviewVersions: [v1]}]
- get: {apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: "${case}"}}
  expect: {object: {metadata: {generation: 1, labels: {pull: "${want}"}}, webhooks: [{timeoutSeconds: 10}]}}`
	)
	sidecar := regexp.MustCompile(`'Object.*'`).ReplaceAllString(annotatingPolicy,
		`'Object{spec: Object.spec{containers: [Object.spec.containers{name: "m-" + object.metadata.name, image: "m"}]}}'`)
	limitRange := func(limit string) middleware {
		body := `{"metadata": {"name": "owner"}, "spec": {"limits": [` + limit + `]}}`
		return after("/namespaces", [3]string{"POST", "/limitranges", body})
	}
	for reason, test := range map[string]struct {
		steps, rules string
		addition     middleware
	}{
		"changes spec.containers": {
			steps: pod, rules: strings.Replace(sidecar, `resources: ["*"]`, "resources: [pods]", 1),
		},
		"changes spec.containers.resources.limits": {
			steps: pod, addition: limitRange(`{"type": "Container", "default": {"cpu": "1"}}`),
		},
		"LimitRange owner denies": {steps: pod, addition: limitRange(`{"type": "Pod", "min": {"cpu": "1"}}`)},
		"quota owner denies": {steps: pod, addition: after("/namespaces",
			[3]string{"POST", "/resourcequotas", `{"metadata": {"name": "owner"}, "spec": {"hard": {"pods": "0"}}}`},
			[3]string{"PATCH", "/resourcequotas/owner/status",
				`[{"op": "add", "path": "/status", "value": {"hard": {"pods": "0"}, "used": {"pods": "0"}}}]`})},
		"field manager addon": {steps: configuration, addition: after("/validatingwebhookconfigurations",
			[3]string{"PATCH", "", `[{"op": "add", "path": "/webhooks/0/timeoutSeconds", "value": 5}]`})},
	} {
		t.Run(reason, func(t *testing.T) {
			t.Parallel()
			cluster, dir := startCluster(t, fakeapi.Options{}, test.addition), writeFixtures(t, "")
			loadRules(t, cluster.RESTConfig(), test.rules)
			writeFile(t, dir, "demo-objects/read.yaml", "title: t\nbehaviors: [demo.read]\nsteps:"+test.steps+
				"\ncases: [{name: right, set: {want: Always}}, {name: wrong, set: {want: null}}]")
			cluster.expect(t, "--focus right --builtin "+dir, reports.VerdictError, reason) // nothing is checked
			if !strings.HasSuffix(reason, "denies") {
				cluster.expect(t, "--focus wrong --builtin "+dir, reports.VerdictNotConformant)
			}
		})
	}
}
