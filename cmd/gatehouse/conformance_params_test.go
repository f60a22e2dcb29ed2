package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
)

// paramCases selects a case whose params are Services, which runs on a cluster, and one whose
// params are ConfigMaps, which must not.
const paramCases = "^vap-params/built-in-params/selected-"

// TestClusterParamsOnEnvtest checks that a run does not cause the known fault frozen-params: the
// policies of the cluster still see changes of their params afterwards.
func TestClusterParamsOnEnvtest(t *testing.T) {
	if os.Getenv("KUBEBUILDER_ASSETS") == "" {
		t.Skip("KUBEBUILDER_ASSETS is not set")
	}
	t.Parallel()
	for name, plugins := range map[string][]string{
		"default plugins": nil,
		// kube-apiserver runs only the plugins in --admission-control.
		"no optional plugins": {"ValidatingAdmissionPolicy"},
	} {
		t.Run(name, func(t *testing.T) {
			server := &envtest.Environment{
				ControlPlaneStartTimeout: 5 * time.Minute, ControlPlaneStopTimeout: time.Minute,
			}
			if plugins != nil {
				flags := server.ControlPlane.GetAPIServer().Configure()
				flags.Disable("disable-admission-plugins").Set("admission-control", plugins...)
			}
			config, err := server.Start()
			check(t, err)
			t.Cleanup(func() { check(t, server.Stop()) })
			cluster := testCluster{kubeconfig: writeFile(t, t.TempDir(), "kubeconfig", string(server.KubeConfig))}
			got := runConformance(t, t.Context(), cluster.flags("--yes", "--focus", paramCases)...)
			if got.status != 0 || !strings.Contains(got.stdout, "ran 1 of 2 cases") {
				t.Fatalf("exit status %d, want 0 and one case that passes:\n%s", got.status, got.stdout)
			}
			client := kubernetes.NewForConfigOrDie(config)
			// No case has params of the first kind. Once its policy works, the server has also seen
			// that the policies of the run are deleted.
			expectParamUpdates(t, client, "ServiceAccount", "")
			expectParamUpdates(t, client, "Service", "spec: {clusterIP: None}")
			expectParamUpdates(t, client, "ConfigMap", "")
		})
	}
}

// expectParamUpdates creates a param of a core kind, with fields in YAML, and a policy that denies a
// Secret with the label of that param. It checks that the policy sees changes of the label.
func expectParamUpdates(t *testing.T, client kubernetes.Interface, kind, fields string) {
	t.Helper()
	const admissionPath = "/apis/admissionregistration.k8s.io/v1/"
	name, rest := strings.ToLower(kind), client.CoreV1().RESTClient()
	params := "/api/v1/namespaces/default/" + name + "s"
	// The binding has a selector, because a server can read a named param without its cache.
	for path, object := range map[string]string{
		params: "{metadata: {name: param, labels: {app: param}}, " + fields + "}",
		admissionPath + "validatingadmissionpolicies": fmt.Sprintf(`{metadata: {name: %[1]s}, spec: {
			paramKind: {apiVersion: v1, kind: %[2]s},
			matchConstraints: {resourceRules: [
				{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [secrets], resourceNames: [%[1]s]}]},
			validations: [{expression: "false", messageExpression: "string(params.metadata.labels.text)"}]}}`,
			name, kind),
		admissionPath + "validatingadmissionpolicybindings": fmt.Sprintf(`{metadata: {name: %[1]s}, spec: {
			policyName: %[1]s, validationActions: [Deny],
			paramRef: {selector: {matchLabels: {app: param}}, parameterNotFoundAction: Deny}}}`, name),
	} {
		check(t, rest.Post().AbsPath(path).SetHeader("Content-Type", "application/yaml").
			Body([]byte("---\n"+object)).Do(t.Context()).Error())
	}
	for _, text := range []string{"first", "second"} {
		patch := fmt.Appendf(nil, `{"metadata": {"labels": {"text": %q}}}`, text)
		check(t, rest.Patch(types.MergePatchType).AbsPath(params, "param").Body(patch).Do(t.Context()).Error())
		var denial error
		isSeen := func(ctx context.Context) (bool, error) {
			secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: name}}
			dryRun := metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}}
			_, denial = client.CoreV1().Secrets("default").Create(ctx, secret, dryRun)
			return denial != nil && strings.HasSuffix(denial.Error(), text), nil
		}
		if wait.PollUntilContextTimeout(t.Context(), 100*time.Millisecond, time.Minute, true, isSeen) != nil {
			t.Fatalf("the policy does not see the %s with %q: %v", kind, text, denial)
		}
	}
}
