package main

import (
	"bytes"
	"context"
	"encoding/pem"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	ctrlwebhook "sigs.k8s.io/controller-runtime/pkg/webhook"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// colorsManifest has one mistake: a long timeout.
const colorsManifest = `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: colors}
webhooks:
- name: colors.test.example.com
  clientConfig: {url: "https://example.com/"}
  rules: [{operations: [CREATE, UPDATE], apiGroups: [""], apiVersions: [v1], resources: [configmaps]}]
  namespaceSelector: {matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system]}]}
  sideEffects: None
  timeoutSeconds: 30
  admissionReviewVersions: [v1]
`

// TestWebhookInit checks the configuration for the test project, which has the layout of kubebuilder.
func TestWebhookInit(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("../../fakeapi/internal/testproject")); err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(filepath.Join(dir, "config", "samples"), 0o755); err != nil {
		t.Fatal(err)
	}
	sample := filepath.Join(dir, "config", "samples", "relay.yaml")
	if err := os.WriteFile(sample, []byte("kind: Relay\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, want := range []int{0, exitUsage} { // the second time, the file exists
		var stdout, stderr bytes.Buffer
		if status := run(t.Context(), []string{"webhook", "init", dir}, &stdout, &stderr); status != want {
			t.Fatalf("status %d, want %d: %s", status, want, &stderr)
		}
	}
	const want = `manifests: [config/default]
run:
  # The arguments, the variables, the files and the ports are those of the workload in the manifests.
  command: [bin/manager, --leader-elect=false]
  # containerPaths: true # if the program has paths of its container compiled in
samples: {admitted: [config/samples]}
`
	if got, err := os.ReadFile(filepath.Join(dir, "gatehouse.yaml")); string(got) != want {
		t.Errorf("got the error %v and\n%s\nwant\n%s", err, got, want)
	}
}

// TestWebhookInitForOtherProjects checks that the file lists the manifests, and is valid.
func TestWebhookInitForOtherProjects(t *testing.T) {
	t.Chdir(t.TempDir())
	files := fstest.MapFS{
		"deploy/colors.yaml": {Data: []byte(colorsManifest)}, "chart/values.yaml": {Data: []byte("replicas: {{ 1 }}")},
		"vendor/other.yaml": {Data: []byte(colorsManifest)},
	}
	if err := os.CopyFS(".", files); err != nil {
		t.Fatal(err)
	}
	if status, output := runLine(t, "webhook", "init"); status != 0 || !strings.Contains(output, "set run.command") {
		t.Fatalf("exit status %d: %s", status, output)
	}
	_, output := runLine(t, "webhook", "--focus", "timeout-small")
	if strings.Count(output, "a request may wait 30s") != 1 || !strings.Contains(output, "deploy/colors.yaml:1") {
		t.Errorf("got\n%s", output)
	}
}

// TestWebhookWithoutAFile checks the example of the guide with flags alone, and replays its finding.
func TestWebhookWithoutAFile(t *testing.T) {
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip("the example needs python3")
	}
	out := t.TempDir()
	t.Chdir("../../suites/webhook/example")
	status, output := runLine(t, "webhook", "--manifests", "manifests.yaml", "--samples", "large.yaml", "--out", out,
		"--focus", "contract.answers", "--inputs", "40", "--", "python3", "webhook.py")
	if status != 1 || !strings.Contains(output, "--focus contract.answers -- python3 webhook.py\n") {
		t.Fatalf("exit status %d\n%s", status, output)
	}
	t.Chdir(out)
	if status, output := runLine(t, "replay", "failures"); status != 1 || !strings.Contains(output, "KeyError") {
		t.Errorf("replay: exit status %d\n%s", status, output)
	}
}

