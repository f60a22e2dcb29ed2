package admission

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/version"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// These tests run the suite on servers that lack a feature.

func TestMechanismWithoutEffect(t *testing.T) {
	t.Parallel()
	type server struct {
		missing model.Mechanism
		plugins []string
		handle  middleware
	}
	focus := strings.Join([]string{
		webhookCase, mutatingCase, deniedCase, withParamCase, validCase, "^reinvocation/policies/",
		"^match-policy-conversion/conversion-failure/", "^self-protection/policies/",
	}, "|")
	runEach(t, map[string]server{
		"validating webhooks": {missing: model.ValidatingWebhooks, plugins: []string{"ValidatingAdmissionWebhook"}},
		"mutating webhooks":   {missing: model.MutatingWebhooks, plugins: []string{"MutatingAdmissionWebhook"}},
		"validating policies": {missing: model.ValidatingPolicies, plugins: []string{"ValidatingAdmissionPolicy"}},
		"mutating policies":   {missing: model.MutatingPolicies, plugins: []string{"MutatingAdmissionPolicy"}},
		"conversion":          {missing: model.CRDConversion, handle: rewriting(`"conversion":`, `"ignored":`)},
	}, func(t *testing.T, s server) {
		cluster := startCluster(t, fakeapi.Options{Admission: fakeapi.Admission{DisablePlugins: s.plugins}}, s.handle)
		baseline := filepath.Join(t.TempDir(), "baseline.yaml")
		got := cluster.expect(t, "--write-baseline --baseline "+baseline+" --focus "+focus, reports.VerdictPassed,
			string(s.missing)+" no effect;")
		expectTexts(t, "the baseline", readFile(t, baseline), "- key: case ")
		for _, file := range []string{"report.html", "report.md"} {
			expectTexts(t, file, readFile(t, filepath.Join(got.out, file)), "no effect;")
		}
		for _, line := range got.report.Conformance.Mechanisms {
			n := line.BehaviorCounts
			if isMissing := line.Mechanism == s.missing; line.Missing != isMissing || (n.Passed < n.All()) != isMissing {
				t.Errorf("got the line %+v", line)
			}
		}
		if causes := causesIn(got.report); causes.Len() != 1 {
			t.Errorf("got the causes %q, want one", sets.List(causes))
		}
		if c := got.report.Case(strings.Trim(validCase, "^$")); c.Outcome != reports.Pass {
			t.Errorf("a case that only stores a configuration has the outcome %s", c.Outcome)
		}
		cluster.expectNoLeftovers(t)
		cluster.expect(t, fmt.Sprintf("--strict --labels documented&&!%s --focus %s", s.missing, focus),
			reports.VerdictPassed)
	})
}

// TestBehaviorThatMerelyUsesAMechanism has a server without webhooks. It is not conformant, even if
// the selected cases refute no behavior.
func TestBehaviorThatMerelyUsesAMechanism(t *testing.T) {
	t.Parallel()
	const ofCRDs, pruningCase = "crd.fields.preserved", "^custom-resources/fields/pruning"
	plugins := []string{"ValidatingAdmissionWebhook", "MutatingAdmissionWebhook"}
	runEach(t, map[string]string{
		"only CRDs": pruningCase, "also webhooks": pruningCase + "|" + webhookCase,
	}, func(t *testing.T, focus string) {
		cluster := startCluster(t, fakeapi.Options{Admission: fakeapi.Admission{DisablePlugins: plugins}}, nil)
		got := cluster.expect(t, "--focus "+focus, reports.VerdictNotConformant, "no effect;")
		verdicts := map[string]reports.BehaviorVerdict{}
		for _, b := range got.report.Conformance.Behaviors {
			verdicts[b.ID] = b.Verdict
		}
		hasFailed := got.report.Conformance.Total.BehaviorCounts.Failed > 0
		if verdicts[ofCRDs] != reports.NotChecked || hasFailed != strings.Contains(focus, webhookCase) {
			t.Errorf("got the verdicts %v", verdicts)
		}
	})
}

func causesIn(r reports.Report) sets.Set[string] {
	causes := sets.New[string]()
	for _, f := range r.Findings {
		if f.Level == reports.LevelFailure {
			causes.Insert(cmp.Or(f.Cause, f.Key))
		}
	}
	return causes
}

