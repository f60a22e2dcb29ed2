// Package redact removes credentials from reports that were read from files. The suites do that
// themselves for the reports of their runs.
//
// The API of this package may change.
package redact

import (
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/driver"
)

// Report removes the credentials that the command of a report names, and those that are known by their look.
func Report(r *reports.Report) { driver.RedactReport(r) }
