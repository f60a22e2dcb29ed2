package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/bundle"
	"github.com/gatehouse-dev/gatehouse/suites/admission"
	"github.com/gatehouse-dev/gatehouse/suites/runner"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// workerArgument is the hidden command that runs a worker of gatehouse conformance.
const workerArgument = "conformance-worker"

func conformanceWorkerCommand() *cobra.Command {
	return &cobra.Command{
		Use:    workerArgument,
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE:   func(cmd *cobra.Command, _ []string) error { return admission.RunWorker(cmd.Context()) },
	}
}

// run runs the cases and writes the reports. Its error has the exit status.
func (c *conformance) run(ctx context.Context, stdout, stderr io.Writer) error {
	run := reports.Run{
		Suite: version(), Command: c.flags.command, Ledger: c.set.Ledger,
		Target:    reports.TargetInfo{Name: c.flags.target.Name},
		Selection: c.flags.selection, Exact: c.flags.exact, Known: c.known, Start: time.Now(),
	}
	executable, err := os.Executable()
	if err != nil {
		return exitError{exitEnvironment, err}
	}
	earlier := earlierReport(c.files)
	if err := c.prepareReports(run); err != nil {
		return exitError{exitEnvironment, err}
	}
	shown := newProgress(stderr, c.selected, c.times)
	outcome, err := admission.Run(ctx, c.selected, admission.RunOptions{
		Target: c.flags.target, Source: c.flags.source, Worker: []string{executable, workerArgument},
		Strictness: strictness(c.flags.exact), Procs: c.flags.procs, Progress: shown,
	})
	shown.end()
	run.End, run.Target, run.Interrupted = time.Now(), outcome.Target, outcome.Interrupted
	run.Results = c.complete(outcome.Results, run.Interrupted)
	report := reports.New(run)
	report.Changes = report.ChangesSince(earlier)
	written, bundlesErr := c.writeBundles(report)
	if err := errors.Join(err, bundlesErr, writeReport(c.files, stdout, report)); err != nil {
		return exitError{exitEnvironment, err}
	}
	listFiles(stdout, c.files)
	if written > 0 {
		replay := "to run them again: gatehouse replay"
		if c.flags.target.Name == target.Kubeconfig {
			replay = "to compare with a plain kube-apiserver: gatehouse replay --target " + target.Envtest
		}
		fmt.Fprintf(stdout, "failed cases: %s; %s %s\n", c.bundles, replay, c.bundles)
	}
	return verdictError(report)
}

func strictness(exact bool) fixtures.Strictness {
	if exact {
		return fixtures.Exact
	}
	return fixtures.Contract
}

// writeBundles writes a bundle for each failed case, which `gatehouse replay` can run again. It
// returns the number of bundles.
func (c *conformance) writeBundles(r reports.Report) (int, error) {
	if c.bundles == "" {
		return 0, nil
	}
	bundles, err := bundle.ForFailures(r, c.set)
	errs := []error{err}
	for _, b := range bundles {
		errs = append(errs, b.Write(c.bundles))
	}
	return len(bundles), errors.Join(errs...)
}

// prepareReports writes reports that say that the run has not ended, and so finds out before the
// run starts whether reports can be written.
func (c *conformance) prepareReports(run reports.Run) error {
	if err := checkWritable(c.flags.out); err != nil {
		return err
	}
	if c.bundles != "" {
		if err := bundle.Remove(c.bundles); err != nil {
			return err
		}
	}
	run.Interrupted = notEnded
	run.End = run.Start
	run.Results = c.complete(nil, run.Interrupted)
	return writeUnfinished(c.files, reports.New(run))
}

// complete returns a result for every case, including cases that did not run.
func (c *conformance) complete(results map[string]reports.Result, interrupted string) []reports.Result {
	return allResults(c.set.Cases, c.selected, results, c.flags.selection, interrupted)
}

// allResults returns a result for every case. The result of a case that did not run gives the
// reason: it was not selected, or the run was interrupted.
func allResults(cases, selected []*fixtures.LoadedCase, results map[string]reports.Result,
	selection reports.Selection, interrupted string) []reports.Result {
	selectedIDs := sets.New[string]()
	for _, one := range selected {
		selectedIDs.Insert(one.ID)
	}
	var all []reports.Result
	for _, one := range cases {
		result, ran := results[one.ID]
		if !ran {
			result = runner.Describe(one)
			result.Outcome = reports.NotRun
			result.Cause, result.Reason = reports.CauseDeselected, "not selected by "+selection.String()
			if selectedIDs.Has(one.ID) {
				result.Cause, result.Reason = reports.CauseInterrupted, firstLine(interrupted)
			}
		}
		all = append(all, result)
	}
	return all
}

func firstLine(s string) string {
	line, _, _ := strings.Cut(s, "\n")
	return line
}
