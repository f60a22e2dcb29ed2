package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// TestConformanceRedactsTheKubeconfig runs on a server that repeats the user's token in its errors.
func TestConformanceRedactsTheKubeconfig(t *testing.T) {
	t.Parallel()
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/readyz" {
			return
		}
		token := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
		http.Error(w, "cannot use "+token, http.StatusNotAcceptable) // client-go quotes the body for this code
	}))
	t.Cleanup(server.Close)
	dir := t.TempDir()
	for _, user := range []string{"token: " + password, "tokenFile: " + writeFile(t, dir, "token", password+"\n")} {
		kubeconfig, out := writeFile(t, dir, "kubeconfig", `
current-context: a
contexts: [{name: a, context: {cluster: a, user: a}}]
users: [{name: a, user: {`+user+`}}]
clusters: [{name: a, cluster: {server: "`+server.URL+`", insecure-skip-tls-verify: true}}]`), t.TempDir()
		_, text := runLine(t, "conformance", "--target=kubeconfig", "--yes", "--kubeconfig", kubeconfig,
			"--focus", deniedCase, "--out", out)
		checkHidden(t, text)
		checkHidden(t, readFiles(t, out))
		_, text = runLine(t, "conformance", "cleanup", "--yes", "--kubeconfig", kubeconfig)
		checkHidden(t, text)
	}
}

// TestPoliciesRedactCredentials has a policy that quotes the variables of a pod, without their names.
func TestPoliciesRedactCredentials(t *testing.T) {
	t.Setenv("REGISTRY_TOKEN", password+"-of-the-job")
	dir := t.TempDir()
	const header = "---\napiVersion: admissionregistration.k8s.io/v1\nmetadata: {name: p}\n"
	policy := writeFile(t, dir, "policy.yaml", header+`kind: ValidatingAdmissionPolicy
spec:
  matchConstraints: {resourceRules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [pods]}]}
  validations:
  - expression: "false"
    messageExpression: "'has ' + object.spec.containers[0].env.map(v, v.value).join(' and ')"
`+header+"kind: ValidatingAdmissionPolicyBinding\nspec: {policyName: p, validationActions: [Deny]}")
	pod := writeFile(t, dir, "pod.yaml", `{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {containers: [{
  name: a, image: a, env: [{name: DB_PASSWORD, value: sesame}, {name: COPY, value: `+password+`-of-the-job},
    {name: MODE, value: fast}]}]}}`)
	writeFile(t, dir, "test.yaml", "{manifests: [policy.yaml], cases: [{create: pod.yaml, expect: allowed}]}")
	for _, line := range [][]string{{"preflight", "--cluster", policy, pod}, {"policy", "test", dir}} {
		out := t.TempDir()
		_, text := runLine(t, append(line, "--out", out)...)
		expectTexts(t, line[0], text, "has [redacted] and [redacted] and fast")
		if before, _, isShown := strings.Cut(text+readFiles(t, out), "sesame"); isShown {
			t.Errorf("%s shows a credential after:\n%s", line[0], before[max(len(before)-300, 0):])
		}
	}
}
