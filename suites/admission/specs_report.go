package admission

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/ginkgo/v2/types"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver"
)

// This file turns Ginkgo's report, which has the specs of all processes, into ours.

// resultEntry is the name of the entry in the report of a spec that has its reports.Case, as JSON.
const resultEntry = "gatehouse result"

func addToReport(result reports.Case) {
	data, err := json.Marshal(result)
	mustSucceed(err)
	ginkgo.AddReportEntry(resultEntry, string(data), ginkgo.ReportEntryVisibilityNever)
}

// begin writes reports that say that the run has not ended.
func (j *job) begin(files output.Files) error {
	return files.Begin(reports.New(driver.Unfinished(j.driverOptions())))
}

// conclude writes the reports, and fails the suite if the verdict does and no spec has.
func (s *suite) conclude(all ginkgo.Report) {
	if all.SuiteConfig.DryRun {
		return
	}
	o := outcome{start: all.StartTime, results: resultsIn(all), err: whyIncomplete(all)}
	if s.servers != nil {
		o.target = s.servers.target.Info()
	}
	s.Selection.Ginkgo = filtersOf(all)
	if s.Selection.Ginkgo != "" && o.err == nil {
		s.selected = slices.DeleteFunc(s.selected, func(c *format.LoadedCase) bool { return o.results[c.ID].ID == "" })
	}
	if o.err == nil && len(o.results) < len(s.selected) {
		o.err = errors.New("some specs have ended without the result of their case")
	}
	report, err := s.report(context.Background(), func(context.Context) outcome { return o })
	if report.Verdict == "" { // otherwise, the report has the error
		mustSucceed(err)
	}
	mustSucceed(s.files.Write(report))
	if report.ExitStatus != 0 && all.SuiteSucceeded {
		ginkgo.Fail(output.Escape(report.Summary))
	}
}

// resultsIn returns the results of the cases by id. If Ginkgo has repeated a spec, a later pass takes
// nothing back.
func resultsIn(all ginkgo.Report) map[string]reports.Case {
	results := map[string]reports.Case{}
	for _, spec := range all.SpecReports {
		for _, entry := range spec.ReportEntries {
			if entry.Name != resultEntry {
				continue
			}
			var result reports.Case
			mustSucceed(json.Unmarshal([]byte(entry.StringRepresentation()), &result))
			earlier, isRepeated := results[result.ID]
			if !isRepeated || earlier.Outcome == reports.Pass || result.Outcome == reports.Fail {
				results[result.ID] = result
			}
		}
	}
	return results
}

// whyIncomplete returns why Ginkgo has not run all specs that its filters select, or could not clean up.
func whyIncomplete(all ginkgo.Report) error {
	started := 0
	for _, spec := range all.SpecReports {
		isSpec := spec.LeafNodeType == types.NodeTypeIt
		if spec.State.Is(types.SpecStateAborted|types.SpecStatePanicked) || !isSpec && spec.Failed() {
			return errors.New(strings.TrimSpace(spec.Failure.Message + " " + spec.Failure.ForwardedPanic))
		}
		if isSpec && spec.NumAttempts > 0 {
			started++
		}
	}
	switch {
	case len(all.SpecialSuiteFailureReasons) > 0:
		return errors.New("the run has ended early: " + all.SpecialSuiteFailureReasons[0])
	case started < all.PreRunStats.SpecsThatWillRun:
		return errors.New("the run has ended early, after a failure")
	}
	return nil
}

// filtersOf returns the flags with which Ginkgo has left out specs, or "".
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
