package output_test

import (
	"fmt"
	"io/fs"
	"log"
	"os"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
)

// This example writes a report in all formats.
func Example() {
	report := reports.New(reports.Run{
		Ledger: &format.Ledger{Behaviors: []format.Behavior{
			{ID: "pods.create", Area: "pods", Level: format.Must, Kind: format.Documented},
		}},
		Target: reports.TargetInfo{Name: "kubeconfig", Version: "v1.37.3"},
		Results: []reports.Result{
			{ID: "pods/create/plain", Area: "pods", Behaviors: []string{"pods.create"}, Outcome: reports.Pass},
		},
	})
	dir, err := os.MkdirTemp("", "reports-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	if err := output.InDirectory(dir).Write(report); err != nil {
		log.Fatal(err)
	}
	fmt.Println(fs.Glob(os.DirFS(dir), "*"))
	// Output: [junit.xml report.html report.json report.md results.sarif] <nil>
}
