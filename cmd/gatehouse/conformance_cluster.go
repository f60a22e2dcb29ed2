package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/suites/runner"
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

// loadCluster reads the kubeconfig. Its errors have the exit status exitUsage.
func loadCluster(options target.Options) (target.Cluster, error) {
	cluster, err := target.LoadKubeconfig(options)
	if err != nil {
		return cluster, usageError("--target %s: %w", target.Kubeconfig, err)
	}
	return cluster, nil
}

func printCluster(cmd *cobra.Command, cluster target.Cluster) {
	name := cluster.Context
	if name == "" {
		name = "none, the service account of this pod is used"
	}
	cmd.PrintErrf("context: %s\nserver:  %s\n", name, cluster.Config.Host)
}

// confirm says what the run will create on an existing cluster, and asks the user. It does nothing
// for other targets.
func (c *conformance) confirm(cmd *cobra.Command) error {
	if c.flags.target.Name != target.Kubeconfig {
		return nil
	}
	cluster, err := loadCluster(c.flags.target)
	if err != nil {
		return err
	}
	c.flags.target.Context = cluster.Context // even if the user changes the current context now
	// The suite creates these kinds for all cases, for example to find out when changes take effect.
	kinds := sets.New("Namespace", "ClusterRole", "ClusterRoleBinding",
		"MutatingWebhookConfiguration", "MutatingAdmissionPolicy", "MutatingAdmissionPolicyBinding",
		"ValidatingWebhookConfiguration", "ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding")
	for _, one := range c.selected {
		kinds.Insert(one.ClusterKinds...)
	}
	printCluster(cmd, cluster)
	cmd.PrintErrf("The run creates namespaces with test objects, and may create these cluster-scoped kinds:\n"+
		"  %s\nIt marks them with the label %s and deletes them again. Do not use a production cluster.\n",
		strings.Join(sets.List(kinds), "\n  "), runner.RunLabel)
	return ask(cmd, "Run the cases on this cluster?", c.flags.yes)
}

// ask returns nil if yes is set, or if the user answers the question with yes on a terminal.
func ask(cmd *cobra.Command, question string, yes bool) error {
	if yes {
		return nil
	}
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
because they were killed: all objects with the label ` + runner.RunLabel + `, and the contents of such
namespaces. It lists the objects and asks before it deletes them; without a terminal, it needs --yes.

Do not use it while a run is in progress on the cluster, because it would remove the objects of that run too.

Exit status: 0 nothing is left, 2 invalid flag or kubeconfig, 3 an object could not be deleted.`,
		Example: `  gatehouse conformance cleanup --context staging`,
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cleanup(cmd, options, yes) },
	}
	addClusterFlags(command, &options, &yes)
	command.Flags().Var(targetFlag{name: &options.Name, names: []string{target.Kubeconfig}}, "target",
		"only kubeconfig, because the other targets end with the run")
	return command
}

// cleanup removes the objects of all runs from a cluster.
func cleanup(cmd *cobra.Command, options target.Options, yes bool) error {
	cluster, err := loadCluster(options)
	if err != nil {
		return err
	}
	printCluster(cmd, cluster)
	leftovers, listErr := runner.FindLeftovers(cmd.Context(), cluster.Config, "")
	if apierrors.IsForbidden(listErr) {
		listErr = fmt.Errorf("the cleanup needs the role cluster-admin: %w", listErr)
	}
	if len(leftovers) == 0 {
		if listErr == nil {
			cmd.Println("found no objects of earlier runs")
		}
		return listErr
	}
	for _, left := range leftovers {
		cmd.Printf("run %s: %s\n", left.Run, left.Path)
	}
	if err := ask(cmd, "A run that is still in progress will fail. Delete these objects?", yes); err != nil {
		return err
	}
	if err := errors.Join(listErr, runner.RemoveLeftovers(cmd.Context(), cluster.Config, leftovers)); err != nil {
		return err
	}
	cmd.Println("deleted these objects; the cluster needs some seconds to remove the namespaces")
	return nil
}
