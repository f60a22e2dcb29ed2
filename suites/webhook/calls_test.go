package webhook_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"gomodules.xyz/jsonpatch/v2"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

// This file tests that each wrong response is in the report, whichever part of the run caused it.

// answering returns the options of the project with one webhook, whose manifests have some replacements.
func answering(t *testing.T, handle admission.HandlerFunc, files map[string]string,
	replacements ...string,
) webhook.Options {
	files["colors.yaml"] = strings.NewReplacer(replacements...).Replace(colors)
	o := project(t, nil, files)
	o.Handler = func(context.Context, *rest.Config) (http.Handler, error) {
		return &admission.Webhook{Handler: handle}, nil
	}
	return o
}

const onlySamples = "{manifests: [colors.yaml], samples: [blue.yaml]}"

// TestNoCrashIsLost lets the webhook crash once, in each call of a run in turn.
func TestNoCrashIsLost(t *testing.T) {
	skipIfShort(t, "it sends many requests to a webhook")
	t.Parallel()
	run := func(crashing int32) (reports.Report, int32) {
		var calls atomic.Int32
		o := project(t, func(corev1.ConfigMap) {
			if calls.Add(1) == crashing {
				panic("once")
			}
		}, map[string]string{"gatehouse.yaml": onlySamples})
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
	o := project(t, needsShape, nil)
	o.Focus = "contract.harmless-update"
	if got := keys(check(t, o), reports.LevelWarning); !slices.Equal(got, []string{"webhook.calls colors.example.com wrong"}) {
		t.Errorf("got the warnings %q, want one for the crash", got)
	}
}

func TestCrashForAnInvalidObjectIsCounted(t *testing.T) {
	t.Parallel()
	needsImage := func(_ context.Context, r admission.Request) admission.Response {
		if !bytes.Contains(r.Object.Raw, []byte(`"image":`)) {
			panic("no image")
		}
		return admission.Allowed("").WithWarnings("seen")
	}
	o := answering(t, needsImage, map[string]string{"gatehouse.yaml": "manifests: [colors.yaml]"},
		"Validating", "Mutating", "configmaps", "pods", "CREATE, UPDATE", "CREATE")
	o.Focus, o.Strict = "contract.answers", true
	report := check(t, o)
	if got := allText(report); report.Verdict != reports.VerdictPassed || !strings.Contains(got, "calls failed, but no API server") {
		t.Errorf("want a pass with a note:\n%s", got)
	}
}

func TestCrashWithAnotherSampleIsAFailure(t *testing.T) {
	t.Parallel()
	o := shop(t, 0, map[string]string{
		"gatehouse.yaml": "{manifests: [shop.yaml], samples: [samples.yaml]}",
		"samples.yaml":   "{apiVersion: v1, kind: Secret, metadata: {name: db}}\n---\n" + configMap("web", ""),
	})
	o.Handler = func(_ context.Context, config *rest.Config) (http.Handler, error) {
		secrets := kubernetes.NewForConfigOrDie(config).CoreV1()
		handle := func(ctx context.Context, r admission.Request) admission.Response {
			if _, err := secrets.Secrets(r.Namespace).Get(ctx, "db", metav1.GetOptions{}); err == nil {
				panic("the Secret is empty")
			}
			return admission.Allowed("")
		}
		return &admission.Webhook{Handler: admission.HandlerFunc(handle)}, nil
	}
	o.Inputs = webhook.NoInputs
	if report := check(t, o); len(keys(report, reports.LevelFailure)) != 1 {
		t.Errorf("want a failure for the sample:\n%s", text(report))
	}
}

func TestPatchWithoutAnEffectIsNotAChange(t *testing.T) {
	t.Parallel()
	misplaced := func(context.Context, admission.Request) admission.Response {
		return admission.Patched("", jsonpatch.NewOperation("add", "/labels", map[string]string{"a": "b"}))
	}
	o := answering(t, misplaced, map[string]string{"gatehouse.yaml": onlySamples}, "Validating", "Mutating")
	o.Focus, o.Inputs = "contract.valid-result.fields", 1
	if report := check(t, o); report.Decisions[0].Changed > 0 || len(keys(report, reports.LevelWarning)) != 1 {
		t.Errorf("want a warning, and no change:\n%s", text(report))
	}
}

// TestCaseExpectsABadRequest adds the case that a finding shows to the table.
func TestCaseExpectsABadRequest(t *testing.T) {
	skipIfShort(t, "it sends many requests to a webhook")
	t.Parallel()
	onlyObjects := func(_ context.Context, r admission.Request) admission.Response {
		if r.Operation == "DELETE" || r.SubResource != "" {
			return admission.Errored(http.StatusBadRequest, errors.New("cannot decode"))
		}
		return admission.Allowed("")
	}
	for _, rule := range []string{
		"[DELETE], resources: [pods]", "[CREATE], resources: [pods/binding]", "[CREATE], resources: [pods/eviction]",
		"[UPDATE], resources: [pods/status]", "[UPDATE], resources: [namespaces/finalize]",
		"[CREATE], resources: [serviceaccounts/token]",
	} {
		run := func(config, table string) reports.Report {
			o := answering(t, onlyObjects, map[string]string{"gatehouse.yaml": config, "test.yaml": table},
				", resources: [configmaps]", "", "[CREATE, UPDATE]", rule)
			o.Focus, o.Inputs = "^contract.(removable|harmless-update)$|is-denied", 1
			return check(t, o)
		}
		report := run("manifests: [colors.yaml]", "")
		if len(keys(report, reports.LevelFailure)) != 1 {
			t.Fatalf("%s: want a failure:\n%s", rule, text(report))
		}
		evidence := report.Findings[0].Evidence
		i := slices.IndexFunc(evidence, func(e reports.Evidence) bool { return strings.Contains(e.Title, "add this case") })
		report = run("{manifests: [colors.yaml], tests: [test.yaml]}", "cases:\n"+evidence[i].Text)
		if len(keys(report, reports.LevelFailure)) > 0 || report.Cases[0].Outcome != reports.Pass {
			t.Errorf("%s: with\n%s\nwant no failure:\n%s", rule, evidence[i].Text, text(report))
		}
	}
}

func TestInitExpectsNoBug(t *testing.T) {
	skipIfShort(t, "it sends many inputs")
	t.Parallel()
	faulty := func(_ context.Context, r admission.Request) admission.Response {
		if r.Operation == "DELETE" {
			return admission.Errored(http.StatusBadRequest, errors.New("cannot decode"))
		}
		if !bytes.Contains(r.Object.Raw, []byte("shape")) {
			panic("no shape")
		}
		return admission.Allowed("")
	}
	o := answering(t, faulty, map[string]string{"gatehouse.yaml": onlySamples}, "CREATE, UPDATE", "CREATE, DELETE")
	o.Tests = []string{filepath.Join(filepath.Dir(o.ConfigFile), "tables")}
	lines, err := webhook.Init(t.Context(), o)
	table, _ := os.ReadFile(filepath.Join(o.Tests[0], "webhook.yaml"))
	if err != nil || bytes.Contains(table, []byte("denied")) || bytes.Contains(table, []byte("error")) {
		t.Errorf("got the error %v and the table\n%s", err, table)
	}
	for _, want := range []string{"probably cannot decode it", "the webhook panics: no shape"} {
		if !strings.Contains(strings.Join(lines, "\n"), want) {
			t.Errorf("no line in %q has %q", lines, want)
		}
	}
}

// TestCaseSettlesABypass adds the case that a finding shows to the table, and then cases that differ from it.
func TestCaseSettlesABypass(t *testing.T) {
	skipIfShort(t, "it sends many requests to a webhook")
	t.Parallel()
	onlyNew := func(_ context.Context, r admission.Request) admission.Response {
		var pod corev1.Pod
		_ = json.Unmarshal(r.Object.Raw, &pod) // the API server has encoded it
		isExempt := r.Operation != "CREATE" || pod.Name == "exempt"
		return admission.ValidationResponse(isExempt || pod.Spec.Containers[0].Image != "red", "not red")
	}
	const pod = "{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {containers: [{name: a, image: %s}]}}"
	run := func(cases string) (steps []string, shown string) {
		o := answering(t, onlyNew, map[string]string{
			"blue.yaml": fmt.Sprintf(pod, "blue"), "red.yaml": fmt.Sprintf(pod, "red"),
			"test.yaml": "cases:\n- {name: is-red, create: red.yaml, expect: denied}\n" + cases,
		}, "configmaps", "pods")
		o.Focus, o.Inputs = "is-|no-bypass$", 1
		for _, f := range check(t, o).Findings {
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
	onlyNew := func(_ context.Context, r admission.Request) admission.Response {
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
		o := answering(t, onlyNew, map[string]string{
			"blue.yaml": fmt.Sprintf(deployment, ""), "other.yaml": fmt.Sprintf(deployment, metadata),
			"test.yaml":      cases,
			"gatehouse.yaml": "{manifests: [colors.yaml], tests: [test.yaml]}", // only the cases can show the bypass
		}, "configmaps", "deployments", `[""]`, "[apps]")
		o.Focus, o.Inputs = "is-|no-bypass$", 1
		if report := check(t, o); len(keys(report, reports.LevelFailure)) != failures {
			t.Errorf("%q: want %d failures, got:\n%s", metadata, failures, text(report))
		}
	}
}

func TestNewCaseKeepsTheBaseline(t *testing.T) {
	t.Parallel()
	var found [2][]string
	for i, first := range []string{"", "{name: sea, create: blue.yaml, merge: {metadata: {name: sea}}}, "} {
		o := project(t, needsShape, map[string]string{
			"gatehouse.yaml": "{manifests: [colors.yaml], tests: [test.yaml]}",
			"test.yaml":      "cases: [" + first + "{create: blue.yaml, expect: allowed}]",
		})
		o.Focus = "contract.answers$"
		found[i] = keys(check(t, o), reports.LevelFailure)
	}
	if len(found[0]) == 0 || !slices.Equal(found[0], found[1]) {
		t.Errorf("got the keys %q, and with one more case %q", found[0], found[1])
	}
}

func TestFaultyOperation(t *testing.T) {
	skipIfShort(t, "it sends many requests to a webhook")
	t.Parallel()
	var calls atomic.Int32
	injects := func(_ context.Context, r admission.Request) admission.Response {
		operations := []jsonpatch.Operation{
			jsonpatch.NewOperation("remove", "/spec/dnsPolicy", nil), // the API server adds these again
			jsonpatch.NewOperation("remove", "/spec/schedulerName", nil),
			jsonpatch.NewOperation("add", "/spec/hostname", strings.ToLower(string(r.Operation))),
		}
		i := calls.Add(1) % 3
		return admission.Patched("", slices.Concat(operations[i:], operations[:i])...)
	}
	o := answering(t, injects, map[string]string{"gatehouse.yaml": "manifests: [colors.yaml]"},
		"Validating", "Mutating", "configmaps", "pods")
	o.Focus, o.Inputs = "contract.valid-result", 3
	got := text(check(t, o))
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
		o := project(t, func(c corev1.ConfigMap) {
			for _, bug := range bugs {
				bug(c)
			}
			if n := calls.Add(1) - first; n >= 0 && n%4 == 0 {
				panic("race")
			}
		}, map[string]string{"gatehouse.yaml": onlySamples, "colors.yaml": strings.Replace(colors, ", UPDATE", "", 1)})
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

func TestSampleOfAnUnknownKindIsOneFailure(t *testing.T) {
	t.Parallel()
	o := project(t, nil, map[string]string{
		"gatehouse.yaml": "{manifests: [colors.yaml], samples: [monitor.yaml, blue.yaml], tests: [test.yaml]}",
		"monitor.yaml":   "{apiVersion: apps/v1, kind: Monitor, metadata: {name: a}}",
	})
	o.Inputs = 1
	report := check(t, o)
	failures := keys(report, reports.LevelFailure)
	if len(failures) != 1 || !strings.Contains(failures[0], "Monitor") || len(report.Gaps) > 0 {
		t.Errorf("want one failure for the Monitor, and no gap:\n%s", text(report))
	}
}

func TestCopiesOfARejectedSampleHaveItsName(t *testing.T) {
	t.Parallel()
	invalidLabel := func(_ context.Context, r admission.Request) admission.Response {
		if !strings.HasPrefix(r.Name, "sky") {
			t.Errorf("got an object with the name %q", r.Name)
		}
		return admission.Patched("", jsonpatch.NewOperation("add", "/metadata/labels/a", "not valid"))
	}
	o := answering(t, invalidLabel, map[string]string{"gatehouse.yaml": onlySamples}, "Validating", "Mutating")
	o.Focus = "contract.consistent.load"
	check(t, o)
}

// TestBaselineAcceptsOnePlace has two bugs that the same edit shows, each in its own sample.
func TestBaselineAcceptsOnePlace(t *testing.T) {
	t.Parallel()
	baseline := filepath.Join(t.TempDir(), "baseline.yaml")
	withBugs := func(count int, samples string) webhook.Options {
		handle := func(_ context.Context, r admission.Request) admission.Response {
			switch {
			case bytes.Contains(r.Object.Raw, []byte(`"shape"`)):
			case bytes.Contains(r.Object.Raw, []byte("blue")):
				panic("a bug")
			case bytes.Contains(r.Object.Raw, []byte("green")) && count > 1:
				panic("a bug")
			}
			return admission.Allowed("")
		}
		o := answering(t, handle, map[string]string{
			"gatehouse.yaml": "{manifests: [colors.yaml], samples: [" + samples + "]}",
			"green.yaml":     "{apiVersion: v1, kind: ConfigMap, metadata: {name: leaf}, data: {color: green, shape: oval}}",
		}, ", UPDATE", "")
		o.Handler = func(context.Context, *rest.Config) (http.Handler, error) { // the HTTP server logs the stack trace
			return &admission.Webhook{Handler: admission.HandlerFunc(handle), RecoverPanic: new(false)}, nil
		}
		o.Focus, o.Baseline, o.Inputs = "contract.answers", baseline, 20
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
		if !strings.Contains(text(report), "another finding has the same baseline key") {
			t.Errorf("%s: the accepted crash is not shown:\n%s", samples, text(report))
		}
	}
	write(withBugs(2, blueFirst))
	if report := check(t, withBugs(2, greenFirst)); report.Verdict != reports.VerdictPassed {
		t.Errorf("the new baseline does not accept both:\n%s", text(report))
	}
}
