package admission

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/ginkgo/v2/types"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/admission/internal/launcher"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// This file converts Ginkgo's report, which lists the specs of all processes, into a Gatehouse
// report.

// The names of our entries in Ginkgo's report, whose values are JSON.
const (
	resultEntry   = "gatehouse result"   // a reports.Case
	incidentEntry = "gatehouse incident" // a reports.Incident
)

func (s *suite) addToReport(result reports.Case) {
	mustSucceed(s.link.Send(launcher.Event{Case: &result}))
	addEntry(resultEntry, result)
}

func addEntry(name string, value any) {
	data, err := json.Marshal(value)
	mustSucceed(err)
	ginkgo.AddReportEntry(name, string(data), ginkgo.ReportEntryVisibilityNever)
}

// describe returns the text that "gatehouse conformance" would print for a case that did not pass,
// including the case's behaviors and the command to run it again.
func (j *job) describe(c reports.Case) string {
	result := reports.Result{Command: j.redactor().Arguments(j.Command), Conformance: &reports.Conformance{}}
	for _, id := range c.Behaviors {
		b, _ := j.set.BehaviorList.Behavior(id) // the loader has checked the ids
		result.Conformance.Behaviors = append(result.Conformance.Behaviors, reports.Behavior{Behavior: b})
	}
	result.AddCases([]reports.Case{c})
	return output.Findings(reports.New(result), func(reports.Finding) bool { return true })
}

// announce runs before the first spec. It writes the placeholder reports (see job.begin), and tells
// the launcher how many specs will run.
func (s *suite) announce(all ginkgo.Report) {
	if all.SuiteConfig.DryRun {
		return
	}
	mustSucceed(s.begin(s.Reports))
	mustSucceed(s.link.Send(launcher.Event{Plan: new(planOf(all))}))
}

func planOf(all ginkgo.Report) launcher.Plan {
	return launcher.Plan{Specs: all.PreRunStats.SpecsThatWillRun, Filters: filtersOf(all)}
}

// begin writes placeholder reports that mark the run as unfinished, so that a killed run does not
// leave the reports of an earlier run behind.
func (j *job) begin(files output.Files) error {
	return files.Begin(reports.New(driver.Unfinished(j.driverOptions())))
}

// conclude runs after the last spec and computes the verdict. If the verdict is a failure although
// no spec failed, as for a gap, it fails the suite. It prints the verdict only if
// there is no launcher to do that.
func (s *suite) conclude(all ginkgo.Report) {
	if all.SuiteConfig.DryRun {
		return
	}
	record := launcher.Record{
		Cases: entriesIn[reports.Case](all, resultEntry), Plan: planOf(all),
		End: &launcher.End{Incidents: entriesIn[reports.Incident](all, incidentEntry)},
	}
	if err := whyIncomplete(all); err != nil {
		record.End.Error = err.Error()
	}
	isSelection := 0 < record.Plan.Specs && record.Plan.Specs < all.PreRunStats.TotalSpecs
	if isSelection && len(record.Cases) == 0 && record.End.Error == "" && s.link == nil { // only the user's specs ran
		driver.RemoveReports(s.Reports)
		return
	}
	if s.servers != nil {
		record.Target = s.servers.target.Info()
	}
	mustSucceed(s.link.Send(launcher.Event{End: record.End}))
	report, err := s.reportOn(record, all.StartTime)
	mustSucceed(err)
	switch {
	case !all.SuiteSucceeded && report.ExitStatus != 0 && s.link == nil:
		ginkgo.AddReportEntry("verdict", output.Escape(report.Summary))
	case s.link == nil:
		driver.AssertVerdict(report)
	case report.ExitStatus != 0 && all.SuiteSucceeded:
		ginkgo.Fail(output.Escape(report.Summary))
	}
}

// reportOn builds the report from the results that Ginkgo's processes have collected.
func (j *job) reportOn(record launcher.Record, start time.Time) (reports.Report, error) {
	o := outcome{start: start, target: record.Target, results: worstResults(record.Cases)}
	j.Selection.Ginkgo = record.Plan.Filters
	if record.End != nil {
		o.incidents = record.End.Incidents
	}
	switch {
	case record.End == nil && j.Target.Name == target.Kubeconfig:
		o.err = fmt.Errorf("%w; gatehouse conformance cleanup removes its objects", errProcessLost)
	case record.End == nil:
		o.err = errProcessLost
	case record.End.Error != "":
		o.err = errors.New(record.End.Error)
	case len(o.results) < len(j.selected) && j.Selection.Ginkgo == "":
		o.err = errors.New("some specs ended without reporting the result of their case")
	case j.Selection.Ginkgo != "":
		j.selected = slices.DeleteFunc(j.selected, func(c *format.LoadedCase) bool { return o.results[c.ID].ID == "" })
	}
	report, err := j.report(context.Background(), func(context.Context) outcome { return o })
	if report.Verdict == "" { // otherwise, the report has the error
		return report, err
	}
	return report, nil
}

var errProcessLost = errors.New("a Ginkgo process was killed or crashed")

// entriesIn decodes all Ginkgo report entries with this name, from all attempts of all specs.
func entriesIn[T any](all ginkgo.Report, name string) (values []T) {
	for _, spec := range all.SpecReports {
		for _, entry := range spec.ReportEntries {
			if entry.Name != name {
				continue
			}
			var value T
			mustSucceed(json.Unmarshal([]byte(entry.StringRepresentation()), &value))
			values = append(values, value)
		}
	}
	return values
}

// worstResults returns one result for each case, by id. If Ginkgo repeated a spec, as with
// --flake-attempts, a later pass does not replace an earlier failure.
func worstResults(all []reports.Case) map[string]reports.Case {
	results := map[string]reports.Case{}
	for _, result := range all {
		earlier, isRepeated := results[result.ID]
		if !isRepeated || earlier.Outcome == reports.Pass || result.Outcome == reports.Fail {
			results[result.ID] = result
		}
	}
	return results
}

// whyIncomplete returns why Ginkgo has not run all specs that its filters select, or could not clean up.
func whyIncomplete(all ginkgo.Report) error {
	started := 0
	for _, spec := range all.SpecReports {
		isSpec := spec.LeafNodeType == types.NodeTypeIt
		if spec.State.Is(types.SpecStateAborted|types.SpecStatePanicked) || (!isSpec && spec.Failed()) {
			return errors.New(strings.TrimSpace(spec.Failure.Message + " " + spec.Failure.ForwardedPanic))
		}
		if isSpec && spec.NumAttempts > 0 {
			started++
		}
	}
	switch {
	case len(all.SpecialSuiteFailureReasons) > 0:
		return errors.New("the run ended early: " + all.SpecialSuiteFailureReasons[0])
	case started < all.PreRunStats.SpecsThatWillRun:
		return errors.New("the run ended early, after a failure")
	}
	return nil
}

// filtersOf returns the Ginkgo flags, such as --focus, that excluded specs from the run. It returns
// "" if all specs were selected.
func filtersOf(all ginkgo.Report) string {
	if all.PreRunStats.SpecsThatWillRun == all.PreRunStats.TotalSpecs {
		return ""
	}
	config := all.SuiteConfig
	var flags []string
	add := func(name string, values ...string) {
		for _, value := range values {
			if value != "" {
				flags = append(flags, "--"+name+" "+value)
			}
		}
	}
	add("focus", config.FocusStrings...)
	add("skip", config.SkipStrings...)
	add("focus-file", config.FocusFiles...)
	add("skip-file", config.SkipFiles...)
	add("label-filter", config.LabelFilter)
	return strings.Join(flags, " ")
}
