package output_test

import (
	"fmt"
	"io/fs"
	"log"
	"os"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
)

// This example writes a report in all formats.
func Example() {
	report := reports.New(reports.Result{
		Name: "preflight", Unit: reports.KindObject, Checked: []reports.Item{{Kind: reports.KindObject, Name: "Pod web"}},
	})
	dir, err := os.MkdirTemp("", "reports-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	if err := (output.Files{Dir: dir}).Write(report); err != nil {
		log.Fatal(err)
	}
	fmt.Println(fs.Glob(os.DirFS(dir), "*"))
	// Output: [junit.xml report.html report.json report.md results.sarif] <nil>
}
