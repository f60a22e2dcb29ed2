package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/admission"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// watchConformance runs the cases, and runs them again after every change of their fixtures, until
// the command is interrupted.
func watchConformance(cmd *cobra.Command, flags conformanceFlags) error {
	dirs := slices.Clone(flags.Fixtures)
	if flags.Builtin != "" {
		dirs = append(dirs, flags.Builtin)
	}
	if len(dirs) == 0 {
		return usageError("--watch: set --fixtures or --builtin to the directories to watch")
	}
	if flags.Target.Name == target.Kubeconfig { // the user confirms this context, even if the current one changes
		cluster, err := target.LoadKubeconfig(flags.Target)
		if err != nil {
			return usageError("--target %s: %w", target.Kubeconfig, err)
		}
		flags.Target.Context = cluster.Context
		asking, confirmed := flags.RunOptions, errors.New("confirmed") // a run that ends after the question
		asking.Progress, asking.OnStart = cmd.ErrOrStderr(), func(reports.Report) error { return confirmed }
		if _, err := admission.Run(cmd.Context(), asking); err != confirmed {
			return err
		}
	}
	return watchCommand(cmd, dirs, func(ctx context.Context, changed []string) error {
		flags := flags
		flags.Files = changedFiles(dirs, changed)
		if len(flags.Files) > 0 && flags.Selection.Focus == "" {
			flags.Selection.Focus = focusOn(flags.Files)
		}
		return runConformanceSuite(ctx, cmd, flags)
	})
}

// changedFiles returns the changed fixture files, as AREA/FILE.yaml. It returns nil if something
// else changed too, so that all cases have to run.
func changedFiles(dirs, changed []string) []string {
	var files []string
	for _, name := range changed {
		file := ""
		for _, dir := range dirs {
			inside, err := filepath.Rel(dir, name)
			inside = filepath.ToSlash(inside)
			if err == nil && strings.Count(inside, "/") == 1 &&
				!strings.HasPrefix(inside, "../") {
				file = inside
			}
		}
		if _, err := os.Stat(name); err != nil || file == "" {
			return nil
		}
		files = append(files, file)
	}
	return files
}

// focusOn returns a --focus expression that selects the cases in these files.
func focusOn(files []string) string {
	var ids []string
	for _, file := range files {
		ids = append(ids, regexp.QuoteMeta(strings.TrimSuffix(file, ".yaml")))
	}
	return "^(" + strings.Join(ids, "|") + ")/"
}
