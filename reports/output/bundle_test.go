package output

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
	"github.com/gatehouse-dev/gatehouse/reports/internal/samples"
)

// bundleSet returns a fixture with a case for each result of badRun.
func bundleSet(t *testing.T) *format.Set {
	t.Helper()
	set, err := format.Load(fstest.MapFS{
		"behaviors.yaml": {Data: []byte(`
areas: [{id: matching-rules, title: Rules, description: Rules.}]
behaviors: [{id: webhook.a, area: matching-rules, statement: It is so., level: must, kind: documented, sources: [x], api: [v1]}]
`)},
		"matching-rules/operations.yaml": {Data: []byte(`
title: Rules select by operation
behaviors: [webhook.a]
steps: [{get: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${what}"}}}]
cases:
- {name: create, set: {what: a}}
- {name: update, set: {what: b}}
- {name: exec, set: {what: c}}
- {name: delete, set: {what: d}}
- {name: connect, set: {what: e}}
`)},
	}, format.Options{Name: "fixtures"})
	if err != nil {
		t.Fatal(err)
	}
	return set
}

// TestBundles checks that the cases that failed or ended in an error get a bundle, and that the
// report and the case can be read from it.
func TestBundles(t *testing.T) {
	report, set, dir := reports.New(samples.BadRun()), bundleSet(t), filepath.Join(t.TempDir(), "failures")
	bundles, err := Bundles(report, set)
	if err != nil {
		t.Fatal(err)
	}
	var ids []string
	for _, b := range bundles {
		ids = append(ids, b.Report.Results[0].ID)
		if err := b.Write(dir); err != nil {
			t.Fatal(err)
		}
	}
	if want := []string{"matching-rules/operations/update",
		"matching-rules/operations/connect"}; !slices.Equal(ids, want) {
		t.Fatalf("bundles of %q, want %q", ids, want)
	}
	update := filepath.Join(dir, "matching-rules", "operations", "update")
	if got, want := fileNames(t, update), "README.md fixture report.json transcript.txt"; got != want {
		t.Errorf("the bundle holds %s, want %s", got, want)
	}
	if got, want := fileText1(t, filepath.Join(update, layout.BundleReadme)), bundles[0].readme(update); got != want {
		t.Errorf("the README is %q, want %q", got, want)
	}
	samples.Golden(t, "bundle-readme.md", []byte(bundles[0].readme("out/failures/matching-rules/operations/update")))
	samples.Golden(t, "bundle-transcript.txt", []byte(fileText1(t, filepath.Join(update, transcriptFile))))

	found, err := FindBundles(dir)
	if err != nil || len(found) != 2 {
		t.Fatalf("found %q, %v", found, err)
	}
	alone, c, err := ReadBundle(update)
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(report.Results, func(r reports.Result) bool { return r.ID == c.ID })
	if diff := cmp.Diff(samples.JSON(t, reports.Report{Results: report.Results[i : i+1]}),
		samples.JSON(t, reports.Report{Results: alone.Results})); diff != "" {
		t.Errorf("the result (-of the run +of the bundle):\n%s", diff)
	}
	if diff := cmp.Diff(report.Target, alone.Target); diff != "" {
		t.Errorf("the target (-of the run +of the bundle):\n%s", diff)
	}
	if alone.Verdict != reports.NotConformant {
		t.Errorf("the verdict is %s", alone.Verdict)
	}
	if step, err := c.ResolveStep(0, format.Vars{}); err != nil || step.Get.Unstructured().GetName() != "b" {
		t.Errorf("its step is %v, %v", step, err)
	}
}

func TestBundlesWithoutFailures(t *testing.T) {
	unexpected := samples.Run(samples.Passing()...)
	unexpected.Known = []reports.KnownFailure{{ID: unexpected.Results[0].ID, Reason: "x", Expires: "2026-12-31"}}
	for name, run := range map[string]reports.Run{"all pass": samples.Run(samples.Passing()...),
		"an unexpected pass": unexpected} {
		if bundles, err := Bundles(reports.New(run), bundleSet(t)); err != nil || len(bundles) != 0 {
			t.Errorf("%s: %d bundles, %v", name, len(bundles), err)
		}
	}
}

func TestBundlePath(t *testing.T) {
	for id, want := range map[string]string{"a/b/c": "a/b/c", "../../etc": "etc", "/a//b": "a/b"} {
		if got := layout.BundlePath(id); got != want {
			t.Errorf("%q: got %q, want %q", id, got, want)
		}
	}
}

