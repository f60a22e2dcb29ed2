// Package junit writes reports as JUnit XML, for Jenkins, GitLab, GitHub, TestGrid and other
// readers.
package junit

import (
	"cmp"
	"encoding/xml"
	"fmt"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
)

// The elements of a JUnit file, in the order in which they are written. All readers know them.
type (
	suitesElement struct {
		XMLName  xml.Name       `xml:"testsuites"`
		Name     string         `xml:"name,attr"`
		Tests    int            `xml:"tests,attr"`
		Failures int            `xml:"failures,attr"`
		Errors   int            `xml:"errors,attr"`
		Time     string         `xml:"time,attr"`
		Suites   []suiteElement `xml:"testsuite"`
	}
	suiteElement struct {
		Name       string             `xml:"name,attr"`
		Tests      int                `xml:"tests,attr"`
		Failures   int                `xml:"failures,attr"`
		Errors     int                `xml:"errors,attr"`
		Skipped    int                `xml:"skipped,attr"`
		Time       string             `xml:"time,attr"`
		Timestamp  string             `xml:"timestamp,attr"`
		Properties *propertiesElement `xml:"properties"`
		Cases      []caseElement      `xml:"testcase"`
	}
	propertyElement struct {
		Name  string `xml:"name,attr"`
		Value string `xml:"value,attr"`
	}
	propertiesElement struct {
		Properties []propertyElement `xml:"property"`
	}
	// caseElement is a test case. Only some flavors write File, Line, Properties and Flaky.
	caseElement struct {
		ClassName  string             `xml:"classname,attr"`
		Name       string             `xml:"name,attr"`
		Time       string             `xml:"time,attr"`
		File       string             `xml:"file,attr,omitempty"`
		Line       int                `xml:"line,attr,omitempty"`
		Properties *propertiesElement `xml:"properties"`
		Failure    *problemElement    `xml:"failure"`
		Error      *problemElement    `xml:"error"`
		Skipped    *problemElement    `xml:"skipped"`
		Flaky      []problemElement   `xml:"flakyFailure"`
		SystemOut  *textElement       `xml:"system-out"`
	}
	// problemElement says why a case did not pass. Type must not be the name of an XML or Ruby type,
	// such as "string": GitLab would convert the text to that type.
	problemElement struct {
		Message string `xml:"message,attr"`
		Type    string `xml:"type,attr"`
		Text    string `xml:",innerxml"`
	}
	textElement struct {
		Text string `xml:",innerxml"`
	}
)

const (
	// messageLimit is the maximum length of a message in bytes. TestGrid cuts off longer messages.
	messageLimit = 139
	// bodyLimit is the maximum length in bytes of a request or response body in system-out.
	bodyLimit = 8 << 10
	// runName is the name of the test case that stands for the run itself.
	runName = "run"
	// classPrefix is the beginning of every class name.
	classPrefix = "gatehouse"
)

// Write writes the report as a JUnit XML file for Jenkins, GitLab, TestGrid and others. It has a test
// case for each selected case, for each other finding, for each item that was not checked, and for each
// other item without a finding. Warnings, gaps and what the baseline accepts are skipped, unless they
// fail the run. The first test case is named run: it has an error if the run gives no answer and no case
// says why. Flavors add details that only one reader knows.
func Write(w io.Writer, r reports.Report, o Options) error {
	j := &writer{report: r, options: o, levels: map[string]format.Level{}, names: uniqueNames{}}
	for _, b := range layout.LedgerOf(r).Behaviors {
		j.levels[b.ID] = b.Level
	}
	entries := layout.Entries(r)
	out := suitesElement{Name: classPrefix, Time: seconds(r.End.Sub(r.Start))}
	out.Suites = slices.Concat([]suiteElement{j.runSuite(entries)}, j.caseSuites(entries))
	for _, part := range []struct {
		name  string
		cases []caseElement
	}{{"findings", j.findings(entries)}, {"gaps", j.gaps()}, {"checked", j.checked(entries)}} {
		if len(part.cases) > 0 {
			out.Suites = append(out.Suites, j.newSuite(part.name, r.Start, part.cases, 0))
		}
	}
	for _, s := range out.Suites {
		out.Tests += s.Tests
		out.Failures += s.Failures
		out.Errors += s.Errors
	}
	data, err := xml.MarshalIndent(out, "", "  ")
	if err != nil {
		return fmt.Errorf("writing JUnit: %w", err)
	}
	_, err = io.WriteString(w, xml.Header+string(data)+"\n")
	return err
}

