package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/fakeapi/bounded"
)

func webhookInitCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "init [DIR]",
		Short: "Write gatehouse.yaml for a kubebuilder project",
		Long: `Writes gatehouse.yaml for the kubebuilder project in DIR, by default the current directory: with the manifests of
config/default, the samples of config/samples if they have values, and the flags of the project's manager.`,
		Example: `  gatehouse webhook init
  make build && gatehouse webhook`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			dir := "."
			if len(args) > 0 {
				dir = args[0]
			}
			path := filepath.Join(dir, "gatehouse.yaml")
			text, err := projectConfig(dir)
			if err != nil {
				return exitError{exitUsage, err}
			}
			if err := createFile(path, text); err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "wrote %s\nnext: build bin/manager, and run gatehouse webhook --config %s\n",
				path, path)
			return nil
		},
	}
}

// createFile writes a file that must not exist yet. Its error has the exit status.
func createFile(path, text string) error {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
	if errors.Is(err, fs.ErrExist) {
		return usageError("%s already exists: remove it first, or edit it", path)
	}
	if err != nil {
		return exitError{exitEnvironment, err}
	}
	_, err = file.WriteString(text)
	if err := errors.Join(err, file.Close()); err != nil {
		return exitError{exitEnvironment, errors.Join(err, os.Remove(path))} // so that the command can run again
	}
	return nil
}

// projectConfig returns the content of gatehouse.yaml for a kubebuilder project. It passes only those
// flags to the manager that its source code defines.
func projectConfig(dir string) (string, error) {
	if _, err := os.Stat(filepath.Join(dir, "config", "default", "kustomization.yaml")); err != nil {
		return "", fmt.Errorf("%w: want a kubebuilder project; for others, write gatehouse.yaml as gatehouse webhook "+
			"--help shows", err)
	}
	source, err := bounded.ReadFile(filepath.Join(dir, "cmd", "main.go"))
	if errors.Is(err, fs.ErrNotExist) {
		source, err = bounded.ReadFile(filepath.Join(dir, "main.go")) // before kubebuilder v4
	}
	if err != nil {
		return "", err
	}
	hasFlag := func(name string) bool { return strings.Contains(string(source), `"`+name+`"`) }
	var flags, server string
	for _, flag := range []struct{ name, value string }{
		{"webhook-cert-path", "${certDir}"}, {"webhook-port", "${port}"}, {"health-probe-bind-address", "0"},
		{"metrics-bind-address", "0"},
	} {
		if hasFlag(flag.name) {
			flags += fmt.Sprintf(`, "--%s=%s"`, flag.name, flag.value)
		}
	}
	if !hasFlag("webhook-port") {
		server += "  port: 9443 # the default of controller-runtime\n"
	}
	if !hasFlag("webhook-cert-path") {
		server += "  certDir: /tmp/k8s-webhook-server/serving-certs # the default of controller-runtime\n"
	}
	text := "manifests: [config/default]\nrun:\n  command: [bin/manager" + flags + "]\n" + server
	samples, err := filepath.Glob(filepath.Join(dir, "config", "samples", "*.yaml"))
	if err != nil || len(samples) == 0 {
		return text, err
	}
	for _, path := range samples {
		sample, err := bounded.ReadFile(path)
		if err != nil {
			return "", err
		}
		if strings.Contains(string(sample), "TODO(user)") {
			return text + "# Add this when the samples have values: samples: {admitted: [config/samples]}\n", nil
		}
	}
	return text + "samples:\n  admitted: [config/samples]\n", nil
}