func TestPlainProbe(t *testing.T) {
	t.Parallel()
	isUpdate := func(r *http.Request) bool {
		return r.Method == http.MethodPut && strings.Contains(r.URL.Path, "admissionregistration")
	}
	runEach(t, map[string]middleware{
		"no admission for Leases": rewriting(`"leases"`, `"others"`),
		"no dry runs":             rejecting(400, func(r *http.Request) bool { return r.URL.Query().Has("dryRun") }),
		"no updates":              rejecting(405, isUpdate),
		"no objectSelector":       rewriting(`"objectSelector"`, `"ignored"`),
		"no names in errors":      rewriting(`settled-round-\d+`, "other"),
	}, func(t *testing.T, handle middleware) {
		cluster := startCluster(t, fakeapi.Options{}, handle)
		got := cluster.expect(t, "--focus "+strings.Join([]string{webhookCase, deniedCase, "^reinvocation/policies/"}, "|"),
			reports.VerdictPassed, "WARN server.probe", "/leases?dryRun=All")
		for m, probe := range got.report.Target.Probes {
			if probe.Effect != reports.EffectPlain {
				t.Errorf("%s: got %+v, want the plain probe", m, probe)
			}
		}
		if strings.Contains(got.stdout, string(reports.LostUpdate)) {
			t.Errorf("no update was lost, but got:\n%s", got.stdout)
		}
	})
}

func TestBriefErrorsDisableNoMechanism(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		var writes atomic.Int32
		cluster := startCluster(t, fakeapi.Options{}, rejecting(500, func(r *http.Request) bool {
			return r.Method == http.MethodPost && strings.Contains(r.URL.Path, "mutatingwebhook") && writes.Add(1) <= 2
		}))
		cluster.expect(t, "--strict --focus "+mutatingCase, reports.VerdictPassed)
	})
}

func TestSuiteNeedsOnlyPlainRequests(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		cluster := startCluster(t, fakeapi.Options{}, rejecting(404, func(r *http.Request) bool {
			types := r.Header.Get("Content-Type") + r.Header.Get("Accept")
			if strings.Contains(types, "apply") || strings.Contains(types, "protobuf") {
				t.Errorf("got %s %s with the types %s", r.Method, r.URL, types)
			}
			return strings.HasSuffix(r.URL.Path, "reviews")
		}))
		cluster.expect(t, "--strict --focus "+mutatingCase+"|"+withParamCase, reports.VerdictPassed)
	})
}

func TestNecessaryRequestIsNamed(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		cluster := startCluster(t, fakeapi.Options{}, rejecting(405, func(r *http.Request) bool {
			return r.Method == http.MethodPost && r.URL.Path == "/api/v1/namespaces"
		}))
		got := cluster.expect(t, "--focus "+mutatingCase, reports.VerdictError, "create namespaces")
		if strings.Contains(got.stderr, "--namespace-label") {
			t.Errorf("no label can help, but got: %s", got.stderr)
		}
	})
}

func TestKindsOfTheSetupAreAGap(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for group, focus := range map[string]string{
			"apiextensions.k8s.io": withParamCase, "rbac.authorization.k8s.io": "^review-request/user",
		} {
			off := fakeapi.API{RuntimeConfig: map[string]string{group + "/v1": "false"}}
			cluster := startCluster(t, fakeapi.Options{API: off}, nil)
			cluster.expect(t, "--focus "+mutatingCase+"|"+focus, reports.VerdictPartial, group+"/v1", "is not served")
		}
	})
}

func TestStatus503(t *testing.T) {
	t.Parallel()
	var hasFailed atomic.Bool
	once := func(r *http.Request) bool { return isCreateOfConfigMap(r) && !hasFailed.Swap(true) }
	alsoReads := func(r *http.Request) bool {
		return r.Method != http.MethodDelete && strings.Contains(r.URL.Path, "/namespaces/never-")
	}
	ofProxy := func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if isCreateOfConfigMap(r) {
			http.Error(w, "no backend", http.StatusServiceUnavailable)
			return
		}
		next.ServeHTTP(w, r)
	}
	for name, test := range map[string]struct {
		handle middleware
		want   reports.Verdict
	}{
		"in both runs":            {rejecting(503, isCreateOfConfigMap), reports.VerdictNotConformant},
		"once":                    {rejecting(503, once), reports.VerdictPassed},
		"also for other requests": {rejecting(503, alsoReads), reports.VerdictError},
		"of a proxy":              {ofProxy, reports.VerdictError},
	} {
		runInBubble(t, name, func(t *testing.T) {
			startCluster(t, fakeapi.Options{}, test.handle).expect(t, "--focus "+mutatingCase, test.want)
		})
	}
}

