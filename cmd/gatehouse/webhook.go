package main

import (
	"bytes"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/target"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

// webhookFlags are the flags of gatehouse webhook.
type webhookFlags struct {
	webhook.Options
	reporter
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
			return runWebhook(cmd, flags)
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
func runWebhook(cmd *cobra.Command, flags webhookFlags) (err error) {
	if flags.Inputs < 1 {
		return usageError("--inputs: got %d, want a positive number", flags.Inputs)
	}
	if err := checkBaseline(cmd.Context(), flags.Baseline, flags.WriteBaseline); err != nil {
		return err
	}
	if flags.Sandbox, err = newSandbox(cmd.Context()); err != nil {
		return err
	}
	defer flags.Sandbox.Close()
	flags.Stdin, flags.Progress = cmd.InOrStdin(), func(text string) { cmd.PrintErrln(text) }
	flags.Failures, flags.SaveFindings = flags.failures(), true
	return flags.run(cmd, func(onStart func(reports.Report) error) (reports.Report, error) {
		flags.OnStart = onStart
		return webhook.Check(cmd.Context(), flags.Options)
	})
}

// replayFindings runs saved findings of the webhook check again, and prints those that still occur.
func replayFindings(cmd *cobra.Command, dirs []string, options target.Options) error {
	sandbox, err := newSandbox(cmd.Context())
	if err != nil {
		return err
	}
	defer sandbox.Close()
	var all []reports.Report
	var read bytes.Buffer // of standard input, which may have the manifests for all findings
	for _, dir := range dirs {
		fmt.Fprintln(cmd.OutOrStdout(), dir)
		stdin := io.MultiReader(strings.NewReader(read.String()), io.TeeReader(cmd.InOrStdin(), &read))
		report, err := webhook.Check(cmd.Context(), webhook.Options{
			Replay: dir, Target: options, Stdin: stdin, Sandbox: sandbox,
			Progress: func(text string) { cmd.PrintErrln(text) },
		})
		if err != nil {
			return err
		}
		if err := output.WriteText(unescaped(cmd.OutOrStdout()), report, textOptions(cmd.OutOrStdout())); err != nil {
			return exitError{exitEnvironment, err}
		}
		all = append(all, report)
	}
	return verdictError(all...)
}