// TestRemoveBundles checks that the bundles of earlier runs are removed and other files stay.
func TestRemoveBundles(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "failures")
	if err := RemoveBundles(dir); err != nil {
		t.Errorf("no directory: %v", err)
	}
	bundles, err := Bundles(reports.New(samples.BadRun()), bundleSet(t))
	if err != nil {
		t.Fatal(err)
	}
	for _, b := range bundles {
		if err := b.Write(dir); err != nil {
			t.Fatal(err)
		}
	}
	mine := filepath.Join(dir, "matching-rules", "report.json")
	if err := os.WriteFile(mine, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if err := RemoveBundles(dir); err != nil {
		t.Fatal(err)
	}
	if got := fileNames(t, filepath.Dir(mine)); got != "report.json" {
		t.Errorf("there is %q, want the file that is no bundle alone", got)
	}
	if err := errors.Join(os.Remove(mine), bundles[0].Write(dir), RemoveBundles(dir)); err != nil {
		t.Fatal(err)
	}
	if got := fileNames(t, filepath.Dir(dir)); got != "" {
		t.Errorf("there is %q, want nothing", got)
	}
}

func TestWriteBundleErrors(t *testing.T) {
	bundles, err := Bundles(reports.New(samples.BadRun()), bundleSet(t))
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if err := bundles[0].Write(file); err == nil || !strings.Contains(err.Error(), "writing "+file) {
		t.Errorf("got %v", err)
	}
}

func TestReadBundleRejects(t *testing.T) {
	bundles, err := Bundles(reports.New(samples.BadRun()), bundleSet(t))
	if err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct {
		change func(b *Bundle)
		want   string
	}{
		"another case": {func(b *Bundle) { b.Fixture = bundles[1].Fixture }, "not the bundle of a case"},
		"a damaged table": {func(b *Bundle) { b.Fixture = map[string][]byte{"behaviors.yaml": []byte("areas: 1\n")} },
			"behaviors.yaml:1:8"},
		"no fixture":       {func(b *Bundle) { b.Fixture = nil }, "fixture"},
		"a damaged report": {func(b *Bundle) { b.Report.Verdict = reports.Conformant }, "report.json: the verdict is"},
	} {
		t.Run(name, func(t *testing.T) {
			dir, b := t.TempDir(), bundles[0]
			tc.change(&b)
			if err := b.Write(dir); err != nil {
				t.Fatal(err)
			}
			if _, _, err := ReadBundle(filepath.Join(dir, layout.BundlePath(b.Report.Results[0].ID))); err == nil ||
				!strings.Contains(err.Error(), tc.want) {
				t.Errorf("got %v, want %s", err, tc.want)
			}
		})
	}
	if _, _, err := ReadBundle(t.TempDir()); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("an empty directory: %v", err)
	}
}

func TestReplay(t *testing.T) {
	failed := reports.New(samples.BadRun()).Results[1] // the case update
	before := reports.New(samples.Run(failed))
	fakeapi := reports.TargetInfo{Name: "fakeapi", Version: "v1.37.3+gatehouse"}
	passed, other, left := failed, failed, failed
	passed.Outcome, passed.Failures, passed.Transcript = reports.Pass, nil, nil
	other.Failures = failed.Failures[:1]
	other.Transcript = slices.Clone(failed.Transcript)
	other.Transcript[1].Code = 201
	broken := failed
	broken.Outcome, broken.Failures = reports.Error, []reports.Failure{{Message: "connection refused"}}
	left.Outcome, left.Cause, left.Reason, left.Failures, left.Transcript = reports.NotRun, reports.CauseTarget,
		"hooks: the target cannot", nil, nil
	var all strings.Builder
	for _, now := range []reports.Result{passed, failed, other, broken, left} {
		if err := WriteReplay(&all, before, fakeapi, now, reports.TextOptions{}); err != nil {
			t.Fatal(err)
		}
		all.WriteString("----\n")
	}
	samples.Golden(t, "replay.txt", []byte(all.String()))
}

func fileText1(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// fileNames returns the names in a directory.
func fileNames(t *testing.T, dir string) string {
	t.Helper()
	list, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, e := range list {
		names = append(names, e.Name())
	}
	return strings.Join(names, " ")
}
