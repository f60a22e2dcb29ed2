package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/admission"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// testCluster is an API server that the commands under test have not started.
type testCluster struct {
	*fakeapi.Server
	kubeconfig string
}

// middleware handles the requests to a testCluster. It calls next to pass one on.
type middleware func(w http.ResponseWriter, r *http.Request, next http.Handler)

// startCluster starts a server. If handle is not nil, its kubeconfig names a proxy that calls handle.
func startCluster(t *testing.T, options fakeapi.Options, handle middleware) testCluster {
	t.Helper()
	skipIfShort(t, "it runs the suite on a cluster")
	server, err := fakeapi.Start(t.Context(), options)
	check(t, err)
	t.Cleanup(server.Stop)
	kubeconfig := server.Kubeconfig()
	if handle != nil {
		next := proxyTo(t, server.RESTConfig())
		kubeconfig = kubeconfigOf(t, func(w http.ResponseWriter, r *http.Request) { handle(w, r, next) })
	}
	cluster := testCluster{Server: server, kubeconfig: filepath.Join(t.TempDir(), "kubeconfig")}
	check(t, os.WriteFile(cluster.kubeconfig, kubeconfig, 0o600))
	return cluster
}

func proxyTo(t *testing.T, config *rest.Config) http.Handler {
	address, err := url.Parse(config.Host)
	check(t, err)
	proxy := httputil.NewSingleHostReverseProxy(address)
	proxy.Transport, err = rest.TransportFor(config)
	check(t, err)
	return proxy
}

// kubeconfigOf serves a handler, and returns a kubeconfig for it.
func kubeconfigOf(t *testing.T, handle http.HandlerFunc) []byte {
	server := httptest.NewUnstartedServer(handle)
	server.EnableHTTP2 = true
	server.StartTLS()
	t.Cleanup(server.Close)
	return fmt.Appendf(nil, `{clusters: [{name: c, cluster: {server: %q, insecure-skip-tls-verify: true}}],
contexts: [{name: staging, context: {cluster: c}}], current-context: staging}`, server.URL)
}

// expect runs cases with webhooks, and checks the verdict and the output.
func (c testCluster) expect(t *testing.T, args string, verdict reports.Verdict, texts ...string) conformanceResult {
	t.Helper()
	got := runConformance(t, t.Context(), c.flags(strings.Fields("--yes --all --webhook-address=127.0.0.1 "+args)...)...)
	gaps := strings.Count(got.stdout, "NOT CHECKED")
	if got.report.Verdict != verdict || (verdict == reports.VerdictPartial && gaps != 1) {
		t.Errorf("want %s, with at most one gap; got:\n%s%s", verdict, got.stderr, got.stdout)
	}
	expectTexts(t, "the output", got.stdout+got.stderr, texts...)
	return got
}

// flags returns the flags for a run on the cluster, followed by more.
func (c testCluster) flags(more ...string) []string {
	return append([]string{"--target", "kubeconfig", "--kubeconfig", c.kubeconfig}, more...)
}