// writer holds what the suites and cases of one file need.
type writer struct {
	report  reports.Report
	options Options
	levels  map[string]format.Level
	names   uniqueNames
}

// newTest returns a test case that has passed.
func (j *writer) newTest(class, name string) caseElement {
	return caseElement{
		ClassName: className(class), Name: j.names.unique(cmp.Or(layout.Line(name), "case")), Time: seconds(0),
	}
}

func newProblem(kind, message string, details layout.Text) *problemElement {
	message = cmp.Or(layout.Line(message), kind)
	return &problemElement{
		Message: layout.Cut(message, messageLimit), Type: kind, Text: escaped(message + "\n" + details.String()),
	}
}

// runSuite returns the suite with the test case for the run. It has the verdict and the notes.
func (j *writer) runSuite(entries []layout.Entry) suiteElement {
	r := j.report
	c := j.newTest(runName, runName)
	var text layout.Text
	for _, e := range entries {
		if e.Label == layout.Note {
			text.Add(layout.Plain, 0, "%s %s %s", e.Label, e.Rule, e.OneLine())
		}
	}
	text.Add(layout.Plain, 0, "%s\n%s", strings.Join(layout.Effort(r), "\n"), r.Summary)
	c.SystemOut = systemOut(text)
	isError := func(e layout.Entry) bool { return e.Label == layout.Error }
	if problem := r.Problem(); r.Error != "" || problem != "" && !slices.ContainsFunc(entries, isError) {
		c.Error = newProblem("environment", problem, nil)
	}
	j.addFlavorToRun(&c)
	return j.newSuite(runName, r.Start, []caseElement{c}, 0, append([]propertyElement{
		{"verdict", string(r.Verdict)},
		{"exit-status", strconv.Itoa(r.ExitStatus)},
		{"gatehouse-version", r.Suite},
		{"server", r.Target.Server},
		{"server-flags", strings.Join(r.Target.Flags, " ")},
		{"selection", r.Selection.String()},
	}, coverageProperties(r.Coverage)...)...)
}

// findings returns a test case for each failure and each warning that is not about a case.
func (j *writer) findings(entries []layout.Entry) (cases []caseElement) {
	for _, e := range entries {
		if e.Result == nil && e.Level != reports.LevelNote {
			c := j.newTest(e.Rule, e.Key)
			j.addEntry(&c, e)
			cases = append(cases, c)
		}
	}
	return cases
}

// addEntry gives a test case the outcome of an entry.
func (j *writer) addEntry(c *caseElement, e layout.Entry) {
	message := e.OneLine()
	if e.Result != nil { // the test case has its name
		message = strings.TrimPrefix(strings.Join(e.Result.Behaviors[:min(1, len(e.Behaviors))], "")+": "+e.Message, ": ")
	}
	switch {
	case e.Label == layout.Error:
		c.Error = newProblem("environment", message, e.Text())
	case e.Fails:
		c.Failure = newProblem(cmp.Or(layout.Line(e.Rule), "finding"), message, e.Text())
	case e.Label == layout.Accepted:
		c.Skipped = newProblem("accepted", "accepted: "+e.Accepted, e.Text())
	default:
		c.Skipped = newProblem("warning", "warning: "+message, e.Text())
	}
	j.addPlace(c, e.Position, e.Saved)
}

// gaps returns a test case for each gap that is not about a case.
func (j *writer) gaps() (cases []caseElement) {
	for _, gap := range j.report.Gaps {
		if slices.ContainsFunc(gap.Items, func(item reports.Item) bool { return item.Kind != reports.KindCase }) {
			c := j.newTest(reports.GapRule().ID, gap.Key)
			j.addGap(&c, gap)
			cases = append(cases, c)
		}
	}
	return cases
}

