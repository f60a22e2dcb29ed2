package policy_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/policy"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// run runs a test that must not end in an error.
func run(t *testing.T, o policy.Options) reports.Report {
	t.Helper()
	report, err := policy.Test(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	return report
}

// runCases runs the cases in a directory.
func runCases(t *testing.T, dir string) reports.Report {
	t.Helper()
	return run(t, policy.Options{Paths: []string{dir}})
}

// writeFiles returns a new directory with files.
func writeFiles(t *testing.T, files map[string]string) string {
	t.Helper()
	dir, content := t.TempDir(), fstest.MapFS{}
	for name, text := range files {
		content[name] = &fstest.MapFile{Data: []byte(text)}
	}
	if err := os.CopyFS(dir, content); err != nil {
		t.Fatal(err)
	}
	return dir
}

// text returns a report as the command prints it.
func text(r reports.Report) string {
	var out strings.Builder
	_ = output.WriteText(&out, r, reports.TextOptions{Width: 1000})
	return out.String()
}

// warningsOf returns a warning for each cause.
func warningsOf(r reports.Report) []reports.Finding {
	isOther := func(f reports.Finding) bool { return f.Level != reports.LevelWarning }
	hasSameCause := func(a, b reports.Finding) bool { return a.Cause == b.Cause && a.Cause != "" }
	return slices.CompactFunc(slices.DeleteFunc(slices.Clone(r.Findings), isOther), hasSameCause)
}

// TestExamples checks that all examples pass without warnings, and that their cases cover every expression.
func TestExamples(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: it sends many inputs")
	}
	t.Parallel()
	report := run(t, policy.Options{Paths: []string{"examples"}, CoverageMin: 100,
		Reporting: reports.Reporting{Strict: true}})
	if report.Verdict != reports.VerdictPassed || len(report.Coverage) < 12 {
		t.Error(text(report))
	}
}

// TestIsolation checks that a case does not see what earlier cases have done on the same server.
func TestIsolation(t *testing.T) {
	t.Parallel()
	const service = "{apiVersion: v1, kind: Service, metadata: {name: a}, spec: {type: NodePort, ports: [{port: 1, nodePort: 30001}]}}"
	report := runCases(t, writeFiles(t, map[string]string{
		"policy.yaml": validating + forConfigMaps + "  validations: [{expression: 'false'}]",
		"test.yaml": `bind: true
cases:
- {name: port, create: ` + service + `}
- {name: same-port, create: ` + service + `}
- {name: setup-is-not-denied, setup: [` + configMap("") + `], delete: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}}
- {name: no-policy, delete: {apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy, metadata: {name: p}}}
- {name: policy-again, create: ` + configMap("") + `, expect: denied}`,
	}))
	if report.Verdict != reports.VerdictPassed {
		t.Error(text(report))
	}
}

// TestExplanation checks that the explanation of a denial omits the policies that do not matter.
func TestExplanation(t *testing.T) {
	t.Parallel()
	var policies strings.Builder
	for i := range 10 {
		fmt.Fprintf(&policies, "---\n%s%s  validations: [{expression: \"object.data.a != '%d'\"}]\n",
			strings.Replace(validating, "{name: p}", fmt.Sprintf("{name: p%d}", i), 1), forConfigMaps, i)
	}
	report := runCases(t, writeFiles(t, map[string]string{
		"policies.yaml": policies.String(),
		"test.yaml":     "bind: true\ncases: [{name: a, create: " + configMap("a: '7'") + "}]",
	}))
	got := output.Describe(report.Cases[0])
	_, trace, _ := strings.Cut(got, "decision:")
	if !strings.Contains(got, "policy p7") || strings.Contains(got, " p6") || strings.Count(trace, " p7") != 1 {
		t.Errorf("want only the policy p7:\n%s", got)
	}
	// Built-in plugins change each pod.
	report = runCases(t, writeFiles(t, map[string]string{
		"policy.yaml": validating + forPods + "  validations: [{expression: \"object.metadata.name != 'b'\"}]",
		"test.yaml":   "bind: true\ncases: [{name: a, create: " + pod("name: a", "image: a") + ", expect: denied}]",
	}))
	if got := output.Describe(report.Cases[0]); !strings.Contains(got, `"a" != "b" is true`) {
		t.Errorf("want the reason why the policy allows the pod:\n%s", got)
	}
}