// leftovers returns the objects that a cleanup would delete.
func (c testCluster) leftovers(t *testing.T) []string {
	t.Helper()
	direct := filepath.Join(t.TempDir(), "kubeconfig")
	check(t, os.WriteFile(direct, c.Kubeconfig(), 0o600))
	var list strings.Builder
	no := errors.New("no")
	err := admission.Cleanup(t.Context(), target.Options{Kubeconfig: direct}, &list, func(string) error { return no })
	if err != no {
		check(t, err)
	}
	return slices.DeleteFunc(strings.Split(list.String(), "\n"),
		func(line string) bool { return !strings.HasPrefix(line, "run ") })
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// runLine runs a command line without a terminal, and returns all its output.
func runLine(t *testing.T, args ...string) (status int, output string) {
	t.Helper()
	var out bytes.Buffer
	root := rootCommand()
	root.SetIn(strings.NewReader("y\n"))
	return execute(t.Context(), root, args, &out, &out), out.String()
}

func expectTexts(t *testing.T, name, got string, want ...string) {
	t.Helper()
	for _, text := range want {
		if !strings.Contains(strings.Join(strings.Fields(got), " "), text) {
			t.Errorf("%s does not contain %q:\n%s", name, text, got)
		}
	}
}

// deniedCase creates a ConfigMap that a policy denies, and then checks that it is not stored.
const deniedCase = "^vap-evaluation/outcome/one-false$"

// validCase sends no request for a ConfigMap.
const validCase = "^webhook-config-defaulting/generation/first-validating-webhook$"

func TestOnlyConformanceUsesClusters(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"webhook", "policy test .", "crd test ."} {
		for _, flags := range []string{"", " --webhook-address 127.0.0.1", " --kubeconfig file"} {
			line := command + " --target kubeconfig" + flags
			status, output := runLine(t, strings.Fields(line)...)
			if status != exitUsage {
				t.Errorf("%s: exit status %d, want %d", line, status, exitUsage)
			}
			expectTexts(t, line, output, "only gatehouse conformance writes to an existing cluster: use envtest")
		}
	}
}

func TestClusterNeedsConsent(t *testing.T) {
	t.Parallel()
	cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if r.Method != http.MethodGet {
			t.Errorf("got the request %s %s", r.Method, r.URL)
		}
		next.ServeHTTP(w, r)
	})
	args := cluster.flags("--focus", "^vap-params/several/")
	status, output := runLine(t, append([]string{"conformance"}, args...)...)
	if status != exitUsage {
		t.Errorf("exit status %d, want %d", status, exitUsage)
	}
	expectTexts(t, "the output", output, "context: staging", "server: https://127.0.0.1:", "about 5 namespaces",
		"CustomResourceDefinition", "add --yes")
}

func TestMissingPermissions(t *testing.T) {
	t.Parallel()
	cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		r.Header.Set("Impersonate-User", "limited")
		next.ServeHTTP(w, r)
	})
	rbac, name := kubernetes.NewForConfigOrDie(cluster.RESTConfig()).RbacV1(), metav1.ObjectMeta{Name: "limited"}
	_, err := rbac.ClusterRoles().Create(t.Context(), &rbacv1.ClusterRole{ObjectMeta: name,
		Rules: []rbacv1.PolicyRule{{APIGroups: []string{""}, Resources: []string{"*"}, Verbs: []string{"*"}}},
	}, metav1.CreateOptions{})
	check(t, err)
	_, err = rbac.ClusterRoleBindings().Create(t.Context(), &rbacv1.ClusterRoleBinding{ObjectMeta: name,
		RoleRef:  rbacv1.RoleRef{Kind: "ClusterRole", Name: name.Name},
		Subjects: []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: name.Name}},
	}, metav1.CreateOptions{})
	check(t, err)

	got := runConformance(t, t.Context(), cluster.flags("--yes", "--focus", deniedCase)...)
	if got.status != exitEnvironment || got.report.Verdict != reports.VerdictError {
		t.Errorf("exit status %d, verdict %s; want %d and an error", got.status, got.report.Verdict, exitEnvironment)
	}
	output := got.stdout + got.stderr
	const missing = "validatingadmissionpolicies.admissionregistration.k8s.io: get, list, create"
	if strings.Count(output, missing) != 1 || strings.Contains(output, "configmaps") {
		t.Errorf("want one list of the missing permissions, got:\n%s", output)
	}
	if status, _ := runLine(t, "report", "--from", got.out); status != exitEnvironment {
		t.Errorf("report: exit status %d, want %d", status, exitEnvironment)
	}
}

func isCreateOfConfigMap(r *http.Request) bool {
	return r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/configmaps")
}

