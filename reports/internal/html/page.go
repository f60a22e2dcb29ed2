package html

import (
	"cmp"
	"errors"
	"fmt"
	"html/template"
	"slices"
	"strings"
	"time"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
)

// The data that the templates render. All text has passed through layout.Clean, and all numbers are
// formatted.
type (
	pageData struct {
		Style    template.CSS
		Script   template.JS
		Title    string
		Heading  string
		Runs     []runData
		Matrix   []layout.AreaRow
		Total    layout.AreaRow
		Problems []problemData
		// Causes are the rows of the table at the top. Listed are the problems in the list below it.
		Causes []causeData
		Listed []problemData
		Areas  []areaData
		// Deselected are the areas in which no case was selected. Areas does not have them.
		Deselected   []areaData
		HasTimes     bool
		HasGaps      bool
		HasDetails   bool     // whether a run has gaps, notes or checked items
		Verdicts     []string // the verdicts that the filter offers
		Levels       []string
		HasBehaviors bool
		Reasons      []reasonData
	}
	causeData struct {
		layout.CauseRow
		Anchor, Prefix string
	}
	runData struct {
		Index               int    // for anchors
		Name, Verdict, Mark string // Mark is the CSS class of the verdict: good, soft or bad
		Subject, Meaning    string
		Summary             string
		Error               string // the lines after the first, which Summary has
		KnownFaults         string
		Interruptions       string
		Merged              string // says that findings with one cause count as one
		Mechanisms          []layout.MechanismLine
		Statistics          []string
		Prefix, Suffix      string // name the run in lines and in headings, if the page has several
		Facts               []fact
		Section             *reports.Section
		Gaps                []gapData
		Kinds               [][]string // the first row has the headings
		Notes               []listData // by rule
		Checked             []listData // by kind
		Explanations        []fact
		Policies            []policyData
		Slowest             []slowCase
	}
	gapData struct {
		Heading, Reason, Fix, Accepted string
		Summary                        string
		Details, Items                 []string
	}
	// listData is a list that the page shows collapsed, in a details element.
	listData struct {
		Label, Title, Description string
		RuleURL                   string // only for notes
		Lines                     []string
	}
	fact     struct{ Name, Value string }
	slowCase struct {
		ID, Took string
		Percent  float64 // of the time of the slowest case
	}
	areaData struct {
		ID, Title, Description string
		Open                   bool
		Cells                  []layout.AreaCell
		Behaviors, Deselected  []behaviorData
	}
	behaviorData struct {
		ID, Statement, Level, Kind, Versions string
		Sources                              []sourceData
		Verdicts                             []verdictData
		Verdict                              string // the distinct values of Verdicts, joined by commas, for the filter
		Cases                                []caseData
		isSelected                           bool
	}
	// sourceData is a source of a behavior. URL is set if the source is a page.
	sourceData  struct{ Text, URL string }
	verdictData struct{ Run, Verdict, Mark, Reason string }
	caseData    struct {
		ID       string
		Outcomes []outcomeData
	}
	outcomeData struct{ Run, Outcome, Mark, Took, Anchor string }
)

