package main

import (
	"bytes"
	"context"
	"encoding/pem"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	ctrlwebhook "sigs.k8s.io/controller-runtime/pkg/webhook"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

// colorsManifest has one bug: the default name of a generator.
const colorsManifest = `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: validating-webhook-configuration}
webhooks:
- name: colors.test.example.com
  clientConfig: {url: "https://example.com/"}
  rules: [{operations: [CREATE, UPDATE], apiGroups: [""], apiVersions: [v1], resources: [configmaps]}]
  namespaceSelector: {matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system]}]}
  sideEffects: None
  admissionReviewVersions: [v1]
`

// TestLineAfterInit checks that the advice after --image cannot start the run.command of a gatehouse.yaml.
func TestLineAfterInit(t *testing.T) {
	for flags, want := range map[string]string{
		"--manifests a --inputs 5": "gatehouse webhook --inputs=5",
		"--manifests a --image":    "gatehouse webhook --image --manifests=a --config=gatehouse.yaml --tests=tests",
	} {
		command, o := &cobra.Command{}, webhook.Options{}
		addWebhookFlags(command, &o)
		check(t, command.ParseFlags(strings.Fields(flags)))
		o.Tests = []string{"tests"}
		if got := lineAfterInit(command, o); got != want {
			t.Errorf("%s: got %q, want %q", flags, got, want)
		}
	}
}

// TestWebhookInit writes the files for the example of the guide, and runs them.
func TestWebhookInit(t *testing.T) {
	skipIfShort(t, "it makes many whole runs")
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip("the example needs python3")
	}
	dir := t.TempDir()
	check(t, os.CopyFS(filepath.Join(dir, "a"), os.DirFS("../../suites/webhook/example")))
	t.Chdir(dir)
	const line = "webhook init --manifests a/manifests.yaml --samples a/large.yaml -- python3 a/webhook.py"
	for _, want := range []int{0, exitUsage} { // the second time, the table exists
		if status, output := runLine(t, strings.Fields(line)...); status != want {
			t.Fatalf("exit status %d, want %d: %s", status, want, output)
		}
	}
	status, output := runLine(t, "webhook", "--inputs", "0", "--explain", "--strict")
	if status != 0 || !strings.Contains(output, "(configuration replicas): denied: more than 10") {
		t.Errorf("exit status %d\n%s", status, output)
	}
}

func TestOneTableForAWebhookAndAPolicy(t *testing.T) {
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip("the example needs python3")
	}
	t.Chdir("../../suites/webhook/example")
	for _, line := range []string{
		"webhook --inputs 0 --strict --manifests manifests.yaml --tests test.yaml -- python3 webhook.py",
		"policy test --strict --policies policy.yaml test.yaml",
	} {
		if status, output := runLine(t, strings.Fields(line)...); status != 0 || !strings.Contains(output, "3 of 3 cases") {
			t.Errorf("%s: exit status %d\n%s", line, status, output)
		}
	}
}

// TestWebhookWithoutAFile checks the example of the guide with flags alone.
func TestWebhookWithoutAFile(t *testing.T) {
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip("the example needs python3")
	}
	out := t.TempDir()
	t.Chdir("../../suites/webhook/example")
	status, output := runLine(t, "webhook", "--manifests", "manifests.yaml", "--samples", "large.yaml", "--out", out,
		"--focus", "contract.answers", "--inputs", "10", "--", "python3", "webhook.py")
	if status != 1 || !strings.Contains(output, "--focus contract.answers -- python3 webhook.py\n") {
		t.Fatalf("exit status %d\n%s", status, output)
	}
	saved := readFile(t, filepath.Join(out, "failures/contract.answers/1/transcript.txt"))
	expectTexts(t, "the transcript", saved, "KeyError")
	if !strings.Contains(output, "KeyError: 'labels'") || strings.Contains(output, "pointer") {
		t.Errorf("want the traceback, and no advice for Go:\n%s", output)
	}
}

// inExample changes to a copy of the guide's example, with another gatehouse.yaml.
func inExample(t *testing.T, config string) {
	t.Helper()
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip("the example needs python3")
	}
	dir := t.TempDir()
	check(t, os.CopyFS(dir, os.DirFS("../../suites/webhook/example")))
	t.Chdir(dir)
	check(t, os.WriteFile("gatehouse.yaml", []byte(config), 0o600))
}

func TestCommandLineWinsOverTheFile(t *testing.T) {
	inExample(t, "{manifests: [missing.yaml], tests: [test.yaml], run: {env: {A: b}}}")
	const line = "webhook --inputs 0 --manifests manifests.yaml --samples too-many.yaml -- python3 webhook.py"
	_, output := runLine(t, strings.Fields(line)...)
	expectTexts(t, "the output", output, "3 of 3 cases", " too-many.yaml:1: ")
}

func TestRunSaysThatTheFileIsRead(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFile(t, ".", "gatehouse.yaml", "this is invalid")
	for line, want := range map[string]int{
		"webhook": 1, "webhook -- true": 1, "webhook init": 1, "webhook --config=gatehouse.yaml": 0,
		"webhook --image --manifests=a.yaml": 0,
	} {
		_, output := runLine(t, strings.Fields(line)...)
		if got := strings.Count(output, "using the settings in gatehouse.yaml"); got != want {
			t.Errorf("%s says it %d times, want %d:\n%s", line, got, want, output)
		}
	}
}

