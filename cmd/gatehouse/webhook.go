package main

import (
	"fmt"
	"slices"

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
		Use:   "webhook [-- PROGRAM [ARGUMENT...]]",
		Short: "Check an admission webhook",
		Long: `Checks whether an admission webhook or a conversion webhook follows the rules in the Kubernetes
documentation. No cluster is needed.

The command starts an API server and the webhook, or connects to a running webhook. It creates, updates and
deletes your samples and generated objects, and variations of them. It reports each rule that the webhook
breaks, with the smallest object that shows it, and saves the finding for gatehouse replay.

Name the manifests and the program. It runs as its pod would: with the arguments, the variables, the volumes,
the service account and the probes of the workload that the webhook's Service selects. Flags after the program
replace those of the container.

Without a program, the command reads gatehouse.yaml, which can also have samples that must be denied, or the URL
of a webhook that is already running. gatehouse webhook init writes it.

gatehouse behaviors contract. lists the rules.

` + exitStatuses,
		Example: `  gatehouse webhook --manifests config/default --samples config/samples --container-paths -- bin/manager
  helm template op chart/ -n op --include-crds | gatehouse webhook --manifests - -- bin/manager
  gatehouse webhook --config gatehouse.yaml --out out
  gatehouse webhook --focus contract.answers --inputs 1000
  gatehouse webhook --baseline baseline.yaml --write-baseline`,
		Args: func(cmd *cobra.Command, args []string) error {
			if dash := cmd.ArgsLenAtDash(); dash >= 0 {
				args = args[:dash]
			}
			if len(args) > 0 {
				return fmt.Errorf("unknown command %q: write -- before the webhook's program", args[0])
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				flags.Program = args
			}
			if len(args) > 0 && !cmd.Flags().Changed("config") {
				flags.ConfigFile = ""
			}
			return runWebhook(cmd, flags)
		},
	}
	set := command.Flags()
	set.StringVar(&flags.ConfigFile, "config", "gatehouse.yaml",
		"the configuration `FILE`; with a program, only a file that you name is read")
	set.StringArrayVar(&flags.Manifests, "manifests", nil,
		"the webhook's manifests: a `FILE|DIR`, a kustomization, or - for standard input; may be repeated")
	set.StringArrayVar(&flags.Samples, "samples", nil,
		"a `FILE|DIR` with objects that the webhook must admit; may be repeated")
	set.BoolVar(&flags.ContainerPaths, "container-paths", false,
		"run the program under bubblewrap, with the volumes and the token at their paths in the container")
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
	flags.Reporting = flags.reporting(cmd, rerunLine(cmd, nil))
	if len(flags.Program) > 0 {
		flags.Command = slices.Concat(flags.Command, []string{"--"}, flags.Program)
	}
	flags.Failures, flags.SaveFindings = flags.failures(), true
	return flags.run(cmd, func(onStart func(reports.Report) error) (reports.Report, error) {
		flags.OnStart = onStart
		return webhook.Check(cmd.Context(), flags.Options)
	})
}