func Test504(t *testing.T) {
	const slowCase = "^timeouts-failure-policy/timeouts/too-late-under-fail$"
	ofServer := rejecting(http.StatusGatewayTimeout, isCreateOfConfigMap)
	ofProxy := func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
		http.Error(w, "no backend", http.StatusGatewayTimeout)
	}
	for name, test := range map[string]struct {
		focus   string
		respond middleware
		delay   time.Duration
		want    reports.Verdict
	}{
		"for a slow webhook":          {slowCase, ofServer, 0, reports.VerdictNotConformant},
		"for a fast webhook":          {mutatingCase, ofServer, 0, reports.VerdictError},
		"of a proxy":                  {slowCase, ofProxy, 0, reports.VerdictError},
		"after the request's timeout": {slowCase, ofServer, 40 * time.Second, reports.VerdictError},
	} {
		runInBubble(t, name, func(t *testing.T) {
			handle := func(w http.ResponseWriter, r *http.Request, next http.Handler) {
				if !isCreateOfConfigMap(r) {
					next.ServeHTTP(w, r)
					return
				}
				next.ServeHTTP(httptest.NewRecorder(), r)
				time.Sleep(test.delay) // the bubble has its own clock
				test.respond(w, r, next)
			}
			startCluster(t, fakeapi.Options{}, handle).expect(t, "--focus "+test.focus, test.want, "504")
		})
	}
}

// TestFullStorage has a server on which all writes fail from the step of a case on.
func TestFullStorage(t *testing.T) {
	for name, focus := range map[string]string{
		"the case expects a denial":    deniedCase,
		"the case expects another 500": "^timeouts-failure-policy/timeouts/too-late-under-fail$",
	} {
		runInBubble(t, name, func(t *testing.T) {
			var isFull atomic.Bool
			handle := rejecting(http.StatusInternalServerError, func(r *http.Request) bool {
				isFull.CompareAndSwap(false, isCreateOfConfigMap(r))
				return isFull.Load() && r.Method != http.MethodGet
			})
			startCluster(t, fakeapi.Options{}, handle).expect(t, "--focus "+focus, reports.VerdictError, "500")
		})
	}
}

func TestEventuallyCountsErrors(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		var reads atomic.Int32
		handle := rejecting(http.StatusInternalServerError, func(r *http.Request) bool {
			return strings.HasSuffix(r.URL.Path, "/namespaces/kube-public") && reads.Add(1) <= 2
		})
		dir := writeTable(t, `{title: t, behaviors: [demo.read], cases: [{name: a}],
steps: [{http: {path: /api/v1/namespaces/kube-public}, eventually: true}]}`)
		got := startCluster(t, fakeapi.Options{}, handle).run(t, "--builtin "+dir)
		expectTexts(t, "the output", got.stdout, "NOTE server.eventually", "2 responses with the code 500")
	})
}

func TestUnwrittenBaselineSaysWhatToSkip(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		cluster := startCluster(t, fakeapi.Options{}, rejecting(429, isCreateOfConfigMap))
		flags := "--write-baseline --baseline " + filepath.Join(t.TempDir(), "b.yaml") +
			" --focus " + strings.Join([]string{mutatingCase, deniedCase, validCase}, "|")
		const skip = "one-false|^(reinvocation/if-needed/never)$"
		cluster.expect(t, flags+" --skip one-false", reports.VerdictError,
			"a baseline cannot accept errors, and 1 case ended in one", "--skip='"+skip+"'")
		cluster.expect(t, flags+" --skip="+skip, reports.VerdictPassed, "wrote 0 entries")
	})
}

