package policy_test

import (
	"context"
	"fmt"
	"log"
	"path"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/policy"
)

func Example() {
	report, err := policy.Test(context.Background(),
		policy.Options{Paths: []string{"examples/first-test"}, Reporting: reports.Reporting{Strict: true}})
	if err != nil {
		log.Fatal(err)
	}
	for _, result := range report.Cases {
		fmt.Println(path.Base(result.ID), result.Outcome, result.Decided[0].Ruling)
	}
	fmt.Println(report.Verdict)
	// Output:
	// good pass allowed
	// bad pass denied
	// passed
}