func TestImageSaysThatTheFileIsNotRead(t *testing.T) {
	inExample(t, "this is invalid")
	status, output := runLine(t, "webhook", "--image", "--manifests=manifests.yaml", "--focus=names-unique")
	if status != 0 || !strings.Contains(output, "gatehouse.yaml is not read") {
		t.Errorf("exit status %d\n%s", status, output)
	}
}

func TestURLDoesNotTrustTheFile(t *testing.T) {
	outside := filepath.Join(t.TempDir(), "private.yaml")
	check(t, os.WriteFile(outside, []byte("{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}"), 0o600))
	inExample(t, "{manifests: [manifests.yaml], samples: ["+outside+"], run: {command: [touch, ran, '${port}']}}")
	status, output := runLine(t, "webhook", "--url=https://other.invalid", "--focus=names-unique")
	if status != exitUsage || !strings.Contains(output, outside) {
		t.Errorf("a file outside is read for another machine: exit status %d\n%s", status, output)
	}
	status, output = runLine(t, "webhook", "--url=https://127.0.0.1:1")
	if _, err := os.Stat("ran"); err == nil || !strings.Contains(output, "start the webhook's server first") {
		t.Errorf("want only an attempt to connect: exit status %d\n%s", status, output)
	}
}

func TestFailedStartComesFirst(t *testing.T) {
	inExample(t, "manifests: [manifests.yaml]")
	var output bytes.Buffer
	status := run(t.Context(), strings.Fields("webhook --config . --all -- python3 missing.py"), &output, &output)
	const want = "gatehouse: the webhook ended before it was ready (exit status 2)\n"
	report, isFirst := strings.CutPrefix(output.String(), want)
	if status != exitEnvironment || !isFirst {
		t.Errorf("exit status %d\n%s", status, &output)
	}
	expectTexts(t, "the report", report, "the command: python3 missing.py", "NOT CHECKED")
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
	write := func(name, text string) { writeFile(t, dir, name, text) }
	write("ca.crt", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	write("webhook.yaml", colorsManifest)
	write("blue.yaml", "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: blue}\ndata: {color: blue}\n")
	write("red.yaml", "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: scarlet}\ndata: {color: red}\n")
	write("gatehouse.yaml", "manifests: [webhook.yaml]\nurl: "+server.URL+
		"\nca: ca.crt\nsamples: [blue.yaml]\ntests: [red-test.yaml]\n")
	for _, color := range []string{"red", "blue"} {
		write(color+"-test.yaml", "{manifests: [], cases: [{create: "+color+".yaml, expect: {denied: not for us}}]}")
	}
	write("wrong.yaml", "manifests: [webhook.yaml]\nurl: "+server.URL+
		"\nca: ca.crt\ntests: [red-test.yaml, blue-test.yaml]\n")

	write("bare.yaml", "{manifests: [webhook.yaml], tests: [red-test.yaml]}")
	t.Chdir(dir)

	baseline := filepath.Join(dir, "baseline")
	for _, test := range []struct {
		file  string
		flags []string
		code  int
		want  []string
	}{
		{"gatehouse.yaml", nil, 0, []string{
			"WARN contract.registration.names-unique colors.test.example.com (validating)",
			"Gatehouse did not start the webhook's process", "\npassed: 1 warning; checked 1 of 1 webhook\n",
		}},
		{"gatehouse.yaml", []string{"--strict", "--focus", "names-unique"}, 1, []string{" rule (--strict;"}},
		{"wrong.yaml", []string{"--inputs", "0"}, 1, []string{
			"FAIL case ", "it should have been denied", "run it again: ", "\nfailed: ",
		}},
		{"wrong.yaml", []string{"--focus", "contract.answers", "--inputs", "1"}, 0, []string{"; 2 valid variations,"}},
		{"wrong.yaml", []string{"--focus", "no-such-rule"}, 2, nil},
		{"wrong.yaml", []string{"--inputs", "-1"}, 2, nil},
		{"wrong.yaml", []string{"--baseline", baseline}, 2, nil},
		{"none.yaml", nil, 2, nil},
		{"bare.yaml", []string{"--inputs=0", "--url", "URL", "--ca=ca.crt"}, 0, []string{"\npassed: "}},
		{"bare.yaml", []string{"--inputs=0", "--url", "URL"}, 1, []string{"--ca FILE"}},
		{"bare.yaml", []string{"--url", "URL", "--ca=red.yaml"}, 2, nil},
		{"bare.yaml", []string{"--url", "URL", "--image"}, 2, nil},
		{"bare.yaml", []string{"--url", "http://localhost"}, 2, nil},
	} {
		t.Run(strings.Join(append(test.flags, test.file), " "), func(t *testing.T) {
			out := filepath.Join(t.TempDir(), "out")
			var stdout, stderr bytes.Buffer
			args := append([]string{"webhook", "--config", filepath.Join(dir, test.file), "--out", out}, test.flags...)
			if i := slices.Index(args, "URL"); i >= 0 { // the name of the test has no port
				args[i] = server.URL
			}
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
			data, err := os.ReadFile(filepath.Join(out, "report.json"))
			check(t, err)
			report, err := reports.ReadJSON("report.json", data)
			check(t, err)
			if report.ExitStatus != test.code {
				t.Errorf("report.json has exit status %d", report.ExitStatus)
			}
		})
	}
}
