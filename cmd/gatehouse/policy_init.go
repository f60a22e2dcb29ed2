package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/policy"
	"github.com/gatehouse-dev/gatehouse/suites/source"
)

func policyInitCommand() *cobra.Command {
	return withInit(policy.InitOptions{}, &cobra.Command{
		Use:   "init DIR",
		Short: "Write first tests for the policies in a directory",
		Long: `Writes a table for each policy in DIR and its subdirectories, as DIR/tests/NAME.yaml. The table has a case
for each sample, and an allowed one for each kind that the policy matches, with the params, the labels and the user
that it needs. For each validation and each match condition, it has a case for which that is false, if a search
finds one. The samples are the objects in DIR, and in a directory samples beside it. The cases show what the policy
does now: read them.

The command skips policies that have a table, and never replaces a file.`,
		Example: `  gatehouse policy init policies/
  gatehouse policy test policies/`,
	})
}

func crdInitCommand() *cobra.Command {
	return withInit(policy.InitOptions{CRDs: true}, &cobra.Command{
		Use:   "init DIR",
		Short: "Write first tests for the CRDs in a directory",
		Long: `Writes a table for each CustomResourceDefinition in DIR and its subdirectories, as DIR/tests/NAME.yaml. The
table has a case for each sample, and a valid object for each version. For each validation rule, it has an invalid
object or update, if a search finds one. The samples are the objects in DIR, and in a directory samples beside it,
such as config/samples. The cases show what the CRD does now: read them.

The command skips CRDs that have a table, and never replaces a file.`,
		Example: `  gatehouse crd init config/crd
  gatehouse crd test config/crd`,
	})
}

// withInit lets a command write tables.
func withInit(options policy.InitOptions, command *cobra.Command) *cobra.Command {
	var confined confinement
	confined.addFlags(command)
	command.Args = cobra.ExactArgs(1)
	command.RunE = func(cmd *cobra.Command, args []string) error {
		return confined.run(cmd.Context(), args, func(sandbox *source.Sandbox) error {
			options.Dir, options.Sandbox = args[0], sandbox
			return initTables(cmd, options)
		})
	}
	command.Flags().StringVar(&options.To, "to", "", "write the tables into this `DIR` (default: tests in the argument)")
	return command
}

func initTables(cmd *cobra.Command, options policy.InitOptions) error {
	if err := checkPath(cmd.Context(), "--to", options.To); err != nil {
		return err
	}
	options.Log = func(line string) { fmt.Fprintln(cmd.OutOrStdout(), line) }
	if err := policy.Init(cmd.Context(), options); errors.Is(err, policy.ErrInvalid) {
		return exitError{exitNotConformant, err}
	} else if err != nil {
		return err
	}
	paths := output.CommandLine(options.TestPaths())
	options.Log(fmt.Sprintf("next: read the tables, and run %s test %s", cmd.Parent().CommandPath(), paths))
	return nil
}
