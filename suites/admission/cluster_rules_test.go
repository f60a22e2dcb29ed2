package admission

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// ownerPolicy returns a policy of the cluster's owner, with its binding.
func ownerPolicy(resource, action, expression string) string {
	return fmt.Sprintf(`---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: owner}
spec:
  matchConstraints: {resourceRules: [{operations: [CREATE], apiGroups: ["*"], apiVersions: ["*"], resources: [%q]}]}
  validations: [{expression: %q}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: owner}
spec: {policyName: owner, validationActions: [%s]}
`, resource, expression, action)
}

func loadRules(t *testing.T, config *rest.Config, text string) {
	t.Helper()
	objects, err := manifest.Parse("rules.yaml", []byte(text))
	check(t, err)
	client, err := rest.HTTPClientFor(config)
	check(t, err)
	loader, err := manifest.NewLoader(config, client)
	check(t, err)
	for _, o := range objects {
		_, err := loader.Load(t.Context(), o)
		check(t, err)
	}
}

// mutatingPolicy returns a policy of the cluster's owner that applies a configuration, with its binding.
func mutatingPolicy(name, operations, resource, configuration string) string {
	return fmt.Sprintf(`---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: {name: %[1]s}
spec:
  reinvocationPolicy: Never
  failurePolicy: Ignore
  matchConstraints: {resourceRules: [{operations: [%s], apiGroups: ["*"], apiVersions: ["*"], resources: [%q]}]}
  mutations: [{patchType: ApplyConfiguration, applyConfiguration: {expression: %q}}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata: {name: %[1]s}
spec: {policyName: %[1]s}
`, name, operations, resource, configuration)
}

func annotatingPolicy() string {
	return mutatingPolicy("annotate", "CREATE, UPDATE", "*",
		`Object{metadata: Object.metadata{annotations: {"example.org/team": "shop"}}}`)
}

func labelingPolicy() string {
	return mutatingPolicy("label", "CREATE", "*",
		`Object{metadata: Object.metadata{labels: {"example.org/cost-center": "7"}}}`)
}

func sidecarPolicy() string {
	return mutatingPolicy("sidecar", "CREATE", "pods",
		`Object{spec: Object.spec{containers: [Object.spec.containers{name: "mesh", image: "mesh"}]}}`)
}

// warningWebhook starts a webhook of the cluster's owner that warns about each write, and returns its configuration.
func (c testCluster) warningWebhook(t *testing.T, warning string) string {
	server := c.network.serve(t, func(w http.ResponseWriter, r *http.Request) {
		var review admissionv1.AdmissionReview
		if json.NewDecoder(r.Body).Decode(&review) != nil {
			return // the API server has given up
		}
		review.Response = &admissionv1.AdmissionResponse{
			UID: review.Request.UID, Allowed: true, Warnings: []string{warning},
		}
		review.Request = nil
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(review)
	})
	bundle := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	return fmt.Sprintf(`---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: warn}
webhooks:
- name: warn.example.org
  clientConfig: {url: %q, caBundle: %s}
  rules: [{operations: [CREATE, UPDATE], apiGroups: ["*"], apiVersions: ["*"], resources: ["*"]}]
  sideEffects: None
  failurePolicy: Ignore
  admissionReviewVersions: [v1]
`, server.URL, base64.StdEncoding.EncodeToString(bundle))
}

// TestOwnerPoliciesHideNoBug has a server that ignores rules for ConfigMaps, and an owner whose policies change each
// object and warn about it.
func TestOwnerPoliciesHideNoBug(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		cluster := startCluster(t, fakeapi.Options{}, rewriting(`"resources":\["configmaps"`, `"resources":["others"`))
		loadRules(t, cluster.RESTConfig(), annotatingPolicy()+ownerPolicy("*", "Warn", "false"))
		got := cluster.run(t, "--focus "+deniedCase+"|owner-references/distinct$|^map-mutation/patches/operations$")
		if got.report.Verdict != reports.VerdictNotConformant || got.report.Conformance.Total.CaseCounts.Fail != 3 {
			t.Errorf("want 3 failures:\n%s", got.stdout)
		}
	})
}

// TestBugsLikeOwnerPolicies has servers whose bugs look like the effect of the cluster's own policies.
func TestBugsLikeOwnerPolicies(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for focus, fault := range map[string]middleware{
			"operations/exec-mutating$": rewriting(`"containers":`, `"lost":`),
			"^map-mutation/patches/operations$": rewriting(`op: 'remove', path: '/metadata/annotations/note'`,
				`op: 'add', path: '/kind', value: 'ConfigMap'`),
		} {
			cluster := startCluster(t, fakeapi.Options{}, fault)
			loadRules(t, cluster.RESTConfig(), annotatingPolicy())
			got := cluster.run(t, "--focus "+focus)
			if got.report.Verdict != reports.VerdictNotConformant || strings.Contains(got.stderr, "objects of other runs") {
				t.Errorf("%s: exit status %d, want only a failure:\n%s%s",
					focus, got.report.ExitStatus, got.stderr, got.stdout)
			}
		}
	})
}