func TestRetryIsInAllReports(t *testing.T) {
	t.Parallel()
	var isDropped atomic.Bool
	cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if isCreateOfConfigMap(r) && !isDropped.Swap(true) {
			http.Error(w, "try later", http.StatusTooManyRequests)
			return
		}
		next.ServeHTTP(w, r)
	})
	got := runConformance(t, t.Context(), cluster.flags("--yes", "--strict", "--focus", deniedCase)...)
	if got.status != 0 {
		t.Errorf("exit status %d, want 0: %s", got.status, got.stdout)
	}
	const retry = "it was retried after"
	expectTexts(t, "the output", got.stdout, retry)
	for _, file := range reportFiles {
		expectTexts(t, file, readFile(t, filepath.Join(got.out, file)), retry)
	}
	expectTexts(t, "junit.xml", got.junit, `<flakyFailure message=`, "try later")
}

// TestBrokenServer has servers that fail to create ConfigMaps: always, or while the policy of the case is bound.
func TestBrokenServer(t *testing.T) {
	t.Parallel()
	const reset = 0
	for name, test := range map[string]struct {
		code     int
		isAlways bool
		want     int
	}{
		"a panic in admission":  {code: reset, want: exitNotConformant},
		"an error in admission": {code: 500, want: exitNotConformant},
		"a broken network":      {code: reset, isAlways: true, want: exitEnvironment},
		"too many requests":     {code: 429, want: exitEnvironment},
		"a bad gateway":         {code: 502, want: exitEnvironment},
	} {
		var isBound atomic.Bool
		cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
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
		})
		got := runConformance(t, t.Context(), cluster.flags("--yes", "--focus", deniedCase)...)
		isBlamed := strings.Contains(got.stdout, "answers without the case's configurations")
		if got.status != test.want || isBlamed != (test.want == exitNotConformant && test.code == reset) {
			t.Errorf("%s: exit status %d, want %d:\n%s", name, got.status, test.want, got.stdout)
		}
	}
}

func TestNoRetryAfterMismatch(t *testing.T) {
	t.Parallel()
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
	got := runConformance(t, t.Context(), cluster.flags("--yes", "--focus", deniedCase)...)
	if got.status != exitNotConformant || creates.Load() != 1 {
		t.Errorf("exit status %d after %d attempts, want %d after one", got.status, creates.Load(), exitNotConformant)
	}
	expectTexts(t, "the output", got.stdout, "201", "stream error")
}

func TestNoRetryAfterFailedCleanup(t *testing.T) {
	t.Parallel()
	const attempts = 5 // of one request of the suite
	var dropped atomic.Int32
	cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if r.Method == http.MethodDelete && strings.Contains(r.URL.Path, "policybindings/one-false") &&
			dropped.Add(1) <= attempts {
			panic(http.ErrAbortHandler)
		}
		next.ServeHTTP(w, r)
	})
	got := runConformance(t, t.Context(), cluster.flags("--yes", "--focus", deniedCase)...)
	if got.status != exitEnvironment {
		t.Errorf("exit status %d, want %d", got.status, exitEnvironment)
	}
	expectTexts(t, "the output", got.stdout, "was not deleted")
	cluster.expectNoLeftovers(t)
}

// TestNoRetryAfterWriteWithoutEffect checks a wrong answer after which the wait for the write fails.
func TestNoRetryAfterWriteWithoutEffect(t *testing.T) {
	t.Parallel()
	var creates atomic.Int32
	cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/customresourcedefinitions") &&
			strings.Contains(peekBody(t, r), "name-other") && creates.Add(1) == 1 {
			w.WriteHeader(http.StatusCreated)
			_, _ = io.WriteString(w, `{"kind": "CustomResourceDefinition", "spec": "invalid"}`)
			return
		}
		next.ServeHTTP(w, r)
	})
	got := runConformance(t, t.Context(), cluster.flags("--yes", "--focus", "^custom-resources/definitions/name-other$")...)
	if got.status != exitNotConformant {
		t.Errorf("exit status %d, want %d: %s", got.status, exitNotConformant, got.stdout)
	}
}

