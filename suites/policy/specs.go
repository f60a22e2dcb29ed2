package policy

import (
	"bytes"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/matchers"
)

// Specs adds a container to a Ginkgo suite. It has a table for each table of the options, with an entry for
// each case, and a last spec that fails exactly if gatehouse policy test would. That spec shows the
// warnings and the gaps. Test runs once, before the first spec. Specs returns true, as Describe does.
func Specs(o Options) bool {
	return ginkgo.Describe("policies", ginkgo.Ordered, ginkgo.ContinueOnFailure, func() {
		j := newJob(o)
		if o.Stdin != nil { // it can be read only once
			data, _ := manifest.ReadAll(o.Stdin, manifest.MaxFile) // Test reports that the manifests are missing
			j.Stdin, o.Stdin = bytes.NewReader(data), bytes.NewReader(data)
		}
		_ = j.read(nil) // Test reports the error
		var report reports.Report
		expect := gomega.NewGomega(ginkgo.Fail).Expect
		ginkgo.BeforeAll(func(ctx ginkgo.SpecContext) {
			var err error
			if report, err = Test(ctx, o); err != nil {
				ginkgo.Fail(output.Escape(err.Error()))
			}
		})
		for _, table := range j.selected {
			var entries []ginkgo.TableEntry
			for _, c := range table.Cases {
				entries = append(entries, ginkgo.Entry(c.ID, c.ID))
			}
			ginkgo.DescribeTable(table.Path, func(id string) {
				result := report.Case(id)
				isAccepted := func(f reports.Finding) bool { return f.Case == id && f.Accepted != "" }
				if result.Outcome == reports.NotRun {
					ginkgo.Skip(output.Escape(result.NotRunReason()))
				} else if slices.ContainsFunc(report.Findings, isAccepted) {
					ginkgo.Skip("the baseline accepts the failure")
				}
				expect(*result).To(matchers.HavePassed())
			}, entries)
		}
		ginkgo.It("verdict", func() {
			var text strings.Builder
			_ = output.WriteText(&text, report, reports.TextOptions{}) // a Builder returns no errors
			if report.ExitStatus != 0 {
				ginkgo.Fail(text.String())
			}
			ginkgo.AddReportEntry("verdict", text.String())
		})
	})
}
