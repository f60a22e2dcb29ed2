package main

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"io/fs"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrlwebhook "sigs.k8s.io/controller-runtime/pkg/webhook"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

const password = "open-sesame-1234"

var encodedPassword = base64.StdEncoding.EncodeToString([]byte(password))

// checkHidden checks that a text hides the password.
func checkHidden(t *testing.T, text string) {
	t.Helper()
	for line := range strings.Lines(text) {
		if strings.Contains(line, password) || strings.Contains(line, encodedPassword) {
			t.Fatalf("the password is in %.500s", line)
		}
	}
	if !strings.Contains(text, "[redacted]") {
		t.Errorf("nothing is hidden in\n%.2000s", text)
	}
}

// readFiles returns the content of all files below a directory.
func readFiles(t *testing.T, dir string) string {
	t.Helper()
	var text strings.Builder
	if err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			text.WriteString(readFile(t, path))
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return text.String()
}

func TestExplanationsHideSecrets(t *testing.T) {
	t.Parallel()
	const header = "---\napiVersion: admissionregistration.k8s.io/v1\nmetadata: {name: p}\n"
	constraints := func(resource string) string {
		return `  matchConstraints: {resourceRules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [` +
			resource + "]}]}\n"
	}
	policies := writeFile(t, t.TempDir(), "policies.yaml", header+"kind: MutatingAdmissionPolicy\nspec:\n"+
		constraints("secrets")+`  reinvocationPolicy: Never
  matchConditions: [{name: set, expression: "object.data.a != ''"}]
  mutations: [{patchType: JSONPatch, jsonPatch: {expression: "[JSONPatch{op: 'add', path: '/data/b', value: object.data.a}]"}}]
`+header+"kind: MutatingAdmissionPolicyBinding\nspec: {policyName: p}\n"+
		header+"kind: ValidatingAdmissionPolicy\nspec:\n"+constraints("configmaps")+`  paramKind: {apiVersion: v1, kind: Secret}
  validations: [{expression: "params.data.a != 'x' && params.data.a.substring(1) != ''"}]
`+header+`kind: ValidatingAdmissionPolicyBinding
spec: {policyName: p, validationActions: [Deny], paramRef: {name: s, parameterNotFoundAction: Allow}}`)
	server := startServe(t, "--load", policies, "--explain", "--audit-log", "-")
	client, meta := clientOf(t, server.kubeconfig(t)).CoreV1(), metav1.ObjectMeta{Name: "s"}
	secret := &corev1.Secret{ObjectMeta: meta, StringData: map[string]string{"a": password}}
	if _, err := client.Secrets("default").Create(t.Context(), secret, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	if _, err := client.ConfigMaps("default").Create(t.Context(), &corev1.ConfigMap{ObjectMeta: meta},
		metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	server.stop()
	text := string(server.stdout.Contents())
	checkHidden(t, text)
	for _, want := range []string{"change: add /data/b [redacted]", `params.data.a != "x" is true`} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing in\n%s", want, text)
		}
	}

	objects := writeFile(t, t.TempDir(), "objects.yaml", `---
{apiVersion: v1, kind: Secret, metadata: {name: s}, stringData: {a: `+password+`}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: s}}`)
	_, text = runLine(t, "preflight", "--explain", "--cluster", policies, objects)
	checkHidden(t, text)
	expectTexts(t, "the explanation", text, `params.data.a != "x" is true`)
}

// TestWebhookHidesSecrets checks a webhook that repeats the password in its manifests.
func TestWebhookHidesSecrets(t *testing.T) {
	t.Parallel()
	server := httptest.NewTLSServer(&ctrlwebhook.Admission{Handler: admission.HandlerFunc(
		func(context.Context, admission.Request) admission.Response {
			return admission.Denied("cannot log in with " + password)
		})})
	t.Cleanup(server.Close)
	dir, out := t.TempDir(), t.TempDir()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	writeFile(t, dir, "ca.crt", string(ca))
	writeFile(t, dir, "manifests.yaml", colorsManifest+
		"---\n{apiVersion: v1, kind: Secret, metadata: {name: s}, data: {a: "+encodedPassword+"}}")
	writeFile(t, dir, "good.yaml", "{apiVersion: v1, kind: ConfigMap, metadata: {name: good}}")
	config := writeFile(t, dir, "gatehouse.yaml",
		"manifests: [manifests.yaml]\nsamples: [good.yaml]\nca: ca.crt\nurl: "+server.URL)
	var output bytes.Buffer
	if status := run(t.Context(), []string{"webhook", "--config", config, "--out", out}, &output, &output); status != 1 {
		t.Fatalf("status %d, want 1: %s", status, &output)
	}
	checkHidden(t, output.String()+readFiles(t, out))
}

func TestErrorsHideThePasswordInAURL(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	manifests := writeFile(t, dir, "manifests.yaml", colorsManifest)
	for _, url := range []string{
		"https://me:%s@127.0.0.1:1", "http://me:%s@127.0.0.1:1", "me:%s@127.0.0.1:1", "https://me:a/@%s#@127.0.0.1:1",
		"https://127.0.0.1:1?token=%s",
	} {
		url = fmt.Sprintf(url, password)
		config := writeFile(t, dir, "gatehouse.yaml", "manifests: [manifests.yaml]\nurl: "+url)
		for _, flag := range []string{"--url=" + url, "--config=" + config} {
			_, text := runLine(t, "webhook", "--manifests", manifests, flag)
			checkHidden(t, text)
		}
	}
	kubeconfig := writeFile(t, dir, "kubeconfig", `
current-context: a
contexts: [{name: a, context: {cluster: a}}]
clusters: [{name: a, cluster: {server: "https://me:`+password+`@127.0.0.1:1"}}]`)
	for _, command := range [][]string{{"conformance", "--target=kubeconfig", "--yes"}, {"preflight", "snapshot"}} {
		_, text := runLine(t, append(command, "--kubeconfig", kubeconfig)...)
		checkHidden(t, text)
	}
}
