package main

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/policy"
	"github.com/gatehouse-dev/gatehouse/suites/source"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

func policyCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "policy",
		Short: "Test admission policies",
		Long: `Tests ValidatingAdmissionPolicies, MutatingAdmissionPolicies and their bindings, without a
cluster.`,
		Example: `  gatehouse policy test policies/`,
	}
	command.AddCommand(policyTestCommand())
	return groupCommand(command)
}

// tableFlags are the flags of the commands that run tables.
type tableFlags struct {
	policy.Options
	reporter
	confined confinement
}

// addTableFlags adds the flags that all commands that run tables have.
func addTableFlags(command *cobra.Command, flags *tableFlags) {
	flags.addFlags(command, "the cases whose id or title matches this regular `EXPRESSION`")
	flags.confined = confinement{reporter: &flags.reporter, unit: reports.KindCase}
	flags.confined.addFlags(command)
	set := command.Flags()
	set.IntVar(&flags.CoverageMin, "coverage-min", 0,
		"fail if the cases cover less than this `PERCENT` of the expressions' outcomes")
	set.BoolVar(&flags.Explain, "explain", false, "print what was decided in each case, and why, even if it passed")
	flags.Target.Name = target.FakeAPI
	addTargetFlags(command, &flags.Target, "", target.FakeAPI, target.Envtest)
	addKubernetesVersionFlag(command)
}

func policyTestCommand() *cobra.Command {
	var flags tableFlags
	command := &cobra.Command{
		Use:   "test DIR|FILE...",
		Short: "Run tables of cases against admission policies",
		Long: `Runs tables of cases against policies. With --all, it also reports which expression decided each case,
and which expressions were never true or never false. A policy, a validation or a mutation that no case
triggers is a gap.

A DIR contains manifests (policies, bindings, and the CRDs, params and namespaces that they need) and
tables. Tables are YAML files with cases:

  cases:
  - {create: good.yaml, expect: allowed}
  - {create: bad.yaml, expect: {denied: part of the message}}

Each case runs alone, with the manifests of its table: those that the table lists under manifests, otherwise
those of --policies, otherwise the manifests in the table's directory. An object of --policies also replaces a
listed one with the same name.

The command warns about expressions that end in an error, about unknown fields and resources, and about cases
that pass in only one order of the mutating policies.

--policies also reads rendered charts and exported objects, such as the policies that Kyverno and Gatekeeper
generate. It ignores objects that the policies do not need.

The built-in API server needs no setup. --target envtest runs the cases on a real API server, one after the
other and without coverage and warnings.

` + exitStatuses,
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
	command.Flags().StringArrayVar(&flags.Manifests, "policies", nil,
		"test the policies in this `FILE|DIR` instead of those beside the tables; - is standard input, and a "+
			"directory with a kustomization is built; may be repeated")
	command.Flags().BoolVar(&flags.Bind, "bind", false,
		"bind policies that have no binding, so that they apply to all requests; otherwise they are an error")
	groupFlags(command)
	return command
}

// runTablesCommand runs the tables at these paths.
func runTablesCommand(cmd *cobra.Command, flags tableFlags, paths []string) error {
	flags.Paths, flags.Stdin, flags.Focus = paths, cmd.InOrStdin(), flags.shared.Focus
	flags.Reporting = flags.reporting(cmd, paths, "explain")
	ctx := cmd.Context()
	return flags.confined.run(ctx, slices.Concat(paths, flags.Manifests), func(sandbox *source.Sandbox) error {
		return flags.run(cmd, func(onStart func(reports.Report) error) (reports.Report, error) {
			flags.Sandbox, flags.OnStart = sandbox, onStart
			return policy.Test(ctx, flags.Options)
		})
	})
}
