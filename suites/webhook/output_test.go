package webhook_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

// This file tests what a terminal shows.

func TestKindWithoutAnAllowedSample(t *testing.T) {
	t.Parallel()
	const gap = "gap kind example.com/v1 Agent"
	const invalid = `{type: object, default: {}}}, x-kubernetes-validations: [{rule: "false", message: no class}], example: {`
	deniesAgents := func(r request) admission.Response {
		return admission.ValidationResponse(r.Kind.Kind != "Agent" || r.Name == "good", "no release")
	}
	for name, test := range map[string]struct {
		schema, resources, sample string
		gaps                      []string
		want                      map[string]int
	}{
		"the only kind": {namedStruct, "agents", "", []string{gap}, map[string]int{
			"example.com/v1 Agent: denied: no release": 1, "--samples": 1, `^Agent v1 +0 +0 +0 +[1-9]`: 1,
			"^partial: .*checked 1 of 1 webhook, .*0 of 1 kind": 1,
		}},
		"one of two kinds": {namedStruct, "agents, configmaps", "", []string{gap}, map[string]int{
			`^ConfigMap v1 +0 +[1-9]\d* +0 +0$`: 1, "^partial: .*checked 1 of 1 webhook and 1 of 2 kinds": 1,
		}},
		"an invalid object": {invalid, "agents", "", []string{gap}, map[string]int{
			"Agent: invalid: .*no class": 1, `^Agent v1 +0 +0 +0 +0$`: 1, "^error: .*nothing was checked": 1,
		}},
		"a wildcard":        {namedStruct, "*", "", []string{gap}, map[string]int{`^\* \(\d+ kinds\) `: 1, "^Agent": 1}},
		"an allowed sample": {namedStruct, "agents", "good", nil, map[string]int{`^Agent v1 +1 +[1-9]`: 1}},
		"a denied sample": {namedStruct, "agents", "bad", []string{gap}, map[string]int{
			"no release": 1, "^NOT CHECKED .* because of the findings above": 1,
		}},
	} {
		t.Run(name, func(t *testing.T) {
			if test.resources == "*" {
				skipIfShort(t, "it sends each built-in kind")
			}
			t.Parallel()
			p := project{
				webhook: validating("CREATE, UPDATE", "v1, example.com/v1", test.resources), review: deniesAgents,
				more: "---" + agentCRD("spec: "+test.schema, "{}"), only: "answers$|samples.admitted|no-bypass.generated", inputs: 3,
			}
			if test.sample != "" {
				p.samples = "{apiVersion: example.com/v1, kind: Agent, metadata: {name: " + test.sample + "}}"
			}
			report := p.check(t)
			if !slices.Equal(gapKeys(report), test.gaps) {
				t.Errorf("got the gaps %q, want %q", gapKeys(report), test.gaps)
			}
			wantMatches(t, text(report), test.want)
			isSkipped := slices.ContainsFunc(report.Tests, func(t reports.Test) bool {
				return t.Rule == "contract.no-bypass.generated" && t.State == reports.TestNotChecked
			})
			if want := test.resources == "agents" && test.gaps != nil; isSkipped != want {
				t.Errorf("the test of a rule that needs the sample is skipped: %t, want %t", isSkipped, want)
			}
		})
	}
}

func TestBypassOfBothRulesIsOneEntry(t *testing.T) {
	t.Parallel()
	report := project{
		webhook: validating("CREATE", "v1", "configmaps"), samples: blue, cases: redIsDenied, focus: "no-bypass",
		inputs: 20,
		review: func(r request) admission.Response { return admission.ValidationResponse(r.has(`"blue"`), "not red") },
	}.check(t)
	wantMatches(t, text(report), map[string]int{
		"^FAIL": 1, "^WARN": 0, "fix: Make the webhook match UPDATE": 1, "^failed: 1 failure;": 1,
	})
	wantMatches(t, allText(report), map[string]int{"^WARN contract.no-bypass.generated": 1})
}

