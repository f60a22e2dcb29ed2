package admission_test

import (
	"context"
	"fmt"
	"log"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/admission"
)

// This example runs one case on fakeapi.
func Example() {
	report, err := admission.Run(context.Background(), admission.Options{
		Selection: reports.Selection{Focus: "^matching-rules/operations/create-validating$"},
	})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(report.Verdict, report.Conformance.Total.CaseCounts.Pass)
	// Output: passed 1
}
