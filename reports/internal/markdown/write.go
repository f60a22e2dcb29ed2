// Package markdown writes reports as Markdown for pull requests and job summaries.
package markdown

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
)

// Limit is the maximum length in bytes of a summary. GitHub and GitLab accept comments and job
// summaries of about this size.
const Limit = 60_000

// fence begins and ends a code block. diffMarks replaces it in quoted text, which could otherwise
// end the block early.
const fence = "```"

// Write writes one or several reports, such as those of several targets, as Markdown for a pull
// request or a job summary: the verdicts, the findings, the gaps, the notes, and the counts by
// area. If the text would exceed Limit, it omits some and says how many.
func Write(w io.Writer, all ...reports.Report) error {
	if len(all) == 0 {
		return errors.New("no report to write as Markdown")
	}
	names, subjects := layout.RunNames(all), layout.Subjects(all)
	var head strings.Builder
	fmt.Fprintf(&head, "## %s\n\n", escape(layout.Heading(all)))
	var findings, gaps, requests, notes []string
	for i, r := range all {
		where := suffix(names, i)
		requests = append(requests, describeRequests(r, where)...)
		head.WriteString(describeRun(r, subjects[i]))
		for _, group := range layout.ByRule(layout.ByCause(layout.Entries(r))) {
			switch group[0].Label {
			case layout.Accepted:
			case layout.Note:
				notes = append(notes, describeNotes(group, where))
			default:
				for j, title := range layout.DistinctLines(group, titleOf) {
					findings = append(findings, describe(group[j], title, where))
				}
			}
		}
		for _, group := range layout.GapGroups(r.Gaps) {
			if group.Accepted == "" {
				gaps = append(gaps, describeGap(group, where))
			}
		}
	}
	table := areaTable(all, names)
	room := Limit - head.Len() - len(table)
	rest := section("Not checked", gaps, room/4) + section("Requests", requests, room/4) +
		section("Notes", notes, room/8)
	roomForFacts := max(room-len(rest)-len(section("Findings", findings, room))-reserve, room/4)
	for i, r := range all {
		rest += fitSection(r, suffix(names, i), roomForFacts/len(all))
	}
	_, err := io.WriteString(w, head.String()+section("Findings", findings, room-len(rest))+rest+table)
	return err
}

// describeRun returns the verdict of a run, and its counts.
func describeRun(r reports.Report, subject string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s **%s**: %s\n- %s\n", mark(r), short(subject), short(r.Summary),
		short(strings.Join(layout.Effort(r), "; ")))
	if faults := layout.KnownFaults(r); faults != "" {
		fmt.Fprintf(&b, "- %s\n", faults)
	}
	mechanisms, indent := layout.MechanismLines(r), ""
	if len(mechanisms) > 1 {
		fmt.Fprintf(&b, "- %s\n", layout.MechanismsHeading)
		indent = "  "
	}
	for _, line := range mechanisms {
		fmt.Fprintf(&b, "%s- %s: %s\n", indent, code(line.Name), line.Text)
	}
	b.WriteString("\n")
	if _, details, hasDetails := strings.Cut(r.Error, "\n"); hasDetails { // the summary has the first line
		b.WriteString(codeBlock(layout.NewText(layout.Plain, details)))
	}
	if r.Verdict == reports.VerdictPartial {
		b.WriteString(layout.AboutGaps(r) + "\n\n")
	}
	return b.String()
}

