package main

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// watchConformance runs the cases, and runs them again after every change of their fixtures, until
// the command is interrupted.
func watchConformance(cmd *cobra.Command, flags conformanceFlags) error {
	dirs := slices.Clone(flags.source.Dirs)
	if flags.source.Builtin != "" {
		dirs = append(dirs, flags.source.Builtin)
	}
	if len(dirs) == 0 {
		return usageError("--watch: set --fixtures or --builtin to the directories to watch")
	}
	if flags.target.Name == target.Kubeconfig { // ask only once
		c, err := newConformance(flags)
		if err != nil {
			return err
		}
		if err := c.confirm(cmd); err != nil {
			return err
		}
		flags.target = c.flags.target
	}
	return watchCommand(cmd, dirs, func(ctx context.Context, changed []string) error {
		flags := flags
		if flags.only = changedFiles(dirs, changed); len(flags.only) > 0 && flags.selection.Focus == "" {
			flags.selection.Focus = focusOn(flags.only)
		}
		c, err := newConformance(flags)
		if err != nil {
			return err
		}
		return c.run(ctx, cmd.OutOrStdout(), cmd.ErrOrStderr())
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
			if inside = filepath.ToSlash(inside); err == nil && strings.Count(inside, "/") == 1 &&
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
