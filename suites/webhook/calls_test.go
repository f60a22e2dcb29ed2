package webhook_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"gomodules.xyz/jsonpatch/v2"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

// This file tests that each wrong response is in the report, whichever part of the run caused it.

// TestNoCrashIsLost lets the webhook crash once, in each call of a run in turn.
func TestNoCrashIsLost(t *testing.T) {
	skipIfShort(t, "it sends many requests to a webhook")
	t.Parallel()
	run := func(crashing int32) (reports.Report, int32) {
		var calls atomic.Int32
		o := project{samples: blue, bug: func(corev1.ConfigMap) { panicIf(calls.Add(1) == crashing, "once") }}.options(t)
		o.Focus, o.Inputs, o.Strict = "^contract.(answers|removable.older|no-bypass.generated)$", 2, true
		return check(t, o), calls.Load()
	}
	report, calls := run(0)
	if report.Verdict != reports.VerdictPassed || calls < 10 {
		t.Fatalf("without a crash, there are %d calls:\n%s", calls, text(report))
	}
	for i := range calls {
		report, _ := run(i + 1)
		gaps := slices.DeleteFunc(slices.Clone(report.Gaps), func(gap reports.Gap) bool { return gap.FromFinding })
		if len(gaps)+len(keys(report, reports.LevelWarning, reports.LevelFailure)) != 1 {
			t.Errorf("call %d of %d has crashed:\n%s", i+1, calls, text(report))
		}
	}
}

func TestCrashOutsideTheSelection(t *testing.T) {
	t.Parallel()
	p := project{samples: blue, cases: redIsDenied, bug: needsShape, focus: "contract.harmless-update", inputs: 20}
	if got := keys(p.check(t), reports.LevelWarning); !slices.Equal(got, []string{"webhook.calls colors.example.com wrong"}) {
		t.Errorf("got the warnings %q, want one for the crash", got)
	}
}

func TestCrashForAnInvalidObjectIsCounted(t *testing.T) {
	t.Parallel()
	o := project{
		webhook: mutating("CREATE", "v1", "pods"), focus: "contract.answers", inputs: 20,
		review: func(r request) admission.Response {
			panicIf(!r.has(`"image":`), "no image")
			return admission.Allowed("").WithWarnings("seen")
		},
	}.options(t)
	o.Strict = true
	report := check(t, o)
	if got := allText(report); report.Verdict != reports.VerdictPassed || !strings.Contains(got, "calls failed, but no API server") {
		t.Errorf("want a pass with a note:\n%s", got)
	}
}

func TestCrashWithAnotherSampleIsAFailure(t *testing.T) {
	t.Parallel()
	p := project{
		more: administrator, inputs: webhook.NoInputs,
		samples: documents("{apiVersion: v1, kind: Secret, metadata: {name: db}}", configMap("web", "")),
		review: func(r request) admission.Response {
			_, err := r.client.CoreV1().Secrets(r.Namespace).Get(r.ctx, "db", metav1.GetOptions{})
			panicIf(err == nil, "the Secret is empty")
			return admission.Allowed("")
		},
	}
	if report := p.check(t); len(keys(report, reports.LevelFailure)) != 2 {
		t.Errorf("want the failures of contract.answers and of the sample:\n%s", text(report))
	}
}

func TestPatchWithoutAnEffectIsNotAChange(t *testing.T) {
	t.Parallel()
	p := project{
		webhook: configuration{IsMutating: true}, samples: blue, focus: "contract.valid-result.fields", inputs: 1,
		review: adding("/labels", map[string]string{"a": "b"}),
	}
	if report := p.check(t); report.Decisions[0].Changed > 0 || len(keys(report, reports.LevelWarning)) != 1 {
		t.Errorf("want a warning, and no change:\n%s", text(report))
	}
}

