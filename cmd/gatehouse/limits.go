package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/gatehouse-dev/gatehouse/cmd/gatehouse/internal/limit"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/source"
)

// workerKey is the context key under which main stores the result of limit.Join: a *limit.Worker in
// the worker process, and a nil pointer in the process that the user started. If the key is absent,
// as in tests, the command runs without limits, because it cannot be restarted from os.Args.
type workerKey struct{}

// confinement protects the machine from a command's untrusted input. It limits the command's CPU
// time and memory, and gives it a source.Sandbox, which restricts the files that it can read.
type confinement struct {
	command *cobra.Command
	cpuTime time.Duration
	memory  resource.QuantityValue
	// startsProgram is true if the command starts the user's webhook. That program does not count
	// toward the limits, and a run that exceeds a limit gets time to stop it and to write its
	// reports.
	startsProgram bool
	// reporter and unit are used to write an error report if the worker process is killed. unit
	// becomes Result.Unit. reporter is nil if the command writes no reports.
	reporter *reporter
	unit     reports.ItemKind
}

func (c *confinement) addFlags(command *cobra.Command) {
	c.command, c.memory.Quantity = command, resource.MustParse("4Gi")
	set := command.Flags()
	set.DurationVar(&c.cpuTime, "max-cpu-time", 15*time.Minute,
		"on Linux, stop a run that needs more CPU time than this `DURATION`")
	set.Var(&c.memory, "max-memory", "on Linux, stop a run that needs more memory than this `QUANTITY`")
	if c.startsProgram {
		for _, name := range []string{"max-cpu-time", "max-memory"} {
			set.Lookup(name).Usage += "; the programs that it starts do not count"
		}
	}
}

// run calls work with a sandbox that allows paths, the files and directories on the command line.
// Where limits are supported, the process that the user started instead runs the same command line
// in a worker process, which then calls work.
func (c *confinement) run(ctx context.Context, paths []string, work func(*source.Sandbox) error) error {
	if c.cpuTime <= 0 {
		return usageError("--max-cpu-time is %v: want a positive duration, such as 15m", c.cpuTime)
	}
	if c.memory.Value() < 1<<20 {
		return usageError("--max-memory is %v: want a quantity such as 500Mi or 4Gi", &c.memory)
	}
	worker, isMain := ctx.Value(workerKey{}).(*limit.Worker)
	if isMain && worker == nil && limit.IsSupported {
		return c.supervise(ctx)
	}
	sandbox, err := newSandbox(ctx, paths...)
	if err != nil {
		return err
	}
	defer sandbox.Close()
	if worker != nil {
		sandbox.OnWork = func(inputs []string) { worker.SetWork(strings.Join(inputs, ", ")) }
	}
	return work(sandbox)
}

// supervise runs the command line in a worker process, within the limits. If the worker is killed
// or crashes, supervise writes reports with that error in its place.
func (c *confinement) supervise(ctx context.Context) error {
	setGrace(ctx, 2*graceWhileRunning) // longer than the worker's own grace period
	start := time.Now()
	options := limit.Options{Limits: limit.Limits{CPUTime: c.cpuTime, Memory: c.memory.Value()}, Explain: c.explain}
	if c.startsProgram {
		options.OnlyWorker, options.Grace = true, 2*graceWhileRunning
	}
	status, err := limit.Run(ctx, options)
	if err == nil {
		executionOf(ctx).hasReport.Store(true) // the worker wrote or removed the reports
		return exitWith(status)
	}
	stopped, isStopped := errors.AsType[*limit.StopError](err)
	if !isStopped {
		return err
	}
	if isTerminal(c.command.ErrOrStderr()) {
		c.command.PrintErrln() // ends the line with the progress
	}
	if stopped.Stacks != "" {
		err = internalError(stopped.Error(), stopped.Stacks)
	}
	subject := strings.Join(c.command.Flags().Args(), ", ")
	if c.startsProgram { // its arguments are not paths
		subject = "webhooks"
	}
	err = fmt.Errorf("%s: %w", strings.ReplaceAll(cmp.Or(stopped.Work, subject), "\n", " "), err)
	if c.reporter == nil {
		return err
	}
	report := reports.New(reports.Result{
		Name: strings.TrimPrefix(c.command.CommandPath(), "gatehouse "), Subject: subject, Unit: c.unit,
		Start: start, End: time.Now(), Error: err.Error(),
	})
	return c.reporter.run(c.command, func(onStart func(reports.Report) error) (reports.Report, error) {
		return report, errors.Join(err, onStart(report))
	})
}

// explain adds the flag that sets an exceeded limit, and its value, to the error. If the command
// generates inputs, it also says how to save CPU time.
func (c *confinement) explain(exceeded error) error {
	if !errors.Is(exceeded, limit.ErrCPUTime) {
		return fmt.Errorf("%w (--max-memory %v)", exceeded, &c.memory)
	}
	err := fmt.Errorf("%w (--max-cpu-time %v)", exceeded, c.cpuTime)
	if inputs, _ := c.command.Flags().GetInt("inputs"); inputs > 0 { // 0 for a command without the flag
		return fmt.Errorf("%w: raise the limit, or lower --inputs (now %d)", err, inputs)
	}
	return err
}
