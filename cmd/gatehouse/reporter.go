package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
)

// reporter runs a suite for a command, and writes and prints its reports.
type reporter struct {
	out     string   // the value of --out
	flavor  string   // the value of --junit-flavor
	all     bool     // the value of --all
	command []string // the command line that runs the suite again; see commandLine
}

// failures returns the directory for failed cases, or "" without --out.
func (r reporter) failures() string {
	if r.out == "" {
		return ""
	}
	return filepath.Join(r.out, "failures")
}

// run runs the suite. Its error has the exit status.
func (r reporter) run(cmd *cobra.Command, suite output.Suite) error {
	var files output.Files
	if r.out != "" {
		files = output.InDirectory(r.out)
		files.JUnitFlavor, files.Bundles = r.flavor, filepath.ToSlash(inProject(r.failures()))
	}
	files.StepSummary = os.Getenv("GITHUB_STEP_SUMMARY")
	report, err := files.Record(func(onStart func(reports.Report) error) (reports.Report, error) {
		report, err := suite(func(unfinished reports.Report) error {
			if err := checkWritable(r.out); err != nil {
				return err
			}
			unfinished.Command = r.command
			return onStart(unfinished)
		})
		report.Command = r.command
		return report, err
	})
	if report == nil || err != nil && report.Total.CaseCounts.Executed() == 0 {
		return err
	}
	stdout := cmd.OutOrStdout()
	text := textOptions(stdout)
	text.All = r.all
	if err := errors.Join(err, output.WriteText(unescaped(stdout), *report, text)); err != nil {
		return err
	}
	if r.out != "" {
		for _, path := range []string{files.JUnit, files.SARIF, files.JSON, files.HTML, files.Markdown} {
			fmt.Fprintln(stdout, "report:", path)
		}
	}
	return verdictError(*report)
}

// checkWritable returns one error for an unusable --out, instead of one for each file.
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

// verdictError returns an error with the worst exit status of the reports, or nil if all are 0.
// "Not conformant" is worse than "error".
func verdictError(all ...reports.Report) error {
	worst := 0
	for _, r := range all {
		if worst != exitNotConformant && r.ExitStatus != 0 {
			worst = r.ExitStatus
		}
	}
	return exitWith(worst)
}
