package webhook_test

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gomodules.xyz/jsonpatch/v2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

// This file tests what a terminal shows.

// wantMatches checks how often each regular expression matches a text. ^ and $ match at each line.
func wantMatches(t *testing.T, got string, counts map[string]int) {
	t.Helper()
	for pattern, want := range counts {
		if n := len(regexp.MustCompile("(?m)"+pattern).FindAllString(got, -1)); n != want {
			t.Errorf("got %d matches of %s, want %d:\n%s", n, pattern, want, got)
		}
	}
}

func serving(handler http.Handler) func(context.Context, *rest.Config) (http.Handler, error) {
	return func(context.Context, *rest.Config) (http.Handler, error) { return handler, nil }
}

func reviewing(handle admission.HandlerFunc) func(context.Context, *rest.Config) (http.Handler, error) {
	return serving(&admission.Webhook{Handler: handle})
}

func TestKindWithoutAnAllowedSample(t *testing.T) {
	t.Parallel()
	const gap = "gap kind example.com/v1 Agent"
	const invalid = `{type: object, default: {}}}, x-kubernetes-validations: [{rule: "false", message: no class}], example: {`
	validating := strings.NewReplacer("Mutating", "Validating", "CREATE", "CREATE, UPDATE")
	deniesAgents := func(_ context.Context, r admission.Request) admission.Response {
		return admission.ValidationResponse(r.Kind.Kind != "Agent" || r.Name == "good", "no release")
	}
	for name, test := range map[string]struct {
		schema, resources, sample string
		gaps                      []string
		want                      map[string]int
	}{
		"the only kind": {namedStruct, "agents", "", []string{gap}, map[string]int{
			"example.com/v1 Agent: denied: no release": 1, "--samples": 1, `^Agent v1 +0 +0 +0 +[1-9]`: 1,
			"^partial: .*checked 0 of 1 webhook": 1,
		}},
		"one of two kinds": {namedStruct, "agents, configmaps", "", []string{gap}, map[string]int{
			`^ConfigMap v1 +0 +[1-9]\d* +0 +0$`: 1, "^partial: .*checked 1 of 1 webhook and 1 of 2 kinds": 1,
		}},
		"an invalid object": {invalid, "agents", "", []string{gap}, map[string]int{
			"Agent: invalid: .*no class": 1, `^Agent v1 +0 +0 +0 +0$`: 1, "^error: .*nothing was checked": 1,
		}},
		"a wildcard":        {namedStruct, `"*"`, "", []string{gap}, map[string]int{`^\* \(\d+ kinds\) `: 1, "^Agent": 1}},
		"an allowed sample": {namedStruct, "agents", "good", nil, map[string]int{`^Agent v1 +1 +[1-9]`: 1}},
		"a denied sample": {namedStruct, "agents", "bad", []string{gap}, map[string]int{
			"no release": 1, "^NOT CHECKED .* because of the findings above": 1,
		}},
	} {
		t.Run(name, func(t *testing.T) {
			if test.resources == `"*"` {
				skipIfShort(t, "it sends each built-in kind")
			}
			t.Parallel()
			o := project(t, nil, map[string]string{
				"gatehouse.yaml": onlySamples,
				"colors.yaml":    validating.Replace(fmt.Sprintf(agents, test.schema, test.resources)),
				"blue.yaml":      "{apiVersion: example.com/v1, kind: Agent, metadata: {name: " + test.sample + "}}",
			})
			o.Inputs, o.Handler = 3, reviewing(deniesAgents)
			if test.sample == "" {
				o.Samples = []string{}
			}
			report := checkWithClock(t, o, newFakeClock())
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

func TestTableShowsAKindThatIsNeverChanged(t *testing.T) {
	t.Parallel()
	o := agentProject(t, namedStruct, "agents, pods", "{name: a}")
	o.Inputs, o.Handler = webhook.NoInputs, reviewing(func(_ context.Context, r admission.Request) admission.Response {
		if r.Kind.Kind == "Pod" {
			return admission.Allowed("")
		}
		return admission.Patched("", jsonpatch.NewOperation("add", "/spec/name", "b"))
	})
	wantMatches(t, text(check(t, o)), map[string]int{"^Pod v1 +1 +1 +0 +0$": 1, "^Agent v1 +1 +1 +1 +0$": 1})
}

func TestBypassOfBothRulesIsOneEntry(t *testing.T) {
	t.Parallel()
	onlyBlue := func(_ context.Context, r admission.Request) admission.Response {
		return admission.ValidationResponse(strings.Contains(string(r.Object.Raw), `"blue"`), "not red")
	}
	o := answering(t, onlyBlue, map[string]string{}, "CREATE, UPDATE", "CREATE")
	o.Focus, o.Inputs = "no-bypass", 40
	report := check(t, o)
	wantMatches(t, text(report), map[string]int{
		"^FAIL": 1, "^WARN": 0, "fix: Make the webhook match UPDATE": 1, "^failed: 1 failure;": 1,
	})
	wantMatches(t, allText(report), map[string]int{"^WARN contract.no-bypass.generated": 1})
}

func TestBypassesOfTwoDenialsAreTwoEntries(t *testing.T) {
	t.Parallel()
	onlyCreations := func(_ context.Context, r admission.Request) admission.Response {
		switch object := string(r.Object.Raw); {
		case r.Operation != "CREATE":
		case strings.Contains(object, `"red"`):
			return admission.Denied("not red")
		case strings.Contains(object, `"shape":""`):
			return admission.Denied("the shape is empty")
		}
		return admission.Allowed("")
	}
	o := answering(t, onlyCreations, map[string]string{})
	o.Focus, o.Inputs = "no-bypass", 40
	wantMatches(t, text(check(t, o)), map[string]int{"^FAIL": 1, "^WARN": 1, "the shape is empty": 1})
}

func TestWriteOfBothRulesIsOneEntry(t *testing.T) {
	t.Parallel()
	const inDryRuns, declared = "contract.no-side-effects", "contract.no-side-effects.declared"
	write := func(ctx context.Context, client kubernetes.Interface, _ admission.Request) error {
		secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{GenerateName: "record-"}}
		_, err := client.CoreV1().Secrets("default").Create(ctx, secret, metav1.CreateOptions{})
		return err
	}
	for accepted, want := range map[string]map[string]int{
		"":        {"^FAIL": 1, "^WARN": 0, "^failed: 1 failure;": 1},
		inDryRuns: {"^FAIL": 0, "^WARN " + declared: 1, "^passed: 1 warning, 1 accepted": 1},
		declared:  {"^FAIL": 1, "^WARN": 0, "^failed: 1 failure, 1 accepted": 1},
	} {
		t.Run(accepted, func(t *testing.T) {
			t.Parallel()
			o := asking(t, write, map[string]string{
				"gatehouse.yaml": onlySamples,
				"baseline.yaml":  "- key: " + accepted + " colors.example.com POST/secrets",
			})
			o.Focus, o.Baseline = "no-side-effects", filepath.Join(filepath.Dir(o.ConfigFile), "baseline.yaml")
			wantMatches(t, text(checkWithClock(t, o, newFakeClock())), want)
		})
	}
}

func TestGapOfAKindDoesNotRepeatAnInvalidPatch(t *testing.T) {
	t.Parallel()
	o := agentProject(t, namedStruct, "agents", "{}")
	o.Samples, o.Inputs = []string{}, 1
	o.Handler = reviewing(func(context.Context, admission.Request) admission.Response {
		return admission.Patched("", jsonpatch.NewOperation("add", "/spec/name", 1))
	})
	got := text(checkWithClock(t, o, newFakeClock()))
	wantMatches(t, got, map[string]int{"--samples": 0, "1 kind, .* because of the findings above": 1})
}

func TestCrashAtOnePlaceIsOneEntry(t *testing.T) {
	skipIfShort(t, "each crash needs a new connection")
	t.Parallel()
	o := project(t, nil, map[string]string{
		"test.yaml":   "cases: [{create: red.yaml, expect: denied}, {create: blue.yaml, expect: allowed}]",
		"colors.yaml": colors + "---\n" + strings.NewReplacer("colors", "keys", "configmaps", "secrets").Replace(colors),
	})
	o.Focus, o.Inputs = "^(contract.answers$|test/)", 1
	o.Handler = serving(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic("a < b") }))
	wantMatches(t, text(checkWithClock(t, o, newFakeClock())), map[string]int{"^FAIL": 1, "^WARN": 0, "a < b": 1})
	o.Focus = "contract.answers"
	wantMatches(t, text(checkWithClock(t, o, newFakeClock())), map[string]int{
		"^FAIL": 1, "; panic: a < b$": 1, `^  at \S+output_test.go:\d+$`: 1, `^  CREATE \(v1 ConfigMap sky\)$`: 1,
		"goroutine|dryRun|gatehouse-check": 0,
	})
}

const paletteSecret = "\n---\n{apiVersion: v1, kind: Secret, metadata: {name: palette}, " +
	`stringData: {a: ultramarine, b: "black<white"}}`

func TestHeadlineHasNoMarkup(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]string{
		"<!DOCTYPE html><p>black&lt;white":             "not 200$",
		`{"error": "a \u003c b, black\u003Cwhite"}`:    `not 200: \{"error":"a < b, \[redacted\]"\}$`,
		strings.Repeat("-", 60) + "ultramarine blue":   `-\[redac\.\.\.$`,
		"upstream: <html><p>no":                        `upstream: \(an HTML page\)$`,
		"\x1b[2J":                                      `not 200: "\\u001b\[2J"$`,
		"TypeError: no b\n    at f (/app/hook.js:3:1)": `not 200: "TypeError: no b"$`,
	} {
		o := project(t, nil, map[string]string{"gatehouse.yaml": onlySamples, "colors.yaml": colors + paletteSecret})
		o.Inputs, o.Handler = webhook.NoInputs, serving(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, body, http.StatusInternalServerError)
		}))
		report := checkWithClock(t, o, newFakeClock())
		wantMatches(t, text(report), map[string]int{want: 1})
		wantMatches(t, allText(report), map[string]int{"black|ultra|\x1b": 0})
	}
}

