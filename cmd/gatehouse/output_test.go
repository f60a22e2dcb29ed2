package main

import (
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/onsi/gomega"
	"github.com/onsi/gomega/gbytes"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// TestOutputIsEscaped checks that texts from objects and webhooks can control neither a terminal nor
// a CI system.
func TestOutputIsEscaped(t *testing.T) {
	const planted = "\x1b]0;title\a\n::error::planted ##[error]"
	t.Chdir(t.TempDir())
	writeFiles(t, ".", map[string]string{
		"policy/policy.yaml": `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: a}
spec:
  matchConstraints: {resourceRules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [configmaps]}]}
  validations: [{expression: "object.data[object.data.key] == ''"}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: a}
spec: {policyName: a, validationActions: [Deny]}`,
		"policy/test.yaml": `cases: [{name: a, create: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {key: ` +
			strconv.Quote(planted) + `}}}]`,
		"webhook.yaml":   colorsManifest,
		"output":         planted,
		"gatehouse.yaml": `{manifests: [webhook.yaml], run: {command: [cat, "${configDir}/output", "${port}"]}}`,
	})
	outputs := map[string]string{}
	_, outputs["policy test"] = runLine(t, "policy", "test", "policy")
	_, outputs["webhook"] = runLine(t, "webhook")
	server := startServe(t, "--explain", "--load", "policy/policy.yaml")
	_, _ = clientOf(t, server.kubeconfig(t)).CoreV1().ConfigMaps("default").Create(t.Context(),
		&corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "a"}, Data: map[string]string{"key": planted}},
		metav1.CreateOptions{})
	gomega.NewWithT(t).Eventually(server.stdout, time.Minute).Should(gbytes.Say("planted"))
	server.stop()
	outputs["serve"] = string(server.stdout.Contents())
	for name, output := range outputs {
		expectTexts(t, name, output, "planted")
	}
	_, outputs["labels"] = runLine(t, "conformance", "--labels", "(")
	for name, output := range outputs {
		if found := regexp.MustCompile(`(?m)[\x1b\a]|^\s*::error|##\[|␛\[`).FindString(output); found != "" {
			t.Errorf("%s prints %q:\n%q", name, found, output)
		}
	}
}
