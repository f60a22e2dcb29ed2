package main

import (
	"cmp"
	"context"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/admission"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// conformanceFlags are the flags of gatehouse conformance.
type conformanceFlags struct {
	admission.RunOptions
	out, flavor string
	watch, yes  bool
}

func conformanceCommand() *cobra.Command {
	flags := conformanceFlags{}
	flags.Target.Name = target.FakeAPI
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

Versions. Kubernetes 1.30 and later must have the behaviors of their version. If a server emulates an older version,
its features follow that version, and its fixes follow the program. Texts that Kubernetes does not promise are
compared with those of the newest version; a difference is a note, and a failure only with --exact.

Selection. --focus selects cases by id or title; --labels by area, behavior, level (must, should, may),
serial, and by what they need from the target. The verdict of a run with a selection is "partial", never
"conformant". --shard runs one of N parts, for example on several machines; gatehouse report merges their
reports. With --times, all parts take about equally long.

Known failures. --known is a YAML list of cases that are known to fail. Each entry has id, reason, expires
(the last day, such as 2026-12-31) and optionally link. Until it expires, a known failure does not fail the
run. The run fails if a listed case passes, if an entry has expired, or if no case has its id.

Reports. --out writes junit.xml, results.sarif, report.json, report.html and report.md. For each failed case it
also writes a directory failures/CASE with the fixture, the requests, the reviews and the responses, which
gatehouse replay can run again. The files are first written before the run starts, so a killed run leaves
reports that say that it did not end.

Environment. KUBECONFIG and KUBEBUILDER_ASSETS are used as defaults. NO_COLOR and TERM=dumb turn colors off.
If GITHUB_STEP_SUMMARY is set, report.md is appended to the file that it names.

Exit status: 0 conformant, or all selected cases passed; 1 not conformant; 2 invalid flag or input file; 3 the
environment or the suite failed.`,
		Example: `  gatehouse conformance --out out
  gatehouse conformance --target envtest --focus matching-rules/
  gatehouse conformance --target kubeconfig --kubeconfig ~/.kube/config --webhook-address 192.0.2.7:9443
  gatehouse conformance --labels 'must && !serial' --shard 1/3 --times times.json --out out
  gatehouse conformance --known known.yaml --out out --junit-flavor gitlab
  gatehouse conformance --builtin fixtures --watch --focus matching-rules/operations/`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			surviveClosedOutput()
			flags.Command = commandLine(cmd, nil, "focus", "labels", "shard", "times", "known", "out", "junit-flavor",
				"procs", "watch", "yes")
			flags.Confirm = confirmation(cmd, flags.yes)
			if flags.watch {
				return watchConformance(cmd, flags)
			}
			return runConformanceSuite(cmd.Context(), cmd, flags)
		},
	}
	set := command.Flags()
	addTargetFlags(command, &flags.Target, "", target.FakeAPI, target.Envtest, target.Kubeconfig)
	addClusterFlags(command, &flags.Target, &flags.yes)
	set.StringVar(&flags.Target.WebhookAddress, "webhook-address", "",
		"the address at which the cluster reaches webhook servers on this machine, as `HOST[:PORT[-LAST]]`")
	addEmulationFlags(command)
	emulateOnTarget(command, &flags.Target)
	set.StringVar(&flags.Selection.Focus, "focus", "",
		"run only the cases whose id or title matches this regular `EXPRESSION`")
	set.StringVar(&flags.Selection.Labels, "labels", "",
		"run only the cases that match this Ginkgo label `FILTER`, such as 'must && !serial'")
	set.StringVar(&flags.Selection.Shard, "shard", "", "run only part I of N of the selected cases, as `I/N`")
	set.StringVar(&flags.Times, "times", "",
		"balance shards by the times in this `FILE`: a report.json, or the output of gatehouse report --times")
	set.StringArrayVar(&flags.Fixtures, "fixtures", nil,
		"also run the cases in this `DIR`, which has its own ledger; may be repeated")
	set.StringVar(&flags.Builtin, "builtin", "",
		"read the built-in cases from this `DIR`, such as fixtures/ in a checkout, instead of the binary")
	set.BoolVar(&flags.Exact, "exact", false, "also fail cases in which only the wording of a message differs")
	set.StringVar(&flags.Known, "known", "", "the list of known failures: a YAML `FILE` of id, reason, link, expires")
	set.StringVar(&flags.out, "out", "",
		"write junit.xml, results.sarif, report.json, report.html, report.md and failures/ to this `DIR`")
	addFlavorFlag(command, &flags.flavor)
	set.IntVar(&flags.Procs, "procs", 0,
		"the number of processes that run cases; 0 chooses a number for the target and the machine")
	set.BoolVar(&flags.watch, "watch", false,
		"run again whenever files in the directories of --fixtures or --builtin change")
	command.AddCommand(cleanupCommand())
	setCompletion(command, "webhook-address", cobra.NoFileCompletions)
	setCompletion(command, "labels", completeLabels)
	setCompletion(command, "focus", completeFocus)
	completeFiles(command, map[string][]string{"times": {"json"}, "known": {"yaml", "yml"}}, "fixtures", "builtin",
		"out")
	return command
}

// runConformanceSuite runs the cases and writes the reports. Its error has the exit status.
func runConformanceSuite(ctx context.Context, cmd *cobra.Command, flags conformanceFlags) error {
	if err := cmp.Or(flags.Target.Check(), checkFlavor(flags.flavor)); err != nil {
		return exitError{exitUsage, err}
	}
	executable, err := os.Executable()
	if err != nil {
		return err
	}
	flags.Worker, flags.Progress = []string{executable, workerArgument}, unescaped(cmd.ErrOrStderr())
	r := reporter{out: flags.out, flavor: flags.flavor, command: flags.Command, grace: graceOnCluster}
	flags.Failures = r.failures()
	err = r.run(cmd, func(onStart func(reports.Report) error) (reports.Report, error) {
		flags.OnStart = onStart
		return admission.Run(ctx, flags.RunOptions)
	})
	if found, _ := output.FindBundles(flags.Failures); len(found) > 0 && isVerdict(err) {
		replay := "to run them again: gatehouse replay"
		if flags.Target.Name == target.Kubeconfig {
			replay = "to compare with a plain kube-apiserver: gatehouse replay --target " + target.Envtest
		}
		fmt.Fprintf(cmd.OutOrStdout(), "failed cases: %s; %s %s\n", flags.Failures, replay, flags.Failures)
	}
	return err
}

// workerArgument is the hidden command that runs a worker of gatehouse conformance.
const workerArgument = "conformance-worker"

func conformanceWorkerCommand() *cobra.Command {
	return &cobra.Command{
		Use:    workerArgument,
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			setGrace(cmd.Context(), graceOnCluster)
			return admission.RunWorker(cmd.Context())
		},
	}
}
