package main

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// addTargetFlags adds the flags that select one of the named API servers.
func addTargetFlags(command *cobra.Command, options *target.Options, names ...string) {
	set := command.Flags()
	set.StringVar(&options.Name, "target", options.Name, "the API server to use: "+joinOr(names))
	set.StringVar(&options.Assets, "assets", "",
		"the `DIR` with kube-apiserver and etcd for envtest; default: $KUBEBUILDER_ASSETS")
	setCompletion(command, "target", completeOneOf(names...))
	completeFiles(command, nil, "assets")
}

// checkPrivateTarget checks the flags of a command that starts its own API server.
func checkPrivateTarget(options target.Options) error {
	if err := target.CheckPrivate(options.Name); err != nil {
		return usageError("--target: %w", err)
	}
	return checkTargetOptions(options, target.FakeAPI, target.Envtest)
}

// checkTargetOptions checks that the target has one of the names, and that the other flags apply
// to it.
func checkTargetOptions(options target.Options, names ...string) error {
	if !slices.Contains(names, options.Name) {
		return usageError("--target is %q: want %s%s", options.Name, joinOr(names), didYouMean(options.Name, names))
	}
	for _, f := range []struct{ name, value, target string }{
		{"kubeconfig", options.Kubeconfig, target.Kubeconfig},
		{"context", options.Context, target.Kubeconfig},
		{"hook-address", options.WebhookAddress, target.Kubeconfig},
		{"assets", options.Assets, target.Envtest},
	} {
		if f.value != "" && options.Name != f.target {
			return usageError("--%s works only with --target %s, not with %s", f.name, f.target, options.Name)
		}
	}
	return nil
}
