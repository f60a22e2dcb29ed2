// Package markdown writes reports as Markdown for pull requests and job summaries.
package markdown

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
)

// Limit is the maximum length in bytes of a summary. GitHub and GitLab accept comments and job
// summaries of about this size.
const Limit = 60_000

// fence begins and ends code blocks. diffMarks replaces it within values.
const fence = "```"

// Write writes one or several reports, such as those of several targets, as Markdown for a pull
// request or a job summary: the verdicts, the cases that did not pass, and the counts by area. If
// the text would exceed Limit, it omits cases and says how many.
func Write(w io.Writer, all ...reports.Report) error {
	if len(all) == 0 {
		return fmt.Errorf("no report to write as Markdown")
	}
	names := layout.RunNames(all)
	var head strings.Builder
	fmt.Fprintf(&head, "## %s\n\n", layout.Heading(all))
	for i, r := range all {
		verdict, reasons := r.Summary()
		fmt.Fprintf(&head, "%s **%s**: %s. %s.\n", mark(r), escape(layout.Subjects(all)[i]), escape(verdict),
			layout.ExecutedLine(r))
		for j, reason := range reasons {
			if head.Len() > Limit/2 {
				fmt.Fprintf(&head, "- and %d more\n", len(reasons)-j)
				break
			}
			fmt.Fprintf(&head, "- %s\n", escape(layout.Cut(layout.Line(reason), 500)))
		}
		if r.Kind.HasPolicies() {
			fmt.Fprintf(&head, "- %s\n", layout.CoverageLine(*r.PolicyTests))
			for _, note := range r.PolicyTests.Notes[:min(len(r.PolicyTests.Notes), 10)] {
				fmt.Fprintf(&head, "- %s\n", escape(layout.Cut(layout.Line(note), 500)))
			}
		}
		head.WriteString("\n")
	}
	table := areaTable(all, names)
	body := problems(all, names, Limit-head.Len()-len(table))
	_, err := io.WriteString(w, head.String()+body+table)
	return err
}

func mark(r reports.Report) string {
	switch layout.VerdictMark(r.Verdict) {
	case "good":
		return "✅"
	case "soft":
		return "⚠️"
	default:
		return "❌"
	}
}

// escape returns the text on one line, escaped so that Markdown shows it literally.
func escape(s string) string {
	return strings.NewReplacer(`\`, `\\`, "`", "\\`", "*", `\*`, "_", `\_`, "|", `\|`, "<", "&lt;", "[", `\[`, "]",
		`\]`, "#", `\#`, "@", "&#64;").Replace(layout.Line(s))
}

// code returns the text as a code span.
func code(s string) string { return "`" + strings.ReplaceAll(layout.Line(s), "`", "'") + "`" }

// areaTable returns a table with a row for each area that has cases.
func areaTable(all []reports.Report, names []string) string {
	var b strings.Builder
	b.WriteString("### Areas\n\n| area |")
	for _, name := range names {
		fmt.Fprintf(&b, " %s: cases passed | behaviors held |", escape(name))
	}
	b.WriteString("\n|---|" + strings.Repeat("---:|---:|", len(all)) + "\n")
	rows, total := layout.AreaTable(all)
	for _, row := range append(rows, total) {
		if !slices.ContainsFunc(row.Cells, func(c layout.AreaCell) bool { return c.Cases != layout.NoCases }) {
			continue
		}
		fmt.Fprintf(&b, "| %s |", escape(row.Title))
		for _, c := range row.Cells {
			cases := c.Cases
			if c.Others != "" {
				cases += " (" + c.Others + ")"
			}
			fmt.Fprintf(&b, " %s | %s |", cases, c.Behaviors)
		}
		b.WriteString("\n")
	}
	return b.String()
}

// problems describes the cases that did not pass, in at most limit bytes.
func problems(all []reports.Report, names []string, limit int) string {
	var entries []string
	for i, r := range all {
		for _, o := range layout.ProblemOutcomes() {
			for _, result := range r.Results {
				if result.Outcome == o {
					entries = append(entries, describeProblem(r, result, names[i], len(all) > 1))
				}
			}
		}
	}
	if len(entries) == 0 {
		return ""
	}
	const reserve = 200 // for the heading and the line that counts the omitted cases
	b := "### Cases that did not pass\n\n"
	for i, entry := range entries {
		if len(b)+len(entry)+reserve > limit {
			return b + fmt.Sprintf("%s not shown here.\n\n",
				layout.Plural(len(entries)-i, "more case is", "more cases are"))
		}
		b += entry
	}
	return b
}

// valueLimit is the maximum length in bytes of an expected or actual value.
const valueLimit = 1500

func describeProblem(r reports.Report, result reports.Result, name string, several bool) string {
	var b strings.Builder
	where := ""
	if several {
		where = " on " + escape(name)
	}
	fmt.Fprintf(&b, "<details><summary><b>%s</b>%s: <code>%s</code></summary>\n\n", result.Outcome, where,
		escapeHTML(result.ID))
	if r.Kind == reports.KindWebhook { // the title says what users of the cluster see
		fmt.Fprintf(&b, "%s\n\n", escape(result.Title))
	}
	fmt.Fprintf(&b, "%s\n\n", code(layout.Position(result.File, result.Line)))
	statements := layout.Statements(r)
	for _, id := range result.Behaviors {
		fmt.Fprintf(&b, "- %s %s\n", code(id), escape(statements[id]))
	}
	if result.Reason != "" {
		fmt.Fprintf(&b, "- %s\n", escape(result.Reason))
	}
	for _, f := range result.Failures {
		path := strings.Trim(f.Step+"."+f.Path, ".")
		if r.Kind == reports.KindPreflight {
			path = result.Title
		}
		fmt.Fprintf(&b, "\n%s: %s\n", code(cmp.Or(path, "case")),
			escape(layout.Cut(layout.Line(f.Message), valueLimit)))
		if diff := layout.Difference(layout.Cut(f.Expected, valueLimit), layout.Cut(f.Actual, valueLimit)); len(
			diff) > 0 {
			fmt.Fprintf(&b, "\n%sdiff\n%s%s\n", fence, diffMarks(diff), fence)
		}
		if r.Kind.HasPolicies() && f.Object != "" {
			row := strings.ReplaceAll(layout.Row(f).String(), fence, "'''")
			fmt.Fprintf(&b, "\n%syaml\n%s%s\n", fence, row, fence)
		}
		if f.Advice != "" {
			fmt.Fprintf(&b, "\nChange: %s\n", escape(f.Advice))
		}
	}
	for _, note := range result.Notes {
		fmt.Fprintf(&b, "\n%s\n", escape(note))
	}
	fmt.Fprintf(&b, "\n%s\n\n</details>\n\n", code(layout.RerunCommand(r, result)))
	return b.String()
}

func escapeHTML(s string) string {
	return strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;").Replace(layout.Line(s))
}

// diffMarks moves the signs of a diff to the beginning of the lines, because Markdown colors only
// such lines.
func diffMarks(t layout.Text) string {
	var b strings.Builder
	for _, l := range t {
		s := strings.ReplaceAll(strings.TrimPrefix(l.Text, "  "), fence, "'''")
		switch l.Style {
		case layout.Removed:
			s = "- " + strings.TrimPrefix(s, "- ")
		case layout.Added:
			s = "+ " + strings.TrimPrefix(s, "+ ")
		}
		b.WriteString(strings.TrimRight(s, " ") + "\n")
	}
	return b.String()
}
