package junit

import (
	"path"
	"slices"
	"strconv"
	"time"

	"github.com/gatehouse-dev/gatehouse/fixtures/model"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/layout"
	"github.com/gatehouse-dev/gatehouse/reports/internal/repository"
)

// Flavor selects the CI system or dashboard for which a JUnit file is written. A flavor adds
// attributes and elements that other systems do not support.
type Flavor string

const (
	// Portable is the only flavor that is valid according to junit-10.xsd, the schema of Jenkins'
	// xUnit plugin. In this flavor and in the GitHub flavor, a case that passed after a retry has a
	// flakyFailure element.
	Portable Flavor = "portable"
	// GitLab adds what GitLab's test report shows: the file of each case, and a link to the saved
	// requests of each failed case.
	GitLab Flavor = "gitlab"
	// GitHub adds what GitHub actions use to annotate pull requests: the file and line of each
	// failure, and properties of each case.
	GitHub Flavor = "github"
	// TestGrid adds properties to each case. TestGrid draws the numeric ones, such as
	// latencies, as metrics.
	TestGrid Flavor = "testgrid"
)

// Values returns the closed list of flavors.
func (Flavor) Values() []string {
	return []string{string(Portable), string(GitLab), string(GitHub), string(TestGrid)}
}

// Options are the options of Write.
type Options struct {
	// Flavor is the variant of the file. The default is Portable.
	Flavor Flavor
	// Prefix is a part of the names of all suites and classes. The default is the name of the
	// target.
	Prefix string
	// Bundles is the directory in which the requests of findings are saved, such as out/failures,
	// relative to the GitLab project. If it is empty, the file does not link to them.
	Bundles string
	// Repository gives the paths of files.
	Repository repository.Repository
}

// The names of test case properties. Those that end in -seconds have numeric values.
const (
	propertyArea       = "area"
	propertyBehavior   = "behavior"
	propertyLevel      = "level"
	propertyKubernetes = "kubernetes-version"
	propertyDuration   = "duration-seconds"
	propertySlowest    = "slowest-request-seconds"
)

// flakyFailures returns the flakyFailure elements of a case: one for a wrong response that was not
// reproduced, or one for each retry before the case passed.
func flakyFailures(r reports.Case) (problems []problemElement) {
	if r.IsFlaky() {
		return []problemElement{*newProblem("unstable", r.Reason, layout.Details(r, nil))}
	}
	if r.Outcome != reports.Pass {
		return nil
	}
	for _, retry := range r.Retries {
		message := layout.Line(retry.Message)
		problems = append(problems,
			problemElement{Message: layout.Cut(message, messageLimit), Type: "environment", Text: escaped(message)})
	}
	return problems
}

// addFlavor adds the details of the selected flavor to a case.
func (j *writer) addFlavor(c *caseElement, r reports.Case) {
	if flavor := j.options.Flavor; flavor != GitLab && flavor != TestGrid {
		c.Flaky = flakyFailures(r)
	}
	j.addPlace(c, reports.Finding{Position: r.Item().Position})
	switch j.options.Flavor {
	case GitHub:
		c.Properties = properties(j.caseProperties(r)...)
	case TestGrid:
		c.Properties = properties(append(j.caseProperties(r), latency(r)...)...)
	}
}

// addPlace adds the position of a finding and the link to its saved requests, if the flavor has them.
// For a finding that is not in a file, the test case keeps its position.
func (j *writer) addPlace(c *caseElement, f reports.Finding) {
	flavor := j.options.Flavor
	if flavor != GitLab && flavor != GitHub {
		return
	}
	if places := j.options.Repository.Places(f); len(places) > 0 {
		c.File = layout.Line(places[0].File)
		if flavor == GitHub {
			c.Line = places[0].Line
		}
	}
	if flavor == GitLab && j.options.Bundles != "" && f.Saved.Name != "" {
		c.SystemOut = withAttachment(c.SystemOut, path.Join(j.options.Bundles, f.Saved.Name, layout.BundleReadme))
	}
}

// addFlavorToRun adds the details of the selected flavor to the test case for the run, such as the
// latency of all cases.
func (j *writer) addFlavorToRun(c *caseElement) {
	switch j.options.Flavor {
	case GitHub:
		c.Properties = properties(propertyElement{propertyKubernetes, j.report.Target.Version})
	case TestGrid:
		c.Properties = properties(append([]propertyElement{{propertyKubernetes, j.report.Target.Version}},
			percentiles(j.report)...)...)
	}
}

// caseProperties returns the properties that describe a case.
func (j *writer) caseProperties(r reports.Case) []propertyElement {
	set := []propertyElement{{propertyArea, r.Area}}
	for _, id := range r.Behaviors {
		set = append(set, propertyElement{propertyBehavior, id})
	}
	return append(set, propertyElement{propertyLevel, string(j.level(r))},
		propertyElement{propertyKubernetes, j.report.Target.Version})
}

// level returns the strictest level of the behaviors that a case covers.
func (j *writer) level(r reports.Case) model.Level {
	for _, level := range []model.Level{model.Must, model.Should, model.May} {
		if slices.ContainsFunc(r.Behaviors, func(id string) bool { return j.behaviors[id].Level == level }) {
			return level
		}
	}
	return ""
}

// latency returns the duration of a case and of its slowest request. It returns nothing for cases
// that were not run.
func latency(r reports.Case) []propertyElement {
	if r.Outcome == reports.NotRun {
		return nil
	}
	set := []propertyElement{{propertyDuration, seconds(r.Duration)}}
	if len(r.Transcript) > 0 {
		slowest := slices.MaxFunc(r.Transcript, func(a, b reports.Step) int { return int(a.Duration - b.Duration) })
		set = append(set, propertyElement{propertySlowest, seconds(slowest.Duration)})
	}
	return set
}

// percentiles returns the duration of the run and the 50th, 90th, 99th and 100th percentile of the
// durations of its cases.
func percentiles(r reports.Report) []propertyElement {
	var times []time.Duration
	for _, result := range r.Cases {
		if result.Outcome != reports.NotRun {
			times = append(times, result.Duration)
		}
	}
	if len(times) == 0 {
		return nil
	}
	slices.Sort(times)
	set := []propertyElement{{propertyDuration, seconds(r.End.Sub(r.Start))}}
	for _, p := range []int{50, 90, 99, 100} {
		nearest := (p*len(times)+99)/100 - 1
		set = append(set, propertyElement{"case-p" + strconv.Itoa(p) + "-seconds", seconds(times[nearest])})
	}
	return set
}

// withAttachment puts a line before the text that makes GitLab link a file among the job's
// artifacts.
func withAttachment(out *textElement, file string) *textElement {
	text := "[[ATTACHMENT|" + escaped(layout.Line(file)) + "]]\n"
	if out != nil {
		text += out.Text
	}
	return &textElement{text}
}
