package admission

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/kubernetes"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// These tests run the suite on servers that lack something that the suite itself relies on.

// casesWith returns the ids of the cases with an outcome, sorted.
func casesWith(r reports.Report, outcome reports.Outcome) (ids []string) {
	for _, c := range r.Cases {
		if c.Outcome == outcome {
			ids = append(ids, c.ID)
		}
	}
	return slices.Sorted(slices.Values(ids))
}

// behaviorsWith returns the ids of the behaviors with a verdict, sorted.
func behaviorsWith(r reports.Report, verdict reports.BehaviorVerdict) (ids []string) {
	for _, b := range r.Conformance.Behaviors {
		if b.Verdict == verdict {
			ids = append(ids, b.ID)
		}
	}
	return slices.Sorted(slices.Values(ids))
}

func expectList(t *testing.T, name string, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("got the %s %q, want %q", name, got, want)
	}
}

// expectBaseline checks that a baseline with only the keys of cases makes a failed run pass.
func (c testCluster) expectBaseline(t *testing.T, args string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "baseline.yaml")
	c.expect(t, args+" --write-baseline --baseline "+file, reports.VerdictPassed)
	if text := readFile(t, file); strings.Count(text, "- key: ") != strings.Count(text, "- key: case ") {
		t.Errorf("want only the keys of cases, got:\n%s", text)
	}
	c.expect(t, args+" --strict --baseline "+file, reports.VerdictPassed)
}

// only applies a middleware to the requests that match a pattern; see requestFor.
func only(pattern string, handle middleware) middleware {
	matches := requestFor(pattern)
	return func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if matches(r) {
			handle(w, r, next)
			return
		}
		next.ServeHTTP(w, r)
	}
}

// TestNamespaceWithoutItsName has a server whose selectors see the label with the name of a namespace only if
// the client has set it.
func TestNamespaceWithoutItsName(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		server := startCluster(t, fakeapi.Options{}, rewriting(corev1.LabelMetadataName, "example.com/name"))
		const byName = "matching-selectors/namespace-selector/by-name"
		focus := strings.Join([]string{webhookCase, deniedCase, "^matching-selectors/"}, "|")
		got := server.expect(t, "--focus "+focus, reports.VerdictNotConformant)
		expectList(t, "failed cases", casesWith(got.report, reports.Fail), byName)
	})
}

func TestMechanismIgnoresNamespaceSelector(t *testing.T) {
	t.Parallel()
	type server struct {
		mechanism               model.Mechanism
		resource, fields, fails string
	}
	const one, both = `"namespaceSelector"`, `"(namespace|object)Selector"`
	const ofWebhooks = "webhook.namespace-selector.non-matching-skips"
	focus := "--focus " + strings.Join([]string{
		webhookCase, mutatingCase, deniedCase, validCase, "^vap-matching/both-kinds/namespace-selector",
		"^map-mutation/common-kinds/secret$", "^matching-selectors/relabelled-namespace/",
	}, "|")
	runEach(t, map[string]server{
		"validating webhooks":      {model.ValidatingWebhooks, "validatingwebhook", both, ofWebhooks},
		"mutating webhooks":        {model.MutatingWebhooks, "mutatingwebhook", both, ofWebhooks},
		"validating policies":      {model.ValidatingPolicies, "validatingadmission", both, "vap.match.namespace-selector"},
		"mutating policies":        {model.MutatingPolicies, "mutatingadmission", both, "map.match.same-rules"},
		"objectSelector works":     {model.ValidatingPolicies, "validatingadmission", one, "vap.match.namespace-selector"},
		"the same for the webhook": {model.MutatingWebhooks, "mutatingwebhook", one, ofWebhooks},
	}, func(t *testing.T, s server) {
		cluster := startCluster(t, fakeapi.Options{}, only("/"+s.resource, rewriting(s.fields, `"ignored"`)))
		cause := fmt.Sprintf("the feature %s ignores namespaceSelector", s.mechanism)
		got := cluster.expect(t, focus, reports.VerdictNotConformant, string(s.mechanism)+" ignores namespaceSelector;")
		expectList(t, "causes", sets.List(causesIn(got.report)), cause)
		expectList(t, "failed behaviors", behaviorsWith(got.report, reports.Failed), s.fails)
		for _, c := range got.report.Cases {
			isAffected := slices.Contains(c.Mechanisms, s.mechanism) && c.ID != strings.Trim(validCase, "^$")
			if (c.Outcome == reports.Pass) == isAffected {
				t.Errorf("%s has the outcome %s", c.ID, c.Outcome)
			}
		}
		for _, text := range []string{"no effect", "NOT CHECKED", "WARN", string(reports.LostUpdate)} {
			if strings.Contains(got.stdout, text) {
				t.Errorf("the output contains %q:\n%s", text, got.stdout)
			}
		}
		cluster.expectNoLeftovers(t)
		cluster.expectBaseline(t, focus)
	})
}

