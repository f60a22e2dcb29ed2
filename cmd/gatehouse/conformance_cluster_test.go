package main

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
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

// runWithRole runs some cases as a user who has only the permissions of one RBAC rule.
func runWithRole(t *testing.T, rule rbacv1.PolicyRule, focus string) conformanceResult {
	t.Helper()
	cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if r.Header.Get("Impersonate-User") == "" {
			r.Header.Set("Impersonate-User", "limited")
		}
		next.ServeHTTP(w, r)
	})
	rbac, name := kubernetes.NewForConfigOrDie(cluster.RESTConfig()).RbacV1(), metav1.ObjectMeta{Name: "limited"}
	role := &rbacv1.ClusterRole{ObjectMeta: name, Rules: []rbacv1.PolicyRule{rule}}
	_, err := rbac.ClusterRoles().Create(t.Context(), role, metav1.CreateOptions{})
	check(t, err)
	_, err = rbac.ClusterRoleBindings().Create(t.Context(), &rbacv1.ClusterRoleBinding{ObjectMeta: name,
		RoleRef:  rbacv1.RoleRef{Kind: "ClusterRole", Name: name.Name},
		Subjects: []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: name.Name}},
	}, metav1.CreateOptions{})
	check(t, err)
	return runConformance(t, t.Context(), cluster.flags("--yes", "--focus", focus)...)
}

// TestRoleWithoutPaths has the permissions that Sonobuoy gives a plugin: all resources, but not all
// non-resource URLs.
func TestRoleWithoutPaths(t *testing.T) {
	t.Parallel()
	all := []string{"*"}
	got := runWithRole(t, rbacv1.PolicyRule{APIGroups: all, Resources: all, Verbs: all},
		"^vap-evaluation/authorizer/(the-administrator|results)$")
	if got.status != 0 || got.report.Conformance.Total.CaseCounts.Pass != 2 {
		t.Errorf("exit status %d, want 0 and two passed cases:\n%s%s", got.status, got.stdout, got.stderr)
	}
}

func TestMissingPermissions(t *testing.T) {
	t.Parallel()
	all := []string{"*"}
	got := runWithRole(t, rbacv1.PolicyRule{APIGroups: []string{""}, Resources: all, Verbs: all}, deniedCase)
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
	const retry = "Gatehouse retried the case"
	expectTexts(t, "the output", got.stdout, retry)
	for _, file := range reportFiles {
		expectTexts(t, file, readFile(t, filepath.Join(got.out, file)), retry)
	}
	expectTexts(t, "junit.xml", got.junit, `<flakyFailure message=`, "try later")
}

func (c testCluster) expectNoLeftovers(t *testing.T) {
	t.Helper()
	if left := c.leftovers(t); len(left) > 0 {
		t.Errorf("the run did not delete %v", left)
	}
}
