package readers

import (
	"maps"
	"os"
	"strconv"
	"testing"

	"github.com/GoogleCloudPlatform/testgrid/metadata/junit"
)

// TestTestGridResults checks that TestGrid finds each case, a message for each case that did not
// pass, and the properties for its graphs.
func TestTestGridResults(t *testing.T) {
	for _, flavor := range []string{"portable", "testgrid"} {
		data, err := os.ReadFile(junitFile(t, flavor))
		if err != nil {
			t.Fatal(err)
		}
		suites, err := junit.Parse(data)
		if err != nil {
			t.Fatal(err)
		}
		got := map[string]string{}
		for _, suite := range suites.Suites {
			if suite.Tests != len(suite.Results) {
				t.Errorf("%s: suite %s has %d cases, but its attribute tests is %d", flavor, suite.Name,
					len(suite.Results), suite.Tests)
			}
			for _, r := range suite.Results {
				got[r.Name] = testGridStatus(r)
				if got[r.Name] != "passed" && r.Message(140) == "" {
					t.Errorf("%s: %s has no message", flavor, r.Name)
				}
				if flavor == "testgrid" {
					checkLatency(t, r)
				}
			}
		}
		if !maps.Equal(got, cases) {
			t.Errorf("%s: cases %v, want %v", flavor, got, cases)
		}
	}
}

// testGridStatus returns the status that TestGrid shows for a result. TestGrid drops skipped
// results without a message.
func testGridStatus(r junit.Result) string {
	switch {
	case r.Skipped != nil && r.Skipped.Value == "":
		return "dropped"
	case r.Errored != nil || r.Failure != nil:
		return "failed"
	case r.Skipped != nil:
		return "skipped"
	default:
		return "passed"
	}
}

// checkLatency checks that an executed case has its duration as a number.
func checkLatency(t *testing.T, r junit.Result) {
	t.Helper()
	if r.Time == 0 {
		return
	}
	for _, p := range r.Properties.PropertyList {
		if p.Name == "duration-seconds" {
			want := r.Time
			if r.Name == "run" { // its time is only the rest that no other test has
				want = runSeconds
			}
			if got, err := strconv.ParseFloat(p.Value, 64); err != nil || got != want {
				t.Errorf("%s: %s is %q, want %v", r.Name, p.Name, p.Value, want)
			}
			return
		}
	}
	t.Errorf("%s has no duration-seconds", r.Name)
}
