package webhook_test

import (
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

func TestSavedCaseFailsUntilTheFix(t *testing.T) {
	for key, comments := range map[string]int{"size": 0, "password": 1} {
		t.Run(key, func(t *testing.T) {
			parallelAndSlow(t)
			var isFixed atomic.Bool
			o := project{
				samples: configMap("sky", "shape: round, "+key+": Correct-h0rse"), focus: "contract.answers", inputs: 20,
				bug: func(c corev1.ConfigMap) {
					panicIf(c.Data[key] != "" && c.Data["shape"] == "" && !isFixed.Load(), "no shape")
				},
			}.options(t)
			saved := filepath.Join(check(t, o).Findings[0].Saved.Dir(), "case.yaml")
			table := contentOf(saved)
			wantMatches(t, table, map[string]int{"^# Secret values are": comments, "h0rse": 1 - comments, "^cases:": 1})
			o.Focus, o.Tests, o.Inputs = "^case/", []string{saved}, webhook.NoInputs
			o.SaveFindings, o.Failures = false, ""
			for _, want := range []reports.Outcome{reports.Fail, reports.Pass} {
				if got := check(t, o); len(got.Cases) != 1 || got.Cases[0].Outcome != want {
					t.Errorf("want the outcome %s for\n%s\n%s", want, table, text(got))
				}
				isFixed.Store(true)
			}
		})
	}
}

func TestOtherMessageInTheGeneratedTableNamesTheUpdate(t *testing.T) {
	t.Parallel()
	o := project{settings: "tests: [webhook.yaml, test.yaml]", inputs: webhook.NoInputs, files: map[string]string{
		"webhook.yaml": "cases: [{name: a, create: red.yaml, expect: {denied: old}}, {name: b, create: red.yaml}]",
		"test.yaml":    "cases: [{name: c, create: red.yaml, expect: {denied: old}}]",
	}}.options(t)
	wantMatches(t, allText(check(t, o)), map[string]int{"^FAIL case": 3, "init --update": 1})
	o.Focus = "typo"
	if _, err := webhook.Check(t.Context(), o); err == nil || !strings.Contains(err.Error(), "0 of 3 cases") {
		t.Errorf("got the error %v for a focus without a case", err)
	}
}
