package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
)

// reporter runs the suite of a command, and writes and prints its reports. It holds the flags that
// control the reports, such as --out and --strict.
type reporter struct {
	shared output.Flags
	// grace is how long the suite may take to end after an interruption. The default is
	// graceWhileRunning.
	grace time.Duration
}

// exitStatuses ends the help of each command with a verdict.
const exitStatuses = `Exit status: 0 passed; 1 failed, with --strict also for warnings and gaps; 2 invalid flag or file; 3 the
environment failed, or nothing was checked; 4 partial: something was not checked, and no baseline accepts that.`

// addFlags adds the shared flags. focus says what --focus selects.
func (r *reporter) addFlags(command *cobra.Command, focus string) {
	r.shared.AddTo(command.Flags(), focus)
	completeSharedFlags(command)
}

func completeSharedFlags(command *cobra.Command) {
	setCompletion(command, "junit-flavor", completeOneOf(output.JUnitFlavors()...))
	setCompletion(command, "output", completeOneOf(output.Outputs()...))
	completeFiles(command, map[string][]string{"baseline": {"yaml", "yml"}}, "out")
}

// reporting returns the options that all suites share. They include the command line that
// reproduces a finding, which contains args and omits the flag named except.
func (r reporter) reporting(cmd *cobra.Command, args []string, except string) reports.Reporting {
	return r.shared.Reporting(append(output.RerunLine(cmd.CommandPath(), cmd.Flags(), except), args...), progressOf(cmd))
}

// run runs the suite, writes the report files and prints the result. exitStatus maps its error to
// the exit status of the command.
func (r reporter) run(cmd *cobra.Command, suite output.Suite) error {
	ctx := cmd.Context()
	flags := r.shared
	err := cmp.Or(flags.Check(), checkPath(ctx, "--out", flags.Out), checkPath(ctx, "--baseline", flags.Baseline))
	if err != nil {
		return err
	}
	report, err := flags.Files().Record(func(onStart func(reports.Report) error) (reports.Report, error) {
		return suite(func(unfinished reports.Report) error {
			setGrace(ctx, cmp.Or(r.grace, graceWhileRunning))
			executionOf(ctx).hasReport.Store(true)
			return onStart(unfinished)
		})
	})
	if report == nil {
		return err
	}
	if report.Verdict == reports.VerdictError && exitStatus(err) == exitUsage {
		executionOf(ctx).hasReport.Store(false) // invalid input leaves no reports, even if it is found late
		return err
	}
	hasSection := report.Section != nil && (report.Section.Prominent || flags.All)
	hasNothing := len(report.Checked)+len(report.Findings)+len(report.Explanations) == 0 && !hasSection
	if err != nil && hasNothing && flags.Output == output.Text {
		return err
	}
	isInReport := err != nil && err.Error() == report.Error
	if isInReport && strings.Contains(report.Error, "\n") { // it explains the gaps that follow
		fmt.Fprintf(cmd.ErrOrStderr(), "%s: %s\n\n", cmd.Root().Name(), hanging(report.Error))
		err = exitWith(exitStatus(err))
	}
	if isInReport && report.ExitStatus == exitNotConformant {
		err = nil // a failure takes precedence in the exit status; the report still shows the error
	}
	stdout := cmd.OutOrStdout()
	printErr := flags.Print(unescaped(stdout), cmd.ErrOrStderr(), *report, textOptions(stdout))
	return cmp.Or(errors.Join(err, printErr), verdictError(*report))
}

// progressOf returns the writer for a command's progress display. It does not escape control
// characters, because the display escapes untrusted text itself.
func progressOf(cmd *cobra.Command) io.Writer { return unescaped(cmd.ErrOrStderr()) }

// removeReports removes the reports and the saved failures of an earlier run from the directory of
// --out.
func removeReports(ctx context.Context, dir string) error {
	if dir == "" || !isDir(dir) || checkPath(ctx, "--out", dir) != nil {
		return nil
	}
	return errors.Join(output.Remove(dir), output.RemoveBundles(output.Flags{Out: dir}.Failures()))
}

// outIn returns the value of --out in the arguments of a command. It does not use the flag parser,
// so it works even if other flags are invalid.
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

// verdictError returns an error with the worst exit status of the reports, or nil if all are 0.
// Among the others, the lowest is the worst: failed, then error, then partial.
func verdictError(all ...reports.Report) error {
	worst := 0
	for _, r := range all {
		if r.ExitStatus != 0 && (worst == 0 || r.ExitStatus < worst) {
			worst = r.ExitStatus
		}
	}
	return exitWith(worst)
}

func isDir(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.IsDir()
}
