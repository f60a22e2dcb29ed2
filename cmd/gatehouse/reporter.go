package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

// reporter runs a suite for a command, and writes and prints its reports.
type reporter struct {
	out     string   // the value of --out
	flavor  string   // the value of --junit-flavor
	all     bool     // the value of --all
	command []string // the command line that runs the suite again; see commandLine
	// grace is how long the suite may take to end after an interruption. The default is graceWhileRunning.
	grace time.Duration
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
	ctx := cmd.Context()
	if err := checkOutput(ctx, "--out", r.out); err != nil {
		return err
	}
	report, err := files.Record(func(onStart func(reports.Report) error) (reports.Report, error) {
		report, err := suite(func(unfinished reports.Report) error {
			setGrace(ctx, cmp.Or(r.grace, graceWhileRunning))
			if err := checkWritable(r.out); err != nil {
				return err
			}
			executionOf(ctx).hasReport.Store(true)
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

// removeReports removes the reports and the saved failures of an earlier run from the directory of --out.
func removeReports(ctx context.Context, dir string) error {
	if dir == "" || !isDir(dir) || checkOutput(ctx, "--out", dir) != nil {
		return nil
	}
	failures := reporter{out: dir}.failures()
	return errors.Join(output.InDirectory(dir).Remove(), output.RemoveBundles(failures), webhook.RemoveCases(failures))
}

// outIn returns the value of --out in the arguments of a command, also if other flags are wrong.
func outIn(args []string) (dir string) {
	for i, arg := range args {
		if value, found := strings.CutPrefix(arg, "--out="); found {
			dir = value
		} else if arg == "--out" && i+1 < len(args) {
			dir = args[i+1]
		}
	}
	return dir
}

// checkBaseline is checkOutput for --baseline. A baseline that is only read can be a regular file anywhere,
// because errors do not quote it.
func checkBaseline(ctx context.Context, path string, isWritten bool) error {
	if info, err := os.Stat(path); !isWritten && (err != nil || info.Mode().IsRegular()) {
		return nil
	}
	return checkOutput(ctx, "--baseline", path)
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
