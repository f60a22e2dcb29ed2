package policy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver/progress"
	"github.com/gatehouse-dev/gatehouse/suites/policy/internal/compare"
	"github.com/gatehouse-dev/gatehouse/suites/source"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// CompareOptions say what Compare compares. Old and New are required.
type CompareOptions struct {
	// Old and New are each a directory or a file with policies and CustomResourceDefinitions, or
	// "git:REF:PATH" for one in a revision, or "webhook:" and the path of a gatehouse.yaml. Compare runs git, or the
	// command in that file.
	Old, New string
	// Samples are files and directories with objects to send, such as a dump of a cluster. The objects and
	// the cases in the directories of both sides, those in a directory samples beside them, and the samples of a
	// webhook are sent too.
	Samples []string
	// Sandbox, if not nil, reads the files, but does not confine those of a webhook. Without it, they are
	// trusted: they can name any other file, and a kustomization can fetch a URL and start git.
	Sandbox *source.Sandbox
	// Bind binds the policies that have no binding. Otherwise, they are an error.
	Bind bool
	// Inputs is the largest number of variations of each sample, and of requests for each expression or
	// constraint that differs. The default is DefaultInputs.
	Inputs int
	// Target is the API server to start for each side: fakeapi, which is the default, or envtest.
	Target target.Options

	// Focus is a regular expression that selects samples by their kinds.
	Focus string

	reports.Reporting
}

func differenceRule() reports.Rule {
	return reports.Rule{
		ID: "compare.difference", Level: reports.LevelFailure, Source: readme,
		Statement: "Both sides decide each request in the same way, and give the same object.",
		Change:    "If the difference is intended, accept it in a baseline.",
	}
}

func equivalentRule() reports.Rule {
	return reports.Rule{
		ID: "compare.no-effect", Level: reports.LevelNote, Source: readme,
		Statement: "An expression that differs between the sides shows a difference.",
		Change:    "If the change is meant to have an effect, add a sample that shows it.",
	}
}

// Compare sends the same creates, updates and deletes to two sets of rules. The report has a failure for each
// kind of difference in the verdict or in the resulting object. A report without one does not prove that the
// rules are equivalent. Errors are as for Test.
func Compare(ctx context.Context, o CompareOptions) (reports.Report, error) {
	var c *compare.Comparison
	read := func(*reports.Baseline) (err error) {
		c, err = newComparison(ctx, o)
		return err
	}
	run := func(ctx context.Context, result *reports.Result) error {
		shown := progress.New(o.Progress)
		defer shown.End()
		c.Progress = shown.Show
		defer o.Sandbox.Begin(result.Subject)()
		defer reportComparison(result, c)
		return c.Run(ctx)
	}
	wouldFind := func(reports.Result, string) bool { return o.Focus == "" && c.Inputs >= DefaultInputs }
	return driver.Run(ctx, driver.Options{
		Name: "compare", Subject: o.Old + " compared with " + o.New, Unit: reports.KindSample,
		Selection: reports.Selection{Focus: o.Focus}, Reporting: o.Reporting,
		Target: cmp.Or(o.Target.Name, target.FakeAPI),
	}, driver.Job{Read: read, Run: run, WouldFind: wouldFind})
}

func newComparison(ctx context.Context, o CompareOptions) (c *compare.Comparison, err error) {
	o.Target.Name = cmp.Or(o.Target.Name, target.FakeAPI)
	c = &compare.Comparison{Inputs: cmp.Or(o.Inputs, DefaultInputs), Target: o.Target, Sandbox: o.Sandbox,
		Rule: differenceRule(), Info: reports.TargetInfo{Name: o.Target.Name}}
	if o.Inputs < 0 {
		return nil, fmt.Errorf("--inputs: got %d, want a positive number", o.Inputs)
	}
	if err := cmp.Or(target.CheckPrivate(o.Target.Name), o.Target.Check()); err != nil {
		return nil, err
	}
	if c.Focus, err = regexp.Compile(o.Focus); err != nil {
		return nil, fmt.Errorf("--focus: %w", err)
	}
	objects, err := o.Sandbox.Read(nil, o.Samples...)
	for _, object := range objects {
		c.Samples = append(c.Samples, &check.Sample{Object: object.Object, Position: object.Position})
	}
	var oldErr, newErr error
	c.Old, oldErr = compare.Read(ctx, o.Sandbox, "old", o.Old, o.Bind)
	c.New, newErr = compare.Read(ctx, o.Sandbox, "new", o.New, o.Bind)
	return c, errors.Join(err, oldErr, newErr)
}

// reportComparison adds the differences, the checklist and the coverage to a result.
func reportComparison(result *reports.Result, c *compare.Comparison) {
	result.Target, result.Tests = c.Info, c.Tests()
	result.Statistics = append([]string{reports.Count(c.Requests, "request")}, c.Statistics...)
	for _, d := range c.Differences {
		result.Add(differenceRule(), d.Finding)
	}
	var list reports.Checklist
	for _, item := range c.List(&list) {
		result.Add(equivalentRule(), reports.Finding{
			Key: item.String(), Item: item, Position: item.Position,
			Message: "it differs between the sides, but they have agreed wherever its new parts have decided",
		})
	}
	for _, s := range check.Merge(c.Summaries) {
		s.Findings = nil // another difference does not explain one that did not occur again
		s.List(&list, result)
	}
	result.AddChecklist(&list)
	for _, s := range c.Unsent {
		driver.AddUnused(result, s.Item(), "it was not sent, because no rule matches it or a side does not serve it")
	}
	for _, side := range []*compare.Side{c.Old, c.New} {
		for _, file := range side.Foreign {
			driver.AddUnused(result, driver.FileItem(file), "it is neither a table nor a Kubernetes object")
		}
		driver.AddRepeated(result, side.Repeated...)
		for _, p := range side.Coverage.Policies() {
			p.Name = side.Name + ": " + p.Name
			if c.Target.Name == target.FakeAPI {
				result.Coverage = append(result.Coverage, p)
			}
		}
	}
}
