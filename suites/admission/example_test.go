package admission_test

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/admission"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

// This example runs one case on fakeapi.
func Example() {
	report, err := admission.Run(context.Background(), admission.RunOptions{
		Options: admission.Options{
			Target: target.Options{Name: target.FakeAPI},
			Files:  []string{"matching-rules/operations.yaml"},
		},
		Selection: reports.Selection{Focus: "/create-validating$"},
		// With this argument, the main function of this program calls admission.RunWorker.
		Worker: []string{os.Args[0], "worker"},
	})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(report.Verdict, report.Conformance.Total.CaseCounts.Pass)
	// Output: passed 1
}
