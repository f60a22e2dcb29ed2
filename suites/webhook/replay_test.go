package webhook

import (
	"math"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/internal/checks/check"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
)

// FuzzSavedFinding checks that replay reads the finding and the input that a run has saved.
func FuzzSavedFinding(f *testing.F) {
	for _, text := range []string{"\x7f", "y", "4711", "<<", " a\n\n", "\u0085", "##[a]"} {
		f.Add(text, int64(math.MaxInt64))
	}
	f.Fuzz(func(t *testing.T, text string, number int64) {
		text = strings.ToValidUTF8(text, "")
		rule := checks()[0]
		found := check.Finding{Check: rule, Origin: rule, Cause: text, Input: check.Input{
			Sample: &check.Sample{Object: check.Object{"spec": check.Object{text: []any{text, number}}}},
			Edits:  edit.Edits{{Op: edit.Set, Path: edit.Path{"spec", text}, Value: number}},
		}}
		var result reports.Result
		result.Add(rule.Documented(), reports.Finding{Key: text, Message: text, Level: reports.LevelFailure})
		j := &job{confirmed: map[string]check.Finding{result.Findings[0].Key: found}}
		j.SaveFindings, j.Failures = true, t.TempDir()
		if err := j.save(&result); err != nil {
			t.Fatal(err)
		}
		bundles, err := output.ReadBundles(j.Failures)
		if err != nil {
			t.Fatal(err)
		}
		saved, err := readCase(bundles[0].Dir)
		if err != nil {
			t.Fatal(err)
		}
		got := []any{bundles[0].Report.Findings[0].Message, saved.Cause, saved.Input}
		if diff := cmp.Diff([]any{text, text, found.Input}, got); diff != "" {
			t.Errorf("(-saved +read):\n%s", diff)
		}
	})
}
