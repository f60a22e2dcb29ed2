package main

import (
	"io"

	"github.com/spf13/cobra"

	"github.com/gatehouse-dev/gatehouse/reports/output"
)

func reportMatrixCommand() *cobra.Command {
	var flags struct {
		from           []string
		html, markdown string
	}
	command := &cobra.Command{
		Use:   "matrix --from FILE --from FILE...",
		Short: "Show the reports of several servers or versions side by side",
		Long: `Shows the results of several reports side by side, by area and behavior: of several servers, of
several versions, or of a server before and after a change. Each --from is a column: a report.json, or a
directory that contains one. Merge the reports of shards with gatehouse report first.

Exit status: 0 whatever the results are, 2 invalid flag or report, 3 a file cannot be written.`,
		Example: `  gatehouse report matrix --from out/fakeapi --from out/envtest --html matrix.html --markdown matrix.md`,
		Args:    cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			// The shell expands --from out/*/report.json to one value of the flag and further
			// arguments.
			return reportMatrix(append(flags.from, args...), flags.html, flags.markdown, cmd.OutOrStdout())
		},
		ValidArgsFunction: cobra.FixedCompletions([]string{"json"}, cobra.ShellCompDirectiveFilterFileExt),
	}
	set := command.Flags()
	set.StringArrayVar(&flags.from, "from", nil, "a column: read this report.json `FILE`; may be repeated")
	set.StringVar(&flags.html, "html", "", "write the matrix as an HTML page to this `FILE`")
	set.StringVar(&flags.markdown, "markdown", "", "write the matrix as Markdown to this `FILE`")
	completeFiles(command, map[string][]string{"from": {"json"}, "html": {"html"}, "markdown": {"md"}})
	return command
}

// reportMatrix shows reports side by side.
func reportMatrix(from []string, html, markdown string, stdout io.Writer) error {
	if len(from) == 0 {
		return usageError("--from: want the report.json of each column")
	}
	parts, err := readReports(from)
	if err != nil {
		return err
	}
	return output.Matrix(unescaped(stdout), parts, html, markdown, textOptions(stdout))
}
