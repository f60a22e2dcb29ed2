package main

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/policy"
	"github.com/gatehouse-dev/gatehouse/suites/source"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

func compareRulesCommand() *cobra.Command {
	var r reporter
	confined := confinement{reporter: &r, unit: reports.KindSample}
	options := policy.CompareOptions{Target: target.Options{Name: target.FakeAPI}}
	command := &cobra.Command{
		Use:   "compare OLD NEW",
		Short: "Find requests that two sets of rules decide differently",
		Long: `Sends the same requests to two API servers with different rules, and prints each kind of difference
in the verdict or in the resulting object, with the smallest object that shows it.

OLD and NEW are each a directory with policies and CustomResourceDefinitions, or git:REF:PATH for a directory in
a revision, or webhook:FILE, where FILE is the gatehouse.yaml of a webhook. Only the last two run a command.

A search sends requests at the limits of the expressions and the constraints that differ. Other requests create,
update and delete samples and variations of them. The samples are those of --samples, the objects and cases in both
directories and in a directory samples beside them, those of a webhook, and generated ones. If only one side has a
CRD, the other one gets it without its validation rules.

A run without a difference does not prove that the rules are equivalent. An expression or a constraint that
differs between the sides and shows no difference is a note if it was both true and false, and else a gap.

` + exitStatuses,
		Example: `  gatehouse compare git:origin/main:config/crd config/crd
  gatehouse compare webhook:gatehouse.yaml config/crd
  gatehouse compare ../main/policies policies --samples dump.yaml`,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			options.Old, options.New, options.Focus = args[0], args[1], r.focus
			options.Reporting = r.reporting(cmd, rerunLine(cmd, args))
			return confined.run(cmd.Context(), slices.Concat(args, options.Samples), func(s *source.Sandbox) error {
				return r.run(cmd, func(onStart func(reports.Report) error) (reports.Report, error) {
					options.Sandbox, options.OnStart = s, onStart
					return policy.Compare(cmd.Context(), options)
				})
			})
		},
	}
	set := command.Flags()
	set.StringArrayVar(&options.Samples, "samples", nil,
		"also send the objects in this `FILE|DIR`, such as a dump of a cluster; may be repeated")
	set.BoolVar(&options.Bind, "bind", false, "bind policies that have no binding; without it, they are an error")
	set.IntVar(&options.Inputs, "inputs", policy.DefaultInputs,
		"try at most `N` variations of each sample, and as many requests for each expression that differs")
	r.addFlags(command, "the samples whose kind matches this regular `EXPRESSION`")
	confined.addFlags(command)
	addTargetFlags(command, &options.Target, "", target.FakeAPI, target.Envtest)
	addKubernetesVersionFlag(command)
	return command
}
