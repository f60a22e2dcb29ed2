package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/fakeapi/bounded"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/junit"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/reports/terminal"
)

// reportFlags are the flags of gatehouse report.
type reportFlags struct {
	from   []string
	files  output.Files
	flavor string
	times  string
}

func reportCommand() *cobra.Command {
	var flags reportFlags
	command := &cobra.Command{
		Use:   "report --from FILE [FILE...]",
		Short: "Convert, merge and compare the reports of runs",
		Long: `Reads the report.json of a run, prints its summary, and writes it in other formats. The reports
of the shards of a run are merged into one report. Reports of several targets or versions are shown side by
side; only --html and --markdown can contain several runs.

--times writes the duration of each case to a small file. Pass it to gatehouse conformance --times, so that
all shards take about equally long.

Exit status: that of the run, or the worst of several runs: 0 conformant, 1 not conformant, 3 the environment
failed. 2 means an invalid flag or report.`,
		Example: `  gatehouse report --from out/report.json --junit junit.xml --junit-flavor testgrid
  gatehouse report --from shard-*/report.json --json report.json --junit junit.xml
  gatehouse report --from out/report.json --sarif results.sarif
  gatehouse report --from out/*/report.json --html conformance.html --markdown conformance.md
  gatehouse report --from out/report.json --times times.json`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			// The shell expands --from shard-*/report.json to one value of the flag and further
			// arguments.
			flags.from = append(flags.from, args...)
			err := report(flags, cmd.OutOrStdout())
			if len(args) > 0 && errors.Is(err, fs.ErrNotExist) { // the first argument may be a misspelled subcommand
				return usageError("%w%s", err, didYouMean(args[0], []string{"diff", "matrix"}))
			}
			return err
		},
		ValidArgsFunction: cobra.FixedCompletions([]string{"json"}, cobra.ShellCompDirectiveFilterFileExt),
	}
	set := command.Flags()
	set.StringArrayVar(&flags.from, "from", nil, "read this report.json `FILE`; may be repeated")
	set.StringVar(&flags.files.JUnit, "junit", "", "write JUnit XML to this `FILE`")
	set.StringVar(&flags.flavor, "junit-flavor", string(junit.Portable), flavorUsage)
	set.StringVar(&flags.files.JUnitOptions.Bundles, "bundles", "",
		"the `DIR` of the failed cases, relative to the GitLab project; junit.xml links to it")
	set.StringVar(&flags.files.SARIF, "sarif", "", "write the problems as SARIF, for code scanning, to this `FILE`")
	set.StringVar(&flags.files.JSON, "json", "", "write report.json to this `FILE`")
	set.StringVar(&flags.files.HTML, "html", "", "write an HTML page to this `FILE`")
	set.StringVar(&flags.files.Markdown, "markdown", "", "write a Markdown summary to this `FILE`")
	set.StringVar(&flags.times, "times", "", "write how long each case took to this `FILE`")
	setCompletion(command, "junit-flavor", completeOneOf(junit.Portable.Values()...))
	completeFiles(command, map[string][]string{
		"from": {"json"}, "junit": {"xml"}, "sarif": {"sarif"}, "json": {"json"}, "html": {"html"}, "markdown": {"md"},
		"times": {"json"},
	}, "bundles")
	command.AddCommand(reportDiffCommand(), reportMatrixCommand())
	return command
}

// report reads, merges and writes reports. Its error has the exit status of the run.
func report(flags reportFlags, stdout io.Writer) error {
	if len(flags.from) == 0 {
		return usageError("--from: want the report.json of a run, or those of its shards")
	}
	flavor, err := parseFlavor(flags.flavor)
	if err != nil {
		return err
	}
	flags.files.JUnitOptions.Flavor, flags.files.SARIFOptions.Directory = flavor, directoryInRepository()
	parts, err := readReports(flags.from)
	if err != nil {
		return err
	}
	runs, err := reports.MergeRuns(parts...)
	if err != nil {
		return exitError{exitUsage, err}
	}
	if len(runs) > 1 && (flags.files.JUnit+flags.files.SARIF+flags.files.JSON+flags.times != "") {
		return usageError("--junit, --sarif, --json and --times can contain only one run, but --from has %d: "+
			"convert each run separately", len(runs))
	}
	err = writeTo(flags.times, func(w io.Writer) error { return reports.WriteTimes(w, runs[0]) })
	if err := errors.Join(err, writeReport(flags.files, stdout, runs...)); err != nil {
		return exitError{exitEnvironment, err}
	}
	return verdictError(runs...)
}

