package main

import (
	"cmp"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/source"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

func webhookInitCommand() *cobra.Command {
	var o webhook.Options
	var updates bool
	confined := confinement{startsProgram: true}
	command := &cobra.Command{
		Use:   "init [-- PROGRAM [ARGUMENT...]]",
		Short: "Generate gatehouse.yaml and a first table of test cases",
		Long: `Starts the webhook as gatehouse webhook does, and writes a table of what it does now. The table has a case for each
default and each distinct denial or warning, for both ends of each limit, and for the fields that an update can and
cannot change. The cases expect only results that were the same in two runs, and contain no credentials.

The command also writes the paths and the program to gatehouse.yaml. In place of a credential in the program's
arguments, it writes ${env:NAME}, and tells you which environment variable to set. It knows a credential by the
name of its flag or by its look. It replaces no file.

With --update, it updates that table instead: it renews the messages in the generated cases, and adds cases for new
rules and defaults. It keeps each comment, and each case that you have written or changed. It names each change, and
each case that still fails; the exit status is then 1.`,
		Example: `  gatehouse webhook init --manifests config/default --samples config/samples -- bin/manager --leader-elect=false
  gatehouse webhook
  gatehouse webhook init --update`,
		Args: onlyProgram,
		RunE: func(cmd *cobra.Command, args []string) error {
			warnOfOwnFlags(cmd, args)
			if !cmd.Flags().Changed("config") {
				o.ConfigFile = webhook.ConfigIn(".")
			}
			return confined.run(cmd.Context(), o.Paths(), func(sandbox *source.Sandbox) error {
				announceConfig(cmd, o.ConfigFile)
				o.Program, o.Sandbox = args, sandbox
				return runWebhookInit(cmd, o, updates)
			})
		},
	}
	confined.addFlags(command)
	addWebhookFlags(command, &o)
	o.Tests = []string{"test/admission"}
	command.Flags().BoolVar(&updates, "update", false, "renew the messages in the existing table, and add new cases")
	command.Flags().Lookup("config").Usage = "the configuration `FILE` to write; if it exists, it is read"
	command.Flags().Lookup("tests").Usage = "the `DIR` for the table; default: test/admission"
	return command
}

func runWebhookInit(cmd *cobra.Command, o webhook.Options, updates bool) error {
	ctx := cmd.Context()
	if o.Inputs < 1 {
		return usageError("--inputs: got %d, want a positive number", o.Inputs)
	}
	if err := cmp.Or(checkPath(ctx, "--config", o.ConfigFile), checkPath(ctx, "--tests", o.Tests[0])); err != nil {
		return err
	}
	defer collectLessOften()()
	setGrace(ctx, graceWhileRunning)
	o.Stdin, o.Progress = cmd.InOrStdin(), progressOf(cmd)
	if updates {
		return updateTable(cmd, o)
	}
	lines, err := webhook.Init(ctx, o)
	for _, line := range lines {
		fmt.Fprintln(cmd.OutOrStdout(), hanging(line))
	}
	if err == nil {
		fmt.Fprintln(cmd.OutOrStdout(), "next: read the cases, add your own, and run", lineAfterInit(cmd, o))
	}
	return err
}

func updateTable(cmd *cobra.Command, o webhook.Options) error {
	if !cmd.Flags().Changed("tests") {
		o.Tests = nil // gatehouse.yaml names them
	}
	update, err := webhook.UpdateTable(cmd.Context(), o)
	for _, line := range update.Lines {
		fmt.Fprintln(cmd.OutOrStdout(), hanging(line))
	}
	if update.Failed > 0 {
		fmt.Fprintf(cmd.OutOrStdout(), "failed: %s; fix the webhook, or correct the table yourself\n",
			reports.Count(update.Failed, reports.KindCase))
		return exitWith(exitNotConformant)
	}
	return err
}

// lineAfterInit returns the "gatehouse webhook" command that init suggests as the next step. For a
// local program, it omits the flags whose values are now in gatehouse.yaml. For an image, it keeps
// all flags: an existing gatehouse.yaml may name a local program, and only the command line can
// name files outside the work tree.
func lineAfterInit(cmd *cobra.Command, o webhook.Options) string {
	words := output.RerunLine("gatehouse webhook", cmd.Flags(),
		"manifests", "tests", "samples", "image", "url", "ca", "workload", "container-paths", "target")
	if o.Image {
		words = output.RerunLine("gatehouse webhook", cmd.Flags(), "config", "tests")
		words = append(words, "--config="+o.ConfigFile, "--tests="+o.Tests[0])
	}
	return output.CommandLine(words)
}
