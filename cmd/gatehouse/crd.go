package main

import (
	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/suites/policy"
)

func crdCommand() *cobra.Command {
	command := &cobra.Command{
		Use:     "crd",
		Short:   "Test CustomResourceDefinitions",
		Long:    `Tests the schemas and the validation rules of CustomResourceDefinitions, without a cluster.`,
		Example: `  gatehouse crd test config/crd`,
	}
	command.AddCommand(crdTestCommand())
	return groupCommand(command)
}

func crdTestCommand() *cobra.Command {
	flags := tableFlags{Options: policy.Options{CRDs: true}}
	command := &cobra.Command{
		Use:   "test DIR|FILE...",
		Short: "Test CRDs with valid and invalid custom resources",
		Long: `Installs CRDs, sends custom resources, and checks that the API server accepts or rejects them. Reports
which x-kubernetes-validations rules were never true or never false, with their lines and estimated costs.

A DIR contains CustomResourceDefinitions and, in the directories valid and invalid, objects. For updates, and
to check the stored object, write a table:

  cases:
  - {create: good.yaml, expect: {stored: {spec: {replicas: 1}}}}
  - {setup: [old.yaml], update: smaller.yaml, expect: {invalid: storage cannot shrink}}

A validation rule whose evaluation ends in an error is a warning, and one that no object violates is a gap.
Conversion webhooks are not called.

The built-in API server needs no setup. --target envtest sends the objects to a real API server, which does not
report the results of individual validation rules.

` + exitStatuses,
		Example: `  gatehouse crd test config/crd
  gatehouse crd test --crds config/crd/bases --coverage-min 90 test/crd`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return usageError("want at least one directory or file with custom resources or tables")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			return runTablesCommand(cmd, flags, args)
		},
	}
	addTableFlags(command, &flags)
	command.Flags().StringArrayVar(&flags.Manifests, "crds", nil,
		"test the CustomResourceDefinitions in this `FILE|DIR` instead of those beside the tests; - is standard "+
			"input, and a directory with a kustomization is built; may be repeated")
	groupFlags(command)
	return command
}
