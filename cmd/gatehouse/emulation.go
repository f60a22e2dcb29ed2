package main

import (
	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/cmd/gatehouse/internal/kubeapiserver"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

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
		case server.Value.String() == "": // the flag implies fakeapi, whichever target gatehouse.yaml names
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