func newPage(all []reports.Report) (pageData, error) {
	style, err1 := asset("style.css")
	script, err2 := asset("script.js")
	if err := errors.Join(err1, err2); err != nil {
		return pageData{}, err
	}
	page := pageData{
		Style: template.CSS(style), Script: template.JS(script), Verdicts: reports.Passed.Values(),
		Levels: []string{string(model.Must), string(model.Should), string(model.May)},
	}
	names, subjects := layout.RunNames(all), layout.Subjects(all)
	var titles []string
	for i, r := range all {
		run := newRun(r, names[i])
		run.Index, run.Subject = i, subjects[i]
		if len(all) > 1 {
			run.Prefix, run.Suffix = names[i]+": ", ": "+subjects[i]
		}
		entries := problemEntries(r)
		run.Merged = layout.AboutMerged(entries)
		for _, row := range layout.CauseRows(entries) {
			page.Causes = append(page.Causes, causeData{row, caseAnchor(names[i], row.Example), run.Prefix})
		}
		page.HasTimes = page.HasTimes || len(run.Slowest) > 0
		page.HasGaps = page.HasGaps || len(run.Gaps) > 0
		page.HasDetails = page.HasDetails || len(run.Gaps)+len(run.Notes)+len(run.Checked)+len(run.Policies) > 0
		page.Runs = append(page.Runs, run)
		page.Problems = append(page.Problems, problems(r, entries, names[i], len(all) > 1)...)
		titles = append(titles, subjects[i]+": "+run.Verdict)
	}
	page.Listed = slices.DeleteFunc(slices.Clone(page.Problems), func(p problemData) bool { return p.Summary == "" })
	page.Title = "Gatehouse: " + strings.Join(titles, ", ")
	page.Reasons = newReasons(layout.ConformanceOf(all[0]).Reasons)
	page.Heading = layout.Heading(all)
	page.Matrix, page.Total = layout.AreaTable(all)
	for _, area := range newAreas(all, names, page.Problems) {
		page.HasBehaviors = true
		if isSelected(all, area.ID) {
			page.Areas = append(page.Areas, area)
		} else {
			area.Behaviors, area.Deselected = append(area.Behaviors, area.Deselected...), nil
			page.Deselected = append(page.Deselected, area)
		}
	}
	return page, nil
}

func newRun(r reports.Report, name string) runData {
	run := runData{
		Name: name, Verdict: layout.Line(string(r.Verdict)), Mark: layout.VerdictMark(r.Verdict),
		Meaning: layout.Meaning(r), Summary: layout.Line(r.Summary), Statistics: layout.Statistics(r),
		Gaps: newGaps(r), Notes: newNotes(r), Checked: newChecked(r), Policies: newPolicies(r.Coverage),
		Mechanisms: layout.MechanismLines(r), Section: layout.Section(r, layout.WideLimits()),
		Kinds: layout.KindTable(r.Kinds), Interruptions: layout.Interruptions(r), KnownFaults: layout.KnownFaults(r),
	}
	_, run.Error, _ = strings.Cut(strings.TrimSpace(layout.Clean(r.Error)), "\n")
	if r.Conformance != nil { // only conformance cases are similar enough to compare their durations
		run.Slowest = slowest(r.Cases)
	}
	for _, e := range r.Explanations {
		run.Explanations = append(run.Explanations, fact{layout.Line(e.Title), layout.Clean(e.Text)})
	}
	for _, f := range []fact{
		{"began", r.Start.Format(time.RFC3339)},
		{"took", layout.Took(r)},
		{"server", name + " " + r.Target.Server},
		{"server flags", strings.Join(r.Target.Flags, " ")},
		{"selection", r.Selection.String()},
		{"Gatehouse", r.Suite},
	} {
		f.Value = layout.Line(f.Value)
		if f.Value != "" {
			run.Facts = append(run.Facts, f)
		}
	}
	return run
}

func newGaps(r reports.Report) (gaps []gapData) {
	const maxNames = 5
	for _, g := range layout.GapGroups(r.Gaps) {
		gap := gapData{
			Heading: g.Heading(maxNames), Reason: g.Reason, Details: g.Details, Fix: g.Fix, Accepted: g.Accepted,
			Summary: g.Summary(),
		}
		for _, item := range g.Items {
			gap.Items = append(gap.Items, itemLine(item))
		}
		gaps = append(gaps, gap)
	}
	return gaps
}

// reasonData lists the statements of the Kubernetes documentation that no case checks for one
// reason. It is the template's form of a model.Reason.
type reasonData struct {
	Title     string
	Omissions []omissionData
}

// omissionData is a documented statement that no case checks. It is the template's form of a
// model.Omission.
type omissionData struct{ Text, Server, Places, See, Issue string }

