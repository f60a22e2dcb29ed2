package admission

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// TestBrokenServer has servers that fail to create ConfigMaps: always, or while the policy of the case is bound.
func TestBrokenServer(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		const reset = 0
		for name, test := range map[string]struct {
			code     int
			isAlways bool
			want     reports.Verdict
		}{
			"a panic in admission":  {code: reset, want: reports.VerdictNotConformant},
			"an error in admission": {code: 500, want: reports.VerdictNotConformant},
			"a broken network":      {code: reset, isAlways: true, want: reports.VerdictError},
			"too many requests":     {code: 429, want: reports.VerdictError},
			"a bad gateway":         {code: 502, want: reports.VerdictError},
		} {
			var isBound atomic.Bool
			handle := func(w http.ResponseWriter, r *http.Request, next http.Handler) {
				isOfCase := strings.Contains(r.URL.Path, "policybindings") &&
					strings.Contains(r.URL.Path+peekBody(t, r), "one-false")
				if isOfCase && (r.Method == "POST" || r.Method == "DELETE") {
					isBound.Store(r.Method == "POST")
				}
				switch {
				case !isCreateOfConfigMap(r), !isBound.Load() && !test.isAlways:
					next.ServeHTTP(w, r)
				case test.code == reset:
					panic(http.ErrAbortHandler)
				default:
					w.WriteHeader(test.code)
				}
			}
			cluster := startCluster(t, fakeapi.Options{}, handle)
			got := cluster.run(t, "--focus "+deniedCase)
			isBlamed := strings.Contains(got.stdout, "answers without the case's configurations")
			wantsBlame := test.want == reports.VerdictNotConformant && test.code == reset
			if got.report.Verdict != test.want || isBlamed != wantsBlame {
				t.Errorf("%s: want %s, got:\n%s", name, test.want, got.stdout)
			}
		}
	})
}

func TestNoRetryAfterMismatch(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		var creates atomic.Int32
		cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			switch {
			case isCreateOfConfigMap(r) && creates.Add(1) == 1: // admit what the policy denies
				w.WriteHeader(http.StatusCreated)
				_, _ = io.WriteString(w, "{}")
			case creates.Load() == 1 && strings.HasSuffix(r.URL.Path, "/configmaps/probe"):
				panic(http.ErrAbortHandler)
			default:
				next.ServeHTTP(w, r)
			}
		})
		cluster.expect(t, "--focus "+deniedCase, reports.VerdictNotConformant, "201", "stream error")
		if creates.Load() != 1 {
			t.Errorf("got %d attempts, want one", creates.Load())
		}
	})
}

func TestNoRetryAfterFailedCleanup(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		const attempts = 5 // of one request of the suite
		var dropped atomic.Int32
		cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if r.Method == http.MethodDelete && strings.Contains(r.URL.Path, "policybindings/one-false") &&
				dropped.Add(1) <= attempts {
				panic(http.ErrAbortHandler)
			}
			next.ServeHTTP(w, r)
		})
		cluster.expect(t, "--focus "+deniedCase, reports.VerdictError, "was not deleted")
		cluster.expectNoLeftovers(t)
	})
}

// TestNoRetryAfterWriteWithoutEffect checks a wrong response after which the wait for the write fails.
func TestNoRetryAfterWriteWithoutEffect(t *testing.T) {
	dir := writeTable(t, `{title: t, behaviors: [demo.read], cases: [{name: wrong}], steps: [{
  create: {apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: "as.${case}.example.com"},
    spec: {group: "${case}.example.com", scope: Cluster, names: {plural: as, kind: A},
      versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]}},
  expect: {object: {spec: {scope: Cluster}}}}]}`)
	inBubble(t, func(t *testing.T) {
		var creates atomic.Int32
		cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/customresourcedefinitions") &&
				strings.Contains(peekBody(t, r), "as.wrong-") && creates.Add(1) == 1 {
				w.WriteHeader(http.StatusCreated)
				_, _ = io.WriteString(w, `{"kind": "CustomResourceDefinition", "spec": "invalid"}`)
				return
			}
			next.ServeHTTP(w, r)
		})
		cluster.expect(t, "--builtin "+dir, reports.VerdictNotConformant)
	})
}

