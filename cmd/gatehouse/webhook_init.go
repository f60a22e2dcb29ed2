package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"al.essio.dev/pkg/shellescape"
	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

func webhookInitCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "init [DIR]",
		Short: "Write gatehouse.yaml for a project",
		Long: `Writes gatehouse.yaml for the project in DIR, by default the current directory.

The file names the manifests, the program and the samples: for a kubebuilder project config/default, bin/manager
and config/samples. For another project, you fill in the program. How it runs follows from the manifests.`,
		Example: `  gatehouse webhook init
  make build && gatehouse webhook`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			dir := "."
			if len(args) > 0 {
				dir = args[0]
			}
			if err := checkPath(cmd.Context(), "DIR", dir); err != nil {
				return err
			}
			path := filepath.Join(dir, "gatehouse.yaml")
			text, next, err := webhook.NewConfig(dir)
			if err != nil {
				return err
			}
			if err := createFile(path, text); err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "wrote %s\nnext: %s, and run gatehouse webhook --config %s\n",
				path, next, shellescape.Quote(path))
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