// TestLostResponseLeavesNoFinalizer checks that a case deletes an object although it never saw it.
func TestLostResponseLeavesNoFinalizer(t *testing.T) {
	t.Parallel()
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
	runCases(t, t.Context(), "- {name: one, set: {want: \"y\"}}\n", cluster.flags("--yes")...)
	if !isDeleted.Load() {
		t.Error("the object was not deleted, so a finalizer would block its namespace")
	}
}

// TestCleanupOfBlockedNamespace checks that the cleanup finishes the deletion of a namespace, also if
// it cannot list all resources, and that it deletes nothing else.
func TestCleanupOfBlockedNamespace(t *testing.T) {
	t.Parallel()
	cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if strings.HasSuffix(r.URL.Path, "/limitranges") {
			http.Error(w, "broken", http.StatusInternalServerError)
			return
		}
		next.ServeHTTP(w, r)
	})
	core, create := kubernetes.NewForConfigOrDie(cluster.RESTConfig()).CoreV1(), metav1.CreateOptions{}
	for name, labels := range map[string]map[string]string{"ours": {admission.RunLabel: "a"}, "theirs": nil} {
		_, err := core.Namespaces().Create(t.Context(),
			&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: labels}}, create)
		check(t, err)
		_, err = core.ConfigMaps(name).Create(t.Context(),
			&corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "a", Finalizers: []string{"example.com/a"}}}, create)
		check(t, err)
		check(t, core.Namespaces().Delete(t.Context(), name, metav1.DeleteOptions{}))
	}
	g := gomega.NewWithT(t)
	g.Eventually(cluster.leftovers, time.Minute).WithArguments(t).Should(gomega.HaveLen(1))
	status, output := runLine(t, "conformance", "cleanup", "--yes", "--kubeconfig", cluster.kubeconfig)
	g.Expect(status).To(gomega.Equal(exitEnvironment), output)
	expectTexts(t, "the output", output, "list limitranges")
	list, err := core.ConfigMaps("").List(t.Context(), metav1.ListOptions{FieldSelector: "metadata.name=a"})
	check(t, err)
	g.Expect(list.Items).To(gomega.ConsistOf(gomega.HaveField("Namespace", "theirs")))
}

// rootCA returns the object by which the suite recognizes a cluster with controllers.
func rootCA() runtime.Object {
	return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "kube-root-ca.crt"}}
}

