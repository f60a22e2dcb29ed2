package preflight_test

import (
	"context"
	"fmt"
	"log"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/preflight"
)

func Example() {
	report, err := preflight.Check(context.Background(), preflight.Options{
		Manifests: []string{"example/shop.yaml"},
		Cluster:   []string{"example/cluster.yaml"},
		Namespace: "shop",
	})
	if err != nil {
		log.Fatal(err)
	}
	for _, result := range report.Results {
		if result.Outcome == reports.Fail {
			fmt.Println(result.Failures[0].Key)
		}
	}
	fmt.Println(report.Verdict, report.Preflight.NotChecked)
	// Output:
	// preflight.pods CronJob shop/report: LimitRanger
	// failed [kind ExternalSecret (1 object)]
}
