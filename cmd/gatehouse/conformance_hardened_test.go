package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

const restrictedPods = `
apiVersion: apiserver.config.k8s.io/v1
kind: AdmissionConfiguration
plugins:
- name: PodSecurity
  configuration: {apiVersion: pod-security.admission.config.k8s.io/v1, kind: PodSecurityConfiguration,
    defaults: {enforce: restricted, warn: restricted}}`

const annotatingPolicy = `
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: {name: annotate}
spec:
  reinvocationPolicy: Never
  failurePolicy: Ignore
  matchConstraints: {resourceRules: [{operations: [CREATE, UPDATE], apiGroups: ["*"], apiVersions: ["*"], resources: ["*"]}]}
  mutations:
  - patchType: ApplyConfiguration
    applyConfiguration: {expression: 'Object{metadata: Object.metadata{annotations: {"example.org/team": "shop"}}}'}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata: {name: annotate}
spec: {policyName: annotate}
`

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

func startEtcd(t *testing.T, assets string) *envtest.Etcd {
	etcd := &envtest.Etcd{Path: filepath.Join(assets, "etcd"), StartTimeout: testTimeout, StopTimeout: testTimeout}
	check(t, etcd.Start())
	t.Cleanup(func() { check(t, etcd.Stop()) })
	return etcd
}

// startAPIServer starts a server with flags of the form NAME=VALUE, and returns its administrator.
func startAPIServer(t *testing.T, assets string, etcd *envtest.Etcd, flags string) *envtest.AuthenticatedUser {
	log, err := os.Create(filepath.Join(t.TempDir(), "kube-apiserver.log"))
	check(t, err)
	t.Cleanup(func() {
		check(t, log.Close())
		if t.Failed() {
			t.Logf("kube-apiserver has printed:\n%s", excerptOfLog(t, log.Name()))
		}
	})
	server := &envtest.APIServer{
		Path: filepath.Join(assets, "kube-apiserver"), EtcdURL: etcd.URL, Out: log, Err: log,
		StartTimeout: testTimeout, StopTimeout: testTimeout,
	}
	for flag := range strings.FieldsSeq(flags + " advertise-address=127.0.0.1 endpoint-reconciler-type=none") {
		name, value, _ := strings.Cut(flag, "=")
		server.Configure().Set(name, value)
	}
	check(t, server.Start())
	t.Cleanup(func() { check(t, server.Stop()) })
	plane := envtest.ControlPlane{APIServer: server}
	user, err := plane.AddUser(envtest.User{Name: "admin", Groups: []string{"system:masters"}}, nil)
	check(t, err)
	return user
}

// excerptOfLog returns the first lines of a crash in a server's log, or else its last lines.
func excerptOfLog(t *testing.T, path string) string {
	const maxLines = 12 // CI shows only the end of a failed test
	text, err := os.ReadFile(path)
	check(t, err)
	lines := slices.Collect(strings.Lines(string(text)))
	start := slices.IndexFunc(lines, regexp.MustCompile(`^(panic: |fatal error: |F\d{4} )`).MatchString)
	if start < 0 {
		start = max(len(lines)-maxLines, 0)
	}
	return strings.Join(lines[start:min(start+maxLines, len(lines))], "")
}

// startHardened starts the programs of envtest in a directory with flags, and returns the kubeconfig when the rules
// are in effect.
func startHardened(t *testing.T, assets, flags, rules string) string {
	t.Helper()
	user := startAPIServer(t, assets, startEtcd(t, assets), flags)
	text, err := user.KubeConfig()
	check(t, err)
	kubeconfig := writeFile(t, t.TempDir(), "kubeconfig", string(text))
	if rules == "" {
		return kubeconfig
	}
	waiter, err := target.Open(t.Context(), target.Options{Name: target.Kubeconfig, Kubeconfig: kubeconfig})
	check(t, err)
	loadRules(t, user.Config(), rules)
	check(t, waiter.WaitUntilEffective(t.Context(), admissionregistrationv1.Resource("validatingadmissionpolicies"),
		admissionregistrationv1.Resource("mutatingadmissionpolicies")))
	check(t, waiter.Stop())
	return kubeconfig
}

