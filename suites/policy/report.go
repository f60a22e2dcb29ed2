package policy

import (
	"context"
	"fmt"
	"regexp"
	"time"

	"github.com/gatehouse-dev/gatehouse/fixtures"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/runner"
)

// TestOptions are the options of Test.
type TestOptions struct {
	Options
	// Focus is a regular expression that selects cases by id or title.
	Focus string
	// CoverageMin is the percentage of the expressions' outcomes that the cases must cover.
	CoverageMin int
	// OnStart gets a report that says that the run has not ended; see output.Suite. It may be nil.
	OnStart func(unfinished reports.Report) error
}

// Test runs the selected cases and returns the report.
func Test(ctx context.Context, tables *fixtures.Tables, o TestOptions) (reports.Report, error) {
	focus, err := regexp.Compile(o.Focus)
	if err != nil {
		return reports.Report{}, &reports.InputError{Err: fmt.Errorf("--focus: %w", err)}
	}
	selected := &fixtures.Tables{Manifests: tables.Manifests}
	for _, c := range tables.Cases {
		if runner.InFocus(focus, c) {
			selected.Cases = append(selected.Cases, c)
		}
	}
	if len(selected.Cases) == 0 {
		return reports.Report{}, &reports.InputError{
			Err: fmt.Errorf("--focus %s selects none of the %d cases", o.Focus, len(tables.Cases))}
	}
	run := reports.Run{
		Suite: reports.SuiteVersion(), Ledger: &fixtures.Ledger{}, Start: time.Now(),
		Target: reports.TargetInfo{Name: o.Target.Name}, Selection: reports.Selection{Focus: o.Focus},
		Kind:        reports.KindPolicy,
		PolicyTests: &reports.PolicyTests{CoverageMin: o.CoverageMin, Policies: []reports.PolicyCoverage{}},
	}
	if o.OnStart != nil {
		unfinished := run
		unfinished.Interrupted, unfinished.End = reports.NotEnded, run.Start
		unfinished.Results = runner.AllResults(tables.Cases, selected.Cases, nil, run.Selection, reports.NotEnded)
		if err := o.OnStart(reports.New(unfinished)); err != nil {
			return reports.Report{}, err
		}
	}
	outcome, err := Run(ctx, selected, o.Options)
	run.End = time.Now()
	if outcome.Target.Name != "" {
		run.Target = outcome.Target
	}
	run.PolicyTests.Unrecorded = outcome.Policies == nil
	if outcome.Policies != nil {
		run.PolicyTests.Policies = outcome.Policies
	}
	switch {
	case err != nil:
		run.Interrupted = "the environment failed"
	case ctx.Err() != nil:
		run.Interrupted = context.Cause(ctx).Error()
	}
	results := map[string]reports.Result{}
	for _, result := range outcome.Results {
		results[result.ID] = result
	}
	run.Results = runner.AllResults(tables.Cases, selected.Cases, results, run.Selection, run.Interrupted)
	return reports.New(run), err
}