// addGap skips a test case, or fails it if the gap fails the run.
func (j *writer) addGap(c *caseElement, gap reports.Gap) {
	var text layout.Text
	text.Add(layout.Plain, 0, "%s\n%s", layout.GapGroup{Items: gap.Items}.Heading(len(gap.Items)), gap.Remedy)
	problem := newProblem(reports.GapRule().ID, "not checked: "+gap.Reason, text)
	if j.report.Strict && gap.Accepted == "" && j.report.ExitStatus == 1 {
		c.Failure, c.Skipped = problem, nil
	} else {
		c.Skipped = problem
	}
}

// checked returns a test case for each item without a finding, except those that have a section.
func (j *writer) checked(entries []layout.Entry) (cases []caseElement) {
	withFinding := sets.New[reports.Item]()
	for _, e := range entries {
		if e.Level != reports.LevelNote {
			withFinding.Insert(e.Item, reports.Item{Kind: reports.KindRule, Name: e.Rule})
		}
	}
	for _, item := range j.report.Checked {
		if !layout.HasSection(item) && !withFinding.Has(item.WithoutCount()) {
			cases = append(cases, j.newTest(string(item.Kind), item.String()))
		}
	}
	return cases
}

// coverageProperties returns the expression coverage: in total and for each expression.
func coverageProperties(policies []reports.PolicyCoverage) []propertyElement {
	if len(policies) == 0 {
		return nil
	}
	covered, all := reports.Covered(policies)
	total := fmt.Sprintf("%d%%: %d of %d outcomes", reports.CoveragePercent(covered, all), covered, all)
	found := []propertyElement{{"expression-coverage", total}}
	for _, p := range policies {
		for _, e := range p.Expressions {
			name := strings.Join([]string{"expression", p.Kind, p.Name, strings.TrimPrefix(e.Path, "spec.")}, "/")
			value := e.Tally()
			if missing := e.Missing(); missing != "" {
				value = missing + ": " + value
			}
			found = append(found, propertyElement{layout.Line(name), fmt.Sprintf("%s (%s)", value,
				layout.Position(p.File, e.Line))})
		}
	}
	return found
}

// properties returns the properties that have a value, cleaned, or nil if there are none.
func properties(all ...propertyElement) *propertiesElement {
	var set []propertyElement
	for _, p := range all {
		p.Value = layout.Line(p.Value)
		if p.Value != "" {
			set = append(set, p)
		}
	}
	if len(set) == 0 {
		return nil
	}
	return &propertiesElement{set}
}

// caseSuites returns a suite for each area with selected cases.
func (j *writer) caseSuites(entries []layout.Entry) (suites []suiteElement) {
	entryOf, gapOf := map[string]layout.Entry{}, map[string]reports.Gap{} // by the id of the case
	for _, e := range entries {
		if e.Result != nil {
			entryOf[e.Case] = e
		}
	}
	for _, gap := range j.report.Gaps {
		for _, item := range gap.Items {
			if item.Kind == reports.KindCase {
				gapOf[item.Name] = gap
			}
		}
	}
	var areas []string
	tests, results := map[string][]caseElement{}, map[string][]reports.Case{}
	for _, r := range j.report.Cases {
		if r.Cause == reports.CauseDeselected {
			continue
		}
		c := j.newCase(r)
		if e, hasEntry := entryOf[r.ID]; hasEntry {
			j.addEntry(&c, e)
		} else if gap, hasGap := gapOf[r.ID]; hasGap {
			j.addGap(&c, gap)
		}
		if tests[r.Area] == nil {
			areas = append(areas, r.Area)
		}
		tests[r.Area], results[r.Area] = append(tests[r.Area], c), append(results[r.Area], r)
	}
	for _, area := range areas {
		suites = append(suites, j.areaSuite(area, tests[area], results[area]))
	}
	return suites
}

