package policy_test

import (
	"testing"

	"github.com/onsi/ginkgo/v2"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/policy"
)

var _ = policy.Specs(policy.Options{Paths: []string{"crd-example"}, CRDs: true, CoverageMin: 100,
	Reporting: reports.Reporting{Strict: true}})

var _ = ginkgo.ReportAfterSuite("has a spec for each case, and one for the verdict", func(report ginkgo.Report) {
	if report.PreRunStats.TotalSpecs != 9 {
		ginkgo.Fail("want 9 specs")
	}
})

func TestSpecs(t *testing.T) { ginkgo.RunSpecs(t, "policy.Specs") }
