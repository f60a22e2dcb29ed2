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
		Name       string            `xml:"name,attr"`
		Tests      int               `xml:"tests,attr"`
		Failures   int               `xml:"failures,attr"`
		Errors     int               `xml:"errors,attr"`
		Skipped    int               `xml:"skipped,attr"`
		Time       string            `xml:"time,attr"`
		Timestamp  string            `xml:"timestamp,attr"`
		Properties []propertyElement `xml:"properties>property"`
		Cases      []caseElement     `xml:"testcase"`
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
	// verdictName is the name of the test case that represents the verdict.
	verdictName = "verdict"
	// classPrefix is the beginning of every class name.
	classPrefix = "gatehouse"
)

// Write writes the report as a JUnit XML file for Jenkins, GitLab, TestGrid and others. It has
// a suite for each area and a test case for each result. The first test case is named verdict: it
// has a failure if the exit status is 1, and an error if the exit status is 3. Known failures are
// skipped test cases. Flavors add details that only one reader knows.
func Write(w io.Writer, r reports.Report, o Options) error {
	j := &writer{report: r, options: o, statements: layout.Statements(r), levels: map[string]format.Level{},
		names: uniqueNames{}}
	for _, b := range r.Behaviors {
		j.levels[b.ID] = b.Level
	}
	out := suitesElement{Name: classPrefix, Time: seconds(r.End.Sub(r.Start))}
	out.Suites = append(out.Suites, j.verdictSuite())
	for _, area := range r.Areas {
		if s, ok := j.areaSuite(area); ok {
			out.Suites = append(out.Suites, s)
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
	report     reports.Report
	options    Options
	statements map[string]string
	levels     map[string]format.Level
	names      uniqueNames
}

// verdictSuite returns the suite with the test case for the verdict. Its properties describe the
// run.
func (j *writer) verdictSuite() suiteElement {
	r := j.report
	c := caseElement{ClassName: classPrefix + "." + verdictName, Name: j.names.unique(verdictName), Time: seconds(0)}
	problem := &problemElement{
		Message: layout.Cut(layout.Line(layout.VerdictLine(r)), messageLimit),
		Type:    verdictName,
		Text:    escaped(layout.VerdictText(r).String()),
	}
	switch r.ExitStatus {
	case 0:
		c.SystemOut = systemOut(layout.VerdictText(r))
	case 1:
		c.Failure = problem
	default:
		c.Error = problem
	}
	j.addFlavorToVerdict(&c)
	s := newSuite(verdictName, r.Start, []caseElement{c}, 0)
	s.Properties = append(properties(
		propertyElement{"verdict", string(r.Verdict)},
		propertyElement{"exit-status", strconv.Itoa(r.ExitStatus)},
		propertyElement{"gatehouse-version", r.Suite},
		propertyElement{"target", r.Target.Name},
		propertyElement{"kubernetes-version", r.Target.Version},
		propertyElement{"server", r.Target.Server},
		propertyElement{"server-flags", strings.Join(r.Target.Flags, " ")},
		propertyElement{"selection", r.Selection.String()},
		propertyElement{"interrupted", r.Interrupted},
	), policyProperties(r.PolicyTests)...)
	return s
}

// policyProperties returns the expression coverage of policy tests: in total and for each
// expression.
func policyProperties(t *reports.PolicyTests) []propertyElement {
	if t == nil || len(t.Policies) == 0 {
		return nil
	}
	covered, all := t.Covered()
	found := []propertyElement{{"expression-coverage", fmt.Sprintf("%d%%: %d of %d outcomes",
		reports.CoveragePercent(covered, all),
		covered, all)}}
	for _, p := range t.Policies {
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
	return properties(found...)
}

// properties returns the properties that have a value, cleaned.
func properties(all ...propertyElement) []propertyElement {
	var set []propertyElement
	for _, p := range all {
		if p.Value = layout.Line(p.Value); p.Value != "" {
			set = append(set, p)
		}
	}
	return set
}

// areaSuite returns the suite of an area. ok is false if the area has no cases.
func (j *writer) areaSuite(area reports.Area) (suite suiteElement, ok bool) {
	r := j.report
	var cases []caseElement
	var sum time.Duration
	var start time.Time
	for _, result := range r.Results {
		if result.Area != area.ID {
			continue
		}
		if start.IsZero() || !result.Start.IsZero() && result.Start.Before(start) {
			start = result.Start
		}
		sum += max(result.Duration, 0)
		cases = append(cases, j.newCase(result))
	}
	if len(cases) == 0 {
		return suiteElement{}, false
	}
	if start.IsZero() {
		start = r.Start
	}
	s := newSuite(cmp.Or(layout.Line(area.ID), "cases"), start, cases, sum)
	b := area.BehaviorCounts
	s.Properties = properties(
		propertyElement{"title", area.Title},
		propertyElement{"target", r.Target.Name},
		propertyElement{"kubernetes-version", r.Target.Version},
		propertyElement{"behaviors-held", strconv.Itoa(b.Held)},
		propertyElement{"behaviors-failed", strconv.Itoa(b.Failed)},
		propertyElement{"behaviors-unproven", strconv.Itoa(b.Unproven)},
		propertyElement{"behaviors-not-applicable", strconv.Itoa(b.NotApplicable)},
	)
	return s, true
}

func newSuite(name string, start time.Time, cases []caseElement, sum time.Duration) suiteElement {
	s := suiteElement{
		Name:      name,
		Tests:     len(cases),
		Time:      seconds(sum),
		Timestamp: start.UTC().Format("2006-01-02T15:04:05"),
		Cases:     cases,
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

func (j *writer) newCase(r reports.Result) caseElement {
	c := caseElement{
		ClassName: className(r.ID),
		Name:      j.names.unique(cmp.Or(layout.Line(r.ID), "case")),
		Time:      seconds(r.Duration),
		SystemOut: systemOut(append(retries(r), transcript(r)...)),
	}
	problem := func(kind string) *problemElement {
		return &problemElement{
			Message: layout.Cut(layout.Summary(r), messageLimit),
			Type:    kind,
			Text:    escaped(layout.Summary(r) + "\n" + layout.Details(r, j.statements).String()),
		}
	}
	switch r.Outcome {
	case reports.Pass:
		c.SystemOut = systemOut(slices.Concat(retries(r), layout.WordingNotes(r), layout.Decisions(r),
			layout.SkippedSteps(r)))
	case reports.Fail:
		c.Failure = problem("expectation")
		c.Failure.Text += escaped(layout.RerunText(j.report, r).String())
	case reports.KnownFail:
		c.Skipped = problem("known-failure")
	case reports.Warn:
		c.Skipped = problem("warning")
	case reports.NotRun:
		c.Skipped = problem("not-run")
	default:
		c.Error = problem("environment")
		c.Error.Text += escaped(layout.RerunText(j.report, r).String())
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

// className returns the class name of a case: "gatehouse" and the path of the fixture file,
// separated by dots.
func className(id string) string {
	parts := strings.FieldsFunc(layout.Line(path.Dir(id)),
		func(r rune) bool { return r == '/' || r == '.' || r == ' ' })
	if len(parts) == 0 {
		parts = []string{"cases"}
	}
	return classPrefix + "." + strings.Join(parts, ".")
}

// seconds formats a duration for JUnit.
func seconds(d time.Duration) string { return strconv.FormatFloat(max(d, 0).Seconds(), 'f', 6, 64) }

// uniqueNames holds the names that are in use. JUnit readers merge cases with the same name, and a
// report with contradictory results can have two results with the same id.
type uniqueNames map[string]bool

func (u uniqueNames) unique(name string) string {
	unique := name
	for n := 2; u[unique]; n++ {
		unique = fmt.Sprintf("%s (%d)", name, n)
	}
	u[unique] = true
	return unique
}

// retries lists the errors after which a case was run again.
func retries(r reports.Result) layout.Text {
	var t layout.Text
	for _, retry := range r.Retries {
		t.Add(layout.Plain, 0, "retried after an error in %s: %s", retry.Step, retry.Message)
	}
	return t
}

// transcript lists the requests of a case with all bodies, webhook calls and decisions.
func transcript(r reports.Result) layout.Text {
	var t layout.Text
	for _, s := range r.Transcript {
		t.Add(layout.Plain, 0, "%s", layout.RequestLine(s))
		t.AddEvents(2, s, bodyLimit)
	}
	return t
}
