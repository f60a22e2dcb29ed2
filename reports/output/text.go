package output

import (
	"io"
	"slices"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
	"github.com/gatehouse-dev/gatehouse/reports/internal/terminal"
)

// WriteText writes a report for a terminal: the findings, the gaps, the counts and the verdict.
func WriteText(w io.Writer, r reports.Report, o reports.TextOptions) error {
	return terminal.Write(w, r, o)
}

// Describe explains a case that did not pass: its position, its failures and its steps.
func Describe(r reports.Case) string { return terminal.Describe(r) }

// Findings describes the failures and warnings of a report for which keep returns true, with their
// evidence.
func Findings(r reports.Report, keep func(reports.Finding) bool) string {
	var text layout.Text
	for _, e := range layout.Entries(r) {
		if e.Level != reports.LevelNote && keep(e.Finding) {
			text = slices.Concat(text, layout.NewText(layout.Bad, e.Label+" "+e.Heading()), e.Text())
		}
	}
	return text.String()
}

// CommandLine joins words into a command line, quoted for a POSIX shell.
func CommandLine(words []string) string { return layout.CommandLine(words) }

// Escape makes the control characters in a text visible, so that a terminal does not execute them.
// The writers of this package escape what they quote.
func Escape(text string) string { return terminal.Escape(text) }
