package admission

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/internal/progress"
	"github.com/gatehouse-dev/gatehouse/suites/internal/runner"
)

// Run runs the selected cases in worker processes and returns the report. When ctx is done, the running
// cases clean up and the others are left out. Run returns a *reports.InputError if the options or the
// files that they name are invalid. Any other error means that the environment failed; if the run had
// started by then, the report has the results so far.
func Run(ctx context.Context, o RunOptions) (reports.Report, error) {
	j, err := newJob(o)
	if err != nil {
		return reports.Report{}, &reports.InputError{Err: err}
	}
	if err := j.confirm(cmp.Or(o.Progress, io.Discard), j.selected); err != nil {
		return reports.Report{}, err
	}
	start := time.Now()
	if o.OnStart != nil {
		unfinished := outcome{target: reports.TargetInfo{Name: o.Target.Name}, interrupted: reports.NotEnded}
		if err := o.OnStart(j.report(start, start, unfinished)); err != nil {
			return reports.Report{}, err
		}
	}
	var removeErr error
	if o.Failures != "" {
		removeErr = output.RemoveBundles(o.Failures)
	}
	shown := progress.New(o.Progress, costs(j.selected, j.times))
	w := newWorkers(j.RunOptions, shown)
	err = w.runGroups(ctx, j.selected)
	shown.End()
	report := j.report(start, time.Now(), w.outcome)
	return report, errors.Join(err, removeErr, j.writeBundles(report))
}

// outcome is what the workers have done.
type outcome struct {
	target      reports.TargetInfo
	results     map[string]reports.Result // of the cases that ran, by id
	interrupted string                    // why the run ended early, or ""
}

func (j *job) report(start, end time.Time, o outcome) reports.Report {
	return reports.New(reports.Run{
		Suite: reports.SuiteVersion(), Command: j.Command, Ledger: j.set.Ledger, Target: o.target,
		Selection: j.Selection, Exact: j.Exact, Known: j.known, Start: start, End: end, Interrupted: o.interrupted,
		Results: runner.AllResults(j.set.Cases, j.selected, o.results, j.Selection, o.interrupted),
	})
}

func (j *job) writeBundles(r reports.Report) error {
	if j.Failures == "" {
		return nil
	}
	bundles, err := output.Bundles(r, j.set)
	for _, b := range bundles {
		err = errors.Join(err, b.Write(j.Failures))
	}
	return err
}

// runGroups runs the cases. Those that need a server with other settings run last, on a second one.
func (w *workers) runGroups(ctx context.Context, cases []*format.LoadedCase) error {
	for _, group := range groupByServer(w.options.Target.Name, cases) {
		if err := w.runOnServer(ctx, group, len(cases)); err != nil || w.interrupted != "" {
			if w.interrupted == "" { // so that no report of this run passes
				w.interrupted, _, _ = strings.Cut(err.Error(), "\n")
			}
			return err
		}
	}
	return nil
}

// runOnServer starts an API server and runs cases on it. total is the number of cases of the run.
func (w *workers) runOnServer(ctx context.Context, cases []*format.LoadedCase, total int) (err error) {
	if ctx.Err() != nil {
		w.interrupted = context.Cause(ctx).Error()
		return nil
	}
	isFirst := w.target.Version == ""
	if isFirst {
		w.progress.Print("starting " + w.target.Name)
	} else {
		w.progress.Print("starting " + w.target.Name + " with other settings for the last cases")
	}
	t, err := share(ctx, w.options.Target, cases)
	if err != nil {
		if ctx.Err() != nil {
			w.interrupted, err = "interrupted while the target was starting", nil
		}
		return err
	}
	defer func() { err = errors.Join(err, t.close()) }()
	w.target = t.Info()
	if id := t.Labels()[runner.RunLabel]; id != "" {
		w.progress.Print(fmt.Sprintf("the objects of this run have the label %s=%s", runner.RunLabel, id))
		showLeftovers(ctx, t, w.progress)
	}
	if isFirst {
		noun := "cases"
		if total == 1 {
			noun = "case"
		}
		w.progress.Print(fmt.Sprintf("running %d %s on %s %s", total, noun, w.target.Name, w.target.VersionText()))
	}
	w.plan.Target = t.owner.Handover()
	return w.run(ctx, cases)
}
