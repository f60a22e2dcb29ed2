package launcher

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2/formatter"
	"github.com/onsi/ginkgo/v2/types"
)

// Flags are the command-line flags for "ginkgo run".
type Flags struct {
	// Args lists our default flags, followed by the user's flags, which override them.
	Args []string
	// Procs is the number of processes.
	Procs int
	// IsDryRun means that Ginkgo only lists the specs.
	IsDryRun bool
}

// ParseFlags checks the user's flags, and adds the defaults. procs is the default number of processes. The error
// says why a flag cannot work.
func ParseFlags(args []string, procs int, hasColor bool) (Flags, error) {
	suite, reporter := types.NewDefaultSuiteConfig(), types.NewDefaultReporterConfig()
	cli, build := types.NewDefaultCLIConfig(), types.NewDefaultGoFlagsConfig()
	set, err := types.BuildRunCommandFlagSet(&suite, &reporter, &cli, &build)
	if err != nil {
		return Flags{}, err
	}
	if rest, err := set.Parse(args); err != nil {
		return Flags{}, fmt.Errorf("%w; bin/ginkgo help run lists the flags", err)
	} else if len(rest) > 0 {
		return Flags{}, fmt.Errorf("got the argument %q, want only flags", rest[0])
	}
	if err := rejectUnusable(set); err != nil {
		return Flags{}, err
	}

	defaults := []string{"--silence-skips", "--seed=1", "--timeout=24h", "--grace-period=1m"}
	isListing := suite.DryRun || reporter.FdOutput
	switch {
	case slices.ContainsFunc([]string{"procs", "nodes", "p"}, set.WasSet):
		procs = cli.ComputedProcs()
	case isListing, suite.SleepOnFailure > 0, build.Trace != "": // these need a single process
		procs = 1
	default:
		defaults = append(defaults, fmt.Sprint("--procs=", procs))
	}
	switch {
	case slices.ContainsFunc([]string{"succinct", "v", "vv", "fd"}, set.WasSet):
	case suite.DryRun:
		defaults = append(defaults, "-v")
	default:
		defaults = append(defaults, "--succinct")
	}
	if !isListing {
		defaults = append(defaults, "--randomize-all") // spreads the slow cases over the run
	}
	if !hasColor {
		defaults = append(defaults, "--no-color")
	}

	// Validate the flags now. Ginkgo would validate most of them only later, in the processes that
	// it starts.
	suite.ParallelTotal, suite.ParallelHost = procs, "any"
	_, _, errs := types.VetAndInitializeCLIAndGoConfig(cli, build)
	errs = append(errs, types.VetConfig(set, suite, reporter)...)
	for _, pattern := range slices.Concat(suite.FocusStrings, suite.SkipStrings) {
		_, err := regexp.Compile(pattern)
		errs = append(errs, err)
	}
	return Flags{Args: append(defaults, args...), Procs: procs, IsDryRun: suite.DryRun}, withoutColors(cmp.Or(errs...))
}

// rejectUnusable returns an error for a flag that Ginkgo would ignore.
func rejectUnusable(set types.GinkgoFlagSet) error {
	const isCompiled = "make compiles the suite itself: use the flag with hack/go tool ginkgo ./suites/admission"
	reasons := map[string]string{
		"compilers": isCompiled, "coverprofile": isCompiled, "keep-separate-coverprofiles": isCompiled,
		"skip-package":   "there is only one package: select cases with FOCUS or LABELS",
		"sem-ver-filter": "the version of the API server selects the cases: see KUBERNETES",
	}
	for _, flag := range types.GoBuildFlags {
		reasons[flag.Name] = isCompiled
	}
	for _, name := range slices.Sorted(maps.Keys(reasons)) {
		if set.WasSet(name) {
			return fmt.Errorf("--%s cannot work, because %s", name, reasons[name])
		}
	}
	return nil
}

func withoutColors(err error) error {
	if problem, isOfGinkgo := errors.AsType[types.GinkgoError](err); isOfGinkgo {
		text := strings.TrimSuffix(problem.Heading, ".") + ". " + problem.Message
		return errors.New(formatter.New(formatter.ColorModeNone).F(text))
	}
	return err
}
