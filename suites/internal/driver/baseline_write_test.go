package driver_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver"
)

func readBaseline(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func sample(file string) reports.Item {
	return reports.Item{Kind: reports.KindSample, Name: "v1 Pod web", Position: manifest.Position{File: file}}
}

func TestOnlyWhatWasTestedAgainIsRemoved(t *testing.T) {
	for name, test := range map[string]struct {
		isSporadic bool
		change     func(*reports.Result)
		isKept     bool
		note       string
	}{
		"the same run":    {change: func(*reports.Result) {}},
		"it is sporadic":  {isSporadic: true, change: func(*reports.Result) {}, isKept: true},
		"another command": {change: func(r *reports.Result) { r.Name = "policy test" }, isKept: true},
		"another target":  {change: func(r *reports.Result) { r.Target.Name = "envtest" }, isKept: true},
		"another version": {
			change: func(r *reports.Result) { r.Target = reports.TargetInfo{Name: "fakeapi", Version: "v1.34.0+a"} },
			isKept: true,
		},
		"another webhook": {
			change: func(r *reports.Result) { r.Checked[0].Name = "c" },
			isKept: true, note: "not tested without webhook a: rule crash",
		},
		"a namesake of the sample": {
			change: func(r *reports.Result) { r.Checked[1] = sample("other.yaml") },
			isKept: true, note: "not tested without sample v1 Pod web in web.yaml: rule crash",
		},
	} {
		t.Run(name, func(t *testing.T) {
			first, second := newResult(), newResult()
			first.Checked, second.Checked = append(first.Checked, sample("web.yaml")), append(second.Checked, sample("./web.yaml"))
			first.Add(reports.Rule{ID: "rule", Level: reports.LevelFailure}, reports.Finding{
				Key: "crash", Item: first.Checked[0], Input: sample("web.yaml"), IsSporadic: test.isSporadic,
			})
			path := writeBaseline(t, "")
			apply(t, path, true, first)
			test.change(&second)
			var notes []string
			for _, f := range apply(t, path, true, second).Findings {
				notes = append(notes, f.Message)
			}
			got := readBaseline(t, path)
			if strings.Contains(got, "rule crash") != test.isKept || strings.Join(notes, "; ") != test.note {
				t.Errorf("got the notes %q and\n%s", notes, got)
			}
		})
	}
}

func TestEntryOfAFlakyCaseStays(t *testing.T) {
	const flaky = "- {key: gap unstable a/b/c}\n- {key: gap short-waits a/b/c}\n"
	path, r := writeBaseline(t, flaky+"- {key: case a/b/c}\n- {key: gap webhook b}\n"), newResult()
	r.AddCases([]reports.Case{{ID: "a/b/c", Outcome: reports.Pass}})
	apply(t, path, true, r)
	if got, want := readBaseline(t, path), flaky+"- {key: gap webhook b}\n"; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestUnchangedBaselineKeepsItsBytes(t *testing.T) {
	const text = "\ufeff---\r\n\r\n  -   key:   \"gap webhook b\"   # ours\r\n\r\n"
	path := writeBaseline(t, text)
	apply(t, path, true, newResult())
	if got := readBaseline(t, path); got != text {
		t.Errorf("got %q, want %q", got, text)
	}
}

func TestLastEntryIsRemoved(t *testing.T) {
	for _, mark := range []string{"", "\ufeff"} {
		first, second := newResult(reports.LevelFailure), newResult()
		first.Gaps, second.Gaps = nil, nil
		path := writeBaseline(t, "\n")
		apply(t, path, true, first)
		path = writeBaseline(t, mark+strings.TrimSpace(readBaseline(t, path))+"\n  # about the next one\n")
		apply(t, path, true, second)
		if got, want := readBaseline(t, path), mark+"# about the next one\n"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestGapIsAcceptedWithItsCause(t *testing.T) {
	for baseline, want := range map[string]bool{
		"[{key: rule failure}, {key: rule warning}]": true, "[{key: rule failure}]": false,
		"[{key: rule failure}, {key: rule warning, expires: 2020-01-01}]": false,
	} {
		r := newResult(reports.LevelFailure, reports.LevelWarning, reports.LevelNote)
		r.Gaps[0].Follows = "rule"
		if got := apply(t, writeBaseline(t, baseline), false, r).Gaps[0].Accepted != ""; got != want {
			t.Errorf("%s: the gap is accepted: %t, want %t", baseline, got, want)
		}
	}
	r := newResult(reports.LevelNote)
	r.Gaps[0].Follows = "rule"
	if report := apply(t, writeBaseline(t, "[{key: rule note}]"), false, r); report.Verdict != reports.VerdictPartial {
		t.Errorf("without a cause, got %s", report.Summary)
	}
}

// writing returns the options of a run with --write-baseline.
func writing(path string) driver.Options {
	return driver.Options{Unit: reports.KindFile, Reporting: reports.Reporting{Baseline: path, WriteBaseline: true}}
}

// finding returns the function Run of a job that checks a file, and has a failure for it.
func finding(file string) func(context.Context, *reports.Result) error {
	return func(_ context.Context, r *reports.Result) error {
		r.Checked = append(r.Checked, driver.FileItem(file))
		r.Add(reports.Rule{ID: "rule", Level: reports.LevelFailure}, reports.Finding{Key: file, Item: r.Checked[0]})
		return nil
	}
}

func TestRunsAtOnceLoseNothing(t *testing.T) {
	const runs = 16
	path := filepath.Join(t.TempDir(), "new", "baseline.yaml")
	var haveRead, all sync.WaitGroup
	haveRead.Add(runs)
	for i := range runs {
		all.Go(func() {
			awaitOthers := func(*driver.Baseline) error {
				haveRead.Done()
				haveRead.Wait()
				return nil
			}
			job := driver.Job{Read: awaitOthers, Run: finding(fmt.Sprint(i, ".yaml"))}
			if _, err := driver.Run(t.Context(), writing(path), job); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	files, _ := os.ReadDir(filepath.Dir(path))
	if got := readBaseline(t, path); strings.Count(got, "- key: ") != runs || len(files) != 1 {
		t.Errorf("got the files %v, and the baseline\n%s", files, got)
	}
}

func TestErrorWritesNoBaseline(t *testing.T) {
	broken := errors.New("broken")
	typo := &manifest.InvalidError{Position: manifest.Position{File: "a.yaml"}, Err: broken}
	out := filepath.Join(t.TempDir(), "out")
	for name, job := range map[string]driver.Job{
		"only a typo was found":     {Read: func(*driver.Baseline) error { return typo }},
		"a finding cannot be saved": {Run: finding("a.yaml"), Save: func(*reports.Result) error { return broken }},
		"the reports cannot be written": {Run: finding("a.yaml"), Save: func(*reports.Result) error {
			return errors.Join(os.RemoveAll(out), os.WriteFile(out, nil, 0o600))
		}},
	} {
		const before = "# ours\n"
		o := writing(writeBaseline(t, before))
		o.Reports = output.Files{Dir: out}
		_ = os.RemoveAll(out) // Run reports a directory that it cannot make
		report, _ := driver.Run(t.Context(), o, job)
		got := readBaseline(t, o.Baseline)
		if got != before || report.ExitStatus == 0 || !strings.Contains(fmt.Sprint(report.Statistics), "did not write") {
			t.Errorf("%s: got %q, %q and\n%s", name, report.Summary, report.Statistics, got)
		}
	}
}
