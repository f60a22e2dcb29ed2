package main

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// writeFixtures writes a directory with a list of behaviors and one table with these cases. The table checks
// that the value of a config map equals the variable want, so a case passes with "y" and fails with
// any other value.
func writeFixtures(t *testing.T, rows string) string {
	t.Helper()
	return writeFiles(t, t.TempDir(), map[string]string{
		"behaviors.yaml": `
prefix: demo
areas: [{id: demo-objects, title: Objects, description: What is written can be read.}]
behaviors:
- {id: demo.read, area: demo-objects, statement: What is written can be read., level: must, kind: documented, sources: [none], api: [v1]}
`,
		"demo-objects/read.yaml": `title: What is written can be read
behaviors: [demo.read]
steps:
- create: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {x: "y"}}
  expect: {object: {data: {x: "${want}"}}}
cases:
` + rows,
	})
}

// conformanceResult is the result of a run of gatehouse conformance.
type conformanceResult struct {
	status         int
	out            string
	stdout, stderr string
	report         reports.Report
	junit          string
}

// runCases runs gatehouse conformance with only these cases.
func runCases(t *testing.T, ctx context.Context, rows string, args ...string) conformanceResult {
	t.Helper()
	return runConformance(t, ctx, append([]string{"--builtin", writeFixtures(t, rows)}, args...)...)
}

func runConformance(t *testing.T, ctx context.Context, args ...string) conformanceResult {
	t.Helper()
	out := filepath.Join(t.TempDir(), "new", "out")
	args = append([]string{"conformance", "--out", out}, args...)
	var stdout, stderr bytes.Buffer
	r := conformanceResult{out: out, status: run(ctx, args, &stdout, &stderr)}
	r.stdout, r.stderr = stdout.String(), stderr.String()
	data, err := os.ReadFile(filepath.Join(out, "report.json"))
	if err != nil {
		t.Fatalf("%v; said %s", err, r.stderr)
	}
	if r.report, err = reports.ReadJSON("report.json", data); err != nil {
		t.Fatal(err)
	}
	r.junit = readFile(t, filepath.Join(out, "junit.xml"))
	return r
}

// outcomes returns the outcomes of the cases that writeFixtures wrote, by name.
func (r conformanceResult) outcomes() map[string]reports.Outcome {
	list := map[string]reports.Outcome{}
	for _, result := range r.report.Cases {
		if name, ok := strings.CutPrefix(result.ID, "demo-objects/read/"); ok {
			list[name] = result.Outcome
		}
	}
	return list
}

func TestConformance(t *testing.T) {
	t.Parallel()
	dir := writeFixtures(t, `
- {name: one, set: {want: "y"}}
- {name: two, set: {want: "y"}}
- {name: alone, serial: true, set: {want: "y"}}
- {name: elsewhere, until: '1.30', set: {want: "y"}}
`)
	got := runConformance(t, t.Context(), "--fixtures", dir, "--focus", "^demo", "--procs", "2")
	if got.status != 0 {
		t.Fatalf("exit status %d; said %s\n%s", got.status, got.stderr, got.stdout)
	}
	want := map[string]reports.Outcome{"one": reports.Pass, "two": reports.Pass, "alone": reports.Pass,
		"elsewhere": reports.NotRun}
	if diff := cmp.Diff(want, got.outcomes()); diff != "" {
		t.Errorf("outcomes (-want +got):\n%s", diff)
	}
	if got.report.Target.Name != "fakeapi" || got.report.Target.Version == "" {
		t.Errorf("target %+v", got.report.Target)
	}
	expectTexts(t, "the output", got.stdout, "reports: "+got.out)
}

func TestKnownFaultOfFakeAPIIsANote(t *testing.T) {
	t.Parallel()
	got := runConformance(t, t.Context(), "--strict", "--all", "--focus", "^custom-resources/known-faults/")
	if got.status != 0 {
		t.Errorf("got the exit status %d, want 0:\n%s", got.status, got.stdout)
	}
	expectTexts(t, "the output", got.stdout, "NOTE fault.cost-of-url")
}

func TestConformanceWithFailure(t *testing.T) {
	t.Parallel()
	got := runCases(t, t.Context(), "- {name: right, set: {want: \"y\"}}\n- {name: wrong, set: {want: z}}\n")
	if got.status != exitNotConformant {
		t.Errorf("exit status %d, want %d", got.status, exitNotConformant)
	}
	if diff := cmp.Diff(map[string]reports.Outcome{"right": reports.Pass, "wrong": reports.Fail},
		got.outcomes()); diff != "" {
		t.Errorf("outcomes (-want +got):\n%s", diff)
	}
	if !strings.Contains(got.stderr, "FAIL demo-objects/read/wrong: object.data.x: has the wrong") {
		t.Errorf("the failure was not shown while it ran:\n%s", got.stderr)
	}
	if !strings.Contains(got.stdout, "expect.object.data.x") || !strings.Contains(got.junit, "expect.object.data.x") {
		t.Errorf("the field that differs is missing in the summary or in JUnit:\n%s\n%s", got.stdout, got.junit)
	}
}

func TestConformanceWithNothingExecuted(t *testing.T) {
	t.Parallel()
	got := runCases(t, t.Context(), "- {name: elsewhere, until: '1.30', set: {want: \"y\"}}\n")
	if got.status != exitEnvironment || got.report.Verdict != reports.VerdictError {
		t.Errorf("exit status %d, verdict %s; want %d and an error", got.status, got.report.Verdict, exitEnvironment)
	}
}