func TestTwoBugsOfOneOperationAreTwoEntries(t *testing.T) {
	t.Parallel()
	report := project{
		webhook: mutating("CREATE, UPDATE", "v1", "pods"), focus: `^contract\.(valid-result|preserves)$`, inputs: 1,
		samples: checktest.With(pod, "spec: {initContainers: [{name: migrate, image: a}]}"),
		review: func(r request) admission.Response {
			if r.has(`"fetch"`) {
				return admission.Allowed("")
			}
			return added("/spec/initContainers", []any{map[string]any{"name": "fetch", "image": "b"}})
		},
	}.check(t)
	wantMatches(t, text(report), map[string]int{
		"^FAIL contract.preserves": 1, "which the user has set": 1, "^FAIL contract.valid-result": 1,
		"fix: Make this change only in a CREATE": 1, "^failed: 2 failures;": 1,
	})
}

func TestCrashingWebhookCountsAsChecked(t *testing.T) {
	t.Parallel()
	crashesForUpdates := func(r request) admission.Response {
		if r.Operation == "UPDATE" {
			panic("no old object")
		}
		return admission.Allowed("")
	}
	report := project{samples: blue, review: crashesForUpdates, only: "contract.answers$", inputs: 1}.check(t)
	wantMatches(t, text(report), map[string]int{
		"^NOT CHECKED webhook": 1, "^failed: 1 failure, 1 gap; checked 1 of 1 webhook ": 1,
	})
}

func TestObjectKeepsAValueThatIsTheDefault(t *testing.T) {
	t.Parallel()
	report := project{
		manifests: agents(structOf("priority: {type: integer, default: 0}"), "agents"), samples: agentWith("{priority: 3}"),
		focus: "contract.preserves.values", inputs: 10,
		review: func(r request) admission.Response {
			if !r.has(`"priority":0`) {
				return admission.Allowed("")
			}
			return added("/spec/priority", 50)
		},
	}.check(t)
	wantMatches(t, allText(report), map[string]int{`with spec.priority: 0\):$`: 1, "^ +priority: 0$": 1})
}

func TestBypassesOfTwoDenialsAreTwoEntries(t *testing.T) {
	t.Parallel()
	onlyCreations := func(r request) admission.Response {
		switch {
		case r.Operation != "CREATE":
		case r.has(`"red"`):
			return admission.Denied("not red")
		case r.has(`"shape":""`):
			return admission.Denied("the shape is empty")
		}
		return admission.Allowed("")
	}
	p := project{samples: blue, cases: redIsDenied, review: onlyCreations, focus: "no-bypass", inputs: 40}
	wantMatches(t, text(p.check(t)), map[string]int{"^FAIL": 1, "^WARN": 1, "the shape is empty": 1})
}

func TestWriteOfBothRulesIsOneEntry(t *testing.T) {
	t.Parallel()
	const inDryRuns, declared = "contract.no-side-effects", "contract.no-side-effects.declared"
	write := func(r request) error {
		secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{GenerateName: "record-"}}
		_, err := r.client.CoreV1().Secrets("default").Create(r.ctx, secret, metav1.CreateOptions{})
		return err
	}
	p := project{more: administrator, samples: blue, review: denyingErrors(write), focus: "no-side-effects", inputs: 1}
	result := p.check(t).Result
	for accepted, want := range map[string]map[string]int{
		"":        {"^FAIL": 1, "^WARN": 0, "^failed: 1 failure;": 1},
		inDryRuns: {"^FAIL": 0, "^WARN " + declared: 1, "^passed: 1 warning, 1 accepted": 1},
		declared:  {"^FAIL": 1, "^WARN": 0, "^failed: 1 failure, 1 accepted": 1},
	} {
		baseline := map[string]string{accepted + " colors.example.com POST/secrets": "on purpose"}
		for i, f := range result.Findings {
			result.Findings[i].Accepted = baseline[f.Key]
		}
		wantMatches(t, text(reports.New(result)), want)
	}
}

func TestGapOfAKindDoesNotRepeatAnInvalidPatch(t *testing.T) {
	t.Parallel()
	got := text(project{manifests: agents(namedStruct, "agents"), review: adding("/spec/name", 1), inputs: 1}.check(t))
	wantMatches(t, got, map[string]int{"--samples": 0, "1 kind, .* because of the findings above": 1})
}

