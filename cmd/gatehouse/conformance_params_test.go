package main

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// paramCases selects a case with the suite's params, and one with params of a built-in kind.
const paramCases = "^vap-params/contents/identity"

// TestClusterParamsOnEnvtest checks that a kube-apiserver still watches ConfigMaps for policies after a run.
func TestClusterParamsOnEnvtest(t *testing.T) {
	if os.Getenv("KUBEBUILDER_ASSETS") == "" {
		t.Skip("KUBEBUILDER_ASSETS is not set")
	}
	t.Parallel()
	server, err := target.Open(t.Context(), target.Options{Name: target.Envtest})
	check(t, err)
	t.Cleanup(func() { check(t, server.Stop()) })
	config := server.RESTConfig()
	cluster := testCluster{kubeconfig: writeFile(t, t.TempDir(), "kubeconfig", "")}
	address := &clientcmdapi.Cluster{Server: config.Host, CertificateAuthorityData: config.CAData}
	user := &clientcmdapi.AuthInfo{ClientCertificateData: config.CertData, ClientKeyData: config.KeyData}
	check(t, clientcmd.WriteToFile(clientcmdapi.Config{
		Clusters:       map[string]*clientcmdapi.Cluster{"c": address},
		AuthInfos:      map[string]*clientcmdapi.AuthInfo{"c": user},
		Contexts:       map[string]*clientcmdapi.Context{"c": {Cluster: "c", AuthInfo: "c"}},
		CurrentContext: "c",
	}, cluster.kubeconfig))
	if got := runConformance(t, t.Context(), cluster.flags("--yes", "--focus", paramCases)...); got.status != 0 {
		t.Fatalf("exit status %d, want 0:\n%s", got.status, got.stdout)
	}
	policies := admissionregistrationv1.Resource("validatingadmissionpolicies")
	check(t, server.WaitUntilEffective(t.Context(), policies)) // the server has seen the deletions

	client := kubernetes.NewForConfigOrDie(config)
	createPolicyWithParam(t, client)
	for _, text := range []string{"first", "second"} {
		param := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "param"}, Data: map[string]string{"text": text}}
		_, err := client.CoreV1().ConfigMaps("default").Update(t.Context(), param, metav1.UpdateOptions{})
		check(t, err)
		var denial error
		isSeen := func(ctx context.Context) (bool, error) {
			secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "probe"}}
			dryRun := metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}}
			_, denial = client.CoreV1().Secrets("default").Create(ctx, secret, dryRun)
			return denial != nil && strings.HasSuffix(denial.Error(), text), nil
		}
		if wait.PollUntilContextTimeout(t.Context(), 100*time.Millisecond, time.Minute, true, isSeen) != nil {
			t.Fatalf("the policy does not see the param with %q: %v", text, denial)
		}
	}
}

// createPolicyWithParam creates the ConfigMap default/param, and a policy that denies Secrets with its text.
func createPolicyWithParam(t *testing.T, client kubernetes.Interface) {
	t.Helper()
	for path, object := range map[string]string{
		"/api/v1/namespaces/default/configmaps": "{metadata: {name: param}}",
		"/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies": `{metadata: {name: owner}, spec: {
			paramKind: {apiVersion: v1, kind: ConfigMap},
			matchConstraints: {resourceRules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [secrets]}]},
			validations: [{expression: "false", messageExpression: "string(params.data.text)"}]}}`,
		"/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings": `{metadata: {name: owner}, spec: {
			policyName: owner, validationActions: [Deny],
			paramRef: {name: param, parameterNotFoundAction: Deny}}}`,
	} {
		check(t, client.CoreV1().RESTClient().Post().AbsPath(path).SetHeader("Content-Type", "application/yaml").
			Body([]byte("---\n"+object)).Do(t.Context()).Error())
	}
}
