package main

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/fixtures"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/bundle"
	"github.com/gatehouse-dev/gatehouse/suites/runner"
	"github.com/gatehouse-dev/gatehouse/suites/target"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhookserver"
)

func replayCommand() *cobra.Command {
	var options target.Options
	command := &cobra.Command{
		Use:   "replay DIR...",
		Short: "Run failed cases again",
		Long: `Runs cases again that failed in an earlier run, on fakeapi or envtest, and shows
whether the result is the same. DIR is a directory that gatehouse conformance --out wrote for a failed case,
failures/CASE, or a directory that contains several of them. You can edit the table in fixture/ before you run
it. To run a case on an existing cluster again, use gatehouse conformance --focus.

DIR may also contain findings that gatehouse webhook has saved. The command then starts the webhook as its
gatehouse.yaml says, and makes only the requests of these findings.

Exit status: 0 all cases pass now, 1 a case fails, 2 invalid flag or directory, 3 the environment failed or a
case did not run.`,
		Example: `  gatehouse replay out/failures/matching-rules/operations/create
  gatehouse replay out/failures --target envtest`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return usageError("want the directory of a failed case, such as out/failures/CASE, or of several")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			var findings []string
			for _, dir := range args {
				found, _ := webhook.FindCases(dir) // readBundles reports a missing directory
				findings = append(findings, found...)
			}
			if len(findings) > 0 {
				return replayFindings(cmd, findings, options)
			}
			bundles, err := readBundles(args)
			if err != nil {
				return exitError{exitUsage, err}
			}
			if !cmd.Flags().Changed("target") {
				if options.Name, err = targetOf(bundles); err != nil {
					return err
				}
			}
			if err := checkTargetOptions(options); err != nil {
				return err
			}
			return replay(cmd.Context(), bundles, options, cmd.OutOrStdout())
		},
		ValidArgsFunction: cobra.FixedCompletions(nil, cobra.ShellCompDirectiveFilterDirs),
	}
	addTargetFlags(command, &options, ", or gatehouse conformance --focus for the cluster",
		target.FakeAPI, target.Envtest)
	command.Flags().Lookup("target").Usage += "; default: the target of the earlier run"
	return command
}

// savedCase is a failed case, read from its bundle.
type savedCase struct {
	dir    string
	report reports.Report
	c      *fixtures.LoadedCase
}

// readBundles reads the bundles in the directories and below them.
func readBundles(dirs []string) ([]savedCase, error) {
	var bundles []savedCase
	for _, dir := range dirs {
		found, err := bundle.Find(dir)
		if err == nil && len(found) == 0 {
			err = fmt.Errorf("%s: found no failed case: a directory with report.json and fixture/", dir)
		}
		if err != nil {
			return nil, err
		}
		for _, name := range found {
			report, c, err := bundle.Read(name)
			if err != nil {
				return nil, err
			}
			bundles = append(bundles, savedCase{name, report, c})
		}
	}
	return bundles, nil
}

// targetOf returns the target on which the bundles were recorded. It returns an error if there are
// several, or if it is an existing cluster.
func targetOf(bundles []savedCase) (string, error) {
	name := bundles[0].report.Target.Name
	if name == target.Kubeconfig {
		return "", usageError("%s was recorded on an existing cluster: set --target to %s or %s, or run the case on "+
			"the cluster with gatehouse conformance --focus", bundles[0].dir, target.FakeAPI, target.Envtest)
	}
	for _, b := range bundles {
		if b.report.Target.Name != name {
			return "", usageError("%s was recorded on %s, %s on %s: set --target", bundles[0].dir, name, b.dir,
				b.report.Target.Name)
		}
	}
	return name, nil
}

// replay runs the cases of bundles again, one after the other, and prints how each result compares
// with the recorded one. It starts a second server if some cases need other settings than the rest.
func replay(ctx context.Context, bundles []savedCase, options target.Options, stdout io.Writer) (err error) {
	var cases []*fixtures.LoadedCase
	for _, b := range bundles {
		cases = append(cases, b.c)
	}
	var info reports.TargetInfo
	servers := map[*fixtures.LoadedCase]*runner.Server{}
	for _, part := range target.GroupByServer(options.Name, cases) {
		options.Needs = target.Needs(part)
		server, opened, stop, openErr := openServer(ctx, options)
		if openErr != nil {
			return exitError{exitEnvironment, openErr}
		}
		defer func() { err = errors.Join(err, stop()) }()
		info = opened
		for _, c := range part {
			servers[c] = server
		}
	}
	status := 0
	for i, b := range bundles {
		if ctx.Err() != nil {
			return exitError{exitEnvironment, fmt.Errorf("interrupted after %d of %d cases", i, len(bundles))}
		}
		if i > 0 {
			fmt.Fprintln(stdout)
		}
		servers[b.c].Strictness = strictness(b.report.Exact)
		result := runner.Run(ctx, servers[b.c], b.c)
		err := bundle.WriteReplay(unescaped(stdout), b.report, info, result, textOptions(stdout))
		if err != nil {
			return exitError{exitEnvironment, err}
		}
		status = max(status, replayStatus(result.Outcome))
	}
	if status == 0 {
		return nil
	}
	return exitError{status, errors.New("")} // the output above says why
}

// replayStatus returns the exit status for the outcome of a case.
func replayStatus(o reports.Outcome) int {
	switch o {
	case reports.Pass:
		return 0
	case reports.Fail:
		return exitNotConformant
	default:
		return exitEnvironment
	}
}

// openServer starts a target for cases that run in this process. The caller must call stop.
func openServer(ctx context.Context, options target.Options) (server *runner.Server, info reports.TargetInfo,
	stop func() error, err error) {
	t, err := target.Open(ctx, options)
	if err != nil {
		return nil, info, nil, err
	}
	pool, err := webhookserver.NewPool(t.WebhookAddress())
	if err != nil {
		return nil, info, nil, errors.Join(err, t.Stop())
	}
	stop = func() error { return errors.Join(pool.Close(), t.Stop()) }
	if server, err = runner.New(t, pool); err != nil {
		return nil, info, nil, errors.Join(err, stop())
	}
	return server, t.Info(), stop, nil
}