// TestHardenedClusters uses a real kube-apiserver, or else gatehouse in its place.
func TestHardenedClusters(t *testing.T) {
	skipIfShort(t, "it makes many whole runs")
	t.Parallel()
	assets := os.Getenv("KUBEBUILDER_ASSETS")
	if assets == "" {
		assets = strings.TrimSpace(runCommand(t, "assets", t.TempDir()))
	}
	const podCases = "operations/exec-mutating$|in-tree-plugins/priority$"
	restricted := "admission-control-config-file=" + writeFile(t, t.TempDir(), "admission.yaml", restrictedPods)
	needsLabel := ownerPolicy("namespaces", "Deny", "has(object.metadata.labels.owner)")
	for name, test := range map[string]struct {
		serverFlag, rules, args string
		verdict                 reports.Verdict
		want                    string
	}{
		"restricted pods and a required label": {
			restricted, needsLabel, "--namespace-label owner=a --focus " + podCases + "|^matching-selectors/namespaces-themselves",
			reports.VerdictPassed, "",
		},
		"missing label": {"", needsLabel, "--focus " + deniedCase, reports.VerdictError, "--namespace-label KEY=VALUE"},
		"no privileged namespaces": {
			restricted, ownerPolicy("namespaces", "Deny", "!('pod-security.kubernetes.io/enforce' in object.metadata.labels)"),
			"--focus " + podCases + "|" + deniedCase, reports.VerdictPartial, "for 2 cases, the cluster denies pods",
		},
		"denied and changed objects": {
			"", annotatingPolicy + ownerPolicy("secrets", "Deny", "false"),
			"--focus owner-references/distinct$|subresources/status$|" + deniedCase,
			reports.VerdictPartial, "for 1 case, the cluster's policy owner denies a request",
		},
		"no workloads": {
			"runtime-config=apps/v1=false,batch/v1=false", "", "--focus subresources/deployment-status$|" + deniedCase,
			reports.VerdictPartial, "does not serve deployments.apps",
		},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := testCluster{kubeconfig: startHardened(t, assets, test.serverFlag, test.rules)}
			cluster.expect(t, "--procs 2 "+test.args, test.verdict, test.want)
		})
	}
}

func TestMissingKindOfAdmissionIsShownOnce(t *testing.T) {
	t.Parallel()
	off := map[string]string{"admissionregistration.k8s.io/v1/validatingadmissionpolicies": "false"}
	cluster := startCluster(t, fakeapi.Options{API: fakeapi.API{RuntimeConfig: off}}, nil)
	got := runConformance(t, t.Context(),
		cluster.flags("--yes", "--focus", "^vap-evaluation/outcome/", "--skip", deniedCase)...)
	counts := got.report.Conformance.Total.CaseCounts
	if got.status != exitNotConformant || strings.Count(got.stdout+got.stderr, "FAIL ") != 2 {
		t.Errorf("exit status %d, want one failure in the progress and the report:\n%s%s", got.status, got.stderr,
			got.stdout)
	}
	if count := strings.Count(got.stdout, "is not served"); count != 1 {
		t.Errorf("the output has the reason %d times:\n%s", count, got.stdout)
	}
	expectTexts(t, "the output", got.stdout, fmt.Sprintf("%d more cases, probably with the same cause", counts.Fail-1),
		fmt.Sprintf("not conformant: %d failures", counts.Fail))
	if skipped := got.report.Case(strings.Trim(deniedCase, "^$")); skipped.Cause != reports.CauseDeselected {
		t.Errorf("the case of --skip has the outcome %s", skipped.Outcome)
	}
}
