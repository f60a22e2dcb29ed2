package admission

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// ignoringIgnore is a server that treats the failurePolicy Ignore as Fail, and then names the webhook in its own way.
func ignoringIgnore() middleware {
	return changingResponses(func(_ *http.Request, response *httptest.ResponseRecorder) {
		replaceIn(response, `webhook \"ignore.`, `webhook \"other-ignore.`)
	}, rewriting(`"failurePolicy":"Ignore"`, `"failurePolicy":"Fail"`))
}

const ignoreCase = "^timeouts-failure-policy/connections/refused$"

func TestUnknownNameIsNotOfOwner(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		startCluster(t, fakeapi.Options{}, ignoringIgnore()).
			expect(t, "--focus "+ignoreCase, reports.VerdictNotConformant)
	})
}

// TestUnlistedRules has a server with rules that the API does not list, such as those in its files.
func TestUnlistedRules(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for text, change := range map[string]func(*http.Request, *httptest.ResponseRecorder){
			"denies a request even without": func(r *http.Request, response *httptest.ResponseRecorder) {
				if isCreateOfConfigMap(r) {
					response.Code = http.StatusForbidden
					response.Body = bytes.NewBufferString(`{"kind": "Status", "apiVersion": "v1", "code": 403,
					"message": "admission webhook \"static.example.org\" denied the request: no"}`)
				}
			},
			"warns even without": func(_ *http.Request, response *httptest.ResponseRecorder) {
				response.Header().Add("Warning", `299 - "please name the team"`)
			},
		} {
			cluster := startCluster(t, fakeapi.Options{}, changingResponses(change, nil))
			cluster.expect(t, "--focus ^warnings/texts/empty$|"+validCase, reports.VerdictPartial, text)
		}
	})
}

func TestBaselineAcceptsNoLaterWaiver(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		cluster := startCluster(t, fakeapi.Options{}, nil)
		loadRules(t, cluster.RESTConfig(), ownerPolicy("configmaps", "Deny", "false"))
		baseline := filepath.Join(t.TempDir(), "baseline.yaml")
		args := "--strict --baseline " + baseline + " --focus " + validCase + "|" + webhookCase
		cluster.expect(t, "--write-baseline "+args, reports.VerdictPassed)
		cluster.expect(t, args, reports.VerdictPassed)
		cluster.expect(t, args+"|"+ignoreCase, reports.VerdictFailed, "1 gap, 1 accepted by the baseline")
	})
}

// TestOwnFixturesTestOwnRules has cases about the cluster's own policies, so nothing is waived.
func TestOwnFixturesTestOwnRules(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for _, test := range []struct {
			action, expect string
			verdict        reports.Verdict
		}{
			{"Deny", "{denied: ''}", reports.VerdictPassed},
			{"Deny", "{code: 201}", reports.VerdictNotConformant},
			{"Warn", "{warnings: ['.*owner.*']}", reports.VerdictPassed},
			{"Warn", "{warnings: []}", reports.VerdictNotConformant},
		} {
			cluster := startCluster(t, fakeapi.Options{}, nil)
			loadRules(t, cluster.RESTConfig(), ownerPolicy("configmaps", test.action, "false"))
			dir := writeTable(t, `{title: t, behaviors: [demo.read], cases: [{name: a}],
steps: [{create: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}, expect: `+test.expect+`}]}`)
			cluster.expect(t, "--focus ^demo- --fixtures "+dir, test.verdict)
		}
	})
}

func TestExpectedDenialIsAResponse(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		dir := writeTable(t, `
title: t
behaviors: [demo.read]
webhooks: {hook: {answer: [{allowed: false, status: {code: "${code}", message: not now}}]}}
setup:
- apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingWebhookConfiguration
  metadata: {name: "${case}"}
  webhooks:
  - name: hook.example.com
    clientConfig: ${webhook.hook}
    sideEffects: None
    admissionReviewVersions: [v1]
    namespaceSelector: ${thisNamespace}
    rules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [configmaps]}]
steps: [{create: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}, expect: {denied: not now, calls: [hook]}}]
cases: [{name: a, set: {code: 429}}, {name: b, set: {code: 500}}, {name: c, set: {code: 503}}]`)
		startCluster(t, fakeapi.Options{}, nil).
			expect(t, "--strict --focus ^demo- --fixtures "+dir, reports.VerdictPassed)
	})
}

// TestUnavailableServerIsOnlyANote has cases whose errors have no code, or that can show a known fault.
func TestUnavailableServerIsOnlyANote(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for _, id := range []string{"map-mutation/one-of-several-params/fails-closed", "patching/patch-types/object"} {
			var hasFailed atomic.Bool
			handle := func(w http.ResponseWriter, r *http.Request, next http.Handler) {
				isOfStep := isCreateOfConfigMap(r) || (r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/secrets"))
				if isOfStep && !hasFailed.Swap(true) {
					http.Error(w, "no backend", http.StatusServiceUnavailable)
					return
				}
				next.ServeHTTP(w, r)
			}
			cluster := startCluster(t, fakeapi.Options{}, handle)
			cluster.expect(t, "--strict --focus ^"+id+"$", reports.VerdictPassed, "case.retried")
		}
	})
}

