package main

import (
	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/admission"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

func conformanceCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "conformance",
		Short: "Run the admission conformance suite against an API server",
		Long: `Runs the conformance cases against an API server and reports whether its admission works as
documented.

Targets. --target fakeapi is the built-in API server. --target envtest is a real kube-apiserver, started with
the binaries of envtest. --target kubeconfig is an existing cluster.

Existing clusters. The cases create webhook configurations, policies and roles and delete them again; do not
use a production cluster. The command names the cluster and asks before it starts; without a terminal, it needs
--yes. The user needs the role cluster-admin. If a run is killed, gatehouse conformance cleanup removes its
objects. Cases with webhooks run only if --webhook-address says how the API server reaches this machine.
Cases that the cluster's own policies, webhooks, quotas or controllers disturb are reported as gaps, not failures.

Versions. Kubernetes 1.30 and later must have the behaviors of their version. If a server emulates an older version,
it must have the features of the emulated version and the bug fixes of its binary version. Messages whose wording
Kubernetes does not guarantee are compared with those of the newest version; a difference is a note, and a failure
only with --exact.

Part of the suite. --focus and --skip select cases by id or title; --labels by area, behavior, level (must,
should, may), serial, and by what they need from the target. The best verdict of such a run is "passed", never
"conformant". --shard runs one of N parts, for example on several machines; gatehouse report merges their
reports.

Known failures. --baseline FILE --write-baseline writes the failures to a YAML file, in which you can add a reason
and an expiry date to each entry. With --baseline FILE, these failures do not fail the run.

Reports. For each failed case, --out also writes a directory failures/CASE with the requests, the reviews and the
responses. The files are first written before the run starts, so a killed run leaves reports that say that it did
not end.

Environment. KUBECONFIG and KUBEBUILDER_ASSETS are used as defaults. NO_COLOR and TERM=dumb turn colors off.
If GITHUB_STEP_SUMMARY is set, report.md is appended to the file that it names.

` + exitStatuses,
		Example: `  gatehouse conformance --out out
  gatehouse conformance --target envtest --focus matching-rules/
  gatehouse conformance --target kubeconfig --kubeconfig ~/.kube/config --webhook-address 192.0.2.7:9443
  gatehouse conformance --labels 'must && !serial' --shard 1/3 --out out
  gatehouse conformance --baseline baseline.yaml --out out --junit-flavor gitlab
  gatehouse conformance --builtin fixtures --focus matching-rules/operations/`,
		Args: cobra.NoArgs,
	}
	flags := admission.NewFlags(command.Flags())
	isDryRun := command.Flags().Bool("dry-run", false, "only list the selected cases")
	command.RunE = func(cmd *cobra.Command, _ []string) error {
		surviveClosedOutput()
		defer collectLessOften()()
		options, err := flags.Options(cmd.Context(), cmd.InOrStdin(), progressOf(cmd))
		if err != nil {
			return err
		}
		if *isDryRun {
			return admission.List(cmd.OutOrStdout(), options)
		}
		r := reporter{shared: flags.Reports, grace: graceOnCluster}
		return r.run(cmd, func(onStart func(reports.Report) error) (reports.Report, error) {
			options.OnStart = onStart
			return admission.Run(cmd.Context(), options)
		})
	}
	command.AddCommand(cleanupCommand())
	completeSharedFlags(command)
	completeTargets(command, target.FakeAPI, target.Envtest, target.Kubeconfig)
	setCompletion(command, "context", cobra.NoFileCompletions)
	setCompletion(command, "webhook-address", cobra.NoFileCompletions)
	setCompletion(command, "labels", completeLabels)
	setCompletion(command, "focus", completeFocus)
	setCompletion(command, "skip", completeFocus)
	setCompletion(command, "namespace-label", cobra.NoFileCompletions)
	completeFiles(command, nil, "fixtures", "builtin")
	groupFlags(command)
	return command
}
