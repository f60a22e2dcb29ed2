package main

import (
	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/reports"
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

gatehouse behaviors contract. lists the rules.

` + exitStatuses,
		Example: `  gatehouse webhook --config gatehouse.yaml
  kubectl kustomize config/default | gatehouse webhook --config gatehouse.yaml --out out
  gatehouse webhook --focus contract.answers --inputs 1000
  gatehouse webhook --baseline baseline.yaml --write-baseline`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return runWebhook(cmd, flags)
		},
	}
	set := command.Flags()
	set.StringVar(&flags.ConfigFile, "config", "gatehouse.yaml", "the configuration `FILE`")
	addTargetFlags(command, &flags.Target, ", or url in gatehouse.yaml for a webhook that runs elsewhere",
		target.FakeAPI, target.Envtest)
	set.Lookup("target").Usage += "; default: that in the configuration, or fakeapi"
	addKubernetesVersionFlag(command)
	set.IntVar(&flags.Inputs, "inputs", webhook.DefaultInputs, "try at most `N` variations of each sample")
	set.DurationVar(&flags.RotationWait, "rotation-wait", webhook.DefaultRotationWait,
		"how long the webhook may take to serve a renewed certificate")
	flags.addFlags(command, "the rule with this `ID`, or those that match it as a regular expression")
	setCompletion(command, "focus", cobra.FixedCompletions(idsOf(webhook.Rules()), cobra.ShellCompDirectiveNoFileComp))
	command.AddCommand(webhookInitCommand())
	return command
}

// runWebhook checks the webhook and writes the reports. Its error has the exit status.
func runWebhook(cmd *cobra.Command, flags webhookFlags) (err error) {
	if flags.Inputs < 1 {
		return usageError("--inputs: got %d, want a positive number", flags.Inputs)
	}
	if flags.Sandbox, err = newSandbox(cmd.Context()); err != nil {
		return err
	}
	defer flags.Sandbox.Close()
	flags.Stdin, flags.Focus = cmd.InOrStdin(), flags.focus
	flags.Command, flags.Progress = rerunLine(cmd, nil), progressOf(cmd)
	flags.Strict, flags.Baseline, flags.WriteBaseline = flags.strict, flags.baseline, flags.writeBaseline
	flags.Failures, flags.SaveFindings = flags.failures(), true
	return flags.run(cmd, func(onStart func(reports.Report) error) (reports.Report, error) {
		flags.OnStart = onStart
		return webhook.Check(cmd.Context(), flags.Options)
	})
}
