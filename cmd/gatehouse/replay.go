package main

import (
	"cmp"

	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/admission"
	"github.com/gatehouse-dev/gatehouse/suites/target"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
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
			setGrace(cmd.Context(), graceWhileRunning)
			var findings []string
			for _, dir := range args {
				found, _ := webhook.FindCases(dir) // admission.Replay reports a missing directory
				findings = append(findings, found...)
			}
			if len(findings) > 0 {
				return replayFindings(cmd, findings, options)
			}
			out := cmd.OutOrStdout()
			results, err := admission.Replay(cmd.Context(), args, options, unescaped(out), textOptions(out))
			status := 0
			for _, r := range results {
				if r.Outcome == reports.Fail {
					status = max(status, exitNotConformant)
				} else if r.Outcome != reports.Pass {
					status = exitEnvironment
				}
			}
			return cmp.Or(err, exitWith(status))
		},
		ValidArgsFunction: cobra.FixedCompletions(nil, cobra.ShellCompDirectiveFilterDirs),
	}
	addTargetFlags(command, &options, ", or gatehouse conformance --focus for the cluster",
		target.FakeAPI, target.Envtest)
	command.Flags().Lookup("target").Usage += "; default: the target of the earlier run"
	return command
}
