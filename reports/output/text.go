package output

import (
	"errors"
	"io"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/diff"
	"github.com/gatehouse-dev/gatehouse/reports/internal/terminal"
)

// WriteText writes the summary of a report for a terminal: the failures, the counts and the verdict.
func WriteText(w io.Writer, r reports.Report, o reports.TextOptions) error {
	return terminal.Write(w, r, o)
}

// Describe explains a case that did not pass: its position, its failures and its steps.
func Describe(r reports.Result) string { return terminal.Describe(r) }

// Escape makes the control characters in a text visible, so that a terminal does not execute them.
// The writers of this package escape what they quote.
func Escape(text string) string { return terminal.Escape(text) }

// Diff writes which behaviors have changed between two reports: as text to w, and to the Markdown
// file of files. It reports whether a behavior is broken or worse than before.
func Diff(w io.Writer, before, after reports.NamedReport, files Files, o reports.TextOptions) (bool, error) {
	c := diff.Compare(before, after)
	return c.HasRegressions(), errors.Join(
		writeTo(files.Markdown, func(w io.Writer) error { return diff.WriteMarkdown(w, c) }),
		diff.WriteText(w, c, o))
}

// Matrix writes the verdicts on all behaviors, with a column for each report: as text to w, and to
// the HTML and Markdown files of files. It returns a *reports.InputError if the reports cannot be
// compared.
func Matrix(w io.Writer, columns []reports.NamedReport, files Files, o reports.TextOptions) error {
	m, err := diff.NewMatrix(columns...)
	if err != nil {
		return &reports.InputError{Err: err}
	}
	return errors.Join(
		writeTo(files.HTML, func(w io.Writer) error { return diff.WriteMatrixHTML(w, m) }),
		writeTo(files.Markdown, func(w io.Writer) error { return diff.WriteMatrixMarkdown(w, m) }),
		diff.WriteMatrix(w, m, o))
}
