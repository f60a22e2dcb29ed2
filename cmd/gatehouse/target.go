package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	utilversion "k8s.io/apimachinery/pkg/util/version"

	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// targetFlag is the value of --target.
type targetFlag struct {
	name  *string
	names []string // the targets of the command
	// advice is added to the error about an existing cluster.
	advice string
}

func (f targetFlag) String() string { return *f.name }
func (f targetFlag) Type() string   { return "NAME" }

func (f targetFlag) Set(name string) error {
	if slices.Contains(f.names, name) {
		*f.name = name
		return nil
	}
	if err := target.CheckPrivate(name); err != nil {
		return fmt.Errorf("%w%s", err, f.advice)
	}
	return fmt.Errorf("want %s%s", joinOr(f.names), tree.DidYouMean(name, f.names))
}

// addTargetFlags adds the flags that select one of the named API servers. See targetFlag for advice.
func addTargetFlags(command *cobra.Command, options *target.Options, advice string, names ...string) {
	set := command.Flags()
	set.Var(targetFlag{&options.Name, names, advice}, "target", "the API server to use: "+joinOr(names))
	set.StringVar(&options.Assets, "assets", "",
		"the `DIR` with kube-apiserver and etcd for envtest; default: $KUBEBUILDER_ASSETS")
	setCompletion(command, "target", completeOneOf(names...))
	completeFiles(command, nil, "assets")
}

// emulateOnTarget makes the flags of addEmulationFlags apply to the target instead of this process,
// unless the target is fakeapi.
func emulateOnTarget(command *cobra.Command, options *target.Options) {
	emulateInProcess := command.PreRunE
	command.PreRunE = func(cmd *cobra.Command, args []string) error {
		values, err := cmd.Flags().GetStringSlice("emulated-version")
		switch {
		case options.Name == target.FakeAPI:
			return emulateInProcess(cmd, args)
		case cmd.Flags().Changed("feature-gates"):
			return usageError("--feature-gates works only with --target %s, not with %s", target.FakeAPI, options.Name)
		case len(values) == 0:
			return err
		case options.Name == target.Kubeconfig:
			return usageError("--emulated-version does not work with --target %s: the cluster reports which version "+
				"it emulates", options.Name)
		}
		text := strings.Join(values, ",")
		if options.EmulatedVersion, err = utilversion.ParseMajorMinor(text); err != nil {
			return usageError("--emulated-version is %q: want a minor version, such as 1.35", text)
		}
		return nil
	}
}
