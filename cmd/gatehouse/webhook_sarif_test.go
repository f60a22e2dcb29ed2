package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/owenrumney/go-sarif/v3/pkg/report/v210/sarif"
)

// TestCrashInSARIF checks that code scanning gets the line of the example's bug, whether a variation
// or a case shows it.
func TestCrashInSARIF(t *testing.T) {
	inExample(t, "{manifests: [manifests.yaml], samples: [large.yaml], tests: [crash.yaml]}")
	const table = "cases:\n- {name: a, create: large.yaml, merge: {metadata: {labels: null}}, expect: denied}"
	check(t, os.WriteFile("crash.yaml", []byte(table), 0o600))
	check(t, os.Mkdir(".git", 0o700))
	const line = "webhook --out out --inputs 10 --focus contract.answers|crash/ -- python3 webhook.py"
	_, output := runLine(t, strings.Fields(line)...)
	file, err := sarif.Open("out/results.sarif")
	check(t, err)
	var got []string
	for _, result := range file.Runs[0].Results {
		for _, related := range result.RelatedLocations {
			at := result.Locations[0].PhysicalLocation
			got = append(got, fmt.Sprintf("%s:%d for %s", *at.ArtifactLocation.URI, *at.Region.StartLine,
				*related.PhysicalLocation.ArtifactLocation.URI))
		}
	}
	slices.Sort(got)
	want := []string{"webhook.py:6 for crash.yaml", "webhook.py:6 for manifests.yaml"}
	if !slices.Equal(slices.Compact(got), want) {
		t.Errorf("got the crashes %q, want %q\n%s", got, want, output)
	}
}
