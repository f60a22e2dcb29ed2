package main

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/apiserver/pkg/util/compatibility"

	"github.com/gatehouse-dev/gatehouse/cmd/gatehouse/internal/kubeapiserver"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// addEmulationFlags adds the flags of a kube-apiserver that select a Kubernetes version and features.
// They apply to all API servers of this process.
func addEmulationFlags(command *cobra.Command) {
	kubernetes := compatibility.DefaultComponentGlobalsRegistry
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	kubernetes.AddFlags(flags)
	for name, usage := range map[string]string{ // the original texts list hundreds of features
		"emulated-version": "serve the API versions and features of this Kubernetes `VERSION`, such as 1.35",
		"feature-gates":    "turn features of Kubernetes on or off, as `NAME=true|false,...`",
	} {
		flag := flags.Lookup(name)
		flag.Usage = usage
		command.Flags().AddFlag(flag)
	}
	command.PreRunE = func(*cobra.Command, []string) error {
		if err := kubernetes.Set(); err != nil {
			return exitError{exitUsage, err}
		}
		if errs := kubernetes.Validate(); len(errs) > 0 { // the other errors follow from the first one
			return exitError{exitUsage, errs[0]}
		}
		return nil
	}
}

// addKubernetesVersionFlag adds --kubernetes-version, which applies to all fake API servers of this
// process. It sets the PreRunE of the command.
func addKubernetesVersionFlag(command *cobra.Command) {
	const name = "kubernetes-version"
	text := command.Flags().String(name, "",
		"use the APIs, features and CEL libraries of a cluster of this Kubernetes `VERSION`, such as 1.34")
	command.PreRunE = func(cmd *cobra.Command, _ []string) error {
		if !cmd.Flags().Changed(name) {
			return nil
		}
		switch server := cmd.Flag("target"); {
		case server == nil:
		case server.Value.String() == "": // it overrides the target in gatehouse.yaml
			_ = server.Value.Set(target.FakeAPI) // no error for a string
		case server.Value.String() != target.FakeAPI:
			return usageError("--%s works only with --target %s, not with %s", name, target.FakeAPI, server.Value)
		}
		release, err := kubeapiserver.ParseRelease(*text)
		if err != nil {
			return usageError("--%s: %w", name, err)
		}
		return kubeapiserver.SetRelease(release)
	}
}
