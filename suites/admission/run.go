package admission

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/runner"
	"github.com/gatehouse-dev/gatehouse/suites/target"
	"github.com/gatehouse-dev/gatehouse/suites/target/remote"
)

// Source says where the cases are.
type Source struct {
	// Builtin is a directory that replaces the built-in cases, or "".
	Builtin string `json:"builtin,omitempty"`
	// Dirs are directories with more cases, each with its own ledger.
	Dirs []string `json:"dirs,omitempty"`
}

// Load returns the cases in these files, given as AREA/FILE.yaml, or all cases if only is empty.
func (s Source) Load(only ...string) (*fixtures.Set, error) {
	var set *fixtures.Set
	var err error
	switch {
	case s.Builtin != "":
		set, err = fixtures.Load(os.DirFS(s.Builtin),
			fixtures.Options{Name: filepath.ToSlash(filepath.Clean(s.Builtin)), Only: only})
	case len(only) > 0:
		set, err = fixtures.BuiltinOnly(only...)
	default:
		set, err = fixtures.Builtin()
	}
	if err != nil || len(s.Dirs) == 0 {
		return set, err
	}
	all, errs := []*fixtures.Set{set}, []error(nil)
	for _, dir := range s.Dirs {
		more, err := fixtures.LoadDir(dir, only...)
		all, errs = append(all, more), append(errs, err)
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	return fixtures.Merge(all...)
}

// FileOf returns the file that contains the case with this id, as AREA/FILE.yaml.
func FileOf(id string) string { return path.Dir(id) + ".yaml" }

// RunOptions say where and how [Run] runs cases. All fields are required.
type RunOptions struct {
	// Target is the API server. Run sets its Needs.
	Target target.Options
	// Source is where the cases were loaded from.
	Source Source
	// Strictness says whether a difference in wording fails a case.
	Strictness fixtures.Strictness
	// Worker is the command line of a program that calls [RunWorker].
	Worker []string
	// Procs is the number of workers.
	Procs int
	// Progress shows the progress.
	Progress Progress
}

// Progress shows the progress of a run. Its methods are not called concurrently.
type Progress interface {
	// Print shows a message, such as the start of an API server.
	Print(text string)
	// Started is called before a case runs.
	Started(id string)
	// Finished is called with the result of a case.
	Finished(reports.Result)
	// Tick is called every second while cases run.
	Tick()
}

// Outcome is the result of a run.
type Outcome struct {
	// Target describes the API server.
	Target reports.TargetInfo
	// Results are the results of the cases that ran, by id.
	Results map[string]reports.Result
	// Interrupted says why the run ended early. It is empty if the run was complete.
	Interrupted string
}

// Run runs cases on the target, in worker processes. Cases that need a server with other settings
// run last, on a second one. When ctx is done, the running cases clean up and the others are left
// out. An error means that the environment failed; the outcome is valid then too.
func Run(ctx context.Context, cases []*fixtures.LoadedCase, o RunOptions) (Outcome, error) {
	w := newWorkers(o)
	for _, part := range target.GroupByServer(o.Target.Name, cases) {
		if err := w.runOnServer(ctx, part, len(cases)); err != nil || w.Interrupted != "" {
			if w.Interrupted == "" { // so that no report of this run passes
				w.Interrupted, _, _ = strings.Cut(err.Error(), "\n")
			}
			return w.Outcome, err
		}
	}
	return w.Outcome, nil
}

// runOnServer starts an API server and runs cases on it. total is the number of cases of the run.
func (w *workers) runOnServer(ctx context.Context, cases []*fixtures.LoadedCase, total int) (err error) {
	if ctx.Err() != nil {
		w.Interrupted = context.Cause(ctx).Error()
		return nil
	}
	options, progress := w.options.Target, w.options.Progress
	options.Needs = target.Needs(cases)
	isFirst := w.Target.Version == ""
	if isFirst {
		progress.Print("starting " + options.Name)
	} else {
		progress.Print("starting " + options.Name + " with other settings for the last cases")
	}
	t, err := target.Open(ctx, options)
	if err != nil {
		if ctx.Err() != nil {
			w.Interrupted, err = "interrupted while the target was starting", nil
		}
		return err
	}
	defer func() { err = errors.Join(err, t.Stop()) }()
	w.Target = t.Info()
	owner, err := remote.Serve(t)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, owner.Close()) }()
	if id := t.Labels()[runner.RunLabel]; id != "" {
		progress.Print(fmt.Sprintf("the objects of this run have the label %s=%s", runner.RunLabel, id))
		showLeftovers(ctx, t, progress)
	}
	if isFirst {
		noun := "cases"
		if total == 1 {
			noun = "case"
		}
		progress.Print(fmt.Sprintf("running %d %s on %s %s", total, noun, w.Target.Name, w.Target.VersionText()))
	}
	w.plan.Target = owner.Handover()
	return w.run(ctx, cases)
}

// showLeftovers says whether a cluster has objects of other runs.
func showLeftovers(ctx context.Context, t runner.Target, progress Progress) {
	leftovers, err := runner.FindLeftovers(ctx, t.RESTConfig(), "")
	runs := sets.New[string]()
	for _, left := range leftovers {
		runs.Insert(left.Run)
	}
	switch {
	case err != nil:
		progress.Print("warning: could not look for objects of earlier runs: " + err.Error())
	case len(leftovers) > 0:
		progress.Print(fmt.Sprintf("warning: the cluster has objects of other runs (%d, of %s); "+
			"when these runs have ended, remove them with gatehouse conformance cleanup",
			len(leftovers), strings.Join(sets.List(runs), ", ")))
	}
}
