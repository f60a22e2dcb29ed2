package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
)

func TestConformanceExact(t *testing.T) {
	t.Parallel()
	const rows = `- name: missing
  steps:
  - get: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}
    expect: {error: {code: 404, message: '"a" <<does not exist>>'}}
- {name: same, set: {want: "y"}}
`
	noted := runCases(t, t.Context(), rows)
	if noted.report.Verdict != reports.VerdictConformant || noted.report.Rule("case.wording").ID == "" {
		t.Errorf("want a conformant run with one note, got:\n%s", noted.stdout)
	}
	page, err := os.ReadFile(filepath.Join(noted.out, "report.html"))
	check(t, err)
	for name, text := range map[string]string{"stdout": noted.stdout, "junit.xml": noted.junit, "page": string(page)} {
		if !strings.Contains(text, "case.wording") {
			t.Errorf("%s does not show the note:\n%s", name, text)
		}
	}

	exact := runCases(t, t.Context(), rows, "--exact")
	if exact.status != exitNotConformant || exact.report.Conformance.Total.CaseCounts.Fail != 1 {
		t.Errorf("with --exact, want one failure, got:\n%s", exact.stdout)
	}
}

// runInProcess runs gatehouse conformance in a process of its own, because the flags for emulation
// change the whole process. It returns the exit status and the output.
func runInProcess(t *testing.T, args ...string) (int, string) {
	t.Helper()
	process, _ := startServeProcess(t, append([]string{"conformance"}, args...))
	status := <-process.status
	return status, string(process.stdout.Contents()) + string(process.stderr.Contents())
}

func TestConformanceEmulationUsage(t *testing.T) {
	for flags, want := range map[string]string{
		"--target kubeconfig --emulated-version 1.35": "--emulated-version does not work with --target kubeconfig",
		"--target envtest --emulated-version old":     `--emulated-version is "old": want a minor version`,
		"--target envtest --feature-gates A=true":     "--feature-gates works only with --target fakeapi",
	} {
		status, output := runInProcess(t, strings.Fields(flags)...)
		if status != exitUsage || !strings.Contains(output, want) {
			t.Errorf("%s: exit status %d, %s; want %d, %q", flags, status, output, exitUsage, want)
		}
	}
}

func TestConformanceEmulation(t *testing.T) {
	skipIfShort(t, "it starts a process for each version")
	want := map[string]reports.Outcome{
		"self-protection/virtual-resources/mutating":           reports.NotRun, // a feature of 1.37
		"self-protection/virtual-resources/mutating-is-called": reports.Pass,
		"vap-bindings-actions/actions/audit-of-all-failures":   reports.Pass, // a fix of 1.37
		"static-configurations/webhooks/mutating":              reports.NotRun,
	}
	var ids []string
	for id := range want {
		ids = append(ids, id+"$")
	}
	out := t.TempDir()
	status, output := runInProcess(t, "--emulated-version", "1.35", "--out", out, "--focus", strings.Join(ids, "|"))
	if status != 0 || !strings.Contains(output, " emulating 1.35") {
		t.Fatalf("exit status %d, want a run that names the emulated version:\n%s", status, output)
	}
	read, err := readReports([]string{out})
	check(t, err)
	got := map[string]reports.Outcome{}
	for _, result := range read[0].Report.Cases {
		if result.Cause != reports.CauseDeselected {
			got[result.ID] = result.Outcome
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("outcomes (-want +got):\n%s", diff)
	}
}

func TestListChanges(t *testing.T) {
	t.Parallel()
	listed := []model.Behavior{
		{ID: "a.always", Statement: "Always."},
		{ID: "a.before", Statement: "Before.", Since: "1.33"},
		{ID: "a.new", Statement: "New.", Since: "1.34", Binary: true},
		{ID: "a.old", Statement: "Old.", Until: "1.33"},
		{ID: "a.after", Statement: "After.", Until: "1.35"},
	}
	const want = `Kubernetes 1.34
  - a.old
      No longer true: Old.
  + a.new
      New.

Kubernetes 1.35
  no changes
`
	var out bytes.Buffer
	if err := behaviors(&format.Set{BehaviorList: &model.BehaviorList{Behaviors: listed}},
		behaviorsFlags{changed: "1.33..1.35"}, "", &out); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, out.String()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	for _, value := range []string{"1.33", "1.35..1.33", "1.33..1.33", "a..b", "1.29..1.33", "1.33..1.99", "1.33..2.0"} {
		out.Reset()
		status := run(t.Context(), []string{"behaviors", "--changed", value}, &out, &out)
		if status != exitUsage || !strings.Contains(out.String(), `--changed is "`+value+`": want `) {
			t.Errorf("--changed %s: exit status %d, want %d; output: %s", value, status, exitUsage, &out)
		}
	}
}
