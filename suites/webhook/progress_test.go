package webhook_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

func TestFailuresAreAnnounced(t *testing.T) {
	t.Parallel()
	o := project{
		webhook: validating("CREATE", "v1", "configmaps"), samples: blue, cases: "{create: red.yaml, expect: allowed}",
		more:  "---\n{apiVersion: v1, kind: Secret, metadata: {name: a}, stringData: {a: correct-horse}}",
		bug:   func(c corev1.ConfigMap) { panicIf(c.Name == "sky" && c.Labels["a"] == "", "correct-horse\n\x1b[2J") },
		focus: "contract.answers$|red$", inputs: 10,
	}.options(t)
	announced := func() string {
		var progress strings.Builder
		o.Progress = &progress
		check(t, o)
		return strings.Join(regexp.MustCompile(`(?m)^(found|withdrawn).*\n`).FindAllString(progress.String(), -1), "")
	}
	want := regexp.MustCompile(`^found a failure: case \S*red: .*\nfound a failure: contract.answers colors.*panic.*\n$`)
	if got := announced(); !want.MatchString(got) || strings.Contains(got, "horse") || strings.Contains(got, "\x1b") {
		t.Errorf("got %q, want a redacted line for the case and one for the crash", got)
	}
	o.Baseline = filepath.Join(t.TempDir(), "baseline.yaml")
	for _, o.WriteBaseline = range []bool{true, false} {
		if got := announced(); got != "" {
			t.Errorf("got %q, although the baseline accepts the failures", got)
		}
	}
	expired := strings.ReplaceAll(contentOf(o.Baseline), "- key:", "- expires: 2020-01-01\n  key:")
	checktest.NoError(t, os.WriteFile(o.Baseline, []byte(expired), 0o600))
	if got := announced(); !want.MatchString(got) {
		t.Errorf("got %q, although the entries have expired", got)
	}
}

func TestLongRunIsAnnounced(t *testing.T) {
	t.Parallel()
	var objects []string
	for size := range 10 {
		objects = append(objects, store("a", fmt.Sprint("size: ", size)))
	}
	for _, test := range []struct {
		rule         string
		cases, lines int
	}{{"no-bypass", 10, 1}, {"no-bypass", 9, 0}, {"samples.admitted", 10, 0}} {
		o := storeRun{
			rule: test.rule, samples: objects[:2], cases: creating(objects[:test.cases]...),
			validate: func(storeReview) string { return "" },
		}.options(t)
		var progress strings.Builder
		o.Progress = &progress
		check(t, o)
		wantMatches(t, progress.String(), map[string]int{
			"will vary": test.lines, "vary 10 objects.*--inputs": test.lines,
		})
	}
}
