package admission

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/runner"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver/progress"
)

// Run runs the selected cases in worker processes and returns the report. When ctx is done, the running
// cases clean up and the others are left out. Run returns a *reports.InputError if the options or the
// files that they name are invalid. Any other error means that the environment failed or that ctx is done;
// if the run had started by then, the report has the results so far.
func Run(ctx context.Context, o RunOptions) (reports.Report, error) {
	j, err := newJob(o)
	if err != nil {
		return reports.Report{}, &reports.InputError{Err: err}
	}
	reporting := o.Reporting
	reporting.OnStart = func(unfinished reports.Report) error {
		if err := j.confirm(cmp.Or(o.Progress, io.Discard), j.selected); err != nil || o.OnStart == nil {
			return err
		}
		return o.OnStart(unfinished)
	}
	return driver.Run(ctx, driver.Options{
		Name: commandName, Subject: "Admission of " + o.Target.Name, Unit: reports.KindBehavior, Selection: j.Selection,
		Reporting: reporting, Target: o.Target.Name,
	}, driver.Job{Run: j.run, WouldFind: j.wouldFind, Save: j.save})
}

const commandName = "conformance"

func (j *job) run(ctx context.Context, result *reports.Result) error {
	var removeErr error
	if j.Failures != "" {
		removeErr = output.RemoveBundles(j.Failures)
	}
	shown := progress.NewCases(j.Progress, len(j.selected))
	w := newWorkers(j.RunOptions, shown)
	err := w.runGroups(ctx, j.selected)
	shown.End()
	result.Target, result.Exact, result.Error = w.target, j.Exact, w.interrupted
	result.Subject = strings.TrimSpace(result.Subject + " " + w.target.VersionText())
	result.AddCases(runner.AllResults(j.set.Cases, j.selected, w.results, j.Selection, w.interrupted))
	result.AddConformance(j.set.BehaviorList)
	return errors.Join(err, removeErr)
}

// wouldFind reports whether the run would have found a key of the baseline.
func (j *job) wouldFind(r reports.Result, key string) bool {
	i := slices.IndexFunc(r.Cases, func(c reports.Case) bool { return c.Key() == key })
	if i >= 0 {
		return r.Cases[i].Outcome == reports.Pass
	}
	return !j.Selection.Partial() && len(j.Files) == 0
}

// save writes a bundle for each case that has failed or ended in an error, unless the baseline accepts it.
func (j *job) save(result *reports.Result) error {
	var errs []error
	for i, c := range result.Cases {
		if j.Failures == "" || c.Outcome != reports.Fail && c.Outcome != reports.Error {
			continue
		}
		c.Saved = reports.Saved{Root: j.Failures, Name: output.BundleName(c.ID)}
		if at := slices.IndexFunc(result.Findings, func(f reports.Finding) bool { return f.Case == c.ID }); at >= 0 {
			if result.Findings[at].Accepted != "" {
				continue
			}
			result.Findings[at].Saved = c.Saved
		}
		result.Cases[i] = c
		errs = append(errs, output.Save(*result, c.Finding(), ""))
	}
	return errors.Join(errs...)
}

// outcome is what the workers have done.
type outcome struct {
	target      reports.TargetInfo
	results     map[string]reports.Case // of the cases that ran, by id
	interrupted string                  // why the run ended early, or ""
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