// TestCaseExpectsABadRequest adds the case that a finding shows to the table.
func TestCaseExpectsABadRequest(t *testing.T) {
	skipIfShort(t, "it sends many requests to a webhook")
	t.Parallel()
	onlyObjects := func(r request) admission.Response {
		if r.Operation == "DELETE" || r.SubResource != "" {
			return admission.Errored(http.StatusBadRequest, errors.New("cannot decode"))
		}
		return admission.Allowed("")
	}
	for rule, operation := range map[string]string{
		"pods": "DELETE", "pods/binding": "CREATE", "pods/eviction": "CREATE", "pods/status": "UPDATE",
		"namespaces/finalize": "UPDATE", "serviceaccounts/token": "CREATE",
	} {
		p := project{
			webhook: validating(operation, "v1", rule), review: onlyObjects,
			focus: "^contract.(removable|harmless-update)$|is-denied", inputs: 1,
		}
		report := p.check(t)
		if len(keys(report, reports.LevelFailure)) != 1 {
			t.Fatalf("%s: want a failure:\n%s", rule, text(report))
		}
		evidence := report.Findings[0].Evidence
		i := slices.IndexFunc(evidence, func(e reports.Evidence) bool { return strings.Contains(e.Title, "add this case") })
		p.table = "cases:\n" + evidence[i].Text
		report = p.check(t)
		if len(keys(report, reports.LevelFailure)) > 0 || report.Cases[0].Outcome != reports.Pass {
			t.Errorf("%s: with\n%s\nwant no failure:\n%s", rule, evidence[i].Text, text(report))
		}
	}
}

func TestInitExpectsNoBug(t *testing.T) {
	skipIfShort(t, "it sends many inputs")
	t.Parallel()
	faulty := func(r request) admission.Response {
		if r.Operation == "DELETE" {
			return admission.Errored(http.StatusBadRequest, errors.New("cannot decode"))
		}
		panicIf(!r.has("shape"), "no shape")
		return admission.Allowed("")
	}
	o := project{
		webhook: validating("CREATE, DELETE", "v1", "configmaps"), samples: blue, review: faulty, inputs: 20,
	}.options(t)
	o.Tests = []string{beside(o, "tables")}
	lines, err := webhook.Init(t.Context(), o)
	table, _ := os.ReadFile(filepath.Join(o.Tests[0], "webhook.yaml"))
	if err != nil || regexp.MustCompile("expect: .*(denied|error)").Match(table) {
		t.Errorf("got the error %v and the table\n%s", err, table)
	}
	for _, want := range []string{"probably cannot decode it", "the webhook panics: no shape"} {
		wantContains(t, strings.Join(lines, "\n"), want)
	}
}

// TestCaseSettlesABypass adds the case that a finding shows to the table, and then cases that differ from it.
func TestCaseSettlesABypass(t *testing.T) {
	skipIfShort(t, "it sends many requests to a webhook")
	t.Parallel()
	onlyNew := func(r request) admission.Response {
		var pod corev1.Pod
		_ = json.Unmarshal(r.Object.Raw, &pod) // the API server has encoded it
		isExempt := r.Operation != "CREATE" || pod.Name == "exempt"
		return admission.ValidationResponse(isExempt || pod.Spec.Containers[0].Image != "red", "not red")
	}
	const pod = "{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {containers: [{name: a, image: %s}]}}"
	run := func(cases string) (steps []string, shown string) {
		p := project{
			webhook: named("colors", "pods"), samples: fmt.Sprintf(pod, "blue"), review: onlyNew, focus: "is-|no-bypass$", inputs: 1,
			table: "cases:\n- {name: is-red, create: red.yaml, expect: denied}\n" + cases,
			files: map[string]string{"red.yaml": fmt.Sprintf(pod, "red")},
		}
		for _, f := range p.check(t).Findings {
			if f.Level == reports.LevelFailure {
				steps = append(steps, append(strings.Fields(f.Key), f.Message)[2])
			}
			for _, e := range f.Evidence {
				if strings.Contains(e.Title, "add this case") && !strings.Contains(shown, strings.Fields(e.Text)[2]) {
					shown += e.Text + "\n"
				}
			}
		}
		return sets.List(sets.New(steps...)), shown
	}
	_, all := run("")
	update := all[:strings.Index(all, "\n- ")+1] // the first case
	for name, other := range map[string]string{
		"user":    update + "  user: {name: alice}\n",
		"value":   strings.Replace(update, "image: red", "image: green", 1),
		"object":  strings.ReplaceAll(update, "metadata: {name: a}", "metadata: {name: exempt}"),
		"outcome": strings.Replace(update, "expect: allowed", "expect: denied", 1),
		"change": "- {name: is-approved, setup: [blue.yaml], patch: blue.yaml, " +
			"strategic: {metadata: {labels: {approved: a}}, spec: {containers: [{name: a, image: red}]}}}",
	} {
		if steps, _ := run(other); !slices.Contains(steps, "update") {
			t.Errorf("a case with another %s settles the finding:\n%s", name, other)
		}
	}
	steps, others := run(update)
	const want = "[create-with-initContainers create-with-second-container ephemeralcontainers]"
	if fmt.Sprint(steps) != want {
		t.Fatalf("got findings for %q, want %s, with\n%s", steps, want, update)
	}
	if steps, _ := run(update + others); len(steps) > 0 {
		t.Errorf("got findings for %q, with\n%s", steps, others)
	}
}

