package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
)

func TestPolicyTest(t *testing.T) {
	t.Parallel()
	const examples = "../../suites/policy/examples/"
	const generated = "../../suites/policy/testdata/generated/"
	const decided = "../../suites/policy/testdata/decided"
	absent := filepath.Join(t.TempDir(), "absent")
	for name, tt := range map[string]struct {
		args   []string
		status int
		stdout string
		stderr string
	}{
		"passed":              {[]string{examples + "required-labels"}, 0, "passed: ", ""},
		"a failure":           {[]string{decided, "--focus", "not-as-expected"}, 1, "FAIL case " + decided + "/test/not-as-expected", ""},
		"too little coverage": {[]string{decided, "--coverage-min", "100"}, 1, "but at least 100% is required", ""},
		"a selection":         {[]string{decided, "--focus", "/denied"}, 0, "passed: checked 1 of 1 case (not a full run: --focus /denied)", ""},
		"no binding": {[]string{"../../suites/policy/testdata/unbound"}, exitUsage, "",
			"unbound/policy.yaml:1:1: the policy unbound has no binding, so it has no effect"},
		"bound by a flag": {[]string{"../../suites/policy/testdata/unbound", "--bind", "--all"}, 0,
			"denied by unbound validations[0]", ""},
		"generated policies": {[]string{generated + "tests", "--policies", generated + "policies.yaml",
			"--coverage-min", "100", "--all"}, 0, "denied by generated validations[0] (policies.yaml:22)", ""},
		"missing policies": {[]string{generated + "tests", "--policies", "none.yaml"}, exitUsage, "",
			"none.yaml: no such file or directory"},
		"a rejected manifest": {[]string{decided + "/rejected"}, 1,
			"the API server rejects the manifest at", ""},
		"no arguments": {nil, exitUsage, "", "want at least one directory or file with policies and tables"},
		"no table": {[]string{examples + "required-labels/policy.yaml"}, exitUsage, "",
			"denied, invalid, valid"},
		"no case": {[]string{decided, "--focus", "nothing"}, exitUsage, "",
			"--focus nothing selects 0 of the 11 cases"},
		"no expression": {[]string{decided, "--focus", "("}, exitUsage, "", "--focus: error parsing regexp"},
		"no percentage": {[]string{decided, "--coverage-min", "101"}, exitUsage, "",
			"--coverage-min is 101: want 0 to 100"},
		"unknown target": {[]string{decided, "--target", "x"}, exitUsage, "",
			`"x" for "--target" flag: want fakeapi or envtest`},
		"coverage on envtest": {[]string{decided, "--target", "envtest", "--coverage-min", "1"}, exitUsage, "",
			"--coverage-min works only with --target fakeapi"},
		"no assets": {[]string{decided, "--target", "envtest", "--assets", absent}, exitEnvironment, "", absent},
	} {
		t.Run(name, func(t *testing.T) {
			var stdout, stderr bytes.Buffer
			if status := run(t.Context(), append([]string{"policy", "test"}, tt.args...), &stdout,
				&stderr); status != tt.status {
				t.Errorf("status %d, want %d", status, tt.status)
			}
			if !strings.Contains(stdout.String(), tt.stdout) || !strings.Contains(stderr.String(), tt.stderr) {
				t.Errorf("stdout is %s, stderr is %s; want %q and %q", stdout.String(), stderr.String(), tt.stdout,
					tt.stderr)
			}
		})
	}
}

func TestPolicyTestDetails(t *testing.T) {
	t.Parallel()
	got := runCommand(t, "policy", "test", "../../suites/policy/examples/required-labels", "--coverage-min", "100",
		"--all", "--explain")
	for _, want := range []string{
		"no-labels  denied by required-labels validations[0] (policy.yaml:22)", "required-labels        9 of 9  100%",
		"  CREATE deployments.apps all-there-",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the output does not contain %q:\n%s", want, got)
		}
	}
}

// TestPolicyTestInputs reads policies from standard input and from a kustomization.
func TestPolicyTestInputs(t *testing.T) {
	t.Parallel()
	const example = "../../suites/policy/examples/first-test/"
	policy, dir := readFile(t, example+"policy.yaml"), t.TempDir()
	writeFile(t, dir, "policy.yaml", policy)
	writeFile(t, dir, "kustomization.yaml", "resources: [policy.yaml]\nnameSuffix: -built\n")
	for source, want := range map[string]string{
		"-": "denied by team-label validations[0] (stdin:10)", dir: "denied by team-label-built validations[0]",
	} {
		var stdout, stderr bytes.Buffer
		root := rootCommand()
		root.SetIn(strings.NewReader(policy))
		status := execute(t.Context(), root,
			[]string{"policy", "test", example + "test.yaml", "--all", "--policies", source}, &stdout, &stderr)
		if status != 0 || !strings.Contains(stdout.String(), want) {
			t.Errorf("--policies %s: status %d, %s%s; want %s", source, status, stdout.String(), stderr.String(), want)
		}
	}
}