func TestCrashAtOnePlaceIsOneEntry(t *testing.T) {
	skipIfShort(t, "each crash needs a new connection")
	t.Parallel()
	o := project{
		more: named("keys", "secrets").String(), samples: blue, focus: "^(contract.answers$|test/)", inputs: 1,
		cases:   "{create: red.yaml, expect: denied}, {create: blue.yaml, expect: allowed}",
		handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic("a < b") }),
	}.options(t)
	wantMatches(t, text(check(t, o)), map[string]int{"^FAIL": 1, "^WARN": 0, "a < b": 1})
	o.Focus = "contract.answers"
	wantMatches(t, text(check(t, o)), map[string]int{
		"^FAIL": 1, "; panic: a < b$": 1, `^  at \S+output_test.go:\d+$`: 1, `^  CREATE \(v1 ConfigMap sky\)$`: 1,
		"goroutine|dryRun|gatehouse-check": 0,
	})
}

func TestNullInAPatch(t *testing.T) {
	t.Parallel()
	roles := structOf("roles: {type: array, items: {type: string}}")
	p := project{manifests: agents(structOf("outer: "+structOf("access: "+roles)), "agents"), samples: agentWith("{}")}
	p.focus, p.inputs, p.review = "contract.valid-result", 10, func(r request) admission.Response {
		if !r.has(`"access":{}`) {
			return admission.Allowed("")
		}
		return added("/spec/outer/access/roles", nil)
	}
	wantMatches(t, text(p.check(t)), map[string]int{
		"fix: Leave null out": 1, "the type is not yours": 1,
		`the faulty operation: .*"value":null`: 1, `with spec.outer.access: \{\}\)`: 1,
	})
}

func TestProcessEndsWithItsLastLines(t *testing.T) {
	t.Parallel()
	const secret = "\n---\n{apiVersion: v1, kind: Secret, metadata: {name: palette}, stringData: {a: ultramarine}}"
	o := operator{mode: "gives-up", more: secret}.options(t)
	o.Focus = "contract.answers"
	report := check(t, o)
	for _, got := range []string{text(report), allText(report)} {
		wantMatches(t, got, map[string]int{"ends with exit status 7": 1, `the password was \[redacted\]`: 1})
	}
}

func TestGapDoesNotRepeatAMisspelledResource(t *testing.T) {
	t.Parallel()
	crd := agentCRD("spec: "+namedStruct, "{}")
	report := project{webhook: mutating("CREATE", "example.com/v1", "agent"), more: "---" + crd}.check(t)
	wantMatches(t, text(report), map[string]int{"^FAIL": 1, "^NOT CHECKED": 1, "add the CRDs": 0})
	wantMatches(t, allText(report), map[string]int{"add the CRDs": 1})
}

func TestRerunShowsThatItNeedsInput(t *testing.T) {
	t.Parallel()
	o := project{
		files: map[string]string{"gatehouse.yaml": `{manifests: ["-"], samples: [blue.yaml]}`},
		bug:   func(corev1.ConfigMap) { panic("always") },
	}.options(t)
	o.Inputs, o.Stdin, o.Command = webhook.NoInputs, strings.NewReader(colors), []string{"gatehouse", "webhook"}
	got := text(check(t, o))
	wantMatches(t, got, map[string]int{`run it again: \.\.\. \| gatehouse webhook --manifests=- --focus`: 1})
}

func TestHighlightsOfTheInstallation(t *testing.T) {
	t.Parallel()
	const bindings = `---
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: events},
  rules: [{apiGroups: ["", events.k8s.io], resources: [events], verbs: [create]}]}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, metadata: {name: events},
  roleRef: {kind: ClusterRole, name: events}, subjects: [{kind: User, name: recorder}]}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, metadata: {name: edit},
  roleRef: {kind: ClusterRole, name: "system:aggregate-to-edit"}, subjects: [{kind: User, name: editor}]}
`
	p := project{more: chart("NodePort") + bindings, samples: blue, cases: redIsDenied, inputs: webhook.NoInputs}
	report := p.check(t)
	report.Section.Prominent = true
	wantMatches(t, text(report), map[string]int{
		"adds:": 0, "recorder": 0, `editor: .*write Secrets.*and \d+ more`: 1,
		"Deployment paint/colors: exposed by the NodePort Service colors": 1,
		"^NOTE input.unused": 0, `^\d+ notes? about the run`: 1,
	})
}
