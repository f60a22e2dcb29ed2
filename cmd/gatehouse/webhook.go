package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/terminal"
	"github.com/gatehouse-dev/gatehouse/suites/target"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

// webhookFlags are the flags of gatehouse webhook.
type webhookFlags struct {
	webhook.Options
	out     string
	all     bool
	command []string // the command line that runs the check again
}

func webhookCommand() *cobra.Command {
	var flags webhookFlags
	command := &cobra.Command{
		Use:   "webhook",
		Short: "Check an admission webhook",
		Long: `Checks whether an admission webhook or a conversion webhook follows the rules in the Kubernetes
documentation. No cluster is needed.

The command starts an API server and the webhook, or connects to a running webhook. It creates, updates and
deletes your samples and generated objects, and variations of them. It reports each rule that the webhook
breaks, with the smallest object that shows it, and saves the finding for gatehouse replay.

The configuration file (gatehouse.yaml) describes the webhook. gatehouse webhook init writes it.

  manifests: [config/default]                # files, directories, kustomizations, or - for standard input
  run:                                       # or url: https://127.0.0.1:9443 and ca: ca.crt
    command: [bin/manager, "--webhook-port=${port}", "--webhook-cert-path=${certDir}"]
  samples:
    admitted: [samples/good.yaml]
    denied: [{file: samples/bad.yaml, message: must not}]

gatehouse behaviors --area webhook-contract lists the rules.

Exit status: 0 passed (there may be warnings), 1 failed (with --strict, also because of warnings), 2 invalid
flag, configuration or manifest, 3 the environment failed.`,
		Example: `  gatehouse webhook --config gatehouse.yaml
  kubectl kustomize config/default | gatehouse webhook --config gatehouse.yaml --out out
  gatehouse webhook --focus contract.answers --inputs 1000
  gatehouse webhook --baseline gatehouse.baseline --write-baseline`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			flags.command = commandLine(cmd, nil, "out", "all", "focus", "write-baseline")
			return runWebhook(cmd.Context(), flags, cmd.InOrStdin(), cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	set := command.Flags()
	set.StringVar(&flags.ConfigFile, "config", "gatehouse.yaml", "the configuration `FILE`")
	addTargetFlags(command, &flags.Target, ", or url in gatehouse.yaml for a webhook that runs elsewhere",
		target.FakeAPI, target.Envtest)
	set.Lookup("target").Usage += "; default: that in the configuration, or fakeapi"
	addKubernetesVersionFlag(command)
	set.StringVar(&flags.out, "out", "",
		"write junit.xml, results.sarif, report.json, report.html, report.md and failures/ to this `DIR`")
	set.StringVar(&flags.Focus, "focus", "", "check only the rule with this `ID`, or those that match it as a regular expression")
	set.IntVar(&flags.Inputs, "inputs", webhook.DefaultInputs, "try at most `N` variations of each sample")
	set.StringVar(&flags.Baseline, "baseline", "", "let the known findings in this `FILE` pass")
	set.BoolVar(&flags.WriteBaseline, "write-baseline", false, "write all findings to the file of --baseline")
	set.BoolVar(&flags.all, "all", false, "show all findings with their evidence, and the rules that the webhook follows")
	set.BoolVar(&flags.Strict, "strict", false, "let warnings fail the check")
	set.DurationVar(&flags.RotationWait, "rotation-wait", webhook.DefaultRotationWait,
		"how long the webhook may take to serve a renewed certificate")
	setCompletion(command, "focus", cobra.FixedCompletions(webhook.RuleIDs(), cobra.ShellCompDirectiveNoFileComp))
	command.AddCommand(webhookInitCommand())
	return command
}

// runWebhook checks the webhook and writes the reports. Its error has the exit status.
func runWebhook(ctx context.Context, flags webhookFlags, stdin io.Reader, stdout, stderr io.Writer) error {
	if flags.Target.Name != "" {
		if err := checkTargetOptions(flags.Target); err != nil {
			return err
		}
	}
	if flags.Inputs < 1 {
		return usageError("--inputs: got %d, want a positive number", flags.Inputs)
	}
	if err := checkWritable(flags.out); err != nil {
		return exitError{exitEnvironment, err}
	}
	files := outFiles(flags.out)
	earlier := earlierReport(files)
	failures := filepath.Join(flags.out, "failures")
	flags.Stdin, flags.Progress = stdin, func(text string) { fmt.Fprintln(stderr, text) }
	flags.OnStart = func(unfinished reports.Report) error {
		if unfinished.Command = flags.command; flags.out == "" {
			return nil
		}
		return errors.Join(writeUnfinished(files, unfinished), webhook.RemoveCases(failures))
	}
	flags.Failures = func() (string, error) {
		if flags.out == "" {
			return os.MkdirTemp("", "gatehouse-failures-*")
		}
		return failures, nil
	}
	report, err := webhook.Check(ctx, flags.Options)
	report.Command = flags.command
	options := textOptions(stdout)
	options.All = flags.all
	if err != nil {
		status := webhookStatus(err)
		if report.Webhook != nil { // the check had started, so there are results to report
			err = errors.Join(err, files.Write(report))
		}
		if report.Total.CaseCounts.Executed() > 0 {
			err = errors.Join(err, terminal.Write(unescaped(stdout), report, options))
			listFiles(stdout, files)
		}
		return exitError{status, err}
	}
	report.Changes = report.ChangesSince(earlier)
	if err := errors.Join(files.Write(report), terminal.Write(unescaped(stdout), report, options)); err != nil {
		return exitError{exitEnvironment, err}
	}
	listFiles(stdout, files)
	return verdictError(report)
}

// webhookStatus returns the exit status for an error of the check.
func webhookStatus(err error) int {
	if webhook.IsUsageError(err) {
		return exitUsage
	}
	return exitEnvironment
}

// replayFindings runs saved findings of the webhook check again, and prints those that still occur.
func replayFindings(cmd *cobra.Command, dirs []string, options target.Options) error {
	var all []reports.Report
	var read bytes.Buffer // of standard input, which may have the manifests for all findings
	for _, dir := range dirs {
		fmt.Fprintln(cmd.OutOrStdout(), dir)
		stdin := io.MultiReader(strings.NewReader(read.String()), io.TeeReader(cmd.InOrStdin(), &read))
		report, err := webhook.Check(cmd.Context(), webhook.Options{Replay: dir, Target: options, Stdin: stdin})
		if err != nil {
			return exitError{webhookStatus(err), err}
		}
		if err := terminal.Write(unescaped(cmd.OutOrStdout()), report, textOptions(cmd.OutOrStdout())); err != nil {
			return exitError{exitEnvironment, err}
		}
		all = append(all, report)
	}
	return verdictError(all...)
}