// suffix returns " on NAME" for the headings of run i, or "" if there is only one run.
func suffix(names []string, i int) string {
	if len(names) == 1 {
		return ""
	}
	return " on " + escape(names[i])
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

// escape returns the text on one line, escaped so that Markdown shows it literally. It adds a
// zero-width space after each @, because a backslash does not keep it from becoming a mention or a
// link.
func escape(s string) string {
	return strings.NewReplacer(`\`, `\\`, "`", "\\`", "*", `\*`, "_", `\_`, "|", `\|`, "<", "&lt;", "[", `\[`, "]",
		`\]`, "#", `\#`, "@", "@&#8203;", "://", `\://`, "www.", `www\.`).Replace(layout.Line(s))
}

// short is like escape, and cuts a long text.
func short(s string) string { return escape(layout.Message(s)) }

// code returns the text as a code span.
func code(s string) string { return "`" + strings.ReplaceAll(layout.Line(s), "`", "'") + "`" }

// areaTable returns a table with a row for each selected area.
func areaTable(all []reports.Report, names []string) string {
	if len(layout.AreasOfAll(all)) == 0 {
		return ""
	}
	var b strings.Builder
	b.WriteString("### Areas\n\n| area |")
	for _, name := range names {
		fmt.Fprintf(&b, " %s: cases passed | behaviors passed |", escape(name))
	}
	b.WriteString("\n|---|" + strings.Repeat("---:|---:|", len(all)) + "\n")
	rows, total := layout.AreaTable(all)
	for _, row := range append(rows, total) {
		fmt.Fprintf(&b, "| %s |", escape(row.Title))
		for _, c := range row.Cells {
			fmt.Fprintf(&b, " %s | %s |", shareCell(c.Cases), shareCell(c.Behaviors))
		}
		b.WriteString("\n")
	}
	return b.String()
}

func shareCell(s layout.Share) string {
	if s.Others == "" {
		return s.Passed
	}
	return s.Passed + " (" + s.Others + ")"
}

// reserve is the number of bytes kept free for the line "Not shown here: N more."
const reserve = 200

// section returns a heading and as many entries as fit into limit bytes.
func section(title string, entries []string, limit int) string {
	if len(entries) == 0 {
		return ""
	}
	text := "### " + title + "\n\n"
	for i, entry := range entries {
		if len(text)+len(entry)+reserve > limit {
			return text + fmt.Sprintf("\nNot shown here: %d more.\n\n", len(entries)-i)
		}
		text += entry
	}
	return strings.TrimRight(text, "\n") + "\n\n"
}

// The limits of the evidence of one finding: in lines for each piece, and in bytes for all.
const maxLines, maxBytes = 45, 6000

// titleOf returns the line that stands for a collapsed entry.
func titleOf(e layout.Entry) string {
	if e.Result != nil && e.Label != layout.Error {
		return layout.Message(e.Heading() + ": " + e.Result.Symptom())
	}
	return e.Summary()
}

// codeBlock returns a text as a diff, which Markdown shows literally.
func codeBlock(t layout.Text) string {
	return fence + "diff\n" + strings.TrimRight(layout.Cut(diffMarks(t), maxBytes), "\n") + "\n" + fence + "\n\n"
}

func describe(e layout.Entry, title, where string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "<details><summary><b>%s</b>%s <code>%s</code></summary>\n\n", e.Label, where, escapeHTML(title))
	b.WriteString(codeBlock(e.Proof(maxLines)))
	const maxNames = 5
	if heading, lines := e.OtherLines(maxNames); heading != "" {
		fmt.Fprintf(&b, "%s\n\n", joinEscaped(append([]string{heading}, lines...), "\n- "))
	}
	for _, line := range append(e.Advice(), e.OtherAdvice()...) {
		fmt.Fprintf(&b, "%s\n\n", escape(line.Text))
	}
	if e.Rerun != "" {
		fmt.Fprintf(&b, "%s\n\n", code(e.Rerun))
	}
	if e.Rule != "" { // an error breaks no rule
		fmt.Fprintf(&b, "Rule: %s\n\n", ruleLink(e.Rule))
	}
	return b.String() + "</details>\n\n"
}

func ruleLink(id string) string { return fmt.Sprintf("[%s](%s)", code(id), layout.RuleURL(id)) }

func describeNotes(notes []layout.Entry, where string) string {
	text := fmt.Sprintf("- %s%s: %s", ruleLink(notes[0].Rule), where, short(notes[0].OneLine()))
	if more := layout.CountFindings(notes) - 1; more > 0 {
		text += fmt.Sprintf(" (and %d more)", more)
	}
	return text + "\n"
}

// fitSection renders r.Section in at most limit bytes. It shortens the collapsed details first and
// then the tables. If nothing fits, it only refers to report.html. It returns "" if the report has
// no section.
func fitSection(r reports.Report, where string, limit int) string {
	if r.Section == nil {
		return ""
	}
	for limits := layout.WideLimits(); limits.Visible > 0; {
		if text := describeSection(layout.Section(r, limits), where); len(text) <= limit {
			return text
		}
		if limits.Folded > 0 {
			limits.Folded /= 2
		} else {
			limits.Visible /= 2
		}
	}
	return short(r.Section.Title) + where + ": see report.html.\n\n"
}

// describeSection renders the facts and the tables of a section. A Markdown cell cannot span
// columns, so the details of the rows are placed after their table.
func describeSection(s *reports.Section, where string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "### %s%s\n\n%s\n", escape(s.Title), where, describeFacts(s.Facts))
	for _, table := range s.Tables {
		fmt.Fprintf(&b, "#### %s\n\n%s\n\n| | %s |\n|%s\n", escape(table.Title), escape(table.Description),
			joinEscaped(table.Columns, " | "), strings.Repeat("---|", len(table.Columns)+1))
		var details strings.Builder
		for i, row := range table.Rows {
			fmt.Fprintf(&b, "| %d", i+1)
			if row.Highlighted {
				b.WriteString("&nbsp;⚠️")
			}
			for _, cell := range row.Cells {
				b.WriteString(" | " + joinEscaped(cell, "<br>"))
			}
			b.WriteString(" |\n")
			if len(row.Details) > 0 {
				fmt.Fprintf(&details, "<details><summary>Row %d: <code>%s</code></summary>\n\n%s\n</details>\n\n", i+1,
					escapeHTML(layout.Contents(row.Details)), describeFacts(row.Details))
			}
		}
		b.WriteString("\n" + details.String())
	}
	return b.String()
}

