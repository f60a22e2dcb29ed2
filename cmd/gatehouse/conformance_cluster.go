package main

import (
	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/suites/admission"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

func cleanupCommand() *cobra.Command {
	options := target.Options{Name: target.Kubeconfig}
	var consent admission.Consent
	command := &cobra.Command{
		Use:   "cleanup",
		Short: "Remove the objects that earlier runs left in a cluster",
		Long: `Removes the objects that runs of gatehouse conformance --target kubeconfig left in a cluster, for example
because they were killed: all objects with the label ` + admission.RunLabel + `, and the contents of such
namespaces. It lists the objects and asks before it deletes them; without a terminal, it needs --yes.

Do not use it while a run is in progress on the cluster, because it would remove the objects of that run too.

Exit status: 0 nothing is left, 2 invalid flag or kubeconfig, 3 an object could not be deleted.`,
		Example: `  gatehouse conformance cleanup --context staging`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			confirm := consent.Confirm(cmd.Context(), cmd.InOrStdin(), cmd.ErrOrStderr())
			return admission.Cleanup(cmd.Context(), options, cmd.OutOrStdout(), confirm)
		},
	}
	options.AddFlags(command.Flags(), "", target.Kubeconfig)
	consent.AddTo(command.Flags())
	setCompletion(command, "context", cobra.NoFileCompletions)
	return command
}
