package admission

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/onsi/gomega"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// These tests have clusters to which something happens during a run.

func TestOutages(t *testing.T) {
	t.Parallel()
	runEach(t, map[string]string{
		"in the tryout":  "PUT .*/validatingadmissionpolicies/",
		"in a step":      "POST .*-ns/configmaps",
		"in its check":   "GET .*-ns/configmaps/probe",
		"in the cleanup": "DELETE .*/one-false",
		"at the end":     "DELETE .*/namespaces/0-gatehouse",
	}, func(t *testing.T, request string) {
		cluster := startCluster(t, fakeapi.Options{}, outage(6*time.Second, abort, nth(1, requestFor(request))))
		cluster.expect(t, "--strict --focus "+deniedCase, reports.VerdictPassed,
			"waiting up to a minute", "Gatehouse waited 1 time")
		cluster.expectNoLeftovers(t)
	})
}

func TestCaseThatCausesOutages(t *testing.T) {
	t.Parallel()
	var deletions sync.Map
	runEach(t, map[string]func(*http.Request) bool{
		"in a step": isCreateOfConfigMap,
		"in the cleanup": func(r *http.Request) bool {
			_, isRepeated := deletions.LoadOrStore(r.Method+r.URL.Path, true)
			return !isRepeated && requestFor("DELETE .*bindings/one-false")(r)
		},
	}, func(t *testing.T, begins func(*http.Request) bool) {
		cluster := startCluster(t, fakeapi.Options{}, outage(3*time.Second, abort, begins))
		cluster.expect(t, "--focus "+deniedCase, reports.VerdictError, "was not ready")
		cluster.expectNoLeftovers(t)
	})
}

// TestOutageBehindAProxy has an outage that only the probe for the case's policy can see.
func TestOutageBehindAProxy(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		var isBound atomic.Bool
		begins := func(r *http.Request) bool {
			if requestFor("POST .*policybindings")(r) && strings.Contains(peekBody(t, r), "one-false") {
				isBound.Store(true)
			}
			return requestFor("POST .*/leases")(r) && isBound.Swap(false)
		}
		badGateway := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) }
		cluster := startCluster(t, fakeapi.Options{}, outage(3*time.Second, badGateway, begins))
		cluster.expect(t, "--focus "+deniedCase, reports.VerdictError, "was not ready")
	})
}

// TestLeaderChangeIsAGap fails a step, and also the request for its stored object.
func TestLeaderChangeIsAGap(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		step, read := nth(1, isCreateOfConfigMap), nth(1, requestFor("GET .*-ns/configmaps/probe"))
		isStepOrRead := func(r *http.Request) bool { return step(r) || read(r) }
		cluster := startCluster(t, fakeapi.Options{}, rejecting(500, isStepOrRead))
		cluster.expect(t, "--procs 1 --focus "+deniedCase, reports.VerdictError, "is flaky", "nothing was checked")
	})
}

func TestRetryAfterIsHonored(t *testing.T) {
	t.Parallel()
	runEach(t, map[string]string{
		"step": "POST .*-ns/configmaps", "version": "GET /version", "cleanup": "DELETE .*/one-false",
	}, func(t *testing.T, request string) {
		var rejected atomic.Int32
		const pause = 12 * time.Second // longer than the setup of a repeated case
		throttle := func(w http.ResponseWriter, _ *http.Request) {
			rejected.Add(1)
			w.Header().Set("Retry-After", fmt.Sprint(pause.Seconds()))
			w.WriteHeader(http.StatusTooManyRequests)
		}
		busy := outage(pause, throttle, nth(1, requestFor(request)))
		cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if !requestFor(request)(r) { // or another request would wait in its place
				next.ServeHTTP(w, r)
				return
			}
			busy(w, r, next)
		})
		cluster.expect(t, "--strict --focus "+deniedCase, reports.VerdictPassed, "code 429")
		if rejected.Load() != 1 {
			t.Errorf("the request was rejected %d times, want once", rejected.Load())
		}
	})
}

