package junit

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/samples"
)

// removeFlavor removes the details that flavors add to test cases.
func removeFlavor(n *node) {
	if strings.TrimSpace(n.text) == "" { // indentation
		n.text = ""
	}
	if n.name == "testcase" {
		delete(n.attrs, "file")
		delete(n.attrs, "line")
		n.children = slices.DeleteFunc(n.children, func(c *node) bool { return c.name == "properties" })
	}
	for _, c := range n.children {
		removeFlavor(c)
	}
}

// TestFlavorsOnlyAdd checks that flavors only add details to the portable form.
func TestFlavorsOnlyAdd(t *testing.T) {
	schema := loadXSD(t, "testdata/junit.xsd")
	for name, run := range samples.Runs() {
		for _, flavor := range Flavor("").Values() {
			t.Run(name+", "+flavor, func(t *testing.T) {
				portable, _ := write(t, reports.New(run))
				root, _ := writeWith(t, reports.New(run), Options{Flavor: Flavor(flavor)})
				removeFlavor(portable)
				removeFlavor(root)
				for _, problem := range schema.validate(root, "") {
					t.Error(problem)
				}
				if diff := cmp.Diff(portable, root, cmp.AllowUnexported(node{}), cmpopts.EquateEmpty()); diff != "" {
					t.Errorf("(-portable +%s):\n%s", flavor, diff)
				}
			})
		}
	}
}

// TestGitLabReader checks that GitLab shows the file of each case and links the bundle of a failed
// one.
func TestGitLabReader(t *testing.T) {
	for name, tc := range map[string]struct {
		bundles string
		want    map[string]string // by case name
	}{
		"with bundles": {"out/failures", map[string]string{
			"update": "out/failures/matching-rules/operations/update/README.md"}},
		"without bundles": {"", nil},
	} {
		t.Run(name, func(t *testing.T) {
			root, _ := writeWith(t, reports.New(samples.BadRun()), Options{Flavor: GitLab, Bundles: tc.bundles})
			cases, problems := readAsGitLab(root)
			if len(problems) > 0 {
				t.Error(problems)
			}
			for _, id := range []string{"create", "update", "exec", "delete", "connect"} {
				const class = "envtest/matching-rules_gatehouse.envtest.matching-rules.operations"
				got := cases[class+"_matching-rules/operations/"+id]
				if got.file != "fixtures/matching-rules/operations.yaml" || got.attachment != tc.want[id] {
					t.Errorf("%s: file %q, attachment %q; want %q", id, got.file, got.attachment, tc.want[id])
				}
			}
		})
	}
}

// TestGitHubReader checks that annotations point to the failed expectation, or to the case if there
// is none.
func TestGitHubReader(t *testing.T) {
	root, _ := writeWith(t, reports.New(samples.BadRun()), Options{Flavor: GitHub})
	cases, problems := readAsGitHub(root)
	if len(problems) > 0 {
		t.Error(problems)
	}
	const file = "fixtures/matching-rules/operations.yaml"
	for id, want := range map[string]seen{
		"create": {status: "passed", line: 12},
		"update": {status: "failed", line: 31, text: "steps[1].expect.object.metadata.labels: label first is missing: " +
			`got second: "yes", want first: "yes" second: "yes"`},
		"exec":    {status: "skipped", line: 40},
		"delete":  {status: "skipped", line: 50},
		"connect": {status: "failed", line: 60, text: "webhook.order.by-name: setup[1]: connection refused"},
	} {
		got := cases[file+".matching-rules/operations/"+id]
		if got.status != want.status || got.line != want.line || got.text != want.text {
			t.Errorf("%s: got %+v, want %+v", id, got, want)
		}
	}
}

// TestTestGridReader checks that TestGrid finds the properties of cases, and latencies as metrics.
func TestTestGridReader(t *testing.T) {
	root, _ := writeWith(t, reports.New(samples.BadRun()), Options{Flavor: TestGrid})
	cases, problems := readAsTestGrid(root)
	if len(problems) > 0 {
		t.Error(problems)
	}
	update := cases["envtest/matching-rules.matching-rules/operations/update"]
	about := map[string][]string{
		"area": {"matching-rules"}, "behavior": {"webhook.match.scope.namespaced", "webhook.match.wildcard"},
		"level":              {"must"},
		"kubernetes-version": {"v1.37.4"}, "duration-seconds": {"0.010"}, "slowest-request-seconds": {"0.001"},
	}
	if diff := cmp.Diff(about, update.properties); diff != "" {
		t.Errorf("properties (-want +got):\n%s", diff)
	}
	for name, want := range map[string]map[string]float64{
		"envtest/matching-rules.matching-rules/operations/update": {
			"duration-seconds": 0.01, "slowest-request-seconds": 0.001,
		},
		"envtest/matching-rules.matching-rules/operations/exec": {}, // it was not run
		"envtest/run.run": {"duration-seconds": 83, "case-p50-seconds": 0.01, "case-p90-seconds": 0.01,
			"case-p99-seconds": 0.01, "case-p100-seconds": 0.01},
	} {
		if diff := cmp.Diff(want, cases[name].metrics); diff != "" {
			t.Errorf("%s: metrics (-want +got):\n%s", name, diff)
		}
	}
}

func TestPercentiles(t *testing.T) {
	of := func(milliseconds ...int) reports.Report {
		r := reports.New(reports.Result{Start: samples.Start, End: samples.Start.Add(time.Second)})
		for _, ms := range milliseconds {
			r.Cases = append(r.Cases, reports.Case{
				Outcome: reports.Pass, Duration: time.Duration(ms) * time.Millisecond})
		}
		return r
	}
	var hundred []int
	for i := range 100 {
		hundred = append(hundred, 100-i)
	}
	for name, tc := range map[string]struct {
		report reports.Report
		want   string
	}{
		"none":      {of(), ""},
		"one":       {of(7), "1.000 0.007 0.007 0.007 0.007"},
		"two":       {of(9, 7), "1.000 0.007 0.009 0.009 0.009"},
		"a hundred": {of(hundred...), "1.000 0.050 0.090 0.099 0.100"},
	} {
		t.Run(name, func(t *testing.T) {
			var values []string
			for _, p := range percentiles(tc.report) {
				values = append(values, p.Value)
			}
			if got := strings.Join(values, " "); got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}
