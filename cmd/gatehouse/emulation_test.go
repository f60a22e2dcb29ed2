package main

import (
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestKubernetesVersion(t *testing.T) {
	skipIfShort(t, "it starts a process for each version")
	server := httptest.NewTLSServer(http.NotFoundHandler())
	t.Cleanup(server.Close)
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	// New expressions can use sort from Kubernetes 1.35 on.
	dir := writeFiles(t, t.TempDir(), map[string]string{
		"policy/policy.yaml": `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: sorted}
spec:
  matchConstraints: {resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [secrets]}]}
  validations: [{expression: "[2, 1].sort() == [1, 2]"}]`,
		"policy/test.yaml": `
bind: true
cases: [{name: a, create: {apiVersion: v1, kind: Secret, metadata: {name: a}}, expect: allowed}]`,
		"crd/crd.yaml": `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: queues.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: queues, kind: Queue}
  versions:
  - name: v1
    served: true
    storage: true
    schema: {openAPIV3Schema: {type: object, x-kubernetes-validations: [{rule: "[2, 1].sort() == [1, 2]"}]}}`,
		"crd/valid/queue.yaml":   "apiVersion: example.com/v1\nkind: Queue\nmetadata: {name: a}",
		"webhook/gatehouse.yaml": "manifests: [colors.yaml]\nurl: " + server.URL + "\nca: ca.crt",
		"webhook/ca.crt":         string(certificate),
		"webhook/colors.yaml":    colorsManifest + `  matchConditions: [{name: a, expression: "[2, 1].sort() == [1, 2]"}]`,
	})
	for _, command := range [][]string{
		{"policy", "test", filepath.Join(dir, "policy")}, {"crd", "test", filepath.Join(dir, "crd")},
		{"webhook", "--config", filepath.Join(dir, "webhook", "gatehouse.yaml"), "--focus", "registration.accepted"},
	} {
		for _, test := range []struct {
			flags  string
			status int
			output string
		}{
			{"1.34", exitNotConformant, "undeclared reference to 'sort'"},
			{"1.35", 0, "checked 1 of 1 "},
			{"1.33", exitUsage, `--kubernetes-version: "1.33" is not supported: use 1.34 to 1.37`},
			{"1.38", exitUsage, `"1.38" is not supported`},
			{"1.35 --target envtest", exitUsage, "--kubernetes-version works only with --target fakeapi"},
		} {
			args := append(slices.Clone(command), "--kubernetes-version")
			process, _ := startServeProcess(t, append(args, strings.Fields(test.flags)...))
			status := <-process.status
			output := string(process.stdout.Contents()) + string(process.stderr.Contents())
			output = strings.Join(strings.Fields(output), " ")
			if test.status == 0 && command[0] != "webhook" { // no case is denied
				test.status = exitPartial
			}
			if status != test.status || !strings.Contains(output, test.output) {
				t.Errorf("%s --kubernetes-version %s: status %d, %s; want status %d, %q", command[0], test.flags,
					status, output, test.status, test.output)
			}
		}
	}
}

// TestFaultBeginsWithItsRelease runs a correct policy that meets the known fault value-after-condition of 1.37.
func TestFaultBeginsWithItsRelease(t *testing.T) {
	skipIfShort(t, "it starts a process for each version")
	dir := writeFiles(t, t.TempDir(), map[string]string{
		"policy.yaml": `
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: {name: copy}
spec:
  reinvocationPolicy: Never
  matchConstraints: {resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [configmaps]}]}
  matchConditions: [{name: always, expression: "true"}]
  mutations:
  - patchType: JSONPatch
    jsonPatch: {expression: "[JSONPatch{op: 'add', path: '/data', value: object.metadata.labels}]"}`,
		"test.yaml": `
bind: true
cases:
- name: a
  create: {apiVersion: v1, kind: ConfigMap, metadata: {name: a, labels: {team: red}}}
  expect: {object: {data: {team: red}}}`,
	})
	for release, want := range map[string]int{"1.36": 0, "1.37": exitNotConformant} {
		process, _ := startServeProcess(t, []string{"policy", "test", dir, "--kubernetes-version", release})
		if status := <-process.status; status != want {
			t.Errorf("%s: status %d, want %d:\n%s", release, status, want, process.stdout.Contents())
		}
	}
}