// TestLostResponseLeavesNoFinalizer checks that a case deletes an object although it never saw it.
func TestLostResponseLeavesNoFinalizer(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		var isDropped, isDeleted atomic.Bool
		cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if isCreateOfConfigMap(r) && !isDropped.Swap(true) {
				next.ServeHTTP(httptest.NewRecorder(), r)
				panic(http.ErrAbortHandler)
			}
			if r.Method == http.MethodDelete && strings.HasSuffix(r.URL.Path, "/configmaps/a") {
				isDeleted.Store(true)
			}
			next.ServeHTTP(w, r)
		})
		cluster.run(t, "--builtin "+writeTable(t, `{title: t, behaviors: [demo.read], cases: [{name: a}],
steps: [{create: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}}]}`))
		if !isDeleted.Load() {
			t.Error("the object was not deleted, so a finalizer would block its namespace")
		}
	})
}

// TestCleanupOfBlockedNamespace checks that the cleanup finishes the deletion of a namespace, also if
// it cannot list all resources, and that it deletes nothing else.
func TestCleanupOfBlockedNamespace(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if strings.HasSuffix(r.URL.Path, "/limitranges") {
				http.Error(w, "broken", http.StatusInternalServerError)
				return
			}
			next.ServeHTTP(w, r)
		})
		core, create := kubernetes.NewForConfigOrDie(cluster.RESTConfig()).CoreV1(), metav1.CreateOptions{}
		for name, labels := range map[string]map[string]string{"ours": {RunLabel: "a"}, "theirs": nil} {
			_, err := core.Namespaces().Create(t.Context(),
				&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: labels}}, create)
			check(t, err)
			_, err = core.ConfigMaps(name).Create(t.Context(),
				&corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "a", Finalizers: []string{"example.com/a"}}},
				create)
			check(t, err)
			check(t, core.Namespaces().Delete(t.Context(), name, metav1.DeleteOptions{}))
		}
		g := gomega.NewWithT(t)
		g.Eventually(cluster.leftovers, time.Minute).WithArguments(t).Should(gomega.HaveLen(1))
		err := Cleanup(t.Context(), target.Options{Config: cluster.config}, io.Discard, func(string) error { return nil })
		g.Expect(err).To(gomega.MatchError(gomega.ContainSubstring("list limitranges")))
		list, err := core.ConfigMaps("").List(t.Context(), metav1.ListOptions{FieldSelector: "metadata.name=a"})
		check(t, err)
		g.Expect(list.Items).To(gomega.ConsistOf(gomega.HaveField("Namespace", "theirs")))
	})
}

func TestCleanupListsANamespaceOnce(t *testing.T) {
	const namespaces = `{"apiVersion": "v1", "kind": "NamespaceList", "items": [{
		"metadata": {"name": "stuck", "labels": {"gatehouse.dev/run": "a"}, "deletionTimestamp": "2000-01-01T00:00:00Z"},
		"status": {"conditions": [
			{"type": "NamespaceFinalizersRemaining", "status": "True"},
			{"type": "NamespaceDeletionContentFailure", "status": "True", "message": "a conversion fails"}]}}]}`
	inBubble(t, func(t *testing.T) {
		cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if r.URL.Path != "/api/v1/namespaces" {
				next.ServeHTTP(w, r)
				return
			}
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprint(w, namespaces)
		})
		var out strings.Builder
		check(t, Cleanup(t.Context(), target.Options{Config: cluster.config}, &out, func(string) error { return nil }))
		if got := out.String(); strings.Count(got, "stuck") != 1 || !strings.Contains(got, "a conversion fails") {
			t.Errorf("want the namespace once, with the reason:\n%s", got)
		}
	})
}
