package preflight_test

import (
	"context"
	"fmt"
	"log"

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
	fmt.Println(report.Findings[0].Key)
	fmt.Println(report.Gaps[0].Key)
	fmt.Println(report.Summary)
	// Output:
	// preflight.pods CronJob shop/report LimitRanger
	// gap kind ExternalSecret.external-secrets.io
	// failed: 1 failure, 1 gap; checked 3 of 4 objects
}
