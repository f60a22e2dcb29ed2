package policy

import (
	"context"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/ginkgo/v2/types"
	"github.com/onsi/gomega"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver"
	"github.com/gatehouse-dev/gatehouse/suites/matchers"
)

// Specs adds a container to a Ginkgo suite, with a DescribeTable for each table and an entry for
// each case. A final spec fails if and only if gatehouse policy test would fail. That spec runs the
// cases that a Ginkgo filter left out, and shows the warnings and the gaps. The suite also fails if
// it runs no spec at all. Call Specs at the top level; it returns true, as Describe does.
func Specs(o Options) bool {
	return driver.Describe("policies", o.Reports, func() {
		j := newJob(o)
		err := j.read(nil)
		steps := driver.Job{Read: func(*driver.Baseline) error { return err }, Scope: j.scope}
		if err == nil {
			r := newRun(j)
			r.addTables()
			steps.Run = r.finish
		}
		ginkgo.It("verdict", func(ctx context.Context) { assertVerdict(driver.Run(ctx, j.driverOptions(), steps)) })
	})
}

// addTables adds a spec for each selected case.
func (r *run) addTables() {
	s := r.newInstaller()
	baseline, _ := driver.ReadBaseline(r.Baseline, r.WriteBaseline) // the verdict reports the error
	expect := gomega.NewGomega(ginkgo.Fail).Expect
	ginkgo.AfterAll(func() { expect(s.Stop()).To(gomega.Succeed()) })
	runCase := func(ctx context.Context, g *group, c *format.LoadedCase) {
		if err := r.installAndRun(ctx, s, g, c); err != nil {
			ginkgo.Fail(output.Escape(err.Error()))
		}
		result := r.resultOf(c)
		switch {
		case result.Outcome == reports.NotRun:
			ginkgo.Skip(output.Escape(result.NotRunReason()))
		case result.Outcome == reports.Fail && baseline.Accepts(result.Key()):
			ginkgo.Skip("the baseline accepts the failure")
		}
		expect(result).To(matchers.HavePassed())
	}
	for _, g := range r.groups {
		for _, table := range g.tables {
			var entries []ginkgo.TableEntry
			for _, c := range table.Cases {
				location := types.CodeLocation{FileName: c.Position.File, LineNumber: c.Position.Line}
				entries = append(entries, ginkgo.Entry(c.ID, location, g, c))
			}
			ginkgo.DescribeTable(table.Path, runCase, entries)
		}
	}
}

func assertVerdict(report reports.Report, err error) {
	if err != nil {
		ginkgo.Fail(output.Escape(err.Error()))
	}
	driver.AssertVerdict(report)
}