func TestDeniedLeases(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		cluster := startCluster(t, fakeapi.Options{}, nil)
		loadRules(t, cluster.RESTConfig(), ownerPolicy("leases", "Deny", "false"))
		cluster.expect(t, "--focus "+deniedCase, reports.VerdictPassed, "WARN server.probe", "Lease", "'owner'")
	})
}

func TestGapForMissingControllersHasAFix(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		cluster := startCluster(t, fakeapi.Options{}, nil)
		cluster.expect(t, "--focus "+deniedCase+"|^self-protection/controller-writes/", reports.VerdictPartial,
			"fix: Run kube-controller-manager")
	})
}

// rootCA returns the object by which the suite recognizes a cluster with controllers.
func rootCA() runtime.Object {
	return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "kube-root-ca.crt"}}
}

// TestWholeSuiteBehindOwner runs the suite on a cluster whose messages are worded differently, and whose owner adds a
// label, an annotation, a warning and a sidecar. Neither these nor the label of the run may cost a case. Each stored
// object must have the label of the run, or be in a namespace that has it.
func TestWholeSuiteBehindOwner(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		time.Sleep(30 * 365 * 24 * time.Hour) // the bubble begins in 2000, which is too early for some cases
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
					case o.Labels[RunLabel] == "":
						unlabeled.Insert(o.Kind + " " + o.Name)
					case o.Kind == "Namespace":
						labeled.Insert(o.Name)
					}
				}),
			},
		}, newRewording(t).handle)
		loadRules(t, cluster.RESTConfig(),
			annotatingPolicy()+labelingPolicy()+sidecarPolicy()+cluster.warningWebhook(t, "please name the team"))
		got := cluster.run(t, "--procs=32")
		if got.report.Verdict != reports.VerdictConformant {
			t.Errorf("want a conformant run:\n%s", got.stdout)
		}
		for _, c := range got.report.Cases {
			if c.Cause == reports.CauseClusterRule || c.IsFlaky() {
				t.Errorf("%s was waived: %s %#v", c.ID, c.Reason, c.Failures)
			}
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
	})
}

type writerFunc func([]byte)

func (f writerFunc) Write(p []byte) (int, error) {
	f(p)
	return len(p), nil
}

func TestCallsForControllersAreIgnored(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for user, verdict := range map[string]reports.Verdict{
			"system:serviceaccount:kube-system:some-controller": reports.VerdictPassed,
			"system:apiserver": reports.VerdictNotConformant,
			"admin":            reports.VerdictNotConformant,
		} {
			// The user sends a request of its own before each one that creates a ConfigMap.
			handle := func(w http.ResponseWriter, r *http.Request, next http.Handler) {
				if isCreateOfConfigMap(r) {
					other := httptest.NewRequest(r.Method, r.URL.Path, strings.NewReader(`{"metadata": {"name": "other"}}`))
					other.Header.Set("Impersonate-User", user)
					other.Header.Set("Impersonate-Group", "system:masters")
					next.ServeHTTP(httptest.NewRecorder(), other)
				}
				next.ServeHTTP(w, r)
			}
			cluster := startCluster(t, fakeapi.Options{}, handle)
			cluster.expect(t, "--focus "+webhookCase, verdict)
		}
	})
}

func TestOnlyServicesAreBuiltInParamsOnClusters(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		cluster := startCluster(t, fakeapi.Options{}, nil)
		got := cluster.run(t, "--focus ^vap-params/built-in-params/selected-")
		if counts := got.report.Conformance.Total.CaseCounts; got.report.ExitStatus != 0 || counts.Pass != 1 {
			t.Errorf("exit status %d and %+v, want 0 and one case that passes", got.report.ExitStatus, counts)
		}
		expectTexts(t, "the output", got.stdout, "disposable: the target cannot run a case that may harm it")
		cluster.expectNoLeftovers(t)
	})
}

// To wait for params, the suite writes one of its own. For other kinds, it copies any existing object.
func TestServicesOfTheClusterAreNotCopied(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		cluster := startCluster(t, fakeapi.Options{}, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			body, _ := io.ReadAll(r.Body) // the server rejects an incomplete body
			if bytes.Contains(body, []byte("shop.example.com")) {
				t.Errorf("%s %s copies a Service of the cluster", r.Method, r.URL)
			}
			r.Body = io.NopCloser(bytes.NewReader(body))
			next.ServeHTTP(w, r)
		})
		services := kubernetes.NewForConfigOrDie(cluster.RESTConfig()).CoreV1().Services("default")
		_, err := services.Create(t.Context(), &corev1.Service{
			ObjectMeta: metav1.ObjectMeta{Name: "a"},
			Spec:       corev1.ServiceSpec{Type: corev1.ServiceTypeExternalName, ExternalName: "shop.example.com"},
		}, metav1.CreateOptions{})
		check(t, err)
		cluster.expect(t, "--focus ^vap-params/built-in-params/selected-services", reports.VerdictPassed)
	})
}
