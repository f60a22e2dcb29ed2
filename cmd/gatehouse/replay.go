package main

import (
	"bytes"
	"cmp"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/admission"
	"github.com/gatehouse-dev/gatehouse/suites/target"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

func replayCommand() *cobra.Command {
	var options target.Options
	command := &cobra.Command{
		Use:   "replay DIR...",
		Short: "Run saved findings again",
		Long: `Runs findings again that gatehouse conformance or gatehouse webhook has saved, on fakeapi or envtest. DIR
is the directory of one finding, such as out/failures/CASE, or a directory that contains several of them. You can
edit the input in it before you run it. To run a case on an existing cluster again, use gatehouse conformance
--focus.

For a finding about a webhook, the command starts the webhook as its gatehouse.yaml says, and makes only the
requests of this finding.

Exit status: 0 nothing occurs again; 1 a finding occurs again, or cannot be checked; 2 invalid flag or directory;
3 the environment failed, or nothing was checked.`,
		Example: `  gatehouse replay out/failures/matching-rules/operations/create
  gatehouse replay out/failures --target envtest`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return usageError("want the directory of a saved finding, such as out/failures/CASE, or of several")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			setGrace(cmd.Context(), graceWhileRunning)
			return replay(cmd, args, options)
		},
		ValidArgsFunction: cobra.FixedCompletions(nil, cobra.ShellCompDirectiveFilterDirs),
	}
	addTargetFlags(command, &options, ", or gatehouse conformance --focus for the cluster",
		target.FakeAPI, target.Envtest)
	command.Flags().Lookup("target").Usage += "; default: the target of the earlier run"
	return command
}

// replay runs the bundles in some directories again, and prints one report for all of them.
func replay(cmd *cobra.Command, dirs []string, options target.Options) error {
	bundles, err := output.ReadBundles(dirs...)
	if err != nil {
		return err
	}
	isCase := func(b output.Bundle) bool { return b.Report.Name != webhook.Command }
	others := slices.DeleteFunc(slices.Clone(bundles), isCase)
	all, err := replayFindings(cmd, others, options)
	if err != nil {
		return err
	}
	if cases := slices.DeleteFunc(bundles, func(b output.Bundle) bool { return !isCase(b) }); len(cases) > 0 {
		report, err := admission.Replay(cmd.Context(), cases, options)
		if err != nil {
			return err
		}
		all = append(all, report)
	}
	result := all[0].Result
	for _, report := range all[1:] {
		result.Include(report.Result)
		result.Decisions, result.Statistics = nil, nil // they describe only the first run
	}
	report := reports.New(result)
	return cmp.Or(reporter{output: textOutput}.print(cmd, report, output.Options{}), verdictError(report))
}

// replayFindings runs saved findings of the webhook check again.
func replayFindings(cmd *cobra.Command, bundles []output.Bundle, options target.Options) ([]reports.Report, error) {
	sandbox, err := newSandbox(cmd.Context())
	if err != nil {
		return nil, err
	}
	defer sandbox.Close()
	var all []reports.Report
	var read bytes.Buffer // of standard input, which may have the manifests for all findings
	for _, b := range bundles {
		stdin := io.MultiReader(strings.NewReader(read.String()), io.TeeReader(cmd.InOrStdin(), &read))
		report, err := webhook.Check(cmd.Context(), webhook.Options{
			Replay: b.Dir, Target: options, Stdin: stdin, Sandbox: sandbox,
			Reporting: reports.Reporting{Progress: progressOf(cmd)},
		})
		if err != nil {
			return nil, err
		}
		all = append(all, report)
	}
	return all, nil
}
