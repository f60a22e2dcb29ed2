package policy

import (
	"slices"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/matchers"
)

// Specs adds a container to a Ginkgo suite. It has a table for each table of the options, with an entry for
// each case, and a last spec that fails if the verdict does, for example because of CoverageMin or Strict. That
// spec shows the warnings. Test runs once, before the first spec. Specs returns true, as Describe does.
func Specs(o Options) bool {
	return ginkgo.Describe("policies", ginkgo.Ordered, ginkgo.ContinueOnFailure, func() {
		j, err := newJob(o)
		if err != nil {
			ginkgo.It("has valid tables", func() { ginkgo.Fail(output.Escape(err.Error())) })
			return
		}
		var report reports.Report
		expect := gomega.NewGomega(ginkgo.Fail).Expect
		ginkgo.BeforeAll(func(ctx ginkgo.SpecContext) {
			report, err = j.test(ctx)
			expect(err).To(gomega.Succeed())
		})
		for _, table := range j.selected {
			var entries []ginkgo.TableEntry
			for _, c := range table.Cases {
				entries = append(entries, ginkgo.Entry(c.ID, c.ID))
			}
			ginkgo.DescribeTable(table.Path, func(id string) {
				i := slices.IndexFunc(report.Results, func(r reports.Result) bool { return r.ID == id })
				if report.Results[i].Outcome == reports.NotRun {
					ginkgo.Skip(output.Escape(report.Results[i].NotRunReason()))
				}
				expect(report.Results[i]).To(matchers.HavePassed())
			}, entries)
		}
		ginkgo.It("has the required coverage, and no warnings that fail", func() {
			for _, r := range report.Results {
				if r.Outcome == reports.Warn {
					ginkgo.AddReportEntry("warning", output.Describe(r))
				}
			}
			if report.Total.CaseCounts.Fail == 0 { // otherwise, other specs have failed
				expect(report.ExitStatus).To(gomega.BeZero(), "%v", report.Reasons)
			}
		})
	})
}