// TestOwnRequestsAreResent fails a request of the suite, after it has taken effect.
func TestOwnRequestsAreResent(t *testing.T) {
	t.Parallel()
	runEach(t, map[string]func(*http.Request) bool{
		"param":     nth(1, requestFor("POST .*/0-gatehouse-settle.*/params")),
		"sentinel":  nth(1, requestFor("PUT .*/0-gatehouse-settle")),
		"namespace": nth(3, requestFor("POST /api/v1/namespaces$")),
		"cleanup":   nth(1, requestFor("DELETE .*/all-must-pass")),
	}, func(t *testing.T, fails func(*http.Request) bool) {
		cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if fails(r) {
				defer w.WriteHeader(http.StatusInternalServerError)
				w = httptest.NewRecorder()
			}
			next.ServeHTTP(w, r)
		})
		got := cluster.expect(t, "--strict --focus ^vap-params/several/all-must-pass$", reports.VerdictPassed,
			"Gatehouse retried 1 request for setup or cleanup")
		gomega.NewWithT(t).Expect(got.stdout).NotTo(gomega.MatchRegexp(`case.retried|fixed\s+time`))
		cluster.expectNoLeftovers(t)
	})
}

func TestExpiredCredentials(t *testing.T) {
	t.Parallel()
	type run struct {
		expires  func(*http.Request) bool
		isBroken bool
		verdict  reports.Verdict
		text     string
	}
	const unconfirmed = "before Gatehouse could reproduce a wrong response"
	isCleanup := requestFor("DELETE .*bindings/one-false")
	runEach(t, map[string]run{
		"in a probe":       {expires: requestFor("POST .*/leases"), verdict: reports.VerdictError},
		"in a step":        {expires: isCreateOfConfigMap, verdict: reports.VerdictError},
		"after a mismatch": {expires: isCleanup, isBroken: true, verdict: reports.VerdictError, text: unconfirmed},
		"in its repetition": {
			expires: nth(2, isCreateOfConfigMap), isBroken: true, verdict: reports.VerdictError, text: unconfirmed,
		},
		"after two mismatches": {expires: nth(2, isCleanup), isBroken: true, verdict: reports.VerdictNotConformant},
	}, func(t *testing.T, test run) {
		expiring := outage(time.Hour, unauthorized, test.expires)
		cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if test.isBroken && isCreateOfConfigMap(r) {
				next = http.NotFoundHandler()
			}
			expiring(w, r, next)
		})
		cluster.expect(t, "--focus "+deniedCase, test.verdict, "log in again", "conformance cleanup", test.text)
	})
}

func TestOneUnauthorizedRequestFails(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		cluster := startCluster(t, fakeapi.Options{}, rejecting(http.StatusUnauthorized, isCreateOfConfigMap))
		cluster.expect(t, "--focus "+deniedCase, reports.VerdictNotConformant)
	})
}

// TestBrief401IsAGap rejects a step and its control request, and then accepts the same credentials again.
func TestBrief401IsAGap(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		var hasRejected atomic.Bool
		step := nth(1, isCreateOfConfigMap)
		cluster := startCluster(t, fakeapi.Options{}, rejecting(http.StatusUnauthorized, func(r *http.Request) bool {
			if step(r) {
				hasRejected.Store(true)
				return true
			}
			return r.URL.Path == "/api" && hasRejected.Swap(false)
		}))
		cluster.expect(t, "--focus "+deniedCase+"|"+validCase, reports.VerdictPartial, "is flaky")
	})
}

