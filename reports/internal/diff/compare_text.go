package diff

import (
	"fmt"
	"io"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
)

const (
	// shownChanges is the maximum number of changes of one kind that are listed. The others are
	// only counted.
	shownChanges = 50
	// markdownLimit is the number of bytes of Markdown after which the remaining changes are only
	// counted: a comment on a GitHub pull request can have 65,536 characters.
	markdownLimit = 50_000
	// markdownLineLimit is the maximum number of bytes of a statement or message in Markdown.
	markdownLineLimit = 160
)

// WriteText writes a comparison as text for a terminal.
func WriteText(w io.Writer, c Comparison, o reports.TextOptions) error {
	p := layout.NewPrinter(w, o)
	var t layout.Text
	t.Add(layout.Plain, 0, "before: %s", partLine(c.Before))
	t.Add(layout.Plain, 0, "after:  %s", partLine(c.After))
	for _, kind := range ChangeKind("").Values() {
		changes := c.OfKind(ChangeKind(kind))
		if len(changes) == 0 {
			continue
		}
		t.Add(layout.Plain, 0, "")
		t.Add(kindStyle(ChangeKind(kind)), 0, "%s: %s", kind, reports.Count(len(changes), c.Noun))
		for i, change := range changes {
			if i == shownChanges {
				t.Add(layout.Faint, 2, "and %d more", len(changes)-i)
				break
			}
			t.Add(layout.Plain, 2, "%s (%s)", layout.Line(change.ID), verdictsLine(change))
			t.Add(layout.Faint, 4, "%s", layout.Line(change.Statement))
			for _, note := range change.Notes {
				t.Add(layout.Plain, 4, "%s", layout.Line(note))
			}
		}
	}
	t.Add(layout.Plain, 0, "\n%s", c.sameLine())
	p.Lines(0, t)
	return p.Flush()
}

func kindStyle(kind ChangeKind) layout.Style {
	switch kind {
	case ChangeBroken, ChangeWorse:
		return layout.Bad
	case ChangeFixed, ChangeRun:
		return layout.Good
	default:
		return layout.Wrong
	}
}

func partLine(p reports.NamedReport) string {
	return fmt.Sprintf("%s: %s, %s", p.Name, layout.ServerName(p.Report.Target), verdictOf(p.Report))
}

// verdictOf returns the verdict of a report as people read it.
func verdictOf(r reports.Report) string { return layout.Line(string(r.Verdict)) }

// verdictsLine returns the verdict and, if it changed, the previous one.
func verdictsLine(c Change) string {
	switch {
	case c.Before == "" || c.Before == c.After:
		return c.After
	case c.After == "":
		return "was " + c.Before
	default:
		return fmt.Sprintf("%s, was %s", c.After, c.Before)
	}
}

func (c Comparison) sameLine() string {
	if len(c.Changes) == 0 && c.Same != 1 {
		return fmt.Sprintf("all %s are unchanged", reports.Count(c.Same, c.Noun))
	}
	return layout.Plural(c.Same, c.Noun+" is unchanged", c.Noun+"s are unchanged")
}

// WriteMarkdown writes a comparison as Markdown for a comment on a pull request.
func WriteMarkdown(w io.Writer, c Comparison) error {
	var b strings.Builder
	fmt.Fprintf(&b, "## Gatehouse: %s\n\n", c.headline())
	fmt.Fprintf(&b, "| | report | server | verdict |\n|---|---|---|---|\n")
	for _, side := range []struct {
		name string
		part reports.NamedReport
	}{{"before", c.Before}, {"after", c.After}} {
		fmt.Fprintf(&b, "| %s | %s | %s | **%s** |\n", side.name, markdownCode(side.part.Name),
			markdownText(layout.ServerName(side.part.Report.Target)), markdownText(verdictOf(side.part.Report)))
	}
	for _, kind := range ChangeKind("").Values() {
		changes := c.OfKind(ChangeKind(kind))
		if len(changes) == 0 {
			continue
		}
		fmt.Fprintf(&b, "\n### %s: %d\n\n", kind, len(changes))
		for i, change := range changes {
			if i == shownChanges || b.Len() > markdownLimit {
				fmt.Fprintf(&b, "- and %d more\n", len(changes)-i)
				break
			}
			fmt.Fprintf(&b, "- %s (%s): %s\n", markdownCode(change.ID), verdictsLine(change),
				markdownText(layout.Cut(layout.Line(change.Statement), markdownLineLimit)))
			for j, note := range change.Notes {
				if j == shownNotes {
					fmt.Fprintf(&b, "  - and %d more\n", len(change.Notes)-j)
					break
				}
				fmt.Fprintf(&b, "  - %s\n", markdownText(layout.Cut(layout.Line(note), markdownLineLimit)))
			}
		}
	}
	fmt.Fprintf(&b, "\n%s\n", c.sameLine())
	_, err := io.WriteString(w, b.String())
	return err
}

// headline returns the number of changes of each kind.
func (c Comparison) headline() string {
	var parts []string
	for _, kind := range ChangeKind("").Values() {
		if n := len(c.OfKind(ChangeKind(kind))); n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, kind))
		}
	}
	if len(parts) == 0 {
		return "nothing changed"
	}
	return strings.Join(parts, ", ")
}

// markdownText returns the text on one line, escaped so that Markdown shows it literally.
func markdownText(s string) string { return markdownEscapes.Replace(layout.Line(s)) }

var markdownEscapes = strings.NewReplacer(
	`\`, `\\`, "`", "\\`", "*", `\*`, "_", `\_`, "[", `\[`, "]", `\]`, "<", "&lt;", ">", "&gt;", "&", "&amp;", "|",
	`\|`, "#", `\#`, "~", `\~`, "@", "&#64;",
)

// markdownCode returns the text as a Markdown code span that also works in a table.
func markdownCode(s string) string {
	return "`" + strings.NewReplacer("`", "'", "|", `\|`).Replace(layout.Line(s)) + "`"
}

// shownNotes is the maximum number of notes of one change that are listed in Markdown.
const shownNotes = 3
