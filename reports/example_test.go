package reports_test

import (
	"fmt"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
)

// This example derives the verdict on a run.
func Example() {
	report := reports.New(reports.Run{
		Ledger: &format.Ledger{Behaviors: []format.Behavior{
			{ID: "pods.create", Area: "pods", Level: format.Must, Kind: format.Documented},
		}},
		Target: reports.TargetInfo{Name: "kubeconfig", Version: "v1.37.3"},
		Results: []reports.Result{
			{ID: "pods/create/plain", Area: "pods", Behaviors: []string{"pods.create"}, Outcome: reports.Fail},
		},
	})
	fmt.Println(report.Verdict, report.ExitStatus, report.Reasons)
	// Output: not conformant 1 [1 case failed: pods/create/plain]
}
