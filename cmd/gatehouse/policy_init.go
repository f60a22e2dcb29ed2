package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/suites/policy"
)

func policyInitCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "init DIR",
		Short: "Write first tests for the policies in a directory",
		Long: `Writes a table beside each policy in DIR and its subdirectories. For each kind that the policy matches,
the table has a case that is allowed, with the params and the labels that it needs. For each validation, it has
a case that is denied, if a generated object is one. The cases show what the policy does now: read them.

The command skips policies that have a table, and never replaces a file.`,
		Example: `  gatehouse policy init policies/
  gatehouse policy test policies/`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return initTables(cmd, policy.InitOptions{Dir: args[0]})
		},
	}
}

func crdInitCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "init DIR",
		Short: "Write first tests for the definitions in a directory",
		Long: `Writes a table beside each CustomResourceDefinition in DIR and its subdirectories. For each version, the
table has a valid object. For each validation rule, it has an invalid one, if a generated object is one. The
objects are made from those in DIR, or in a directory samples beside it, or else from the schema. The cases show
what the definition does now: read them.

The command skips definitions that have a table, and never replaces a file.`,
		Example: `  gatehouse crd init config/crd
  gatehouse crd test config/crd`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return initTables(cmd, policy.InitOptions{Dir: args[0], Definitions: true})
		},
	}
}

func initTables(cmd *cobra.Command, options policy.InitOptions) (err error) {
	if options.Sandbox, err = newSandbox(cmd.Context(), options.Dir); err != nil {
		return err
	}
	defer options.Sandbox.Close()
	options.Log = func(line string) { fmt.Fprintln(cmd.OutOrStdout(), line) }
	if err := policy.Init(cmd.Context(), options); errors.Is(err, policy.ErrInvalid) {
		return exitError{exitNotConformant, err}
	} else if err != nil {
		return err
	}
	options.Log(fmt.Sprintf("next: read the tables, and run %s test %s", cmd.Parent().CommandPath(), options.Dir))
	return nil
}
