package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

// checkFiles are the files that the project's author writes for the webhook check.
var checkFiles = map[string]string{
	"gatehouse.yaml": `manifests: ["-"]
run:
  command: [%q, --leader-elect=false]
  env: {` + managerVariable + `: "1"}
samples: [v1.yaml, v2.yaml, protected.yaml]
tests: [test.yaml]
`,
	"test.yaml": `manifests: []
cases:
- {create: denied.yaml, expect: {denied: must be another host}}
- {create: v1.yaml, expect: {stored: {apiVersion: net.example.com/v2, spec: {host: db}}}}
`,
	"v1.yaml": "apiVersion: net.example.com/v1\nkind: Relay\nmetadata: {name: old, namespace: relays}\nspec: {target: db}\n",
	"v2.yaml": "apiVersion: net.example.com/v2\nkind: Relay\nmetadata: {name: new, namespace: relays}\nspec: {host: db}\n",
	"protected.yaml": `apiVersion: net.example.com/v2
kind: Relay
metadata: {name: core, namespace: relays, annotations: {net.example.com/protected: "true"}}
spec: {host: db}
`,
	"denied.yaml": "apiVersion: net.example.com/v2\nkind: Relay\nmetadata: {name: round, namespace: relays}\nspec: {host: localhost}\n",
}

// TestWebhookCheck runs the webhook check on the project's webhooks, with its own manifests. The
// only warning is about the caBundle, which another program sets in a cluster. The conversion
// webhook and the controller also run, and the check must not include their requests.
func TestWebhookCheck(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: it runs the whole project")
	}
	dir := t.TempDir()
	for name, text := range checkFiles {
		if name == "gatehouse.yaml" {
			text = fmt.Sprintf(text, os.Args[0])
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	manifests, err := os.Open(filepath.Join("..", "dist", "install.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	defer manifests.Close()
	report := webhook.Run(t, webhook.Options{
		ConfigFile: filepath.Join(dir, "gatehouse.yaml"), Stdin: manifests,
	})
	var found []string
	for _, f := range report.Findings {
		if f.Level != reports.LevelNote && !strings.HasPrefix(f.Rule, "contract.time.") { // the machine can be slow
			found = append(found, f.Rule)
		}
	}
	slices.Sort(found)
	want := []string{"contract.registration.ca-bundle"}
	if diff := cmp.Diff(want, slices.Compact(found)); diff != "" {
		t.Errorf("findings (-want +got):\n%s", diff)
	}
	for _, id := range []string{
		"round-trip", "samples.admitted", "process.permissions", "no-side-effects",
		"availability.graceful-shutdown",
	} {
		if !slices.ContainsFunc(report.Checked, func(item reports.Item) bool { return item.Name == "contract."+id }) {
			t.Errorf("%s was not checked", id)
		}
	}
}

// TestMakeTarget runs the Ginkgo suite that the guide shows, with the project's Makefile.
func TestMakeTarget(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: it runs the whole project")
	}
	out := t.TempDir()
	if printed, err := exec.Command("make", "-C", "..", "test-webhook", "OUT="+out).CombinedOutput(); err != nil {
		t.Fatalf("%v:\n%s", err, printed)
	}
	for file, want := range map[string]string{"ginkgo.xml": "cannot forward", "junit.xml": "relays/localhost"} {
		if got, err := os.ReadFile(filepath.Join(out, file)); !strings.Contains(string(got), want) {
			t.Errorf("%s has no test %q (%v):\n%s", file, want, err, got)
		}
	}
}