func (j *writer) areaSuite(id string, tests []caseElement, results []reports.Case) suiteElement {
	r := j.report
	var sum time.Duration
	var start time.Time
	for _, result := range results {
		if start.IsZero() || !result.Start.IsZero() && result.Start.Before(start) {
			start = result.Start
		}
		sum += max(result.Duration, 0)
	}
	var own []propertyElement
	for _, area := range layout.LedgerOf(r).Areas {
		if area.ID == id {
			b := area.BehaviorCounts
			own = []propertyElement{
				{"title", area.Title},
				{"behaviors-held", strconv.Itoa(b.Held)},
				{"behaviors-failed", strconv.Itoa(b.Failed)},
				{"behaviors-lacking", strconv.Itoa(b.Lacking)},
				{"behaviors-unproven", strconv.Itoa(b.Unproven)},
				{"behaviors-not-applicable", strconv.Itoa(b.NotApplicable)},
			}
		}
	}
	return j.newSuite(cmp.Or(layout.Line(id), "cases"), cmp.Or(start, r.Start), tests, sum, own...)
}

// newSuite returns a suite with the properties of the target, and its own.
func (j *writer) newSuite(
	name string, start time.Time, cases []caseElement, sum time.Duration, own ...propertyElement,
) suiteElement {
	target := []propertyElement{{"target", j.report.Target.Name}, {"kubernetes-version", j.report.Target.Version}}
	s := suiteElement{
		Name:       name,
		Tests:      len(cases),
		Time:       seconds(sum),
		Timestamp:  start.UTC().Format("2006-01-02T15:04:05"),
		Properties: properties(append(target, own...)...),
		Cases:      cases,
	}
	for _, c := range cases {
		switch {
		case c.Failure != nil:
			s.Failures++
		case c.Error != nil:
			s.Errors++
		case c.Skipped != nil:
			s.Skipped++
		}
	}
	return s
}

// newCase returns the test case for a case, without its failure or error.
func (j *writer) newCase(r reports.Case) caseElement {
	c := j.newTest(path.Dir(r.ID), r.ID)
	c.Time, c.SystemOut = seconds(r.Duration), systemOut(append(retries(r), transcript(r)...))
	switch r.Outcome {
	case reports.Pass:
		c.SystemOut = systemOut(slices.Concat(retries(r), layout.Decisions(r), layout.SkippedSteps(r)))
	case reports.Tolerated:
		c.Skipped = newProblem("tolerated", "tolerated: "+r.Reason, layout.Details(r, nil))
	case reports.NotRun:
		c.Skipped = newProblem("not-run", "not run: "+r.NotRunReason(), nil)
	}
	j.addFlavor(&c, r)
	return c
}

// systemOut returns the system-out element for the text, or nil if the text is empty.
func systemOut(t layout.Text) *textElement {
	if len(t) == 0 {
		return nil
	}
	return &textElement{escaped(t.String())}
}

// escaped returns clean text as XML. It leaves newlines as they are; the XML encoder would write
// them as character references, which are hard to read.
func escaped(s string) string { return xmlEscapes.Replace(s) }

var xmlEscapes = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")

// className returns a class name: "gatehouse" and the parts of a path or an id, separated by dots.
func className(id string) string {
	parts := strings.FieldsFunc(layout.Line(id),
		func(r rune) bool { return r == '/' || r == '.' || r == ' ' })
	if len(parts) == 0 {
		parts = []string{"cases"}
	}
	return classPrefix + "." + strings.Join(parts, ".")
}

// seconds formats a duration for JUnit.
func seconds(d time.Duration) string { return strconv.FormatFloat(max(d, 0).Seconds(), 'f', 6, 64) }

// uniqueNames counts the uses of names. JUnit readers merge cases with the same name, and a
// report with contradictory results can have two results with the same id.
type uniqueNames map[string]int

func (u uniqueNames) unique(name string) string {
	unique := name
	for u[unique] > 0 {
		u[name]++
		unique = fmt.Sprintf("%s (%d)", name, u[name])
	}
	u[unique] = 1
	return unique
}

// retries lists the errors after which a case was run again.
func retries(r reports.Case) layout.Text {
	var t layout.Text
	for _, retry := range r.Retries {
		t.Add(layout.Plain, 0, "retried after an error in %s: %s", retry.Step, retry.Message)
	}
	return t
}

// transcript lists the requests of a case with all bodies, webhook calls and decisions.
func transcript(r reports.Case) layout.Text {
	var t layout.Text
	for _, s := range r.Transcript {
		t.Add(layout.Plain, 0, "%s", layout.RequestLine(s))
		t.AddEvents(2, s, bodyLimit)
	}
	return t
}
