package reports_test

import (
	"fmt"

	"github.com/gatehouse-dev/gatehouse/reports"
)

// This example checks only one of two files.
func Example() {
	var list reports.Checklist
	for _, name := range []string{"dev.yaml", "prod.yaml"} {
		list.Add(reports.Item{Kind: reports.KindFile, Name: name}, reports.Gap{Reason: "nothing has read it"})
	}
	list.Check(reports.Item{Kind: reports.KindFile, Name: "dev.yaml"})

	result := reports.Result{Unit: reports.KindFile}
	result.AddChecklist(&list)
	report := reports.New(result)
	fmt.Println(report.Summary)
	fmt.Println(report.Gaps[0].Key)
	// Output:
	// partial: 1 gap; checked 1 of 2 files
	// gap file prod.yaml
}
