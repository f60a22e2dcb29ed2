package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/terminal"
	"github.com/gatehouse-dev/gatehouse/suites/target"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

// webhookFlags are the flags of gatehouse webhook.
type webhookFlags struct {
	config   string
	target   target.Options
	out      string
	all      bool
	strict   bool
	rotation time.Duration
	command  []string // the command line that runs the check again
}

func webhookCommand() *cobra.Command {
	var flags webhookFlags
	command := &cobra.Command{
		Use:   "webhook",
		Short: "Check an admission webhook",
		Long: `Checks whether a webhook follows the rules for admission webhooks in the Kubernetes
documentation. No cluster is needed.

The command reads the webhook's manifests and starts its server, or connects to a running one. It makes every
kind of request that the webhook's rules match on an API server, and sends the resulting AdmissionReviews to
the webhook: unchanged, and with changes that a webhook must handle. Then it reports each rule that the
webhook breaks.

The configuration file (gatehouse.yaml) describes the webhook. gatehouse webhook init writes it for a
kubebuilder project.

  manifests: [config/default]                # files, directories, kustomizations, or - for standard input
  run:                                       # or url: https://127.0.0.1:9443 and ca: ca.crt
    command: [bin/manager, "--webhook-port=${port}", "--webhook-cert-dir=${certDir}"]
  samples:
    admitted: [samples/good.yaml]
    refused: [{file: samples/bad.yaml, message: must not}]

gatehouse behaviors --area webhook-contract lists the rules.

Exit status: 0 passed (there may be warnings), 1 failed (with --strict, also because of warnings), 2 invalid
flag, configuration or manifest, 3 the environment failed.`,
		Example: `  gatehouse webhook --config gatehouse.yaml
  kubectl kustomize config/default | gatehouse webhook --config gatehouse.yaml --out out
  gatehouse webhook --config gatehouse.yaml --target envtest`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			flags.command = commandLine(cmd, nil, "out", "all")
			return runWebhook(cmd.Context(), flags, cmd.InOrStdin(), cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	set := command.Flags()
	set.StringVar(&flags.config, "config", "gatehouse.yaml", "the configuration `FILE`")
	addTargetFlags(command, &flags.target, ", or url in gatehouse.yaml for a webhook that runs elsewhere",
		target.FakeAPI, target.Envtest)
	set.Lookup("target").Usage += "; default: that in the configuration, or fakeapi"
	set.StringVar(&flags.out, "out", "",
		"write junit.xml, results.sarif, report.json, report.html and report.md to this `DIR`")
	set.BoolVar(&flags.all, "all", false, "show more findings, and the rules that the webhook follows")
	set.BoolVar(&flags.strict, "strict", false, "let warnings fail the check")
	set.DurationVar(&flags.rotation, "rotation-wait", 15*time.Second,
		"how long the webhook may take to serve a renewed certificate")
	command.AddCommand(webhookInitCommand())
	return command
}

// runWebhook checks the webhook and writes the reports. Its error has the exit status.
func runWebhook(ctx context.Context, flags webhookFlags, stdin io.Reader, stdout, stderr io.Writer) error {
	if flags.target.Name != "" {
		if err := checkTargetOptions(flags.target); err != nil {
			return err
		}
	}
	if err := checkWritable(flags.out); err != nil {
		return exitError{exitEnvironment, err}
	}
	files := outFiles(flags.out)
	earlier := earlierReport(files)
	report, err := webhook.Check(ctx, webhook.Options{
		ConfigFile: flags.config, Target: flags.target, Stdin: stdin, Strict: flags.strict,
		Limits: webhook.Limits{Rotation: flags.rotation},
		OnStart: func(unfinished reports.Report) error {
			unfinished.Command = flags.command
			return writeUnfinished(files, unfinished)
		},
		Progress: func(text string) { fmt.Fprintln(stderr, text) },
	})
	report.Command = flags.command
	if err != nil {
		status := exitEnvironment
		if wrong := (*webhook.UsageError)(nil); errors.As(err, &wrong) {
			status = exitUsage
		}
		if report.Interrupted != "" { // the check had started, so there are results to report
			err = errors.Join(err, files.Write(report))
		}
		return exitError{status, err}
	}
	report.Changes = report.ChangesSince(earlier)
	fmt.Fprintln(stderr)
	options := textOptions(stdout)
	options.All = flags.all
	if err := errors.Join(files.Write(report), terminal.Write(unescaped(stdout), report, options)); err != nil {
		return exitError{exitEnvironment, err}
	}
	listFiles(stdout, files)
	return verdictError(report)
}
