package sarif

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/owenrumney/go-sarif/v3/pkg/report/v210/sarif"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/internal/samples"
)

// write writes a report and checks that it is valid SARIF.
func write(t *testing.T, run reports.Run, o Options) *sarif.Run {
	t.Helper()
	var out bytes.Buffer
	if err := Write(&out, reports.New(run), o); err != nil {
		t.Fatal(err)
	}
	file, err := sarif.FromBytes(out.Bytes(), sarif.WithStrictValidation())
	if err != nil {
		t.Fatal(err)
	}
	if err := file.Validate(); err != nil {
		t.Fatalf("%v\n%s", err, out.String())
	}
	return file.Runs[0]
}

func TestWriteIsValid(t *testing.T) {
	for name, run := range samples.Runs() {
		t.Run(name, func(t *testing.T) { write(t, run, Options{}) })
	}
}

func TestWrite(t *testing.T) {
	generated := samples.WebhookRun()
	generated.Results = generated.Results[1:2]
	generated.Results[0].File = "config/default (built)"
	for name, tt := range map[string]struct {
		run     reports.Run
		options Options
		want    []string // LEVEL RULE FILE:LINE: MESSAGE
	}{
		"policies": {samples.PolicyRun(0), Options{Directory: "charts"}, []string{
			"error failed-case charts/policies/owner/test.yaml:5: The case wrong failed. / " +
				"the request succeeded with code 201 / Decided: allowed by owner",
			"note uncovered-expression charts/policies/owner/policy.yaml:14: 1 error: owner validations[1]: true",
			"note uncovered-expression charts/policies/idle.yaml:9: never evaluated: idle mutations[0]: []",
		}},
		"webhook": {samples.WebhookRun(), Options{}, []string{
			"error contract.response.uid-echoed gatehouse.yaml:1: " +
				"Requests fail, because the API server rejects the webhook's answer. / " +
				`1: CREATE: v1 Pod b: pods.example.com: response.uid is "x" / ` +
				`2: CREATE: v1 Pod b: pods.example.com: response.uid is "x" / ` +
				`3: CREATE: v1 Pod b: pods.example.com: response.uid is "x" / ` +
				`4: CREATE: v1 Pod b: pods.example.com: response.uid is "x" / ` +
				"Change: Copy request.uid into response.uid.",
			"warning contract.registration.timeout-small webhook.yaml:7: " +
				"If the webhook hangs, users wait a long time for each request. / " +
				"pods.example.com: requests may wait for 30s / Change: Set timeoutSeconds to 10 or less.",
		}},
		"a generated manifest": {generated, Options{Directory: "operator"}, []string{
			"warning contract.registration.timeout-small operator/gatehouse.yaml:1: " +
				"If the webhook hangs, users wait a long time for each request. / " +
				"pods.example.com: requests may wait for 30s / Change: Set timeoutSeconds to 10 or less.",
		}},
	} {
		t.Run(name, func(t *testing.T) {
			run := write(t, tt.run, tt.options)
			var got []string
			for _, r := range run.Results {
				at := r.Locations[0].PhysicalLocation
				got = append(got, fmt.Sprintf("%s %s %s:%d: %s", r.Level, *r.RuleID, *at.ArtifactLocation.URI,
					*at.Region.StartLine, strings.ReplaceAll(*r.Message.Text, "\n", " / ")))
				if rule := run.Tool.Driver.Rules[r.RuleIndex]; *rule.ID != *r.RuleID || *rule.Help.Text == "" {
					t.Errorf("the rule of %s is %s with the help %q", *r.RuleID, *rule.ID, *rule.Help.Text)
				}
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("results (-want +got):\n%s", diff)
			}
		})
	}
}

// TestPositions checks where readers find the files.
func TestPositions(t *testing.T) {
	for file, want := range map[string]string{
		"a b/test.yaml":   "charts/a%20b/test.yaml",
		"../test.yaml":    "test.yaml",
		"/srv/test.yaml":  "file:///srv/test.yaml",
		"stdin":           "",
		"overlay (built)": "",
		"":                "",
	} {
		run := samples.PolicyRun(0)
		run.PolicyTests.Policies, run.Results = nil, run.Results[2:3]
		run.Results[0].File = file
		got := ""
		for _, r := range write(t, run, Options{Directory: "charts"}).Results {
			got = *r.Locations[0].PhysicalLocation.ArtifactLocation.URI
		}
		if got != want {
			t.Errorf("%q: got %q, want %q", file, got, want)
		}
	}
}
