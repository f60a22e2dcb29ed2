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

// workerKey is the key of a *limit.Worker in the context of main. It is nil in the process that the user has
// started. Without the key, as in tests, the command line is not that of the process, and runs without limits.
type workerKey struct{}

// confinement runs a command that is safe for the files of strangers: with a Sandbox, and within limits.
type confinement struct {
	command *cobra.Command
	cpuTime time.Duration
	memory  resource.QuantityValue
	// reporter and unit make the reports of a run that is stopped.
	reporter *reporter
	unit     reports.ItemKind
}

func (c *confinement) addFlags(command *cobra.Command) {
	c.command, c.memory.Quantity = command, resource.MustParse("4Gi")
	set := command.Flags()
	set.DurationVar(&c.cpuTime, "max-cpu-time", 15*time.Minute,
		"on Linux, stop a run that needs more CPU time than this `DURATION`")
	set.Var(&c.memory, "max-memory", "on Linux, stop a run that needs more memory than this `QUANTITY`")
}

// run calls work, if possible in a worker. paths are the files and directories on the command line.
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

// supervise runs the command line in a worker. If that is stopped, supervise writes the reports.
func (c *confinement) supervise(ctx context.Context) error {
	setGrace(ctx, 2*graceWhileRunning) // the worker has its own
	start := time.Now()
	status, err := limit.Run(ctx, limit.Limits{CPUTime: c.cpuTime, Memory: c.memory.Value()})
	if err == nil {
		executionOf(ctx).hasReport.Store(true) // the worker has written or removed them
		return exitWith(status)
	}
	stopped, isStopped := errors.AsType[*limit.StopError](err)
	if !isStopped {
		return err
	}
	if isTerminal(c.command.ErrOrStderr()) {
		c.command.PrintErrln() // ends the line with the progress
	}
	args := c.command.Flags().Args()
	subject := strings.Join(args, ", ")
	err = fmt.Errorf("%s: %w", strings.ReplaceAll(cmp.Or(stopped.Work, subject), "\n", " "), c.explain(stopped))
	report := reports.New(reports.Result{
		Name: strings.TrimPrefix(c.command.CommandPath(), "gatehouse "), Subject: subject, Unit: c.unit,
		Start: start, End: time.Now(), Error: err.Error(),
	})
	return c.reporter.run(c.command, func(onStart func(reports.Report) error) (reports.Report, error) {
		return report, errors.Join(err, onStart(report))
	})
}

// explain adds to the cause of a stop what the user can do.
func (c *confinement) explain(stopped *limit.StopError) error {
	switch {
	case errors.Is(stopped, limit.ErrCPUTime):
		return fmt.Errorf("%w (--max-cpu-time %v)", stopped, c.cpuTime)
	case errors.Is(stopped, limit.ErrMemory):
		return fmt.Errorf("%w (--max-memory %v)", stopped, &c.memory)
	case stopped.Stacks != "":
		return internalError(stopped.Error(), stopped.Stacks)
	}
	return stopped
}