func TestFailedCallProtectsNoKind(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		fails := nth(1, requestFor("DELETE .*/gatehouse-inert-"))
		cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if !fails(r) {
				next.ServeHTTP(w, r)
				return
			}
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(http.StatusInternalServerError)
			fmt.Fprint(w, `{"apiVersion": "v1", "kind": "Status", "status": "Failure", "code": 500,
			"message": "failed calling webhook \"guard.example.org\": EOF"}`)
		})
		cluster.expect(t, "--strict --focus "+validCase, reports.VerdictPassed, "server.resent", "guard.example.org")
		cluster.expectNoLeftovers(t)
	})
}

func TestPluginRenewsCredentials(t *testing.T) {
	t.Parallel()
	runEach(t, map[string]string{
		"in a step": "POST .*-ns/configmaps", "in the cleanup": "DELETE .*/one-false",
	}, func(t *testing.T, request string) {
		var expired atomic.Value
		expires := nth(1, requestFor(request))
		cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			token := r.Header.Get("Authorization")
			if expires(r) {
				expired.Store(token)
			}
			if token == expired.Load() {
				next = http.HandlerFunc(unauthorized)
			}
			r.Header.Del("Authorization")
			next.ServeHTTP(w, r)
		})
		const version = "client.authentication.k8s.io/v1"
		cluster.config.ExecProvider = &clientcmdapi.ExecConfig{
			APIVersion: version, Command: "sh", InteractiveMode: clientcmdapi.NeverExecInteractiveMode,
			Args: []string{"-c", `printf '{"apiVersion": "` + version + `", "kind": "ExecCredential", ` +
				`"status": {"token": "%s"}}' $$`, t.Name()}, // client-go shares the tokens of equal plugins
		}
		cluster.expect(t, "--strict --focus ^vap-evaluation/outcome/", reports.VerdictPassed, "were renewed")
		cluster.expectNoLeftovers(t)
	})
}

// TestUndeletableClaimIsNotAFailure has an owner whose policy denies both a step and the cleanup of a case.
func TestUndeletableClaimIsNotAFailure(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		cluster := startCluster(t, fakeapi.Options{}, nil)
		policy := ownerPolicy("persistentvolumeclaims", "Deny", "false")
		loadRules(t, cluster.RESTConfig(), strings.Replace(policy, "CREATE", "DELETE", 1))
		cluster.expect(t, "--focus /each-kind/persistent-volume-claim$", reports.VerdictError,
			"2 errors: /api/v1/namespaces/*/persistentvolumeclaims/* was not deleted")
	})
}

func TestUndeletableKinds(t *testing.T) {
	t.Parallel()
	focus := strings.Join([]string{
		webhookCase, mutatingCase, withParamCase, "^conversion/reviews/write$", "^review-request/user",
	}, "|")
	runEach(t, map[string]reports.Verdict{
		"customresourcedefinitions":       reports.VerdictPartial,
		"clusterrolebindings":             reports.VerdictPartial,
		"validatingwebhookconfigurations": reports.VerdictPartial,
		"namespaces":                      reports.VerdictError,
	}, func(t *testing.T, verdict reports.Verdict) {
		cluster := startCluster(t, fakeapi.Options{}, nil)
		policy := ownerPolicy(path.Base(t.Name()), "Deny", "false")
		loadRules(t, cluster.RESTConfig(), strings.Replace(policy, "CREATE", "DELETE", 1))
		got := cluster.expect(t, "--focus "+focus, verdict, "the cluster's policy owner denies the deletion")
		left := cluster.leftovers(t)
		if len(left) != 1 || !strings.Contains(got.stdout+got.stderr, path.Base(left[0])) {
			t.Errorf("the run has left %v, want one object that the report names:\n%s", left, got.stdout)
		}
	})
}

func TestRuleAgainstExecLeavesOtherOperations(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		cluster := startCluster(t, fakeapi.Options{}, nil)
		loadRules(t, cluster.RESTConfig(), strings.Replace(ownerPolicy("pods/exec", "Deny", "false"), "CREATE", "CONNECT", 1))
		cluster.expect(t, "--strict --labels webhook.rules.operation.create", reports.VerdictPassed)
	})
}
