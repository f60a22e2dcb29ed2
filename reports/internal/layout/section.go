package layout

import (
	"fmt"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// Section returns the section of a report with clean texts of a limited length, or nil if it has none.
func Section(r reports.Report) *reports.Section {
	const maxTopics, maxLines, maxBytes = 60, 30, 1500
	if r.Section == nil {
		return nil
	}
	short := func(text string) string { return Cut(Line(text), maxBytes) }
	more := func(n int) string { return fmt.Sprintf("and %d more, in report.json", n) }
	s := &reports.Section{Title: short(r.Section.Title), Description: short(r.Section.Description)}
	for _, topic := range r.Section.Topics[:min(len(r.Section.Topics), maxTopics)] {
		shown := reports.Topic{Title: short(topic.Title)}
		for _, fact := range topic.Facts {
			var lines []string
			for _, line := range fact.Lines[:min(len(fact.Lines), maxLines)] {
				lines = append(lines, short(line))
			}
			if len(fact.Lines) > maxLines {
				lines = append(lines, more(len(fact.Lines)-maxLines))
			}
			shown.Add(short(fact.Name), lines...)
		}
		s.Topics = append(s.Topics, shown)
	}
	if len(r.Section.Topics) > maxTopics {
		s.Topics = append(s.Topics, reports.Topic{Title: more(len(r.Section.Topics) - maxTopics)})
	}
	return s
}
