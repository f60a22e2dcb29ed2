// Package readers checks the samples for CI systems and the JUnit files of Gatehouse with the
// programs that read them: each test passes a file to the packages of that program. It is a
// separate module, because these packages have many dependencies and need other versions of
// Kubernetes.
package readers

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// The directories of the samples for conformance runs and for webhook checks.
const (
	conformance = "../conformance"
	webhook     = "../webhook"
)

// junitFile writes the JUnit file of a run that is not conformant, with one case for each outcome.
func junitFile(t *testing.T, flavor string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "junit.xml")
	// Run it in the module of Gatehouse.
	command := exec.CommandContext(t.Context(), "go", "run", "./cmd/gatehouse", "report",
		"--from", "reports/testdata/report.json", "--junit", file, "--junit-flavor", flavor)
	command.Dir = "../../.."
	// Exit status 1 is the verdict of the run, not an error of the command.
	if out, err := command.CombinedOutput(); command.ProcessState.ExitCode() != 1 {
		t.Fatalf("%v\n%s", err, out)
	}
	return file
}

// runSeconds is the time from the start to the end of that run.
const runSeconds = 83

// cases are the results of that run by case id.
var cases = map[string]string{
	"matching-rules/operations/create":  "passed",
	"matching-rules/operations/update":  "failed",
	"matching-rules/operations/connect": "failed",
	"matching-rules/operations/exec":    "skipped",
	"matching-rules/operations/delete":  "skipped",
	"run":                               "passed",
	"gap":                               "failed",
}
