package webhook_test

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

// This file tests what dashboards get: the tests of JUnit, and the alerts of SARIF.

func TestNotesAboutTheRunOpenNoAlert(t *testing.T) {
	t.Parallel()
	const issuer = "---\n{apiVersion: cert-manager.io/v1, kind: Issuer, metadata: {name: a}, spec: {selfSigned: {}}}"
	report := project{more: issuer, cases: redIsDenied, inputs: webhook.NoInputs, only: "contract.answers$"}.check(t)
	dir := t.TempDir()
	checktest.NoError(t, output.Files{Dir: dir}.Write(report))
	text := contentOf(filepath.Join(dir, "results.sarif"))
	var file struct{ Runs []struct{ Results []any } }
	checktest.NoError(t, json.Unmarshal([]byte(text), &file))
	if len(file.Runs[0].Results) > 0 || !strings.Contains(text, "Issuer") {
		t.Errorf("want only a notification about the Issuer:\n%s", text)
	}
}

func TestRuleThatCannotApplyHasNoTest(t *testing.T) {
	t.Parallel()
	conditional := mutating("CREATE, UPDATE", "v1", "pods")
	conditional.Fields = "matchConditions: [{name: all, expression: 'true'}]"
	const conditionalRules = "pod-security$|generated-name$|match-conditions$|harmless-update$|removable|storage$|" +
		"own-pods$|cert-rotation$|valid-result.defaults$"
	for want, registered := range map[string]configuration{
		"":                validating("CREATE", "v1", "configmaps"),
		"harmless-update": validating("CREATE", "v1", "pods/eviction"),
		"removable removable.older removable.protected removable.references": validating("DELETE", "v1", "configmaps"),
		"harmless-update registration.match-conditions removable removable.older removable.references " +
			"valid-result.generated-name valid-result.pod-security": conditional,
	} {
		allows := func(request) admission.Response { return admission.Allowed("") }
		p := project{webhook: registered, review: allows, only: conditionalRules, inputs: 1}
		report, _ := p.run(t, p.options(t)) // the names do not depend on how the run ends
		var got []string
		for _, test := range report.Tests {
			if name, isOfCheck := strings.CutPrefix(test.Rule, "contract."); isOfCheck {
				got = append(got, name)
			}
		}
		slices.Sort(got)
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got the tests %q, want %q", registered.Rules, got, want)
		}
	}
}
