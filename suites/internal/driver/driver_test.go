package driver

import (
	"context"
	"errors"
	"path/filepath"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/source"
)

// checking returns the function Run of a job that checks one file, and returns an error.
func checking(err error) func(context.Context, *reports.Result) error {
	return func(_ context.Context, r *reports.Result) error {
		r.Checked = append(r.Checked, FileItem("a.yaml"))
		return err
	}
}

func invalid() error {
	return &manifest.InvalidError{Position: manifest.Position{File: "a.yaml"}, Err: errors.New("it has no kind")}
}

func TestRun(t *testing.T) {
	broken := errors.New("broken")
	for name, test := range map[string]struct {
		read, run, save error
		// want is "" if the input is wrong, so that the run does not start.
		want    reports.Verdict
		wantErr error
	}{
		"all is well":          {want: reports.VerdictPassed},
		"wrong input":          {read: errors.Join(invalid(), broken), wantErr: broken},
		"an invalid manifest":  {read: invalid(), run: broken, want: reports.VerdictFailed},
		"a rejected manifest":  {run: invalid(), want: reports.VerdictFailed},
		"a limit":              {read: source.ErrBuildLimit, want: reports.VerdictError, wantErr: source.ErrBuildLimit},
		"the server fails":     {run: broken, want: reports.VerdictError, wantErr: broken},
		"a failure goes first": {run: errors.Join(broken, invalid()), want: reports.VerdictFailed, wantErr: broken},
		"the disk is full":     {save: broken, want: reports.VerdictError, wantErr: broken},
	} {
		t.Run(name, func(t *testing.T) {
			var first reports.Verdict
			o := Options{Unit: reports.KindFile}
			o.OnStart = func(unfinished reports.Report) error {
				first = unfinished.Verdict
				return nil
			}
			report, err := Run(t.Context(), o, Job{
				Read: func(*Baseline) error { return test.read },
				Run:  checking(test.run),
				Save: func(*reports.Result) error { return test.save },
			})
			if report.Verdict != test.want || !errors.Is(err, test.wantErr) {
				t.Errorf("got %q and %v, want %q and %v", report.Verdict, err, test.want, test.wantErr)
			}
			isWrongInput := test.want == ""
			if errors.As(err, new(*reports.InputError)) != isWrongInput ||
				(first == reports.VerdictError) == isWrongInput {
				t.Errorf("got the error %#v and the first verdict %q", err, first)
			}
		})
	}
}

func TestInterruption(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	cause := errors.New("interrupted")
	cancel(cause)
	report, err := Run(ctx, Options{Unit: reports.KindFile}, Job{Run: checking(nil)})
	if !errors.Is(err, cause) || report.Verdict != reports.VerdictError || len(report.Checked) != 1 {
		t.Errorf("got %v and %q, want an error with what was checked", err, report.Summary)
	}
}

func TestBaseline(t *testing.T) {
	path := filepath.Join(t.TempDir(), "baseline.yaml")
	for _, step := range []struct {
		name, focus string
		writes      bool
		found       error
		findings    int
	}{
		{name: "the entry is written", writes: true, found: invalid(), findings: 1},
		{name: "it accepts the finding", found: invalid(), findings: 1},
		{name: "a selection does not miss it", focus: "other"},
		{name: "a whole run has a note on it", findings: 1},
	} {
		o := Options{Unit: reports.KindFile, Selection: reports.Selection{Focus: step.focus}}
		o.Baseline, o.WriteBaseline = path, step.writes
		report, err := Run(t.Context(), o, Job{Run: checking(step.found)})
		if err != nil || report.ExitStatus != 0 || len(report.Findings) != step.findings {
			t.Errorf("%s: got %v, %q and the findings %+v", step.name, err, report.Summary, report.Findings)
		}
	}
}
