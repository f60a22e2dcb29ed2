package admission

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/reports"
)

const withoutAddress = "--webhook-address= --focus " +
	"^(matching-rules/operations/create-validating|vap-matching/both-kinds/namespace-selector)"

func TestMissingAddressIsOneGap(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		cluster := startCluster(t, fakeapi.Options{}, nil)
		got := cluster.expect(t, withoutAddress, reports.VerdictPartial, "Add --webhook-address", "--write-baseline")
		if gaps := got.report.Gaps; len(gaps) != 1 || gaps[0].Key != "gap target hooks" || got.report.ExitStatus != 4 {
			t.Errorf("got the status %d and the gaps %+v", got.report.ExitStatus, gaps)
		}
		expectTexts(t, "junit.xml", readFile(t, filepath.Join(got.out, "junit.xml")), `<failure message="not checked: hooks`)
		cluster.expect(t, withoutAddress+" --labels !hooks", reports.VerdictPassed)
	})
}

// TestOldBaselineOpensWhole has a file of v0.1.0, which gave each behavior its own gap. It follows the
// step in the changelog.
func TestOldBaselineOpensWhole(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		cluster := startCluster(t, fakeapi.Options{}, nil)
		old, path := readFile(t, "testdata/v0.1.0.baseline.yaml"), filepath.Join(t.TempDir(), "baseline.yaml")
		check(t, os.WriteFile(path, []byte(old), 0o600))
		cluster.expect(t, withoutAddress+" --baseline "+path, reports.VerdictPartial)
		cluster.expect(t, withoutAddress+" --write-baseline --baseline "+path, reports.VerdictPassed)
		if added, isWhole := strings.CutPrefix(readFile(t, path), old); !isWhole ||
			!strings.HasPrefix(added, "- key: gap target hooks\n") || strings.Count(added, "- key:") != 1 {
			t.Errorf("want the old entries and one new entry, got:\n%s", readFile(t, path))
		}
		cluster.expect(t, withoutAddress+" --baseline "+path, reports.VerdictPassed)
	})
}
