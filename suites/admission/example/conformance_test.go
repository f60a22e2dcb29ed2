// This package shows how the author of an API server runs the conformance suite with go test.
package example_test

import (
	"path/filepath"
	"testing"

	"github.com/onsi/ginkgo/v2"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/admission"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

func TestConformance(t *testing.T) {
	// Start the server before Specs reads its Config. With ginkgo -p, all processes must get the same
	// server, so start it outside the test.
	config := startServer(t)

	admission.Specs(admission.Options{
		// The server calls the suite's test webhooks at WebhookAddress.
		Target: target.Options{Config: config, WebhookAddress: "127.0.0.1"},
		// The cases write to the server, so the suite asks first.
		Confirm: func(string) error { return nil },
		// Remove this line to run all cases, and give go test a -timeout of some hours.
		Selection: reports.Selection{Focus: "^matching-rules/operations/create-"},
		// For a baseline, add Reporting: reports.Reporting{Baseline: "baseline.yaml"}.
		Reports:  output.Files{Dir: t.ArtifactDir()}, // go test -artifacts keeps it
		Failures: filepath.Join(t.ArtifactDir(), "failures"),
	})
	ginkgo.RunSpecs(t, "Admission")
}

// startServer returns the client configuration of an administrator. Start your own server here.
func startServer(t *testing.T) *rest.Config {
	server, err := fakeapi.Start(t.Context(), fakeapi.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Stop)
	return server.RESTConfig()
}