// lines returns one line for each result: the case and the decisions with their expressions. It
// omits policies that do not match the request by their rules or selectors.
func lines(results []reports.Case) []string {
	var all []string
	for _, r := range results {
		line := filepath.Base(r.ID) + " " + string(r.Outcome)
		for _, d := range r.Decided {
			if d.Ruling != reports.RulingSkipped || len(d.Expressions) > 0 {
				line += "; " + strings.Join(append([]string{string(d.Ruling)}, d.Expressions...), " ")
			}
		}
		all = append(all, line)
	}
	return all
}

func TestDecisions(t *testing.T) {
	t.Parallel()
	report := runCases(t, "testdata/decided")
	want := []string{
		"rejected-manifest not-run",
		"not-reported-again not-run",
		"skipped-by-rules pass",
		"skipped-by-a-condition pass; skipped spec.matchConditions[0].expression",
		"allowed pass; allowed",
		"denied pass; denied spec.validations[0].expression",
		"warned pass; warned spec.validations[1].expression",
		"audited pass; audited spec.validations[1].expression",
		"failed pass; failed spec.validations[1].expression spec.variables[0].expression",
		"changed pass; changed spec.mutations[0].jsonPatch.expression",
		"not-as-expected fail; denied spec.validations[0].expression",
	}
	if diff := cmp.Diff(want, lines(report.Cases)); diff != "" {
		t.Errorf("results (-want +got):\n%s", diff)
	}
}

// TestRejectedManifests checks that a failure names the position in the manifest that the server
// rejected. Unknown fields are errors, as with kubectl.
func TestRejectedManifests(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ dir, at, message string }{
		{"testdata/unknown-field", "testdata/unknown-field/policy.yaml:2:1",
			`unknown field "spec.failurepolicy"`},
		{"testdata/decided/rejected", "testdata/decided/rejected/policy.yaml:2:1",
			"code 422, at testdata/decided/rejected/policy.yaml:9:17: "},
		{"testdata/unserved", "testdata/unserved/", "apps/v1 Deploymen is not served"},
	} {
		report := runCases(t, tt.dir)
		if !strings.Contains(report.Summary, "failed: 1 failure") {
			t.Fatalf("%s: %s", tt.dir, text(report))
		}
		if f := report.Findings[0]; !strings.HasPrefix(f.Position.String(), tt.at) ||
			!strings.Contains(f.Message, tt.message) {
			t.Errorf("rejected at %s with %s; want %s and %s", f.Position, f.Message, tt.at, tt.message)
		}
	}
}

