package main

import (
	"cmp"
	"errors"
	"io"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/source"
)

// reportFlags are the flags of gatehouse report.
type reportFlags struct {
	from  []string
	files output.Files
	paths map[string]*string // by format
}

func reportCommand() *cobra.Command {
	var flags reportFlags
	command := &cobra.Command{
		Use:   "report --from FILE [FILE...]",
		Short: "Convert, merge and compare the reports of runs",
		Long: `Reads the report.json of a run, prints its summary, and writes it in other formats. The reports
of the shards of a run are merged into one report; a missing shard is an error. Reports of several targets or
versions are shown side by side; only --html and --markdown can contain several runs.

Exit status: that of the run, or the worst of several runs: 0, 1, 3 or 4. 2 means an invalid flag or report.`,
		Example: `  gatehouse report --from out/report.json --junit junit.xml --junit-flavor testgrid
  gatehouse report --from shard-*/report.json --json report.json --junit junit.xml
  gatehouse report --from out/report.json --sarif results.sarif
  gatehouse report --from out/*/report.json --html conformance.html --markdown conformance.md`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			// The shell expands --from shard-*/report.json to one value of the flag and further
			// arguments.
			flags.from = append(flags.from, args...)
			return report(flags, cmd.OutOrStdout())
		},
		ValidArgsFunction: cobra.FixedCompletions([]string{"json"}, cobra.ShellCompDirectiveFilterFileExt),
	}
	set := command.Flags()
	set.StringArrayVar(&flags.from, "from", nil, "read this report.json `FILE`; may be repeated")
	extensions := map[string][]string{"from": {"json"}}
	flags.paths = map[string]*string{}
	for _, format := range output.Formats() {
		flags.paths[format.Name] = set.String(format.Name, "", "write "+format.Description+" to this `FILE`")
		extensions[format.Name] = []string{strings.TrimPrefix(filepath.Ext(format.File), ".")}
	}
	output.AddJUnitFlags(command.Flags(), &flags.files.JUnitFlavor, &flags.files.JUnitPrefix)
	setCompletion(command, "junit-flavor", completeOneOf(output.JUnitFlavors()...))
	set.StringVar(&flags.files.Bundles, "bundles", "",
		"the `DIR` of the saved findings, relative to the GitLab project; junit.xml links to it")
	completeFiles(command, extensions, "bundles")
	return command
}

// report reads, merges and writes reports. Its error has the exit status of the run.
func report(flags reportFlags, stdout io.Writer) error {
	if len(flags.from) == 0 {
		return usageError("--from: want the report.json of a run, or those of its shards")
	}
	if err := (output.Flags{Output: output.Text, JUnitFlavor: flags.files.JUnitFlavor}).Check(); err != nil {
		return err
	}
	parts, err := readReports(flags.from)
	if err != nil {
		return err
	}
	runs, err := reports.MergeRuns(parts...)
	if err != nil {
		return exitError{exitUsage, err}
	}
	flags.files.Paths = map[string]string{}
	holdsOne := false
	for _, format := range output.Formats() {
		flags.files.Paths[format.Name] = *flags.paths[format.Name]
		holdsOne = holdsOne || (!format.IsForPeople && *flags.paths[format.Name] != "")
	}
	if len(runs) > 1 && holdsOne {
		return usageError("only --html and --markdown can contain several runs, but --from has %d: "+
			"convert each run separately", len(runs))
	}
	err = flags.files.Write(runs...)
	for _, r := range runs {
		err = errors.Join(err, output.WriteText(unescaped(stdout), r, textOptions(stdout)))
	}
	return cmp.Or(err, verdictError(runs...))
}

// readReports reads report.json files, or those in directories.
func readReports(names []string) ([]reports.NamedReport, error) {
	var parts []reports.NamedReport
	for _, name := range names {
		part, err := source.ReadReport(name)
		if err != nil {
			return nil, err
		}
		parts = append(parts, part)
	}
	return parts, nil
}