// TestOtherRejectionIsNotAnIgnoredSelector has servers on which only the plain probe works, and which reject
// ConfigMaps in the namespace that its sentinel does not select.
func TestOtherRejectionIsNotAnIgnoredSelector(t *testing.T) {
	t.Parallel()
	isUnselected := requestFor(`POST .*-unselected/configmaps$`)
	runEach(t, map[string]middleware{
		"always": rejecting(http.StatusForbidden, isUnselected),
		"once":   rejecting(http.StatusInternalServerError, nth(1, isUnselected)),
	}, func(t *testing.T, reject middleware) {
		withoutLeases := rewriting(`"leases"`, `"others"`)
		server := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			reject(w, r, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { withoutLeases(w, r, next) }))
		})
		server.expect(t, "--focus "+deniedCase, reports.VerdictPassed, "WARN server.probe")
	})
}

// TestWronglyStoredWebhookBlocksNobody has a server that accepts the resource */* beside another one.
func TestWronglyStoredWebhookBlocksNobody(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		var server testCluster
		var bystanders atomic.Int32
		accepting := rewriting(`"\*/\*","pods/exec"`, `"*/*"`)
		server = startCluster(t, fakeapi.Options{}, only(`POST .*webhookconfigurations$`,
			func(w http.ResponseWriter, r *http.Request, next http.Handler) {
				isInvalid := strings.Contains(peekBody(t, r), "pods/exec")
				accepting(w, r, next)
				if !isInvalid {
					return
				}
				bystanders.Add(1)
				configMaps := kubernetes.NewForConfigOrDie(server.RESTConfig()).CoreV1().ConfigMaps("default")
				object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{GenerateName: "bystander-"}}
				if _, err := configMaps.Create(r.Context(), object, metav1.CreateOptions{}); err != nil {
					t.Error(err)
				}
			}))
		server.expect(t, "--focus ^webhook-config-validation/rules/resources-double-wildcard-and-another$",
			reports.VerdictNotConformant)
		if bystanders.Load() == 0 {
			t.Error("the case sent no invalid configuration")
		}
	})
}

// servingLate has a server that serves the versions of a CRD that match a pattern only some time after the first
// request for them.
func servingLate(versions string, delay time.Duration) middleware {
	var firstSeen sync.Map // by API group
	return only(` /apis/[^/]+\.(example\.com|gatehouse\.dev)/`+versions+`(/|$)`,
		func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			first, _ := firstSeen.LoadOrStore(strings.Split(r.URL.Path, "/")[2], time.Now())
			if time.Since(first.(time.Time)) < delay {
				http.NotFound(w, r)
				return
			}
			next.ServeHTTP(w, r)
		})
}

const (
	eachVersionCase = "custom-resources/served/each-version"
	conversionCase  = "conversion/all-labels-removed/both"
)

func TestOnlyFirstVersionIsServed(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		server := startCluster(t, fakeapi.Options{}, servingLate(`v2\w*`, time.Hour))
		const withoutWebhook = "custom-resources/served/conditions"
		affected := []string{conversionCase, withoutWebhook, eachVersionCase}
		focus := "--procs 1 --focus " + withParamCase + "|" + strings.Join(affected, "|")
		start := time.Now()
		got := server.expect(t, focus, reports.VerdictNotConformant)
		if took := time.Since(start); took > 2*time.Minute { // the bubble has its own clock
			t.Errorf("the run took %s, so it waited more than once", took)
		}
		expectList(t, "failed cases", casesWith(got.report, reports.Fail), affected...)
		expectList(t, "causes", sets.List(causesIn(got.report)), "the server serves only the first version of a CRD")
		expectList(t, "failed behaviors", behaviorsWith(got.report, reports.Failed), "crd.served.each-version")
		server.expectNoLeftovers(t)
		server.expectBaseline(t, focus)
	})
}