// TestPoliciesWithoutCases checks that each policy is validated or is a gap, also if no table has it.
func TestPoliciesWithoutCases(t *testing.T) {
	t.Parallel()
	named := func(name, expression string) string {
		return strings.Replace(validating, "{name: p}", "{name: "+name+"}", 1) + forConfigMaps +
			"  validations: [{expression: '" + expression + "'}]\n---\n"
	}
	report := runCases(t, writeFiles(t, map[string]string{
		"a/policy.yaml": named("tested", "true") + strings.Replace(named("unmatched", "true"), "configmaps", "pods", 1),
		"a/test.yaml":   "bind: true\ncases: [{name: a, create: " + configMap("") + "}]",
		"b/policy.yaml": named("untested", "true") + named("first", "a ==") + named("second", "oldSelf"),
	}))
	var got []string
	for _, f := range report.Findings {
		if f.Level == reports.LevelFailure {
			got = append(got, f.Item.Name)
		}
	}
	for _, gap := range report.Gaps {
		got = append(got, gap.Key)
	}
	want := []string{
		"ValidatingAdmissionPolicy first", "ValidatingAdmissionPolicy second", "gap policy unmatched", "gap policy untested",
		"gap expression tested spec.validations[0].expression",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestCoverage(t *testing.T) {
	t.Parallel()
	report := runCases(t, "testdata/decided")
	got := map[string]reports.ExpressionCoverage{}
	for _, p := range report.Coverage {
		for _, e := range p.Expressions {
			e.Expression = ""
			got[p.Name+" "+strings.TrimPrefix(e.Path, "spec.")] = e
		}
	}
	for name, want := range map[string]reports.ExpressionCoverage{
		"checks variables[0].expression": {Path: "spec.variables[0].expression", Line: 14, Boolean: true,
			True: 1, False: 2, Errors: 1},
		"checks matchConditions[0].expression": {Path: "spec.matchConditions[0].expression", Line: 11, Boolean: true,
			True: 6, False: 1},
		"checks validations[0].expression": {Path: "spec.validations[0].expression", Line: 16, Boolean: true,
			True: 4, False: 2},
		"changes mutations[0].jsonPatch.expression": {Path: "spec.mutations[0].jsonPatch.expression", Line: 48,
			Values: 1},
		"broken validations[0].expression": {Path: "spec.validations[0].expression", Line: 9, Boolean: true},
	} {
		if diff := cmp.Diff(want, got[name]); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

// TestCustomResources checks the results and the coverage of tests of a custom resource.
func TestCustomResources(t *testing.T) {
	t.Parallel()
	report := run(t, policy.Options{Paths: []string{"crd-example"}, CRDs: true})
	const schema = "spec.versions[0].schema.openAPIV3Schema.properties.spec."
	want := []string{
		"no-size pass; invalid",
		"too-large pass; invalid " + schema + "x-kubernetes-validations[0].rule",
		"same-size pass",
		"smaller pass; invalid " + schema + "properties.size.x-kubernetes-validations[0].rule",
		"another-class pass; invalid " + schema + "properties.class.x-kubernetes-validations[0].rule",
		"defaults pass", "unknown-fields pass", "fast pass",
	}
	got := lines(report.Cases)
	slices.Sort(want)
	slices.Sort(got)
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("results (-want +got):\n%s", diff)
	}
	if len(report.Coverage) != 1 {
		t.Fatalf("the coverage of %d CRDs", len(report.Coverage))
	}
	var rules []string
	for _, e := range report.Coverage[0].Expressions {
		rules = append(rules, fmt.Sprintf("%d %s: true %t, false %t, cost %t", e.Line, e.Expression, e.True > 0,
			e.False > 0, e.Cost > 0))
	}
	want = []string{
		"22 self.class != 'fast' || self.size <= 100: true true, false true, cost true",
		"29 self >= oldSelf: true true, false true, cost true",
		"35 self == oldSelf: true true, false true, cost true",
	}
	if diff := cmp.Diff(want, rules); diff != "" {
		t.Errorf("rules (-want +got):\n%s", diff)
	}
}

func TestInterrupted(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	report, err := policy.Test(ctx, policy.Options{Paths: []string{"testdata/decided"}})
	if !errors.Is(err, context.Canceled) || report.Verdict != reports.VerdictError || report.Tallies()[0].Checked > 0 {
		t.Errorf("error %v, report:\n%s", err, text(report))
	}
}

// TestEnvtest runs cases one after the other on a real API server. Each case's objects must be deleted before
// the next case.
func TestEnvtest(t *testing.T) {
	if os.Getenv("KUBEBUILDER_ASSETS") == "" {
		t.Skip("KUBEBUILDER_ASSETS is not set")
	}
	for _, options := range []policy.Options{
		{Paths: []string{"examples/replica-limits", "examples/image-registries"}},
		{Paths: []string{"crd-example"}, CRDs: true},
	} {
		options.Target.Name = target.Envtest
		report := run(t, options)
		if report.Verdict != reports.VerdictPassed || !strings.Contains(text(report), "NOTE input.left-out") {
			t.Error(text(report))
		}
	}
}