func TestNullInAPatch(t *testing.T) {
	t.Parallel()
	roles := structOf("roles: {type: array, items: {type: string}}")
	o := agentProject(t, structOf("outer: "+structOf("access: "+roles)), "agents", "{}")
	o.Focus, o.Inputs = "contract.valid-result", 10
	o.Handler = reviewing(func(_ context.Context, r admission.Request) admission.Response {
		if !strings.Contains(string(r.Object.Raw), `"access":{}`) {
			return admission.Allowed("")
		}
		return admission.Patched("", jsonpatch.NewOperation("add", "/spec/outer/access/roles", nil))
	})
	wantMatches(t, text(check(t, o)), map[string]int{
		"fix: Leave null out": 1, "the type is not yours": 1,
		`the faulty operation: .*"value":null`: 1, `with spec.outer.access: \{\}\)`: 1,
	})
}

func TestRenamedItemIsNotAReplacedList(t *testing.T) {
	t.Parallel()
	o := agentProject(t, namedStruct, "pods", "{name: a}")
	o.Inputs, o.Handler = webhook.NoInputs, reviewing(func(context.Context, admission.Request) admission.Response {
		return admission.Patched("", jsonpatch.NewOperation("replace", "/spec/containers/0/name", "Upper"))
	})
	wantMatches(t, text(checkWithClock(t, o, newFakeClock())), map[string]int{"the faulty operation": 1, "replaces all of": 0})
}

