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

// confinement runs a command with a Sandbox, and within limits.
type confinement struct {
	command *cobra.Command
	cpuTime time.Duration
	memory  resource.QuantityValue
	// startsProgram means that the command runs a program of the user. That does not count, and a run that
	// exceeds a limit gets time to stop it and to report what it has found.
	startsProgram bool
	// reporter and unit make the reports of a run that is killed. reporter is nil if the command writes none.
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
	options := limit.Options{Limits: limit.Limits{CPUTime: c.cpuTime, Memory: c.memory.Value()}, Explain: c.explain}
	if c.startsProgram {
		options.OnlyWorker, options.Grace = true, 2*graceWhileRunning
	}
	status, err := limit.Run(ctx, options)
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
	if stopped.Stacks != "" {
		err = internalError(stopped.Error(), stopped.Stacks)
	}
	subject := strings.Join(c.command.Flags().Args(), ", ")
	if c.startsProgram { // its arguments are no paths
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

// explain adds the flag to the error for a limit.
func (c *confinement) explain(exceeded error) error {
	if errors.Is(exceeded, limit.ErrCPUTime) {
		return fmt.Errorf("%w (--max-cpu-time %v)", exceeded, c.cpuTime)
	}
	return fmt.Errorf("%w (--max-memory %v)", exceeded, &c.memory)
}
