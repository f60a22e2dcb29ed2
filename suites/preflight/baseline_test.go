package preflight_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/preflight"
)

// TestBaseline has one entry, for a Job that is too large for the limits of production.
func TestBaseline(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	write := func(name, text string) []string {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return []string{filepath.Join(dir, name)}
	}
	production, small := write("limits", limits), workload("Job", "a", "", "", "")
	run := func(cluster, manifests []string, writes bool) string {
		reporting := reports.Reporting{Baseline: filepath.Join(dir, "baseline"), WriteBaseline: writes}
		report, err := preflight.Check(t.Context(),
			preflight.Options{Cluster: cluster, Manifests: manifests, Reporting: reporting})
		if err != nil {
			t.Fatal(err)
		}
		return digest(report)
	}
	hasEntry := func() bool {
		text, _ := os.ReadFile(filepath.Join(dir, "baseline")) // without the file, there is no entry
		return strings.Contains(string(text), "key: preflight.pods Job default/a LimitRanger")
	}
	jobs := write("jobs", workload("Job", "a", "", "", large))
	if got := run(production, jobs, true); got != "passed: 1 accepted by the baseline; checked 1 of 1 object" {
		t.Errorf("the entry accepts nothing:\n%s", got)
	}
	got := run(production, write("other", workload("Job", "c", "", "", large)), false)
	hasNote := strings.Contains(got, "not tested without object Job default/a")
	if !hasNote || !strings.Contains(got, "failed: 1 failure;") {
		t.Errorf("for another Job:\n%s", got)
	}
	run(nil, jobs, true)
	if !hasEntry() {
		t.Error("a run for another cluster has removed the entry")
	}
	run(production, write("staging", small), true)
	if !hasEntry() {
		t.Error("a run for another file has removed the entry")
	}
	run(production, write("jobs", small), true)
	if hasEntry() {
		t.Error("the entry stays although the Job is fixed")
	}
}
