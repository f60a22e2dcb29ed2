package source

import (
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/secrets"
)

// ReadReport is like [output.Read], and redacts credentials as a run does: the report may be older than
// the rule that recognizes them.
func ReadReport(name string) (reports.NamedReport, error) {
	named, err := output.Read(name)
	secrets.ForCommand(named.Report.Command).All(&named.Report)
	return named, err
}
