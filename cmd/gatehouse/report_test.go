package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
)

// shardReports writes the report.json of a whole run, and one for each of its shards, and returns
// their paths.
func shardReports(t *testing.T, outcomes ...reports.Outcome) (whole string, shards []string) {
	t.Helper()
	dir := t.TempDir()
	listed := &model.BehaviorList{Areas: []model.Area{{ID: "area", Title: "Area"}}}
	run := reports.Result{Target: reports.TargetInfo{Name: "fakeapi", Version: "v1.37.4"}, Start: time.Unix(0, 0),
		End: time.Unix(60, 0)}
	for i, o := range outcomes {
		id := string(rune('a' + i))
		listed.Behaviors = append(listed.Behaviors, model.Behavior{
			ID: "webhook." + id, Area: "area", Statement: "It is so.", Level: model.Must,
			Kind: model.Documented, Sources: []string{"x"}, API: []string{"v1"},
		})
		run.Cases = append(run.Cases, reports.Case{
			ID: "area/file/" + id, Area: "area", Behaviors: []string{"webhook." + id},
			File: "fixtures/area/file.yaml", Line: i + 1, Outcome: o, Start: time.Unix(int64(i), 0),
		})
	}
	write := func(name string, run reports.Result) string {
		run.Unit = reports.KindBehavior
		cases := run.Cases
		run.Cases = nil
		run.AddCases(cases)
		run.AddConformance(listed)
		path := filepath.Join(dir, name)
		if err := (output.Files{Paths: map[string]string{"json": path}}).Write(reports.New(run)); err != nil {
			t.Fatal(err)
		}
		return path
	}
	whole = write("whole.json", run)
	for i, r := range run.Cases {
		part := run
		part.Cases = slices.Clone(run.Cases)
		for j := range part.Cases {
			if j != i {
				part.Cases[j].Outcome, part.Cases[j].Cause = reports.NotRun, reports.CauseDeselected
			}
		}
		part.Selection.Shard = reports.Shard{Index: i + 1, Count: len(run.Cases)}.String()
		shards = append(shards, write(r.ID[len(r.ID)-1:]+".json", part))
	}
	return whole, shards
}

// runReport runs gatehouse report. Its error has the text of the standard error output.
func runReport(args ...string) (status int, stdout string, err error) {
	var out, problems strings.Builder
	status = run(context.Background(), append([]string{"report"}, args...), &out, &problems)
	if status != 0 {
		err = errors.New(problems.String())
	}
	return status, out.String(), err
}

func TestReport(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		outcomes []reports.Outcome
		status   int
		verdict  string
	}{
		"conformant": {[]reports.Outcome{reports.Pass, reports.Pass}, 0,
			"\nconformant: checked 2 of 2 behaviors\n"},
		"not conformant": {[]reports.Outcome{reports.Pass, reports.Fail}, 1,
			"\nnot conformant: 1 failure; checked 2 of 2 behaviors\n"},
		"error": {[]reports.Outcome{reports.Pass, reports.Error}, 3,
			"\nerror: 1 error, 1 gap; checked 1 of 2 behaviors\n"},
	} {
		t.Run(name, func(t *testing.T) {
			whole, shards := shardReports(t, tc.outcomes...)
			dir := t.TempDir()
			var written []string
			for run, from := range [][]string{{"--from", whole}, {"--from", shards[0], "--from", shards[1]},
				{"--from", shards[1], shards[0]}} {
				json, junit := filepath.Join(dir, "report.json"), filepath.Join(dir, "junit.xml")
				status, stdout, err := runReport(append(from, "--json", json, "--junit", junit)...)
				if status != tc.status {
					t.Errorf("%v: exit status %d (%v), want %d", from, status, err, tc.status)
				}
				if !strings.HasSuffix(stdout, tc.verdict) {
					t.Errorf("%v: want output that ends with %q, got\n%s", from, tc.verdict, stdout)
				}
				written = append(written, stdout+readFile(t, json)+readFile(t, junit))
				if diff := cmp.Diff(written[0], written[run]); diff != "" {
					t.Errorf("%v: the merged shards differ from the whole run (-whole +shards):\n%s", from, diff)
				}
			}
			if got, want := readFile(t, filepath.Join(dir, "report.json")), readFile(t, whole); got != want {
				t.Errorf("report.json changed when it was written again (-want +got):\n%s", cmp.Diff(want, got))
			}
		})
	}
}

// TestReportSideBySide checks that reports of different runs are shown side by side, and that the
// worst one determines the exit status.
func TestReportSideBySide(t *testing.T) {
	t.Parallel()
	good, _ := shardReports(t, reports.Pass, reports.Pass)
	inError, _ := shardReports(t, reports.Pass, reports.Error)
	bad, _ := shardReports(t, reports.Pass, reports.Fail)
	page, summary := filepath.Join(t.TempDir(), "report.html"), filepath.Join(t.TempDir(), "report.md")
	for _, tc := range []struct {
		from   []string
		status int
	}{
		{[]string{good, good}, 0},
		{[]string{good, inError}, exitEnvironment},
		{[]string{inError, bad, good}, exitNotConformant},
	} {
		status, stdout, err := runReport(
			append([]string{"--html", page, "--markdown", summary, "--from"}, tc.from...)...)
		if status != tc.status {
			t.Errorf("%d runs: exit status %d (%v), want %d", len(tc.from), status, err, tc.status)
		}
		if got := strings.Count(stdout, " of 2 behaviors\n"); got != len(tc.from) {
			t.Errorf("%d runs: %d verdicts are shown", len(tc.from), got)
		}
		last := fmt.Sprintf("fakeapi v1.37.4 (%d)", len(tc.from))
		for _, file := range []string{page, summary} {
			if !strings.Contains(readFile(t, file), last) {
				t.Errorf("%d runs: %s does not show %q", len(tc.from), file, last)
			}
		}
	}
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func TestReportErrors(t *testing.T) {
	t.Parallel()
	whole, shards := shardReports(t, reports.Pass, reports.Pass)
	dir := t.TempDir()
	broken := filepath.Join(dir, "broken.json")
	if err := os.WriteFile(broken, []byte(`{"schemaVersion": 1,`), 0o644); err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct {
		args   []string
		status int
		want   string
	}{
		"no input":     {nil, exitUsage, "--from: want the report.json of a run, or those of its shards"},
		"missing file": {[]string{"--from", "gone.json"}, exitUsage, "gone.json: no such file"},
		"truncated file": {[]string{"--from", broken}, exitUsage,
			broken + ": line 1, column 20: unexpected end of JSON input"},
		"reports of two runs": {[]string{"--from", whole, shards[0]}, exitUsage,
			whole + " is a complete run"},
		"two runs in one file": {[]string{"--junit", "x.xml", "--from", whole, whole}, exitUsage,
			"only --html and --markdown can contain several runs, but --from has 2"},
		"unwritable file": {[]string{"--from", whole, "--junit", dir}, exitEnvironment, "writing " + dir},
		"unknown flag":    {[]string{"--form", whole}, exitUsage, "unknown flag: --form"},
	} {
		t.Run(name, func(t *testing.T) {
			status, _, err := runReport(tc.args...)
			if status != tc.status || err == nil || !strings.Contains(err.Error(), tc.want) {
				t.Errorf("got %v with exit status %d, want %s with %d", err, status, tc.want, tc.status)
			}
		})
	}
}
