package suites_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/fixtures"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/policy"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// runTables runs the tables of a directory on fakeapi.
func runTables(ctx context.Context, t *testing.T, dir string) policy.Outcome {
	t.Helper()
	tables, err := fixtures.LoadTables(fixtures.TableOptions{}, dir)
	if err != nil {
		t.Fatal(err)
	}
	outcome, err := policy.Run(ctx, tables, policy.Options{Target: target.Options{Name: target.FakeAPI},
		Procs: runtime.GOMAXPROCS(0)})
	if err != nil {
		t.Fatal(err)
	}
	return outcome
}

// TestPolicyExamples checks that all examples pass, and that their cases cover all possible results of
// every expression.
func TestPolicyExamples(t *testing.T) {
	outcome := runTables(t.Context(), t, "policy/examples")
	for _, result := range outcome.Results {
		if result.Outcome != reports.Pass {
			t.Error(output.Describe(result))
		}
	}
	if covered, all := (reports.PolicyTests{Policies: outcome.Policies}).Covered(); covered != all ||
		len(outcome.Policies) < 12 {
		t.Errorf("%d of %d outcomes of %d policies are covered", covered, all, len(outcome.Policies))
	}
}

// lines returns one line for each result: the case and the decisions with their expressions. It
// omits policies that do not match the request by their rules or selectors.
func lines(results []reports.Result) []string {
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

func TestPolicyDecisions(t *testing.T) {
	outcome := runTables(t.Context(), t, "policy/testdata/decided")
	want := []string{
		"rejected-manifest fail",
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
	if diff := cmp.Diff(want, lines(outcome.Results)); diff != "" {
		t.Errorf("results (-want +got):\n%s", diff)
	}
}

// TestPolicyRejectedManifests checks that a failure names the position in the manifest that the server
// rejected. Unknown fields are errors, as with kubectl.
func TestPolicyRejectedManifests(t *testing.T) {
	for _, tt := range []struct{ dir, step, message string }{
		{"policy/testdata/unknown-field", "policy/testdata/unknown-field/policy.yaml:2:1",
			`unknown field "spec.failurepolicy"`},
		{"policy/testdata/decided/rejected", "policy/testdata/decided/rejected/policy.yaml:2:1",
			"code 422, at policy/testdata/decided/rejected/policy.yaml:9:17: "},
		{"policy/testdata/unserved", "steps[0]", "apps/v1 Deploymen is not served"},
	} {
		result := runTables(t.Context(), t, tt.dir).Results[0]
		if len(result.Failures) != 1 {
			t.Fatalf("%s: %s, %d failures", tt.dir, result.Outcome, len(result.Failures))
		}
		if f := result.Failures[0]; f.Step != tt.step || !strings.Contains(f.Message, tt.message) {
			t.Errorf("rejected at %s with %s; want %s and %s", f.Step, f.Message, tt.step, tt.message)
		}
	}
}

func TestPolicyCoverage(t *testing.T) {
	outcome := runTables(t.Context(), t, "policy/testdata/decided")
	got := map[string]reports.ExpressionCoverage{}
	for _, p := range outcome.Policies {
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

// TestNewTable checks the first cases for all example policies: the tables are valid, and their cases
// pass or fail, depending on the sample object.
func TestNewTable(t *testing.T) {
	dir := t.TempDir()
	manifests, err := fixtures.LoadManifests("policy/examples")
	if err != nil {
		t.Fatal(err)
	}
	tables := 0
	for _, m := range manifests {
		if !m.IsPolicy() {
			continue
		}
		tables++
		text, err := policy.NewTable(m, manifests)
		if err != nil {
			t.Fatal(err)
		}
		beside, err := filepath.Abs(filepath.Dir(m.Position.File))
		if err != nil {
			t.Fatal(err)
		}
		text += "manifests: [" + beside + "/policy.yaml]\n"
		name := m.Object.Unstructured().GetName() + ".yaml"
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	outcome := runTables(t.Context(), t, dir)
	got := map[string]reports.Outcome{}
	for _, result := range outcome.Results {
		if result.Outcome == reports.Error {
			t.Error(output.Describe(result))
		}
		got[strings.TrimPrefix(result.ID, dir+"/")] = result.Outcome
	}
	for id, want := range map[string]reports.Outcome{
		// the sample has no labels, and one replica
		"team-label/allowed": reports.Fail, "team-label/denied-by-validation-0": reports.Pass,
		"databases/allowed": reports.Pass, "databases/denied-by-validation-0": reports.Fail,
		"immutable-fields/allowed": reports.Pass, "protected-objects/allowed": reports.Pass,
		"latest-tags/warned-by-validation-0": reports.Fail, "sidecar-injection/changed": reports.Pass,
	} {
		if got[id] != want {
			t.Errorf("%s: %q, want %s", id, got[id], want)
		}
	}
	if tables < 15 {
		t.Errorf("only %d tables", tables)
	}
}

// TestCustomResources checks the results and the coverage of tests of a custom resource.
func TestCustomResources(t *testing.T) {
	tables, err := fixtures.LoadTables(fixtures.TableOptions{Definitions: true}, "policy/crd-example")
	if err != nil {
		t.Fatal(err)
	}
	options := policy.Options{Target: target.Options{Name: target.FakeAPI}, Definitions: true}
	outcome, err := policy.Run(t.Context(), tables, options)
	if err != nil {
		t.Fatal(err)
	}
	const schema = "spec.versions[0].schema.openAPIV3Schema.properties.spec."
	want := []string{
		"no-size pass; invalid",
		"too-large pass; invalid " + schema + "x-kubernetes-validations[0].rule",
		"same-size pass",
		"smaller pass; invalid " + schema + "properties.size.x-kubernetes-validations[0].rule",
		"another-class pass; invalid " + schema + "properties.class.x-kubernetes-validations[0].rule",
		"defaults pass", "unknown-fields pass", "fast pass",
	}
	got := lines(outcome.Results)
	slices.Sort(want)
	slices.Sort(got)
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("results (-want +got):\n%s", diff)
	}
	if len(outcome.Policies) != 1 {
		t.Fatalf("the coverage of %d definitions", len(outcome.Policies))
	}
	var rules []string
	for _, e := range outcome.Policies[0].Expressions {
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

// TestPolicyInterrupted checks that cases that did not run have no result.
func TestPolicyInterrupted(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if outcome := runTables(ctx, t, "policy/testdata/decided"); len(outcome.Results) > 0 {
		t.Errorf("%d results of a canceled run", len(outcome.Results))
	}
}

// TestPolicyEnvtest runs cases one after the other on a real API server. Each case's objects must be
// deleted before the next case.
func TestPolicyEnvtest(t *testing.T) {
	if os.Getenv("KUBEBUILDER_ASSETS") == "" {
		t.Skip("KUBEBUILDER_ASSETS is not set")
	}
	tables, err := fixtures.LoadTables(fixtures.TableOptions{}, "policy/examples/replica-limits", "policy/examples/image-registries")
	if err != nil {
		t.Fatal(err)
	}
	outcome, err := policy.Run(t.Context(), tables, policy.Options{Target: target.Options{Name: target.Envtest}})
	if err != nil {
		t.Fatal(err)
	}
	for _, result := range outcome.Results {
		if result.Outcome != reports.Pass {
			t.Error(output.Describe(result))
		}
	}
	if outcome.Policies != nil {
		t.Error("a real API server has recorded decisions")
	}
}

// TestCustomResourcesEnvtest compares the results of the example with those of a real API server.
func TestCustomResourcesEnvtest(t *testing.T) {
	if os.Getenv("KUBEBUILDER_ASSETS") == "" {
		t.Skip("KUBEBUILDER_ASSETS is not set")
	}
	tables, err := fixtures.LoadTables(fixtures.TableOptions{Definitions: true}, "policy/crd-example")
	if err != nil {
		t.Fatal(err)
	}
	outcome, err := policy.Run(t.Context(), tables, policy.Options{Target: target.Options{Name: target.Envtest},
		Definitions: true})
	if err != nil {
		t.Fatal(err)
	}
	for _, result := range outcome.Results {
		if result.Outcome != reports.Pass {
			t.Error(output.Describe(result))
		}
	}
}
