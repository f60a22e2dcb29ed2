package policy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/compare"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// CompareOptions say what Compare compares. Old and New are required.
type CompareOptions struct {
	// Old and New are each a directory or a file with policies and CustomResourceDefinitions, or
	// "webhook:" and the path of a gatehouse.yaml. Compare runs the command in that file.
	Old, New string
	// Samples are files and directories with objects to send, such as a dump of a cluster. The objects and
	// the cases in the directories of both sides, and the samples of a webhook, are sent too.
	Samples []string
	// Sandbox, if not nil, reads the files, but does not confine those of a webhook. Without it, they are
	// trusted: they can name any other file, and a kustomization can fetch a URL and start git.
	Sandbox *manifest.Sandbox
	// Bind binds the policies that have no binding. Otherwise, they are an error.
	Bind bool
	// Inputs is the largest number of variations of each sample. The default is DefaultInputs.
	Inputs int
	// Target is the API server to start for each side: fakeapi, which is the default, or envtest.
	Target target.Options

	// OnStart gets a report that says that the run has not ended; see output.Suite. It may be nil.
	OnStart func(unfinished reports.Report) error
	// Progress gets a line about a long run every few seconds. It may be nil.
	Progress func(text string)
}

// Compare sends the same creates, updates and deletes to two sets of rules. The report has a failed result for
// each kind of difference in the verdict or in the resulting object. A report without one does not prove that the
// rules are equivalent. Errors are as for Test.
func Compare(ctx context.Context, o CompareOptions) (reports.Report, error) {
	c, err := newComparison(o)
	if err != nil {
		return reports.Report{}, &reports.InputError{Err: err}
	}
	start := time.Now()
	if o.OnStart != nil {
		if err := o.OnStart(comparisonReport(c, start, reports.NotEnded)); err != nil {
			return reports.Report{}, err
		}
	}
	interrupted := ""
	if err = c.Run(ctx); ctx.Err() != nil {
		interrupted, err = context.Cause(ctx).Error(), nil
	} else if err != nil {
		interrupted = "a side has failed"
	}
	return comparisonReport(c, start, interrupted), err
}

func newComparison(o CompareOptions) (c *compare.Comparison, err error) {
	o.Target.Name = cmp.Or(o.Target.Name, target.FakeAPI)
	c = &compare.Comparison{Inputs: cmp.Or(o.Inputs, DefaultInputs), Target: o.Target, Progress: o.Progress,
		Info: reports.TargetInfo{Name: o.Target.Name}}
	if o.Inputs < 0 {
		return nil, fmt.Errorf("--inputs: got %d, want a positive number", o.Inputs)
	}
	if err := cmp.Or(target.CheckPrivate(o.Target.Name), o.Target.Check()); err != nil {
		return nil, err
	}
	objects, err := o.Sandbox.Read(nil, o.Samples...)
	for _, object := range objects {
		c.Samples = append(c.Samples, &check.Sample{Object: object.Object})
	}
	var oldErr, newErr error
	c.Old, oldErr = compare.Read(o.Sandbox, o.Old, o.Bind)
	c.New, newErr = compare.Read(o.Sandbox, o.New, o.Bind)
	return c, errors.Join(err, oldErr, newErr)
}

func comparisonReport(c *compare.Comparison, start time.Time, interrupted string) reports.Report {
	tests := &reports.PolicyTests{
		Policies: []reports.PolicyCoverage{}, Unrecorded: c.Target.Name != target.FakeAPI, Notes: c.Notes,
		Comparison: &reports.Comparison{Old: c.Old.Path, New: c.New.Path, Requests: c.Requests},
	}
	for _, side := range []struct {
		name string
		*compare.Side
	}{{"old", c.Old}, {"new", c.New}} {
		for _, p := range side.Coverage.Policies() {
			if p.Name = side.name + ": " + p.Name; !tests.Unrecorded {
				tests.Policies = append(tests.Policies, p)
			}
		}
	}
	var results []reports.Result
	for _, d := range c.Differences {
		result := reports.Result{
			ID: "differences/" + d.Key, Title: d.Summary, Area: "differences", File: d.Position.File,
			Line:    d.Position.Line,
			Outcome: reports.Fail,
			Failures: []reports.Failure{{Message: d.Summary, Expected: d.Old, Actual: d.New,
				Key: "difference: " + d.Key, Object: d.Row}},
		}
		hideSecrets(&result, d.Objects)
		results = append(results, result)
	}
	if len(results) == 0 && c.Requests > 0 && interrupted == "" {
		results = append(results, reports.Result{ID: "differences/none",
			Title: "Both sides decide each request in the same way.",
			Area:  "differences", File: c.New.Path, Outcome: reports.Pass})
	}
	return reports.New(reports.Run{
		Kind:  reports.KindComparison,
		Suite: reports.SuiteVersion(), Ledger: &format.Ledger{}, Target: c.Info, Start: start, End: time.Now(),
		Interrupted: interrupted, Results: results, PolicyTests: tests,
	})
}
