// Command versions writes fixtures/VERSIONS.md from the reports of whole conformance runs.
//
// Usage: versions FILE REPORT...
//
// All reports must cover the same cases. List them in the order of their server versions.
package main

import (
	"fmt"
	"log"
	"os"
	"regexp"
	"strconv"
	"strings"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
)

func main() {
	if len(os.Args) < 3 {
		log.Fatal("usage: versions FILE REPORT...")
	}
	var runs []reports.Report
	for _, path := range os.Args[2:] {
		named, err := output.Read(path)
		if err != nil {
			log.Fatal(err)
		}
		if named.Report.Verdict != reports.VerdictConformant {
			log.Fatalf("%s: the verdict is %s, want %s", path, named.Report.Verdict, reports.VerdictConformant)
		}
		runs = append(runs, named.Report)
	}
	text := "## Admission conformance\n\n" + servers(runs) + faults(runs) + changes(runs)
	if err := os.WriteFile(os.Args[1], []byte(text), 0o644); err != nil {
		log.Fatal(err)
	}
}

func servers(runs []reports.Report) string {
	verdict := func(r reports.Report) string { return "**" + string(r.Verdict) + "**" }
	executed := func(r reports.Report) string { return strconv.Itoa(r.Conformance.Total.CaseCounts.Executed()) }
	return head(runs, "server") + row(runs, "**verdict**", verdict) + row(runs, "cases executed", executed)
}

func faults(runs []reports.Report) string {
	marks := map[reports.FaultState]string{reports.FaultSeen: "✗ seen", reports.FaultByVersion: "? by version"}
	text := "\n### Known faults\n\nA fault is *seen* if a case has shown it. " +
		"*By version* means that the release has it, but that no case has tried it.\n\n" + head(runs, "fault")
	for i, f := range runs[0].Conformance.Faults {
		fix := "not fixed yet"
		if len(f.Fixed) > 0 {
			fix = "fixed in " + strings.Join(f.Fixed, ", ")
		}
		title := fmt.Sprintf("%s<br>`%s`, %s: %s", escape(f.Symptom), f.ID, fix, escape(f.Issue))
		text += row(runs, title, func(r reports.Report) string { return marks[r.Conformance.Faults[i].State] })
	}
	return text
}

// changes lists for each server the behaviors that apply to it but not to the one before, and the reverse.
func changes(runs []reports.Report) string {
	text := "\n### Changes\n"
	for i, r := range runs[1:] {
		var lines []string
		for j, b := range r.Conformance.Behaviors {
			applies := b.Verdict != reports.NotApplicable
			appliedBefore := runs[i].Conformance.Behaviors[j].Verdict != reports.NotApplicable
			statement := fmt.Sprintf("%s (`%s`)\n", escape(b.Statement), b.ID)
			switch {
			case applies && !appliedBefore:
				lines = append(lines, "- "+statement)
			case appliedBefore && !applies:
				lines = append(lines, "- No longer true: "+statement)
			}
		}
		text += fmt.Sprintf("\n<details><summary>%s: %s</summary>\n\n%s\n</details>\n",
			serverOf(r), reports.Count(len(lines), "change"), strings.Join(lines, ""))
	}
	return text
}

func serverOf(r reports.Report) string { return r.Target.Name + " " + r.Target.VersionText() }

func head(runs []reports.Report, title string) string {
	return row(runs, title, serverOf) + strings.Repeat("|---", 1+len(runs)) + "|\n"
}

func row(runs []reports.Report, title string, cell func(reports.Report) string) string {
	cells := []string{title}
	for _, r := range runs {
		cells = append(cells, cell(r))
	}
	return "| " + strings.Join(cells, " | ") + " |\n"
}

var markup = regexp.MustCompile("[][\\\\`*_<>&|#~]")

// escape returns a text that Markdown shows as it is.
func escape(text string) string { return markup.ReplaceAllString(text, `\$0`) }
