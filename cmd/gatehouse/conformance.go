package main

import (
	"net"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/fixtures"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/junit"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/admission"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// conformanceFlags are the flags of gatehouse conformance.
type conformanceFlags struct {
	target    target.Options
	selection reports.Selection
	times     string
	source    admission.Source
	known     string
	out       string
	flavor    string
	procs     int
	exact     bool
	watch     bool
	yes       bool
	command   []string // the command line that runs a case again when --focus is added
	only      []string // fixture files, as AREA/FILE.yaml; --watch sets them to run only the files that changed
}

func conformanceCommand() *cobra.Command {
	flags := conformanceFlags{target: target.Options{Name: target.FakeAPI}}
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
objects. Cases with webhooks run only if --hook-address says how the API server reaches this machine.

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
  gatehouse conformance --target kubeconfig --kubeconfig ~/.kube/config --hook-address 192.0.2.7:9443
  gatehouse conformance --labels 'must && !serial' --shard 1/3 --times times.json --out out
  gatehouse conformance --known known.yaml --out out --junit-flavor gitlab
  gatehouse conformance --builtin fixtures --watch --focus matching-rules/operations/`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			surviveClosedOutput()
			flags.command = commandLine(cmd, nil, "focus", "labels", "shard", "times", "known", "out", "junit-flavor",
				"procs", "watch", "yes")
			if flags.watch {
				return watchConformance(cmd, flags)
			}
			c, err := newConformance(flags)
			if err != nil {
				return err
			}
			if err := c.confirm(cmd); err != nil {
				return err
			}
			return c.run(cmd.Context(), cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	set := command.Flags()
	addTargetFlags(command, &flags.target, "", target.FakeAPI, target.Envtest, target.Kubeconfig)
	addClusterFlags(command, &flags.target, &flags.yes)
	set.StringVar(&flags.target.WebhookAddress, "hook-address", "",
		"the address at which the cluster reaches webhook servers on this machine, as `HOST[:PORT[-LAST]]`")
	addEmulationFlags(command)
	emulateOnTarget(command, &flags.target)
	set.StringVar(&flags.selection.Focus, "focus", "",
		"run only the cases whose id or title matches this regular `EXPRESSION`")
	set.StringVar(&flags.selection.Labels, "labels", "",
		"run only the cases that match this Ginkgo label `FILTER`, such as 'must && !serial'")
	set.StringVar(&flags.selection.Shard, "shard", "", "run only part I of N of the selected cases, as `I/N`")
	set.StringVar(&flags.times, "times", "",
		"balance shards by the times in this `FILE`: a report.json, or the output of gatehouse report --times")
	set.StringArrayVar(&flags.source.Dirs, "fixtures", nil,
		"also run the cases in this `DIR`, which has its own ledger; may be repeated")
	set.StringVar(&flags.source.Builtin, "builtin", "",
		"read the built-in cases from this `DIR`, such as fixtures/ in a checkout, instead of the binary")
	set.BoolVar(&flags.exact, "exact", false, "also fail cases in which only the wording of a message differs")
	set.StringVar(&flags.known, "known", "", "the list of known failures: a YAML `FILE` of id, reason, link, expires")
	set.StringVar(&flags.out, "out", "",
		"write junit.xml, results.sarif, report.json, report.html, report.md and failures/ to this `DIR`")
	set.StringVar(&flags.flavor, "junit-flavor", string(junit.Portable), flavorUsage)
	set.IntVar(&flags.procs, "procs", 0,
		"the number of processes that run cases; 0 chooses a number for the target and the machine")
	set.BoolVar(&flags.watch, "watch", false,
		"run again whenever files in the directories of --fixtures or --builtin change")
	command.AddCommand(cleanupCommand())
	setCompletion(command, "hook-address", cobra.NoFileCompletions)
	setCompletion(command, "labels", completeLabels)
	setCompletion(command, "focus", completeFocus)
	setCompletion(command, "junit-flavor", completeOneOf(junit.Portable.Values()...))
	completeFiles(command, map[string][]string{"times": {"json"}, "known": {"yaml", "yml"}}, "fixtures", "builtin",
		"out")
	return command
}

const flavorUsage = "the `FORMAT` of junit.xml: portable, or for gitlab, github or testgrid"

// conformance is a conformance run with its flags checked and its cases selected.
type conformance struct {
	flags    conformanceFlags
	set      *fixtures.Set
	selected []*fixtures.LoadedCase
	known    []reports.KnownFailure
	times    map[string]time.Duration
	files    output.Files
	// bundles is the directory for the files that gatehouse replay reads, one subdirectory for each
	// failed case. If it is "", none are written.
	bundles string
}

// newConformance checks the flags, loads the fixtures, and selects the cases. Its errors have the
// exit status exitUsage.
func newConformance(flags conformanceFlags) (*conformance, error) {
	c := &conformance{flags: flags}
	if err := checkTarget(&c.flags); err != nil {
		return nil, err
	}
	flavor, err := parseFlavor(flags.flavor)
	if err != nil {
		return nil, err
	}
	if flags.times != "" {
		var digest string
		if c.times, digest, err = readTimes(flags.times); err != nil {
			return nil, err
		}
		if flags.selection.Shard != "" {
			c.flags.selection.Times = digest
		}
	}
	selector, err := newSelector(c.flags.selection, c.times)
	if err != nil {
		return nil, err
	}
	if c.known, err = readKnown(flags.known); err != nil {
		return nil, err
	}
	if len(flags.only) > 0 { // only these files are loaded, so ignore the known failures of cases in other files
		c.known = slices.DeleteFunc(c.known,
			func(k reports.KnownFailure) bool { return !slices.Contains(flags.only, admission.FileOf(k.ID)) })
	}
	if c.set, err = flags.source.Load(flags.only...); err != nil {
		return nil, exitError{exitUsage, err}
	}
	if c.selected, err = selector.selectCases(c.set); err != nil {
		return nil, err
	}
	c.files = outFiles(flags.out)
	if flags.out != "" {
		c.bundles = filepath.Join(flags.out, "failures")
		c.files.JUnitOptions = junit.Options{Flavor: flavor, Bundles: filepath.ToSlash(inProject(c.bundles))}
	}
	return c, nil
}

// parseFlavor parses the value of --junit-flavor.
func parseFlavor(name string) (junit.Flavor, error) {
	if known := junit.Portable.Values(); !slices.Contains(known, name) {
		return "", usageError("--junit-flavor is %q: want %s%s", name, joinOr(known), didYouMean(name, known))
	}
	return junit.Flavor(name), nil
}

// joinOr joins words for a sentence: "a, b or c".
func joinOr(words []string) string {
	last := len(words) - 1
	if last == 0 {
		return words[0]
	}
	return strings.Join(words[:last], ", ") + " or " + words[last]
}

// checkTarget checks the target flags and sets the number of processes.
func checkTarget(flags *conformanceFlags) error {
	options := flags.target
	if err := checkTargetOptions(options); err != nil {
		return err
	}
	if options.Name == target.Kubeconfig {
		if _, err := loadCluster(options); err != nil {
			return err
		}
	}
	if flags.procs < 0 {
		return usageError("--procs is %d: want 1 or more, or 0 to choose a number automatically", flags.procs)
	}
	// several processes cannot listen on the same ports
	if _, _, err := net.SplitHostPort(options.WebhookAddress); options.WebhookAddress != "" && err == nil {
		if flags.procs > 1 {
			return usageError("--procs is %d: want 1, because --hook-address has ports, which only one process can use",
				flags.procs)
		}
		flags.procs = 1
	}
	if flags.procs == 0 {
		flags.procs = defaultProcs(options.Name)
	}
	return nil
}

// defaultProcs returns the number of processes for a target. Some cases wait for slow webhooks, so more processes than
// processors make a run faster. On a real API server, most cases also wait until configurations take effect.
func defaultProcs(name string) int {
	if name == target.FakeAPI {
		return 2 * runtime.GOMAXPROCS(0)
	}
	return max(8, runtime.GOMAXPROCS(0))
}
