package driver

import (
	"strings"

	"github.com/onsi/ginkgo/v2"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
)

// Describe adds an ordered container to the top level of a Ginkgo suite, and makes that suite fail
// if it runs no spec at all. The container first removes the reports of an earlier run: they would
// look current if a Ginkgo filter skipped the spec that writes the new reports.
func Describe(text string, files output.Files, addSpecs func()) bool {
	ginkgo.ReportAfterSuite("some specs have run", func(all ginkgo.Report) {
		if all.PreRunStats.SpecsThatWillRun == 0 && !all.SuiteConfig.DryRun {
			ginkgo.Fail("nothing was checked: Ginkgo's filters select no spec")
		}
	})
	return ginkgo.Describe(text, ginkgo.Ordered, ginkgo.ContinueOnFailure, func() {
		ginkgo.BeforeAll(func() { RemoveReports(files) })
		addSpecs()
	})
}

// RemoveReports removes the reports of an earlier run, or fails the running spec.
func RemoveReports(files output.Files) {
	if files.Dir == "" {
		return
	}
	if err := output.Remove(files.Dir); err != nil {
		ginkgo.Fail(output.Escape(err.Error()))
	}
}

// AssertVerdict fails the running spec if the exit status of a report is not 0. Otherwise it makes
// Ginkgo print the report, even without -v.
func AssertVerdict(report reports.Report) {
	if report.ExitStatus != 0 {
		ginkgo.Fail(Text(report), 1)
	}
	ginkgo.AddReportEntry("verdict", Text(report), ginkgo.Offset(1))
}

// Text returns a report as the gatehouse command prints it.
func Text(report reports.Report) string {
	var text strings.Builder
	_ = output.WriteText(&text, report, reports.TextOptions{}) // a Builder returns no errors
	return text.String()
}
