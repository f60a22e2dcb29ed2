package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"runtime"
	"slices"

	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/policy"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

func policyCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "policy",
		Short: "Test admission policies",
		Long: `Tests ValidatingAdmissionPolicies, MutatingAdmissionPolicies and their bindings, without a
cluster.

gatehouse policy test runs tables of cases against them, and gatehouse policy init writes the first cases.`,
		Example: `  gatehouse policy init policies/
  gatehouse policy test policies/`,
	}
	command.AddCommand(policyTestCommand(), policyInitCommand())
	return groupCommand(command)
}

// tableFlags are the flags of the commands that run tables.
type tableFlags struct {
	target      target.Options
	definitions bool // the tables test custom resources
	focus       string
	out         string
	coverageMin int
	explain     bool
	manifests   []string
	bind        bool
	watch       bool
	command     []string // the command line that runs a case again when --focus is added
}

// addTableFlags adds the flags that all commands that run tables have.
func addTableFlags(command *cobra.Command, flags *tableFlags) {
	set := command.Flags()
	set.StringVar(&flags.focus, "focus", "", "run only the cases whose id or title matches this regular `EXPRESSION`")
	set.StringVar(&flags.out, "out", "",
		"write junit.xml, results.sarif, report.json, report.html and report.md to this `DIR`")
	set.IntVar(&flags.coverageMin, "coverage-min", 0,
		"fail if the cases cover less than this `PERCENT` of the expressions' outcomes")
	set.BoolVar(&flags.explain, "explain", false, "print what was decided in each case, and why, also if it passed")
	set.BoolVar(&flags.watch, "watch", false, "run again whenever YAML files in the given directories change")
	flags.target.Name = target.FakeAPI
	addTargetFlags(command, &flags.target, "", target.FakeAPI, target.Envtest)
	addKubernetesVersionFlag(command)
}

func policyTestCommand() *cobra.Command {
	var flags tableFlags
	command := &cobra.Command{
		Use:   "test DIR|FILE...",
		Short: "Run tables of cases against admission policies",
		Long: `Runs tables of cases against policies. Reports which expression decided each case, and which
expressions were never true or never false in any case.

A DIR contains manifests (policies, bindings, and the definitions, params and namespaces that they need) and
tables. Tables are YAML files with cases:

  cases:
  - {create: good.yaml, expect: allowed}
  - {create: bad.yaml, expect: {denied: part of the message}}

Each case runs on its own API server, which contains the manifests of its table: those that the table lists
under manifests, otherwise those of --policies, otherwise the manifests in the table's directory.

--policies also reads rendered charts and exported objects, such as the policies that Kyverno and Gatekeeper
generate. It ignores objects that the policies do not need.

The built-in API server needs no setup. --target envtest runs the cases on a real API server, one after the
other and without reporting which expression decided. --out writes junit.xml, results.sarif, report.json,
report.html and report.md.

Exit status: 0 all cases passed, 1 a case failed or the coverage is below --coverage-min, 2 invalid flag,
manifest or table, 3 the environment failed.`,
		Example: `  gatehouse policy test policies/
  gatehouse policy test --coverage-min 100 --out out policies/
  gatehouse policy test --policies overlays/prod tests/
  helm template charts/policies | gatehouse policy test --policies - tests/`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return usageError("want at least one directory or file with policies and tables")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			return runTablesCommand(cmd, flags, args)
		},
	}
	addTableFlags(command, &flags)
	command.Flags().StringArrayVar(&flags.manifests, "policies", nil,
		"test the policies in this `FILE|DIR` instead of those beside the tables; - is standard input, and a "+
			"directory with a kustomization is built; may be repeated")
	command.Flags().BoolVar(&flags.bind, "bind", false,
		"bind policies that have no binding, so that they apply to all requests; without it, they are an error")
	return command
}

// runTablesCommand runs the tables at these paths, with --watch after every change again until ctx
// is done.
func runTablesCommand(cmd *cobra.Command, flags tableFlags, paths []string) error {
	flags.command = commandLine(cmd, paths, "focus", "out", "coverage-min", "explain", "watch")
	test := func(ctx context.Context) error {
		return testTables(ctx, cmd, flags, paths)
	}
	if !flags.watch {
		return test(cmd.Context())
	}
	var dirs []string
	for _, path := range slices.Concat(paths, flags.manifests) {
		if path == "-" {
			return usageError("--watch: standard input cannot be read again: name files or directories")
		}
		if !isDir(path) {
			path = filepath.Dir(path)
		}
		if !slices.Contains(dirs, path) {
			dirs = append(dirs, path)
		}
	}
	return watchCommand(cmd, dirs, func(ctx context.Context, _ []string) error { return test(ctx) })
}

// testTables checks the flags, selects the cases, and runs them. Its error has the exit status.
func testTables(ctx context.Context, cmd *cobra.Command, flags tableFlags, paths []string) error {
	if flags.coverageMin < 0 || flags.coverageMin > 100 {
		return usageError("--coverage-min is %d: want 0 to 100", flags.coverageMin)
	}
	if flags.coverageMin > 0 && flags.target.Name != target.FakeAPI {
		return usageError(
			"--coverage-min works only with --target %s, because other API servers do not record evaluations",
			target.FakeAPI)
	}
	if err := flags.target.Check(); err != nil {
		return exitError{exitUsage, err}
	}
	manifests, err := manifestSources(flags.manifests, cmd.InOrStdin())
	if err != nil {
		return exitError{exitUsage, err}
	}
	tables, err := fixtures.LoadTables(fixtures.TableOptions{
		Manifests: manifests, Bind: flags.bind, Definitions: flags.definitions,
	}, paths...)
	if errors.Is(err, fixtures.ErrNoTests) && !flags.definitions {
		err = fmt.Errorf("%w; gatehouse policy init writes first tests", err)
	}
	if err != nil {
		return exitError{exitUsage, err}
	}
	r := reporter{out: flags.out, command: flags.command}
	return r.run(cmd, func(onStart func(reports.Report) error) (reports.Report, error) {
		return policy.Test(ctx, tables, policy.TestOptions{
			Options: policy.Options{
				Target: flags.target, Procs: runtime.GOMAXPROCS(0), Explain: flags.explain,
				Definitions: flags.definitions,
			},
			Focus: flags.focus, CoverageMin: flags.coverageMin, OnStart: onStart,
		})
	})
}

// manifestSources returns the manifests at these paths: files, directories, kustomizations, which
// it builds, and - for standard input.
func manifestSources(paths []string, stdin io.Reader) ([]fixtures.Source, error) {
	var sources []fixtures.Source
	for _, path := range paths {
		source := fixtures.Source{Name: path}
		var err error
		if path == "-" {
			source.Name = "stdin"
			if source.Data, err = manifest.ReadAll(stdin, manifest.MaxFile); err != nil {
				err = fmt.Errorf("read standard input: %w", err)
			}
		} else if source.Data, err = manifest.Build(path); source.Data != nil {
			source.Name = path + " (built)"
		}
		if err != nil {
			return nil, err
		}
		sources = append(sources, source)
	}
	return sources, nil
}