// TestExemptCaseSettlesNoBypass has a webhook that checks only new Deployments, and exempts some.
func TestExemptCaseSettlesNoBypass(t *testing.T) {
	skipIfShort(t, "it sends many requests to a webhook")
	t.Parallel()
	onlyNew := func(r request) admission.Response {
		var d appsv1.Deployment
		_ = json.Unmarshal(r.Object.Raw, &d) // the API server has encoded it
		isExempt := r.Operation != "CREATE" || r.Namespace == "batch" || d.Labels["large"] != ""
		return admission.ValidationResponse(isExempt || *d.Spec.Replicas < 5, "too many")
	}
	const deployment = `{apiVersion: apps/v1, kind: Deployment, metadata: {name: a, %s}, spec: {replicas: 1,
  selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: a, image: a}]}}}}`
	const cases = `cases:
- {name: is-many, create: blue.yaml, merge: {spec: {replicas: 9}}, expect: denied}
- {name: is-updated, setup: [blue.yaml], patch: blue.yaml, merge: {spec: {replicas: 9}}, expect: allowed}
- {name: is-scaled, setup: [other.yaml], patch: other.yaml, subresource: scale, merge: {spec: {replicas: 9}}}`
	for metadata, failures := range map[string]int{"": 0, "labels: {large: a}": 1, "namespace: batch": 1} {
		p := project{ // without samples, so that only the cases can show the bypass
			webhook: validating("CREATE, UPDATE", "apps/v1", "deployments"), table: cases, review: onlyNew,
			files: map[string]string{
				"blue.yaml": fmt.Sprintf(deployment, ""), "other.yaml": fmt.Sprintf(deployment, metadata),
			},
			focus: "is-|no-bypass$", inputs: 1,
		}
		if report := p.check(t); len(keys(report, reports.LevelFailure)) != failures {
			t.Errorf("%q: want %d failures, got:\n%s", metadata, failures, text(report))
		}
	}
}

func TestNewCaseKeepsTheBaseline(t *testing.T) {
	t.Parallel()
	var found [2][]string
	for i, first := range []string{"", "{name: sea, create: blue.yaml, merge: {metadata: {name: sea}}}, "} {
		p := project{
			cases: first + "{create: blue.yaml, expect: allowed}", bug: needsShape, focus: "contract.answers$",
			inputs: 20,
		}
		found[i] = keys(p.check(t), reports.LevelFailure)
	}
	if len(found[0]) == 0 || !slices.Equal(found[0], found[1]) {
		t.Errorf("got the keys %q, and with one more case %q", found[0], found[1])
	}
}

func TestFaultyOperation(t *testing.T) {
	skipIfShort(t, "it sends many requests to a webhook")
	t.Parallel()
	var calls atomic.Int32
	injects := func(r request) admission.Response {
		operations := []jsonpatch.Operation{
			jsonpatch.NewOperation("remove", "/spec/dnsPolicy", nil), // the API server adds these again
			jsonpatch.NewOperation("remove", "/spec/schedulerName", nil),
			jsonpatch.NewOperation("add", "/spec/hostname", strings.ToLower(string(r.Operation))),
		}
		i := calls.Add(1) % 3
		return admission.Patched("", slices.Concat(operations[i:], operations[:i])...)
	}
	p := project{
		webhook: mutating("CREATE, UPDATE", "v1", "pods"), review: injects, focus: "contract.valid-result", inputs: 3,
	}
	got := text(p.check(t))
	if strings.Count(got, "FAIL ") != 1 ||
		!strings.Contains(got, `faulty operation: {"op":"add","path":"/spec/hostname"`) {
		t.Errorf("want one failure for the hostname:\n%s", got)
	}
}