func describeFacts(facts reports.Facts) string {
	var b strings.Builder
	for _, fact := range facts {
		fmt.Fprintf(&b, "- **%s**<br>%s\n", escape(fact.Name), joinEscaped(fact.Lines, "<br>"))
	}
	return b.String()
}

func joinEscaped(texts []string, separator string) string {
	escaped := make([]string, len(texts))
	for i, text := range texts {
		escaped[i] = escape(text)
	}
	return strings.Join(escaped, separator)
}

func describeGap(g layout.GapGroup, where string) string {
	const maxNames = 5
	text := strings.TrimRight(fmt.Sprintf("- %s%s: %s. %s", short(g.Heading(maxNames)), where, short(g.Reason),
		short(g.Fix)), " ") + "\n"
	for _, detail := range g.Details {
		text += "  - " + short(detail) + "\n"
	}
	return text
}

// describeRequests returns the lines of the table of kinds.
func describeRequests(r reports.Report, where string) (lines []string) {
	for i, row := range layout.KindTable(r.Kinds) {
		line := "| " + joinEscaped(row, " | ") + " |\n"
		if i == 0 {
			line = "\n" + line + "|---|" + strings.Repeat("---:|", len(row)-1) + "\n"
			line = "\nBy kind" + where + ". " + layout.KindsCaption + "\n" + line
		}
		lines = append(lines, line)
	}
	return lines
}

func escapeHTML(s string) string {
	return strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;").Replace(layout.Line(s))
}

// diffMarks moves the signs of a diff to the beginning of the lines, because Markdown colors only
// such lines.
func diffMarks(t layout.Text) string {
	var b strings.Builder
	for _, l := range t {
		s := strings.ReplaceAll(l.Text, fence, "'''")
		switch l.Style {
		case layout.Removed:
			s = "- " + strings.TrimPrefix(strings.TrimPrefix(s, "  "), "- ")
		case layout.Added:
			s = "+ " + strings.TrimPrefix(strings.TrimPrefix(s, "  "), "+ ")
		default:
			s = "  " + s
		}
		b.WriteString(strings.TrimRight(s, " ") + "\n")
	}
	return b.String()
}