func TestOldServerIsAnError(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if r.URL.Path == "/version" {
				_, _ = io.WriteString(w, `{"major": "1", "minor": "29", "gitVersion": "v1.29.14"}`)
				return
			}
			next.ServeHTTP(w, r)
		})
		cluster.expect(t, "", reports.VerdictError, "v1.29.14, but the suite is written for Kubernetes 1.30 and later")
	})
}

func TestKnownFaultWaivesNoSetup(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		off := map[string]string{"admissionregistration.k8s.io/v1/mutatingadmissionpolicies": "false"}
		cluster := startCluster(t, fakeapi.Options{API: fakeapi.API{RuntimeConfig: off}}, nil)
		cluster.expect(t, "--focus ^map-mutation/two-versions/other-version$", reports.VerdictNotConformant)
	})
}

// TestAdditionsOfOwnerHideNothing has an owner who adds a label and a warning, and a server that adds what only
// the case can have caused.
func TestAdditionsOfOwnerHideNothing(t *testing.T) {
	t.Parallel()
	const table = `
title: t
behaviors: [demo.read]
webhooks: {hook: {answer: [{warnings: [the size is large], patch: [{op: add, path: /unknown, value: 1}]}]}}
setup:
- apiVersion: admissionregistration.k8s.io/v1
  kind: MutatingWebhookConfiguration
  metadata: {name: "${case}"}
  webhooks:
  - name: hook.example.com
    clientConfig: ${webhook.hook}
    sideEffects: None
    admissionReviewVersions: [v1]
    namespaceSelector: ${thisNamespace}
    objectSelector: {matchExpressions: [{key: example.com/size, operator: DoesNotExist}]}
    rules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [configmaps]}]
steps:
- create: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}
  expect:
    warnings: [the size is large]
    assert: ["size(headers['warning']) == 1"]
    object: {metadata: {labels: null}}
    stored: {metadata: {labels: null}}
    calls: [{hook: hook, request: {object: {metadata: {labels: null}}}}]
cases: [{name: a}]`
	for _, test := range []struct{ warning, label string }{
		{},
		{warning: "the size is large"},
		{warning: "the size is la..."},
		{warning: "hook.example.com: the size is large"},
		{warning: `unknown field "unknown"`},
		{warning: `admission webhook "other.example.com" is slow`},
		{warning: "a webhook (hook.example.com) says no"},
		{label: "example.com/size"},
	} {
		runInBubble(t, test.warning+test.label, func(t *testing.T) {
			add := func(_ *http.Request, a *httptest.ResponseRecorder) {
				if test.warning != "" && strings.Contains(fmt.Sprint(a.Header()), "the size") {
					a.Header().Add("Warning", fmt.Sprintf("299 - %q", test.warning))
				} else if test.label != "" {
					replaceIn(a, `"labels":{`, fmt.Sprintf(`"labels":{%q:"x",`, test.label))
				}
			}
			cluster := startCluster(t, fakeapi.Options{}, changingResponses(add, nil))
			loadRules(t, cluster.RESTConfig(), labelingPolicy()+cluster.warningWebhook(t, "please name the team"))
			dir, want := writeTable(t, table), reports.VerdictNotConformant
			if test.warning+test.label == "" {
				want = reports.VerdictConformant
			}
			cluster.expect(t, "--builtin "+dir, want)
		})
	}
}

// TestOneWrongResponseNeverPasses gives each request of the steps of some cases one wrong response of each kind.
func TestOneWrongResponseNeverPasses(t *testing.T) {
	t.Parallel()
	for name, wrong := range map[string]http.HandlerFunc{
		"500":   func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) },
		"reset": func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
		"403":   func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) },
		"empty": func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "{}") },
	} {
		runInBubble(t, name, func(t *testing.T) {
			var count, position atomic.Int32
			handle := func(w http.ResponseWriter, r *http.Request, next http.Handler) {
				isOfStep := (r.Method == http.MethodPatch && r.URL.RawQuery == "") ||
					(r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/configmaps"))
				if isOfStep && count.Add(1) == position.Load() {
					wrong(w, r)
					return
				}
				next.ServeHTTP(w, r)
			}
			cluster := startCluster(t, fakeapi.Options{}, handle)
			dir := writeTable(t, `
title: t
behaviors: [demo.read]
steps:
- {create: &a {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}, expect: {code: 201}}
- {patch: *a, merge: {data: {x: z}}, expect: {object: {data: {x: z}}}}
cases: [{name: a}, {name: b}]`)
			for n := range int32(4) {
				count.Store(0)
				position.Store(n + 1)
				got := cluster.run(t, "--strict --builtin "+dir)
				if got.report.ExitStatus == 0 || !strings.Contains(got.stdout, "is flaky") {
					t.Errorf("request %d: exit status %d, want a flaky case:\n%s",
						n+1, got.report.ExitStatus, got.stdout)
				}
			}
		})
	}
}