// TestPoliciesReplaceListedOnes checks that --policies also works for tables that list their manifests.
func TestPoliciesReplaceListedOnes(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	const validations = `validations: [{expression: "object.metadata.name != 'a'"}]`
	writeFile(t, dir, "policy.yaml", policyOf("CREATE", validations, "Deny"))
	writeFile(t, dir, "bad.yaml", plainObject)
	writeFile(t, dir, "test.yaml", "{manifests: [policy.yaml], cases: [{create: bad.yaml, expect: denied}]}")
	weaker := writeFile(t, t.TempDir(), "policy.yaml", policyOf("CREATE", validations, "Warn"))
	status, output := runLine(t, "policy", "test", "--policies", weaker, dir)
	if status != exitNotConformant || strings.Contains(output, "NOT CHECKED") {
		t.Errorf("status %d, want a case that fails, and no gap:\n%s", status, output)
	}
}

// TestPolicyWarnings checks the flags for warnings, and that each format has a warning at its line.
func TestPolicyWarnings(t *testing.T) {
	out := t.TempDir()
	baseline := filepath.Join(out, "baseline")
	for _, tt := range []struct {
		flags  []string
		status int
		want   string
	}{
		{[]string{"--strict", "--baseline", baseline, "--write-baseline"}, 0, "1 accepted by the baseline"},
		{[]string{"--strict", "--out", out}, 1, "WARN policy.types team-label"},
	} {
		var stdout, stderr bytes.Buffer
		args := append([]string{"policy", "test", "../../suites/policy/testdata/typo"}, tt.flags...)
		if status := run(t.Context(), args, &stdout, &stderr); status != tt.status ||
			!strings.Contains(stdout.String(), tt.want) {
			t.Errorf("%v: status %d, %s%s; want %d and %s", tt.flags, status, &stdout, &stderr, tt.status, tt.want)
		}
	}
	for name, line := range map[string]string{"junit.xml": "policy.yaml:8", "report.md": "policy.yaml:8",
		"report.html": "policy.yaml:8", "report.json": `"line": 8`, "results.sarif": `"startLine": 8`} {
		data, err := os.ReadFile(filepath.Join(out, name))
		if err != nil || !bytes.Contains(data, []byte(line)) ||
			!bytes.Contains(data, []byte("the type check fails")) {
			t.Errorf("%s lacks the warning or %s: %v", name, line, err)
		}
	}
}

func TestPolicyTestWithoutPolicies(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	table := "title: No policy\nsteps: [{create: {apiVersion: v1, kind: ConfigMap, metadata: {name: probe}}}]\ncases: [{name: only}]\n"
	writeFile(t, dir, "test.yaml", table)
	for coverageMin, tt := range map[string]struct {
		status int
		says   string
	}{
		"0":  {0, "passed: checked 1 of 1 case\n"},
		"50": {1, "the manifests contain no expressions, but at least 50% is required"},
	} {
		var stdout, stderr bytes.Buffer
		if status := run(t.Context(), []string{"policy", "test", dir, "--coverage-min", coverageMin}, &stdout,
			&stderr); status != tt.status {
			t.Errorf("--coverage-min %s: status %d, want %d: %s", coverageMin, status, tt.status, stderr.String())
		}
		if !strings.Contains(stdout.String(), tt.says) {
			t.Errorf("--coverage-min %s: stdout is %s; want %q", coverageMin, stdout.String(), tt.says)
		}
	}
}

func TestPolicyTestReports(t *testing.T) {
	t.Parallel()
	out := t.TempDir()
	var stdout, stderr bytes.Buffer
	if status := run(t.Context(), []string{"policy", "test", "../../suites/policy/testdata/decided", "--out", out},
		&stdout, &stderr); status != 1 {
		t.Fatalf("status %d: %s", status, stderr.String())
	}
	name := filepath.Join(out, "report.json")
	data, err := os.ReadFile(name)
	check(t, err)
	r, err := reports.ReadJSON(name, data)
	check(t, err)
	if r.Verdict != reports.VerdictFailed || !strings.Contains(r.Summary, ": 2 failures") || len(r.Coverage) != 3 {
		t.Errorf("%s, with the coverage of %d policies", r.Summary, len(r.Coverage))
	}
	if junit, err := os.ReadFile(filepath.Join(out, "junit.xml")); err != nil ||
		!bytes.Contains(junit, []byte(`<property name="expression-coverage"`)) {
		t.Errorf("junit.xml: %v\n%s", err, junit)
	}
}
