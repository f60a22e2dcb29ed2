package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/fixtures/format/tree"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
)

// reporter has the flags that all commands with a verdict share. It runs their suite, and writes and prints
// its reports.
type reporter struct {
	out, flavor, output string
	focus, baseline     string
	all, strict         bool
	writeBaseline       bool
	// grace is how long the suite may take to end after an interruption. The default is graceWhileRunning.
	grace time.Duration
}

// textOutput is the default of --output.
const textOutput = "text"

// exitStatuses ends the help of each command with a verdict.
const exitStatuses = `Exit status: 0 passed, or partial if something was not checked; 1 failed, with --strict also for warnings and
gaps; 2 invalid flag or file; 3 the environment failed, or nothing was checked.`

// addFlags adds the shared flags. focus says what --focus selects.
func (r *reporter) addFlags(command *cobra.Command, focus string) {
	var files []string
	for _, format := range output.Formats() {
		files = append(files, format.File)
	}
	set := command.Flags()
	set.StringVar(&r.focus, "focus", "", "check only "+focus)
	set.BoolVar(&r.all, "all", false, "show all findings with all their evidence, and what has passed")
	set.BoolVar(&r.strict, "strict", false, "let warnings and gaps fail the run")
	set.StringVar(&r.baseline, "baseline", "", "accept the findings and gaps in this `FILE`")
	set.BoolVar(&r.writeBaseline, "write-baseline", false, "write all findings and gaps to the file of --baseline")
	set.StringVar(&r.out, "out", "", "write "+strings.Join(files, ", ")+" to this `DIR`")
	set.StringVar(&r.output, "output", textOutput, "the `FORMAT` of standard output: "+joinOr(outputs()))
	addFlavorFlag(command, &r.flavor)
	setCompletion(command, "output", completeOneOf(outputs()...))
	completeFiles(command, map[string][]string{"baseline": {"yaml", "yml"}}, "out")
}

// outputs returns the values of --output.
func outputs() []string {
	names := []string{textOutput}
	for _, format := range output.Formats() {
		if !format.IsForPeople {
			names = append(names, format.Name)
		}
	}
	return names
}

// rerunLine returns the command line that shows a finding again if --focus is added. It omits the flags that
// only select and report, and the named ones.
func rerunLine(cmd *cobra.Command, args []string, except ...string) []string {
	return commandLine(cmd, args, append(except, "focus", "out", "output", "junit-flavor", "write-baseline")...)
}

// reporting returns the options that all suites share. command is the result of rerunLine.
func (r reporter) reporting(cmd *cobra.Command, command []string) reports.Reporting {
	return reports.Reporting{
		Strict: r.strict, Baseline: r.baseline, WriteBaseline: r.writeBaseline,
		Command: command, Progress: progressOf(cmd),
	}
}

// check returns an error if a shared flag is invalid.
func (r reporter) check(ctx context.Context) error {
	if known := outputs(); !slices.Contains(known, r.output) {
		return usageError("--output is %q: want %s%s", r.output, joinOr(known), tree.DidYouMean(r.output, known))
	}
	return cmp.Or(checkFlavor(r.flavor), checkPath(ctx, "--out", r.out),
		checkPath(ctx, "--baseline", r.baseline))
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
	ctx := cmd.Context()
	if err := r.check(ctx); err != nil {
		return err
	}
	files := output.Files{Dir: r.out, StepSummary: os.Getenv("GITHUB_STEP_SUMMARY")}
	files.JUnitFlavor, files.Bundles = r.flavor, filepath.ToSlash(inProject(r.failures()))
	report, err := files.Record(func(onStart func(reports.Report) error) (reports.Report, error) {
		return suite(func(unfinished reports.Report) error {
			setGrace(ctx, cmp.Or(r.grace, graceWhileRunning))
			if err := checkWritable(r.out); err != nil {
				return err
			}
			executionOf(ctx).hasReport.Store(true)
			return onStart(unfinished)
		})
	})
	if report == nil {
		return err
	}
	hasNothing := len(report.Checked)+len(report.Findings) == 0
	if err != nil && hasNothing && r.output == textOutput {
		return err
	}
	if err != nil && report.ExitStatus == exitNotConformant && errors.Is(err, context.Cause(ctx)) {
		err = nil // a failure comes before an interruption, which the report names
	}
	return cmp.Or(errors.Join(err, r.print(cmd, *report, files.Options)), verdictError(*report))
}

// print writes a report to standard output.
func (r reporter) print(cmd *cobra.Command, report reports.Report, options output.Options) error {
	stdout := cmd.OutOrStdout()
	for _, format := range output.Formats() {
		if format.Name == r.output {
			cmd.PrintErrln(report.Summary)
			return format.Write(unescaped(stdout), options, report)
		}
	}
	text := textOptions(stdout)
	text.All, text.Out = r.all, r.out
	return output.WriteText(unescaped(stdout), report, text)
}

// progressOf returns where a command shows its progress. The display escapes what it quotes.
func progressOf(cmd *cobra.Command) io.Writer { return unescaped(cmd.ErrOrStderr()) }

// removeReports removes the reports and the saved failures of an earlier run from the directory of --out.
func removeReports(ctx context.Context, dir string) error {
	if dir == "" || !isDir(dir) || checkPath(ctx, "--out", dir) != nil {
		return nil
	}
	return errors.Join(output.Remove(dir), output.RemoveBundles(reporter{out: dir}.failures()))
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

func isDir(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.IsDir()
}