func newReasons(reasons []model.Reason) (shown []reasonData) {
	for _, r := range reasons {
		reason := reasonData{Title: layout.Line(r.Title)}
		for _, o := range r.Omissions {
			reason.Omissions = append(reason.Omissions, omissionData{
				Text: layout.Line(o.Text), Server: layout.Line(o.Server), Issue: layout.Line(o.Issue),
				Places: layout.Line(strings.Join(o.Places, ", ")), See: layout.Line(strings.Join(o.See, ", ")),
			})
		}
		shown = append(shown, reason)
	}
	return shown
}

func itemLine(item reports.Item) string {
	text := item.Name
	if place := layout.Position(item.Position.File, item.Position.Line); place != "" && place != item.Name {
		text += " (" + place + ")"
	}
	if count := layout.RequestCount(item); count != "" {
		text += ": " + count
	}
	return layout.Line(text)
}

// newNotes returns the notes, and the findings that the baseline accepts.
func newNotes(r reports.Report) (notes []listData) {
	for _, group := range layout.ByRule(layout.Entries(r)) {
		first := group[0]
		if first.Label != layout.Note && first.Label != layout.Accepted {
			continue
		}
		list := listData{
			Label: strings.ToLower(first.Label), Title: layout.Line(first.Rule),
			Description: layout.Line(first.Effect), RuleURL: layout.RuleURL(first.Rule),
		}
		if first.Fix != "" {
			list.Description = layout.Line(first.Effect + " Fix: " + first.Fix)
		}
		for i, line := range layout.DistinctLines(group, layout.Entry.OneLine) {
			if reason := group[i].Accepted; reason != "" {
				line += " (accepted: " + layout.Line(reason) + ")"
			}
			list.Lines = append(list.Lines, line)
		}
		notes = append(notes, list)
	}
	return notes
}

// newChecked returns a list of the checked items for each kind. It omits behaviors, which have
// their own section on the page.
func newChecked(r reports.Report) (lists []listData) {
	cases, items := layout.CasesByID(r), r.Evaluated()
	for _, tally := range r.Tallies() {
		list := listData{Title: layout.Line(reports.Count(tally.Checked, tally.Kind))}
		for _, item := range items {
			if item.Kind != tally.Kind || item.Kind == reports.KindBehavior {
				continue
			}
			line := itemLine(item)
			if item.Kind == reports.KindCase {
				c := cases[item.Name]
				line = strings.TrimSuffix(fmt.Sprintf("%s: %s; %s", line, c.Outcome, layout.Rulings(c.Decided)), "; ")
			}
			list.Lines = append(list.Lines, line)
		}
		if len(list.Lines) > 0 {
			lists = append(lists, list)
		}
	}
	return lists
}

// slowestCount is the number of cases in the table of the slowest cases.
const slowestCount = 10

func slowest(results []reports.Case) []slowCase {
	ran := slices.DeleteFunc(slices.Clone(results), func(r reports.Case) bool { return r.Duration == 0 })
	slices.SortStableFunc(ran, func(a, b reports.Case) int { return cmp.Compare(b.Duration, a.Duration) })
	var slow []slowCase
	for _, r := range ran[:min(slowestCount, len(ran))] {
		slow = append(slow, slowCase{
			ID: layout.Line(r.ID), Took: took(r.Duration),
			Percent: 100 * float64(r.Duration) / float64(ran[0].Duration),
		})
	}
	return slow
}

// took returns a rounded duration, or "" for 0.
func took(d time.Duration) string {
	switch {
	case d == 0:
		return ""
	case d < 10*time.Millisecond:
		return d.Round(10 * time.Microsecond).String()
	default:
		return d.Round(time.Millisecond).String()
	}
}

// lines applies layout.Line to each text, which makes it a single line that is safe to show.
func lines(texts []string) []string {
	out := make([]string, len(texts))
	for i, text := range texts {
		out[i] = layout.Line(text)
	}
	return out
}
