package html

import (
	"cmp"
	"errors"
	"html/template"
	"slices"
	"strings"
	"time"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
)

// The data of the page for its templates. All text is clean, and all numbers are formatted.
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
		Areas    []areaData
		// Deselected are the areas in which no case was selected. Matrix and Areas do not have them.
		Deselected []areaData
		HasTimes   bool
		NotRun     []notRunGroup
		Verdicts   []string // the verdicts that the filter offers
		Levels     []string
		Behaviors  int
		Policies   bool // whether any run tested policies
		// ProblemsTitle is the heading of Problems.
		ProblemsTitle string
		IsCheck       bool // whether the page shows one check of a webhook or of manifests
	}
	runData struct {
		Name, Verdict, Mark string // Mark is the CSS class of the verdict: good, soft or bad
		Subject, Meaning    string
		Reasons, Notes      []string
		Wording             []string
		UnderTest           []string
		Executed            string
		Policies            []policyData
		Coverage            string
		Facts               []fact
		Slowest             []slowCase
		Latency             *histogram
		Changes             *changesData
	}
	// changesData are the cases whose results changed since an earlier run.
	changesData struct {
		Since         string
		Broken, Fixed []string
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
		Sources                              []string
		Verdicts                             []verdictData
		Verdict                              string // the distinct values of Verdicts, joined by commas, for the filter
		Cases                                []caseData
		isSelected                           bool
	}
	verdictData struct{ Run, Verdict, Mark, Reason string }
	caseData    struct {
		ID       string
		Outcomes []outcomeData
	}
	outcomeData struct{ Run, Outcome, Mark, Took, Anchor string }
	notRunGroup struct {
		Run, Reason string
		Cases       []string
	}
)

// behaviorVerdicts returns all verdicts on behaviors. Those that need attention come first.
func behaviorVerdicts() []string {
	return []string{string(reports.Failed), string(reports.Unproven), string(reports.Held),
		string(reports.NotApplicable)}
}

func newPage(all []reports.Report) (pageData, error) {
	style, err1 := asset("style.css")
	script, err2 := asset("script.js")
	if err := errors.Join(err1, err2); err != nil {
		return pageData{}, err
	}
	page := pageData{
		Style: template.CSS(style), Script: template.JS(script), Verdicts: behaviorVerdicts(),
		Levels: []string{string(format.Must), string(format.Should), string(format.May)},
	}
	names, subjects := layout.RunNames(all), layout.Subjects(all)
	var titles []string
	for i, r := range all {
		run := newRun(r, names[i])
		run.Subject, page.HasTimes = subjects[i], page.HasTimes || len(run.Slowest) > 0
		page.Runs = append(page.Runs, run)
		page.Policies = page.Policies || len(run.Policies) > 0
		page.Problems = append(page.Problems, problems(r, names[i], len(all) > 1)...)
		page.NotRun = append(page.NotRun, notRunGroups(r, names[i])...)
		titles = append(titles, subjects[i]+": "+run.Verdict)
	}
	page.Title = "Gatehouse: " + strings.Join(titles, ", ")
	page.Heading, page.IsCheck = layout.Heading(all), len(all) == 1 && layout.IsCheck(all[0])
	if page.ProblemsTitle = "Findings"; all[0].Kind == reports.KindConformance {
		page.ProblemsTitle = "Cases that did not pass"
	}
	page.Matrix, page.Total = layout.AreaTable(all)
	page.Matrix = slices.DeleteFunc(page.Matrix, func(row layout.AreaRow) bool { return !isSelected(all, row.ID) })
	for _, area := range newAreas(all, names, page.Problems) {
		page.Behaviors += len(area.Behaviors) + len(area.Deselected)
		if isSelected(all, area.ID) {
			page.Areas = append(page.Areas, area)
		} else {
			area.Behaviors, area.Deselected = append(area.Behaviors, area.Deselected...), nil
			page.Deselected = append(page.Deselected, area)
		}
	}
	if page.IsCheck || len(all) == 1 && len(page.Matrix) < 2 && page.Behaviors == 0 { // the header has the counts
		page.Matrix = nil
	}
	return page, nil
}

func newRun(r reports.Report, name string) runData {
	verdict, reasons := r.Summary()
	run := runData{
		Name: name, Verdict: layout.Line(verdict), Mark: layout.VerdictMark(r.Verdict),
		Meaning: r.Meaning(), Reasons: lines(reasons), Executed: layout.ExecutedLine(r),
		Slowest: slowest(r.Results), Latency: newHistogram(r.Results),
	}
	if r.Kind == reports.KindWebhook {
		if r.Subject() != strings.Join(r.Webhook.Names, ", ") { // the headline omits some
			run.UnderTest = lines(r.Webhook.Names)
		}
		run.Slowest = nil // the rules share their requests
		run.Notes = lines(r.Webhook.Notes)
		if len(r.Webhook.SetAside) > 0 {
			run.Notes = append(run.Notes, layout.Line("not used by the check: "+strings.Join(r.Webhook.SetAside, ", ")))
		}
	}
	for _, result := range r.WithOtherWording() {
		run.Wording = append(run.Wording, layout.Line(result.ID+": "+layout.WordingNotes(result).String()))
	}
	if r.Kind.HasPolicies() {
		run.Policies, run.Coverage = newPolicies(*r.PolicyTests), layout.CoverageLine(*r.PolicyTests)
	}
	if r.Changes != nil && len(r.Changes.Broken)+len(r.Changes.Fixed) > 0 {
		run.Changes = &changesData{r.Changes.Since.Format(time.DateTime), lines(r.Changes.Broken), lines(r.Changes.Fixed)}
	}
	for _, f := range []fact{
		{"began", r.Start.Format(time.RFC3339)},
		{"took", r.End.Sub(r.Start).Round(100 * time.Millisecond).String()},
		{"server", name + " " + r.Target.Server},
		{"server flags", strings.Join(r.Target.Flags, " ")},
		{"selection", r.Selection.String()},
		{"Gatehouse", r.Suite},
	} {
		if f.Value = layout.Line(f.Value); f.Value != "" {
			run.Facts = append(run.Facts, f)
		}
	}
	return run
}

// slowestCount is the number of cases in the table of the slowest cases.
const slowestCount = 10

func slowest(results []reports.Result) []slowCase {
	ran := slices.DeleteFunc(slices.Clone(results), func(r reports.Result) bool { return r.Duration == 0 })
	slices.SortStableFunc(ran, func(a, b reports.Result) int { return cmp.Compare(b.Duration, a.Duration) })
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

// lines returns each text on one line.
func lines(texts []string) []string {
	out := make([]string, len(texts))
	for i, text := range texts {
		out[i] = layout.Line(text)
	}
	return out
}
