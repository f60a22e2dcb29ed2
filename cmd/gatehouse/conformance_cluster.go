package main

import (
	"bufio"
	"context"
	"errors"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/gatehouse-dev/gatehouse/suites/admission"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// addClusterFlags adds the flags of the commands that write to an existing cluster.
func addClusterFlags(command *cobra.Command, options *target.Options, yes *bool) {
	set := command.Flags()
	set.StringVar(&options.Kubeconfig, "kubeconfig", "",
		"the kubeconfig `FILE` of the cluster; default: that of kubectl, or the service account of a Pod")
	set.StringVar(&options.Context, "context", "", "the context `NAME` in the kubeconfig; default: the current one")
	set.BoolVar(yes, "yes", false, "change the cluster without asking")
	setCompletion(command, "context", cobra.NoFileCompletions)
}

// confirmation returns a function that asks the user. yes is the value of --yes.
func confirmation(cmd *cobra.Command, yes bool) func(question string) error {
	return func(question string) error {
		if yes {
			return nil
		}
		return ask(cmd, question)
	}
}

// ask returns nil if the user answers the question with yes on a terminal.
func ask(cmd *cobra.Command, question string) error {
	stdin, ok := cmd.InOrStdin().(*os.File)
	if !ok || !term.IsTerminal(int(stdin.Fd())) {
		return usageError("standard input is not a terminal, so nobody can confirm this: add --yes")
	}
	cmd.PrintErr(question + " [y/N] ")
	answer := make(chan string, 1)
	go func() { // a read from a terminal cannot be canceled; the process ends soon after the command
		line, _ := bufio.NewReader(stdin).ReadString('\n')
		answer <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case word := <-answer:
		if word == "y" || word == "yes" {
			return nil
		}
		return exitError{exitEnvironment, errors.New("canceled: nothing was changed")}
	case <-cmd.Context().Done():
		return exitError{exitEnvironment, context.Cause(cmd.Context())}
	}
}

func cleanupCommand() *cobra.Command {
	options := target.Options{Name: target.Kubeconfig}
	var yes bool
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
			return admission.Cleanup(cmd.Context(), options, cmd.OutOrStdout(), confirmation(cmd, yes))
		},
	}
	addClusterFlags(command, &options, &yes)
	command.Flags().Var(targetFlag{name: &options.Name, names: []string{target.Kubeconfig}}, "target",
		"only kubeconfig, because the other targets end with the run")
	return command
}