// readReports reads report.json files. For a directory it reads the report.json in it. Its errors
// have the exit status exitUsage.
func readReports(names []string) ([]reports.NamedReport, error) {
	var parts []reports.NamedReport
	for _, name := range names {
		if info, err := os.Stat(name); err == nil && info.IsDir() {
			name = filepath.Join(name, "report.json")
		}
		data, err := bounded.ReadFile(name)
		if err != nil {
			return nil, exitError{exitUsage, err}
		}
		r, err := reports.ReadJSON(name, data)
		if err != nil {
			return nil, exitError{exitUsage, err}
		}
		parts = append(parts, reports.NamedReport{Name: name, Report: r})
	}
	return parts, nil
}

// writeReport writes the report files of one or more runs and prints their summaries.
func writeReport(files output.Files, stdout io.Writer, all ...reports.Report) error {
	errs := []error{files.Write(all...)}
	for _, r := range all {
		errs = append(errs, terminal.Write(unescaped(stdout), r, textOptions(stdout)))
	}
	return errors.Join(errs...)
}

// outFiles returns the report files for the directory of --out, if any, and the file that
// GITHUB_STEP_SUMMARY names.
func outFiles(dir string) output.Files {
	files := output.Files{StepSummary: os.Getenv("GITHUB_STEP_SUMMARY")}
	if dir != "" {
		files.JUnit, files.JSON = filepath.Join(dir, "junit.xml"), filepath.Join(dir, "report.json")
		files.HTML, files.Markdown = filepath.Join(dir, "report.html"), filepath.Join(dir, "report.md")
		files.SARIF, files.SARIFOptions.Directory = filepath.Join(dir, "results.sarif"), directoryInRepository()
	}
	return files
}

// earlierReport returns the report of an earlier run that will be replaced, or nil if there is none that
// can be compared.
func earlierReport(files output.Files) *reports.Report {
	data, err := bounded.ReadFile(files.JSON)
	if err != nil {
		return nil
	}
	r, err := reports.ReadJSON(files.JSON, data)
	if err != nil || r.Interrupted != "" {
		return nil
	}
	return &r
}

// directoryInRepository returns the path of the working directory in its Git repository. It returns
// "" if there is no repository.
func directoryInRepository() string {
	directory, err := os.Getwd()
	if err != nil {
		return ""
	}
	for root := directory; ; root = filepath.Dir(root) {
		if _, err := os.Stat(filepath.Join(root, ".git")); err == nil {
			inside, _ := filepath.Rel(root, directory) // no error, because root contains directory
			return filepath.ToSlash(inside)
		}
		if root == filepath.Dir(root) {
			return ""
		}
	}
}

// notEnded is the reason in a report that was written before the run.
const notEnded = "the run has not ended: it is still running, or it was killed"

// prepare writes the reports of a run that has just started. So an unwritable file is found before
// the run, and a killed run does not leave the reports of an earlier one.
func writeUnfinished(files output.Files, unfinished reports.Report) error {
	files.StepSummary = "" // the step summary is appended to, so it gets only the final report
	return files.Write(unfinished)
}

// listFiles prints the paths of the report files.
func listFiles(stdout io.Writer, files output.Files) {
	for _, path := range []string{files.JUnit, files.SARIF, files.JSON, files.HTML, files.Markdown} {
		if path != "" {
			fmt.Fprintln(stdout, "report:", path)
		}
	}
}

// verdictError returns an error with the worst exit status of the reports, or nil if all are 0.
// "Not conformant" is worse than "error". The error has no message, because the summaries give the
// reasons.
func verdictError(all ...reports.Report) error {
	worst := 0
	for _, r := range all {
		if worst != exitNotConformant && r.ExitStatus != 0 {
			worst = r.ExitStatus
		}
	}
	if worst == 0 {
		return nil
	}
	return exitError{worst, errors.New("")}
}