// TestWholeSuiteBehindOwner runs the suite on a cluster whose messages are worded differently, and whose owner adds a
// label, an annotation, a warning and a sidecar. Neither these nor the label of the run may cost a case. Each stored
// object must have the label of the run, or be in a namespace that has it.
func TestWholeSuiteBehindOwner(t *testing.T) {
	skipIfShort(t, "it runs all cases")
	var mu sync.Mutex
	labeled, unlabeled := sets.New[string](), sets.New[string]() // namespaces; other objects
	cluster := startCluster(t, fakeapi.Options{
		Objects: []runtime.Object{rootCA()},
		Audit: fakeapi.Audit{
			Policy: &auditv1.Policy{Rules: []auditv1.PolicyRule{
				{Level: auditv1.LevelRequestResponse, Verbs: []string{"create", "update", "patch"}},
			}},
			Log: writerFunc(func(line []byte) {
				var event struct {
					RequestURI     string
					ResponseObject metav1.PartialObjectMetadata
				}
				_ = json.Unmarshal(line, &event) // fails for responses that are not objects
				o := event.ResponseObject
				mu.Lock()
				defer mu.Unlock()
				switch {
				case o.UID == "" || strings.Contains(event.RequestURI, "dryRun") || labeled.Has(o.Namespace):
				case o.Name == "kube-root-ca.crt": // see rootCA
				case slices.Contains([]string{"annotate", "label", "sidecar", "warn"}, o.Name): // of the owner
				case o.Kind == "IPAddress", o.Kind == "APIService": // the server creates and deletes them
				case o.Labels[admission.RunLabel] == "":
					unlabeled.Insert(o.Kind + " " + o.Name)
				case o.Kind == "Namespace":
					labeled.Insert(o.Name)
				}
			}),
		},
	}, newRewording(t).handle)
	loadRules(t, cluster.RESTConfig(),
		annotatingPolicy()+labelingPolicy()+sidecarPolicy()+warningWebhook(t, "please name the team"))
	got := runConformance(t, t.Context(), cluster.flags("--yes", "--webhook-address=127.0.0.1", "--procs=32")...)
	isLost := func(c reports.Case) bool { return c.Cause == reports.CauseClusterRule || c.IsUnstable() }
	if got.report.Verdict != reports.VerdictConformant || slices.ContainsFunc(got.report.Cases, isLost) {
		t.Errorf("want a conformant run without an excuse:\n%s", got.stdout)
	}
	if got.report.Conformance.Profile != model.ProfileAPI || got.report.Rule("case.wording").ID == "" {
		t.Errorf("want the profile api, and a note on wording:\n%s", got.stdout)
	}
	cluster.expectNoLeftovers(t)
	mu.Lock()
	defer mu.Unlock()
	if labeled.Len() < got.report.Conformance.Total.CaseCounts.Pass || unlabeled.Len() > 0 {
		t.Errorf("%d namespaces have the label; these objects do not: %q", labeled.Len(), sets.List(unlabeled))
	}
}

type writerFunc func([]byte)

func (f writerFunc) Write(p []byte) (int, error) {
	f(p)
	return len(p), nil
}

// webhookCase creates a ConfigMap and expects one call of a webhook.
const webhookCase = "^matching-rules/operations/create-validating$"

func TestCallsForControllersAreIgnored(t *testing.T) {
	t.Parallel()
	for user, status := range map[string]int{
		"system:serviceaccount:kube-system:some-controller": 0,
		"system:apiserver": exitNotConformant,
		"admin":            exitNotConformant,
	} {
		// The user sends a request of its own before each one that creates a ConfigMap.
		cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if isCreateOfConfigMap(r) {
				other := httptest.NewRequest(r.Method, r.URL.Path, strings.NewReader(`{"metadata": {"name": "other"}}`))
				other.Header.Set("Impersonate-User", user)
				other.Header.Set("Impersonate-Group", "system:masters")
				next.ServeHTTP(httptest.NewRecorder(), other)
			}
			next.ServeHTTP(w, r)
		})
		got := runConformance(t, t.Context(),
			cluster.flags("--yes", "--webhook-address=127.0.0.1", "--focus", webhookCase)...)
		if got.status != status {
			t.Errorf("with requests of %s: exit status %d, want %d: %s", user, got.status, status, got.stdout)
		}
	}
}

func TestServerWithoutWorkloads(t *testing.T) {
	t.Parallel()
	options := fakeapi.Options{API: fakeapi.API{RuntimeConfig: map[string]string{"apps/v1": "false"}}}
	cluster := startCluster(t, options, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		// Reject only the probes. Discovery still has pods and nodes, so the cleanup lists them.
		if (r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/pods")) || r.RequestURI == "/api/v1/nodes" {
			http.NotFound(w, r)
			return
		}
		next.ServeHTTP(w, r)
	})
	got := runConformance(t, t.Context(), cluster.flags("--yes", "--webhook-address=127.0.0.1",
		"--focus", deniedCase+"|^patching/subresources/deployment-status$")...)
	if got.status != 0 {
		t.Errorf("exit status %d, want 0: %s%s", got.status, got.stdout, got.stderr)
	}
	expectTexts(t, "the output", got.stdout, "the target does not serve deployments.apps", "partial: 1 gap; checked 1 of 2 behaviors")
}