func TestLateVersionIsNotAFailure(t *testing.T) {
	t.Parallel()
	type server struct {
		handle middleware
		want   reports.Verdict
	}
	runEach(t, map[string]server{
		"the second is in time":              {servingLate(`v2\w*`, 55*time.Second), reports.VerdictPassed},
		"only that of the probe is too late": {only("settle", servingLate(`v2`, time.Hour)), reports.VerdictPassed},
		"all are too late":                   {servingLate(`v\w+`, time.Hour), reports.VerdictError},
	}, func(t *testing.T, s server) {
		startCluster(t, fakeapi.Options{}, s.handle).expect(t, "--focus "+eachVersionCase, s.want)
	})
}

// TestErrorsAsPlainText has a server that sends only the message of each error.
func TestErrorsAsPlainText(t *testing.T) {
	dir := writeTable(t, `{title: t, behaviors: [demo.read], set: {expect: {code: 201}},
steps: [{create: {apiVersion: v1, kind: ConfigMap, metadata: "${metadata}"}, expect: "${expect}"}], cases: [
  {name: a, set: &name {metadata: {name: A}}}, {name: b, set: *name},
  {name: c, set: &label {metadata: {name: a, labels: {a: "?"}}}}, {name: d, set: *label},
  {name: e, set: {metadata: {}, expect: &invalid {error: {reason: Invalid}}}},
  {name: f, set: {metadata: {name: A}, expect: *invalid}}]}`)
	inBubble(t, func(t *testing.T) {
		server := startCluster(t, fakeapi.Options{}, only(`POST .*/configmaps$`,
			func(w http.ResponseWriter, r *http.Request, next http.Handler) {
				recorder := httptest.NewRecorder()
				next.ServeHTTP(recorder, r)
				var status metav1.Status
				check(t, json.Unmarshal(recorder.Body.Bytes(), &status))
				w.WriteHeader(recorder.Code)
				_, _ = io.WriteString(w, status.Message)
			}))
		server.expect(t, "--builtin "+dir, reports.VerdictNotConformant,
			"2 demo-objects/read the object is invalid: metadata.name: Invalid value",
			"2 demo-objects/read the object is invalid: metadata.labels: Invalid value",
			"2 demo-objects/read an error is not a Status object")
	})
}

func TestCauseOfWrongCode(t *testing.T) {
	dir := writeTable(t, `{title: t, behaviors: [demo.read], cases: [{name: a}, {name: b}],
steps: [{create: {apiVersion: v1, kind: ConfigMap, metadata: {name: A}}, expect: {error: {code: 403}}}]}`)
	inBubble(t, func(t *testing.T) {
		startCluster(t, fakeapi.Options{}, nil).expect(t, "--builtin "+dir, reports.VerdictNotConformant,
			"POST configmaps: the error has the code 422, not 403")
	})
}

func TestRejectedSetupTestsNoBehavior(t *testing.T) {
	t.Parallel()
	dir := writeTable(t, `{title: t, behaviors: [demo.read], steps: [{http: {path: /version}}], cases: [
  {name: rejected, setup: [{apiVersion: v1, kind: ConfigMap, metadata: {name: A}}]},
  {name: secret, setup: [{apiVersion: v1, kind: Secret, metadata: {name: A}}]},
  {name: passes}, {name: fails, steps: [{http: {path: /none}}]}]}`)
	type selection struct {
		focus   string
		verdict reports.BehaviorVerdict
		text    string
	}
	runEach(t, map[string]selection{
		"alone":            {"rejected", reports.NotChecked, "not conformant: 1 failure; checked 0 of 1 behavior"},
		"without a cause":  {"secret|rejected", reports.NotChecked, "; so no behavior was tested"},
		"beside a pass":    {"rejected|passes", reports.NotChecked, "behavior demo.read (documented, not tested)"},
		"beside a failure": {"rejected|fails", reports.Failed, "not conformant: 2 failures; checked 1 of 1 behavior"},
	}, func(t *testing.T, s selection) {
		server := startCluster(t, fakeapi.Options{}, nil)
		args := "--builtin " + dir + " --focus " + s.focus
		got := server.expect(t, args, reports.VerdictNotConformant, s.text)
		expectList(t, "behaviors that are "+string(s.verdict), behaviorsWith(got.report, s.verdict), "demo.read")
		server.expectBaseline(t, args)
	})
}
