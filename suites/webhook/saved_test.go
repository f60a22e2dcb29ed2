package webhook_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

// savedCase checks a project in a work tree of its own, and returns the case of its first finding, or "".
func savedCase(t *testing.T, o webhook.Options) string {
	t.Helper()
	writeFiles(t, filepath.Dir(o.ConfigFile), map[string]string{".git/HEAD": ""})
	report := check(t, o)
	if len(keys(report, reports.LevelFailure)) == 0 {
		t.Fatalf("got no failure:\n%s", text(report))
	}
	table, _ := os.ReadFile(filepath.Join(report.Findings[0].Saved.Dir(), "case.yaml")) // there may be none
	return string(table)
}

func TestSavedCaseFailsUntilTheFix(t *testing.T) {
	var isFixed atomic.Bool
	crashes := project{
		samples: configMap("sky", "shape: round, size: s, password: Correct-h0rse"),
		focus:   "contract.answers", inputs: 20,
		bug: func(c corev1.ConfigMap) {
			panicIf(c.Data["password"] == "Correct-h0rse" && c.Data["shape"] == "" && !isFixed.Load(), "no shape")
		},
	}
	replaces := project{
		webhook: mutating("CREATE", "v1", "pods"), focus: "contract.preserves", inputs: 1,
		samples: checktest.With(pod, "{spec: {initContainers: [{name: migrate, image: a}]}}"),
		review: func(request) admission.Response {
			if isFixed.Load() {
				return admission.Allowed("").WithWarnings("fixed")
			}
			return added("/spec/initContainers", []any{map[string]any{"name": "mesh", "image": "mesh"}})
		},
	}
	parallelAndSlow(t)
	for want, p := range map[string]project{
		"create: //blue.yaml\n  merge: {data: {shape: null}}\n": crashes, "create: //blue.yaml\n  expect:": replaces,
	} {
		isFixed.Store(false)
		o := p.options(t)
		table := savedCase(t, o)
		wantMatches(t, table, map[string]int{"h0rse|redacted": 0, regexp.QuoteMeta(want): 1})
		writeFiles(t, beside(o, "any/where"), map[string]string{"case.yaml": table})
		o.Focus, o.Tests, o.Inputs = "case/", []string{beside(o, "any")}, webhook.NoInputs
		o.SaveFindings, o.Failures = false, ""
		for _, want := range []reports.Outcome{reports.Fail, reports.Pass} {
			if got := check(t, o); len(got.Cases) != 1 || got.Cases[0].Outcome != want {
				t.Errorf("want the outcome %s for\n%s\n%s", want, table, text(got))
			}
			isFixed.Store(true)
		}
	}
}

func TestNoCaseIsSaved(t *testing.T) {
	const env = "{spec: {containers: [{name: a, image: a, args: [a], env: [{name: PASSWORD, value: Correct-h0rse}]}]}}"
	for why, p := range map[string]project{
		"a merge of the list would have the password": {
			webhook: validating("CREATE", "v1", "pods"), samples: checktest.With(pod, env), inputs: 40,
			review: func(r request) admission.Response {
				panicIf(r.has("Correct-h0rse") && !r.has(`"args"`), "no arguments")
				return admission.Allowed("")
			},
		},
		"it would pass, because it has another namespace": {
			samples: blue, inputs: 1,
			bug: func(c corev1.ConfigMap) { panicIf(c.Namespace == "gatehouse-check", "this namespace") },
		},
	} {
		t.Run(why, func(t *testing.T) {
			parallelAndSlow(t)
			p.focus = "contract.answers"
			if table := savedCase(t, p.options(t)); table != "" {
				t.Errorf("got the case\n%s", table)
			}
		})
	}
}

func TestSmallestObjectStaysValid(t *testing.T) {
	t.Parallel()
	report := project{
		webhook: mutating("CREATE", "v1", "pods"), focus: "contract.preserves", inputs: 1,
		samples: checktest.With(pod, "{spec: {initContainers: [{name: migrate, image: schema}]}}"),
		review:  adding("/spec/initContainers", []any{map[string]any{"name": "mesh", "image": "mesh"}}),
	}.check(t)
	saved := contentOf(filepath.Join(report.Findings[0].Saved.Dir(), "case.yaml")) // its file is in no work tree
	wantContains(t, saved, "{image: schema, name: migrate}")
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