func TestLongObjectIsCutAroundItsEdit(t *testing.T) {
	t.Parallel()
	const labels = "{a: a, b: b, c: c, d: d, e: e, f: f, g: g, h: h, i: i, j: j}"
	needsAllLabels := func(c corev1.ConfigMap) {
		if len(c.Labels) == 10 {
			needsShape(c)
		}
	}
	o := project(t, needsAllLabels, map[string]string{
		"blue.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: sky, labels: " + labels + "}, " +
			"data: {color: blue, shape: round}}",
	})
	o.Focus, o.Inputs = "contract.answers", 20
	wantMatches(t, text(check(t, o)), map[string]int{"color: blue": 1, "labels: …": 1})
}

func TestProcessEndsWithItsLastLines(t *testing.T) {
	t.Parallel()
	o := operatorProject(t, "{mode: usual}}", "{mode: gives-up}}"+paletteSecret)
	o.Focus = "contract.answers"
	report := check(t, o)
	for _, got := range []string{text(report), allText(report)} {
		wantMatches(t, got, map[string]int{"ends with exit status 7": 1, `the password was \[redacted\]`: 1})
	}
}

func TestGapDoesNotRepeatAMisspelledResource(t *testing.T) {
	t.Parallel()
	o := project(t, nil, map[string]string{
		"gatehouse.yaml": "manifests: [colors.yaml]",
		"colors.yaml":    strings.Replace(fmt.Sprintf(agents, namedStruct, "agent"), `"", `, "", 1),
	})
	report := checkWithClock(t, o, newFakeClock())
	wantMatches(t, text(report), map[string]int{"^FAIL": 1, "^NOT CHECKED": 1, "Add these CRDs": 0})
	wantMatches(t, allText(report), map[string]int{"Add these CRDs": 1})
}

func TestRerunShowsThatItNeedsInput(t *testing.T) {
	t.Parallel()
	o := project(t, func(corev1.ConfigMap) { panic("always") }, map[string]string{
		"gatehouse.yaml": `{manifests: ["-"], samples: [blue.yaml]}`,
	})
	o.Inputs, o.Stdin, o.Command = webhook.NoInputs, strings.NewReader(colors), []string{"gatehouse", "webhook"}
	got := text(checkWithClock(t, o, newFakeClock()))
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
	exposed := strings.Replace(chart, "ports:", "type: NodePort, ports:", 1)
	o := project(t, nil, map[string]string{"colors.yaml": colors + exposed + bindings})
	o.Inputs = webhook.NoInputs
	report := check(t, o)
	report.Section.Prominent = true
	wantMatches(t, text(report), map[string]int{
		"adds:": 0, "recorder": 0, `editor: .*write Secrets.*and \d+ more`: 1,
		"Deployment paint/colors: exposed by the NodePort Service colors": 1,
		"^NOTE input.unused": 0, `^\d+ notes? about the run`: 1,
	})
}
