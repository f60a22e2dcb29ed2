package admission

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// These tests have correct servers that differ from kube-apiserver, and servers whose bugs are easy to miss.

func isImpersonated(r *http.Request) bool { return r.Header.Get("Impersonate-User") != "" }

// userCase has a user with a role.
const userCase = "^match-conditions/authorizer/request-resource$"

func TestServerMayAddToExtra(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if isImpersonated(r) {
				r.Header.Set("Impersonate-Extra-Scope", "here")
			}
			next.ServeHTTP(w, r)
		})
		cluster.expect(t, "--strict --focus ^review-request/user-info/", reports.VerdictPassed)
	})
}

func TestEmptyDiscoveryServesNothing(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		isOld := requestFor("GET /apis/(apps|extensions)/v1beta.$")
		cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if !isOld(r) {
				next.ServeHTTP(w, r)
				return
			}
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprint(w, `{"apiVersion": "v1", "kind": "APIResourceList", "resources": []}`)
		})
		cluster.expect(t, "--focus ^v1beta1-compat/workloads/discovery$|"+deniedCase, reports.VerdictPassed)
	})
}

func TestLateResponseIsNotOptional(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		isLate := nth(1, requestFor("POST .*-ns/configmaps"))
		cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if !isLate(r) {
				next.ServeHTTP(w, r)
			}
		})
		cluster.expect(t, "--focus ^timeouts-failure-policy/redirects/code-308-denied$|"+validCase,
			reports.VerdictPartial, "only with long waits")
	})
}

// TestChangeOvertakesNewObjects has a server on which a new binding takes effect after six seconds, and a change of
// an existing one at once.
func TestChangeOvertakesNewObjects(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		var pending sync.Map // has a channel for each path, which is closed when the binding is stored
		var stores sync.WaitGroup
		isNew := requestFor("POST .*/validatingadmissionpolicybindings$")
		cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if wait, isPending := pending.Load(r.URL.Path); isPending {
				<-wait.(chan struct{})
			}
			if isNew(r) {
				body, isStored := peekBody(t, r), make(chan struct{})
				var binding metav1.PartialObjectMetadata
				check(t, json.Unmarshal([]byte(body), &binding))
				pending.Store(r.URL.Path+"/"+binding.Name, isStored)
				later := httptest.NewRequest(r.Method, r.URL.Path, strings.NewReader(body))
				stores.Go(func() {
					defer close(isStored)
					time.Sleep(6 * time.Second)
					next.ServeHTTP(httptest.NewRecorder(), later)
				})
				r.URL.RawQuery = "dryRun=All"
			}
			next.ServeHTTP(w, r)
		})
		defer stores.Wait()
		cluster.expect(t, "--strict --procs 1 --focus ^vap-evaluation/outcome/one-|^vap-variables/",
			reports.VerdictPassed)
	})
}

func TestRoleEndsInMidRun(t *testing.T) {
	t.Parallel()
	runEach(t, map[string]func(*http.Request) bool{
		"in a step":  isCreateOfConfigMap,
		"in a probe": requestFor("POST .*/leases"),
	}, func(t *testing.T, ends func(*http.Request) bool) {
		var hasEnded atomic.Bool
		cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if ends(r) || hasEnded.Load() {
				hasEnded.Store(true)
				r.Header.Set("Impersonate-User", "nobody")
			}
			next.ServeHTTP(w, r)
		})
		cluster.expect(t, "--focus "+deniedCase, reports.VerdictError, "does not have the role cluster-admin")
	})
}

func TestTwoOutagesOfTheStorage(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		var count atomic.Int32
		begins := func(r *http.Request) bool { return isCreateOfConfigMap(r) && count.Add(1) <= 2 }
		timeout := func(w http.ResponseWriter, _ *http.Request) { respond(w, 500, "etcdserver: request timed out") }
		startCluster(t, fakeapi.Options{}, outage(2*time.Second, timeout, begins)).
			expect(t, "--procs 1 --focus "+deniedCase+"|"+validCase, reports.VerdictPartial, "is flaky")
	})
}

// TestFlappingReadinessHidesNoBug has a server that admits what it must deny, and then is not ready for a moment.
func TestFlappingReadinessHidesNoBug(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		var isDown atomic.Bool
		cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			switch {
			case isCreateOfConfigMap(r):
				isDown.Store(true)
			case r.URL.Path == "/readyz" && isDown.Swap(false):
				w.WriteHeader(http.StatusInternalServerError)
			default:
				next.ServeHTTP(w, r)
			}
		})
		cluster.expect(t, "--focus "+deniedCase, reports.VerdictNotConformant, "Gatehouse waited 2 times")
	})
}

func TestNoPanicIsSilent(t *testing.T) {
	t.Parallel()
	runEach(t, map[string]string{
		"in a step with eventually": "POST .*-ns/things",
		"in the setup of a case":    "POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions",
		"in a probe":                "POST .*/leases",
		"in the cleanup":            "DELETE .*/both-patch-types",
		"in the tryout":             "POST .*/selfsubjectaccessreviews",
	}, func(t *testing.T, request string) {
		panics := nth(1, requestFor(request))
		cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if panics(r) {
				respond(w, 500, "Internal error occurred: panic: nil map")
				return
			}
			next.ServeHTTP(w, r)
		})
		cluster.expect(t, "--strict --focus ^map-mutation/custom-resources/both-patch-types$|"+validCase,
			reports.VerdictFailed, "WARN server.panic", "first: "+strings.Fields(request)[0]+" /apis/")
	})
}

func TestProbeForRolesNeedsNoReview(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		cluster := startCluster(t, fakeapi.Options{}, rejecting(403, requestFor("/subjectaccessreviews")))
		got := cluster.expect(t, "--strict --focus "+userCase, reports.VerdictPassed)
		gomega.NewWithT(t).Expect(got.stdout).NotTo(gomega.ContainSubstring("fixed time"))
	})
}

func TestUnknownUsersAreOneGap(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		startCluster(t, fakeapi.Options{}, rejecting(403, isImpersonated)).expect(t,
			"--focus ^review-request/user-info/|"+userCase+"|"+deniedCase, reports.VerdictPartial,
			"for 3 cases, the cluster rejects the suite's test users",
			"Give the group system:authenticated permission")
	})
}

func TestSameErrorIsOneCause(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		cluster := startCluster(t, fakeapi.Options{},
			rewriting(`"expression":"([^"]*authorizer[^"]*)"`, `"expression":"($1) == {'a': true}['authorizer']"`))
		cluster.expect(t, "--focus ^match-conditions/authorizer/(breakglass|other-name|path-check|request-resource)$",
			reports.VerdictNotConformant, "4 match-conditions/authorizer an expression fails: ")
	})
}
