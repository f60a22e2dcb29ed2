package redact_test

import (
	"fmt"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/redact"
)

func ExampleReport() {
	report := reports.New(reports.Result{
		Command: []string{"gatehouse", "webhook", "--", "hook", "--api-token=madeUp7Rt"},
		Error:   "the server rejects madeUp7Rt",
	})
	redact.Report(&report)
	fmt.Println(report.Command)
	fmt.Println(report.Error)
	// Output:
	// [gatehouse webhook -- hook --api-token=[redacted]]
	// the server rejects [redacted]
}