// TestUnusableReviewIsAFailure has a server that loses the data that the response of a webhook depends on.
func TestUnusableReviewIsAFailure(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if isCreateOfConfigMap(r) {
				rewriting(`"data"`, `"ignored"`)(w, r, next)
				return
			}
			next.ServeHTTP(w, r)
		})
		cluster.expect(t, "--focus ^patching/denied/", reports.VerdictNotConformant,
			"a review that it cannot answer")
	})
}

// TestLostUpdates has servers that lose the first update of some webhook configurations. The probe repeats its own
// write, but never that of a case.
func TestLostUpdates(t *testing.T) {
	t.Parallel()
	type server struct {
		prefix string // of the names of these configurations
		want   reports.Verdict
	}
	runEach(t, map[string]server{
		"of the probe": {prefix: "0-gatehouse-settle-", want: reports.VerdictPassed},
		"of all":       {want: reports.VerdictNotConformant},
	}, func(t *testing.T, s server) {
		var updated sync.Map // by path
		cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			isUpdate := r.Method == http.MethodPut || r.Method == http.MethodPatch
			if isUpdate && strings.Contains(r.URL.Path, "webhookconfigurations/"+s.prefix) {
				if _, isRepeated := updated.LoadOrStore(r.URL.Path, true); !isRepeated {
					r.URL.RawQuery = "dryRun=All"
				}
			}
			next.ServeHTTP(w, r)
		})
		got := cluster.expect(t, "--strict --labels serial --focus ^matching-rules/taking-effect/mutating$", s.want,
			"server.lost-update")
		c := got.report.Case("matching-rules/taking-effect/mutating")
		if (c.Outcome == reports.Fail) != (s.want == reports.VerdictNotConformant) {
			t.Errorf("the case has the outcome %s", c.Outcome)
		}
	})
}

func TestServerWithoutWorkloads(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		options := fakeapi.Options{API: fakeapi.API{RuntimeConfig: map[string]string{"apps/v1": "false"}}}
		cluster := startCluster(t, options, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			// Reject only the probes. Discovery still has pods and nodes, so the cleanup lists them.
			if (r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/pods")) || r.RequestURI == "/api/v1/nodes" {
				http.NotFound(w, r)
				return
			}
			next.ServeHTTP(w, r)
		})
		got := cluster.run(t, "--focus "+deniedCase+"|^patching/subresources/deployment-status$")
		if got.report.ExitStatus != 4 || got.report.Gaps[0].Key != "gap target deployments.apps" {
			t.Errorf("exit status %d, want 4 for one gap: %s%s", got.report.ExitStatus, got.stdout, got.stderr)
		}
		expectTexts(t, "the output", got.stdout, "the target does not serve deployments.apps", "partial: 1 gap; checked 1 of 2 behaviors")
	})
}

func TestUnreachableWebhooks(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		cluster := startCluster(t, fakeapi.Options{}, rewriting(`(https://127.0.0.1:|"port":)\d+`, "${1}1"))
		cluster.expect(t, "--focus "+webhookCase, reports.VerdictError,
			"cannot reach 127.0.0.1", "connection refused", "change --webhook-address")
		cluster.expectNoLeftovers(t)
	})
}

func TestServerNewerThanTheSuite(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		listed, err := format.BuiltinBehaviors()
		check(t, err)
		newest := listed.Newest()
		for _, release := range []*version.Version{newest.WithPatch(99), newest.AddMinor(1).WithPatch(0)} {
			handle := func(w http.ResponseWriter, r *http.Request, next http.Handler) {
				if r.URL.Path != "/version" {
					next.ServeHTTP(w, r)
					return
				}
				fmt.Fprintf(w, `{"major": "1", "minor": "%d", "gitVersion": "v%s"}`, release.Minor(), release)
			}
			cluster := startCluster(t, fakeapi.Options{}, handle)
			got := cluster.run(t, "--focus "+deniedCase)
			isNoted := strings.Contains(got.stdout, "is newer than the suite")
			if got.report.ExitStatus != 0 || isNoted != (release.Minor() > newest.Minor()) {
				t.Errorf("v%s: want a run that passes, with a note only for a newer minor version:\n%s",
					release, got.stdout)
			}
		}
	})
}