func TestConformanceInterrupted(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(errors.New("enough"))
	got := runCases(t, ctx, "- {name: one, set: {want: \"y\"}}\n")
	if got.status != exitEnvironment || got.report.Error == "" {
		t.Errorf("exit status %d, interrupted %q; want %d and why", got.status, got.report.Error, exitEnvironment)
	}
	if diff := cmp.Diff(map[string]reports.Outcome{"one": reports.NotRun}, got.outcomes()); diff != "" {
		t.Errorf("outcomes (-want +got):\n%s", diff)
	}
}

// TestConformanceBaseline checks that an accepted failure does not fail a run, until its entry expires.
func TestConformanceBaseline(t *testing.T) {
	t.Parallel()
	const rows = `
- {name: right, set: {want: "y"}}
- {name: wrong, set: {want: z}}
`
	const entry = "- key: case demo-objects/read/wrong\n  reason: as our proxy does\n"
	for name, test := range map[string]struct {
		baseline string
		verdict  reports.Verdict
		text     string // expected in the terminal output and in JUnit
	}{
		"an accepted failure": {entry, reports.VerdictPassed, "as our proxy does"},
		"an expired entry": {
			entry + "  expires: 2020-12-31", reports.VerdictNotConformant, "expired on 2020-12-31: case demo-objects/read/wrong",
		},
		"a case that passes": {
			entry + "- key: case demo-objects/read/right", reports.VerdictPassed, "no longer occurs: case demo-objects/read/right",
		},
		"an unknown case": {
			entry + "- key: case demo-objects/read/gone", reports.VerdictPassed, "no longer occurs: case demo-objects/read/gone",
		},
	} {
		t.Run(name, func(t *testing.T) {
			got := runCases(t, t.Context(), rows, "--all", "--baseline",
				writeFile(t, t.TempDir(), "b.yaml", test.baseline))
			if got.report.Verdict != test.verdict || got.status != test.verdict.ExitStatus() {
				t.Errorf("%s with exit status %d, want %s", got.report.Verdict, got.status, test.verdict)
			}
			expectTexts(t, "the output", strings.Join(strings.Fields(got.stdout), " "), test.text)
			expectTexts(t, "JUnit", got.junit, test.text)
		})
	}
}

func TestFailuresAreSaved(t *testing.T) {
	t.Parallel()
	got := runCases(t, t.Context(), "- {name: right, set: {want: \"y\"}}\n- {name: wrong, set: {want: z}}\n")
	failures := filepath.Join(got.out, "failures")
	bundle := filepath.Join(failures, "demo-objects", "read", "wrong")
	expectTexts(t, "the summary", got.stdout, "saved in: "+bundle, "--focus '^demo-objects/read/wrong$'")
	expectTexts(t, "the transcript", readFile(t, filepath.Join(bundle, "transcript.txt")), "/configmaps", "ConfigMap")
	again := runCases(t, t.Context(), "- {name: right, set: {want: \"y\"}}\n")
	if _, err := os.Stat(filepath.Join(again.out, "failures")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a run without failures left a directory for them: %v", err)
	}
}

// TestMergedShards checks that the merged reports of three shards equal the report of a single
// run.
func TestMergedShards(t *testing.T) {
	t.Parallel()
	var rows strings.Builder
	for _, name := range []string{"a", "b", "c", "d", "e", "f", "g"} {
		rows.WriteString("- {name: " + name + ", set: {want: \"y\"}}\n")
	}
	rows.WriteString(
		"- {name: alone, serial: true, set: {want: \"y\"}}\n- {name: elsewhere, until: '1.30', set: {want: \"y\"}}\n")
	builtin := writeFixtures(t, rows.String())
	whole := runConformance(t, t.Context(), "--builtin", builtin)
	merged := filepath.Join(t.TempDir(), "report.json")
	args := []string{"--json", merged}
	for _, shard := range []string{"1/3", "2/3", "3/3"} {
		got := runConformance(t, t.Context(), "--builtin", builtin, "--shard", shard)
		args = append(args, "--from", got.out)
		if n := got.report.Conformance.Total.CaseCounts.Executed(); n < 2 || n > 4 {
			t.Errorf("shard %s executes %d of 8 cases", shard, n)
		}
	}
	if status, _, err := runReport(args...); status != whole.status {
		t.Fatal(err)
	}
	got, err := reports.ReadJSON("merged", []byte(readFile(t, merged)))
	check(t, err)
	if diff := cmp.Diff(withoutTimes(whole.report), withoutTimes(got)); diff != "" {
		t.Errorf("(-one run +merged):\n%s", diff)
	}
}

// withoutTimes returns the report without start times and durations.
func withoutTimes(r reports.Report) reports.Report {
	r.Start, r.End, r.Duration = time.Time{}, time.Time{}, 0
	for i := range r.Cases {
		r.Cases[i].Start, r.Cases[i].Duration = time.Time{}, 0
	}
	return r
}

func TestJUnitInDashboards(t *testing.T) {
	t.Parallel()
	cluster := startCluster(t, fakeapi.Options{}, nil)
	identity := regexp.MustCompile(`<testsuite name="[^"]*"|classname="[^"]*"`)
	for prefix, flags := range map[string][]string{
		"fakeapi": nil, "kubeconfig": cluster.flags("--yes"), "staging-1.34": {"--junit-prefix=staging-1.34"},
	} {
		got := runCases(t, t.Context(), "- {name: wrong, set: {want: z}}\n", flags...)
		expectTexts(t, "junit.xml", got.junit, `has the wrong value: got &#34;y&#34;, want z" type=`)
		for _, name := range identity.FindAllString(got.junit, -1) {
			expectTexts(t, "a name", name, prefix)
		}
	}
}
