package admission

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/util/workqueue"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver/progress"
)

// Run runs the selected cases in goroutines and returns the report. When ctx is done, the running
// cases clean up and the others are left out. Run returns a *reports.InputError if the options or the
// files that they name are invalid. Any other error means that the environment failed or that ctx is done;
// if the run had started by then, the report has the results so far.
//
// A nil error is not a verdict: Run also returns it if cases fail. Check the report's ExitStatus.
func Run(ctx context.Context, o Options) (reports.Report, error) {
	j, err := newJob(o)
	if err != nil {
		return reports.Report{}, err
	}
	if err := j.confirm(ctx); err != nil {
		return reports.Report{}, err
	}
	return j.report(ctx, j.run)
}

// List writes a line with the id and the title of each selected case. It uses no API server. Like
// [Run], it returns a *reports.InputError for invalid options.
func List(w io.Writer, o Options) error {
	j, err := newJob(o)
	if err != nil {
		return err
	}
	for _, c := range j.selected {
		if _, err := fmt.Fprintln(w, c.ID, c.Title); err != nil {
			return err
		}
	}
	return nil
}

func (j *job) run(ctx context.Context) outcome {
	o := outcome{start: time.Now(), results: map[string]reports.Case{}}
	shown := progress.NewCases(j.Progress, len(j.selected))
	defer shown.End()
	shown.Print("starting " + j.Target.Name)
	s, err := j.openServers(ctx, shown.Print)
	if err != nil {
		o.err = err
		return o
	}
	o.target = s.target.Info()
	if s.target.IsExistingCluster() {
		shown.Print(fmt.Sprintf("the objects of this run have the label %s=%s", RunLabel, s.target.Labels()[RunLabel]))
	}
	count := reports.Count(len(j.selected), reports.KindCase)
	shown.Print(fmt.Sprintf("running %s on %s", count, o.target.Title()))

	var mu sync.Mutex
	runCase := func(ctx context.Context, c *format.LoadedCase) error {
		mu.Lock()
		shown.Started(c.ID)
		mu.Unlock()
		result, fatal := s.runCase(ctx, c)
		mu.Lock()
		defer mu.Unlock()
		o.results[c.ID] = result
		if result.Outcome == reports.Fail && j.baseline.Accepts(result.Key()) {
			shown.Accepted()
		} else {
			shown.Finished(result)
		}
		return fatal
	}
	o.err = errors.Join(schedule(ctx, j.selected, j.procs(), runCase), s.close())
	o.incidents = s.incidents
	return o
}

// schedule calls run for each case, in at most procs goroutines. Serial cases run last, and alone. The first
// error ends the run.
func schedule(
	ctx context.Context, cases []*format.LoadedCase, procs int, run func(context.Context, *format.LoadedCase) error,
) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	runUnlessStopped := func(c *format.LoadedCase) {
		defer utilruntime.HandleCrash()
		if ctx.Err() != nil {
			return
		}
		if err := run(ctx, c); err != nil {
			stop(err)
		}
	}
	parallel := slices.DeleteFunc(slices.Clone(cases), func(c *format.LoadedCase) bool { return c.Serial })
	order := rand.New(rand.NewPCG(1, 1)).Perm(len(parallel)) // spreads the slow cases over the run
	workqueue.ParallelizeUntil(ctx, procs, len(parallel), func(i int) { runUnlessStopped(parallel[order[i]]) })
	for _, c := range cases {
		if c.Serial {
			runUnlessStopped(c)
		}
	}
	return context.Cause(ctx)
}