// TestWebhook checks a running webhook that is built with controller-runtime.
func TestWebhook(t *testing.T) {
	denyRed := admission.HandlerFunc(func(_ context.Context, request admission.Request) admission.Response {
		object := string(request.Object.Raw)
		if strings.Contains(object, `"red"`) && !strings.Contains(object, "deletionTimestamp") {
			return admission.Denied("red is not for us")
		}
		return admission.Allowed("")
	})
	server := httptest.NewTLSServer(&ctrlwebhook.Admission{Handler: denyRed})
	t.Cleanup(server.Close)
	dir := t.TempDir()
	write := func(name, text string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("ca.crt", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	write("webhook.yaml", colorsManifest)
	write("blue.yaml", "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: blue}\ndata: {color: blue}\n")
	write("red.yaml", "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: scarlet}\ndata: {color: red}\n")
	write("gatehouse.yaml", "manifests: [webhook.yaml]\nurl: "+server.URL+
		"\nca: ca.crt\nsamples: {admitted: [blue.yaml], denied: [{file: red.yaml, message: not for us}]}\n")
	write("wrong.yaml", "manifests: [webhook.yaml]\nurl: "+server.URL+
		"\nca: ca.crt\nsamples: {denied: [{file: blue.yaml}]}\n")

	baseline := filepath.Join(dir, "baseline")
	for _, test := range []struct {
		file  string
		flags []string
		code  int
		want  []string
	}{
		{"gatehouse.yaml", nil, 0, []string{
			"WARN contract.registration.timeout-small colors.test.example.com (validating)",
			"Gatehouse has not started the webhook's process", "\npartial: 1 of 1 webhook and ",
		}},
		{"gatehouse.yaml", []string{"--strict"}, 1, []string{" 1 warning (--strict)\n"}},
		{"wrong.yaml", nil, 1, []string{
			"FAIL contract.samples.denied", "blue.yaml:1: the object is admitted", "change: Deny the object", "\nfailed: ",
		}},
		{"wrong.yaml", []string{"--focus", "contract.answers", "--inputs", "1"}, 0, []string{"; 1 valid variation,"}},
		{"wrong.yaml", []string{"--focus", "no-such-rule"}, 2, nil},
		{"wrong.yaml", []string{"--inputs", "0"}, 2, nil},
		{"wrong.yaml", []string{"--baseline", baseline}, 2, nil},
		{"wrong.yaml", []string{"--baseline", baseline, "--write-baseline"}, 0, []string{"wrote 3 entries"}},
		{"wrong.yaml", []string{"--baseline", baseline, "--strict"}, 0, []string{"3 accepted by the baseline"}},
		{"none.yaml", nil, 2, nil},
	} {
		t.Run(strings.Join(append(test.flags, test.file), " "), func(t *testing.T) {
			out := filepath.Join(t.TempDir(), "out")
			var stdout, stderr bytes.Buffer
			args := append([]string{"webhook", "--config", filepath.Join(dir, test.file), "--out", out}, test.flags...)
			code := run(t.Context(), args, &stdout, &stderr)
			if code != test.code {
				t.Fatalf("exit status %d, want %d\n%s%s", code, test.code, &stdout, &stderr)
			}
			for _, want := range test.want {
				if !strings.Contains(stdout.String(), want) {
					t.Errorf("output lacks %q:\n%s", want, &stdout)
				}
			}
			if test.code == 2 {
				return
			}
			if strings.Contains(stdout.String(), "FAIL") {
				status, output := runLine(t, "replay", filepath.Join(out, "failures"))
				if status != 1 || !strings.Contains(output, "FAIL contract.samples.denied") {
					t.Errorf("replay: exit status %d\n%s", status, output)
				}
			}
			data, err := os.ReadFile(filepath.Join(out, "report.json"))
			if err != nil {
				t.Fatal(err)
			}
			report, err := reports.ReadJSON("report.json", data)
			if err != nil {
				t.Fatal(err)
			}
			if report.ExitStatus != test.code {
				t.Errorf("report.json has exit status %d", report.ExitStatus)
			}
		})
	}
}