// TestBaselineHoldsARace lets every fourth call crash, from another one on in each run.
func TestBaselineHoldsARace(t *testing.T) {
	skipIfShort(t, "it sends many requests to a webhook")
	t.Parallel()
	baseline := filepath.Join(t.TempDir(), "baseline.yaml")
	options := func(first int32, bugs ...func(corev1.ConfigMap)) webhook.Options {
		var calls atomic.Int32
		o := project{webhook: validating("CREATE", "v1", "configmaps"), samples: blue, bug: func(c corev1.ConfigMap) {
			for _, bug := range bugs {
				bug(c)
			}
			if n := calls.Add(1) - first; n >= 0 && n%4 == 0 {
				panic("race")
			}
		}}.options(t)
		o.Focus, o.Baseline = "contract.answers", baseline
		return o
	}
	o := options(20, needsShape)
	o.WriteBaseline = true
	check(t, o)
	if got := keys(check(t, options(3, needsShape)), reports.LevelFailure, reports.LevelWarning); got != nil {
		t.Errorf("the baseline does not accept %q", got)
	}
	got := keys(check(t, options(4, needsShape, needsLabels)), reports.LevelFailure)
	if len(got) != 1 || !strings.Contains(got[0], "labels") {
		t.Errorf("got the failures %q, want one for the second field", got)
	}
}

func TestCopiesOfARejectedSampleHaveItsName(t *testing.T) {
	t.Parallel()
	invalidLabel := func(r request) admission.Response {
		if !strings.HasPrefix(r.Name, "sky") {
			t.Errorf("got an object with the name %q", r.Name)
		}
		return added("/metadata/labels/a", "not valid")
	}
	project{webhook: configuration{IsMutating: true}, samples: blue, review: invalidLabel, focus: "contract.consistent.load"}.check(t)
}

// TestBaselineAcceptsOnePlace has two bugs that the same edit shows, each in its own sample.
func TestBaselineAcceptsOnePlace(t *testing.T) {
	t.Parallel()
	baseline := filepath.Join(t.TempDir(), "baseline.yaml")
	withBugs := func(count int, samples string) webhook.Options {
		handler := reviewing(func(r request) admission.Response {
			switch {
			case r.has(`"shape"`):
			case r.has("blue"):
				panic("a bug")
			case r.has("green") && count > 1:
				panic("a bug")
			}
			return admission.Allowed("")
		})
		handler.RecoverPanic = new(false) // the HTTP server logs the stack trace
		o := project{
			webhook: validating("CREATE", "v1", "configmaps"), settings: "samples: [" + samples + "]",
			files:   map[string]string{"green.yaml": configMap("leaf", "color: green, shape: oval")},
			handler: handler, focus: "contract.answers", inputs: 20,
		}.options(t)
		o.Baseline = baseline
		return o
	}
	write := func(o webhook.Options) {
		o.WriteBaseline = true
		check(t, o)
	}
	const blueFirst, greenFirst = "blue.yaml, green.yaml", "green.yaml, blue.yaml"
	write(withBugs(1, blueFirst))
	for _, samples := range []string{blueFirst, greenFirst} {
		report := check(t, withBugs(2, samples))
		want := []string{"contract.answers colors.example.com create v1 ConfigMap -data.shape#2"}
		if !slices.Equal(keys(report, reports.LevelFailure), want) || !strings.Contains(text(report), "color: green") {
			t.Errorf("%s: want a failure for the second bug:\n%s", samples, text(report))
		}
		wantContains(t, text(report), "another finding has the same baseline key")
	}
	write(withBugs(2, blueFirst))
	if report := check(t, withBugs(2, greenFirst)); report.Verdict != reports.VerdictPassed {
		t.Errorf("the new baseline does not accept both:\n%s", text(report))
	}
}
