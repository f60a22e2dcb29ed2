package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/gatehouse-dev/gatehouse/fakeapi/bounded"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// readKnown reads the file of --known. It returns nil if the flag is not set.
func readKnown(name string) ([]reports.KnownFailure, error) {
	if name == "" {
		return nil, nil
	}
	data, err := bounded.ReadFile(name)
	if err != nil {
		return nil, exitError{exitUsage, err}
	}
	known, err := reports.ReadKnown(name, data)
	if err != nil {
		return nil, exitError{exitUsage, err}
	}
	return known, nil
}

// checkWritable makes sure that reports can be written, before the run starts.
func checkWritable(dir string) error {
	if dir == "" {
		return nil
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("--out: %w", err)
	}
	probe, err := os.CreateTemp(dir, ".gatehouse-*")
	if err != nil {
		return fmt.Errorf("--out: %w", err)
	}
	return errors.Join(probe.Close(), os.Remove(probe.Name()))
}

// inProject returns the path of a file relative to the root of the GitLab project, as GitLab
// expects it. It returns other paths unchanged.
func inProject(name string) string {
	project := os.Getenv("CI_PROJECT_DIR")
	if project == "" || !filepath.IsAbs(name) {
		return name
	}
	inside, err := filepath.Rel(project, name)
	if err != nil || inside == ".." || strings.HasPrefix(inside, "../") {
		return name
	}
	return inside
}
