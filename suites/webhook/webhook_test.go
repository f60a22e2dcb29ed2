package webhook_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/onsi/ginkgo/v2"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

const colors = `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: colors}
webhooks:
- name: colors.example.com
  clientConfig: {url: "https://colors.example.com/"}
  rules: [{operations: [CREATE, UPDATE], apiGroups: [""], apiVersions: [v1], resources: [configmaps]}]
  namespaceSelector: {matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system]}]}
  sideEffects: None
  admissionReviewVersions: [v1, v1beta1]
`

// project returns the options for a webhook that denies red ConfigMaps. It calls bug first, if that is
// not nil. The files replace or extend those of the project.
func project(t testing.TB, bug func(corev1.ConfigMap), files map[string]string) webhook.Options {
	t.Helper()
	dir := t.TempDir()
	for _, all := range []map[string]string{{
		"gatehouse.yaml": "manifests: [colors.yaml]\nsamples: {admitted: [blue.yaml], denied: [{file: red.yaml, message: not red}]}",
		"colors.yaml":    colors,
		"blue.yaml":      "{apiVersion: v1, kind: ConfigMap, metadata: {name: sky, labels: {a: b}}, data: {color: blue, shape: round}}",
		"red.yaml":       "{apiVersion: v1, kind: ConfigMap, metadata: {name: fire}, data: {color: red}}",
	}, files} {
		for name, text := range all {
			path := filepath.Join(dir, name)
			err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600))
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	handle := func(_ context.Context, r admission.Request) admission.Response {
		var object corev1.ConfigMap
		if err := json.Unmarshal(r.Object.Raw, &object); err != nil {
			return admission.Errored(http.StatusBadRequest, err)
		}
		if bug != nil {
			bug(object)
		}
		return admission.ValidationResponse(object.Data["color"] != "red" || object.DeletionTimestamp != nil, "not red")
	}
	return webhook.Options{
		ConfigFile:   filepath.Join(dir, "gatehouse.yaml"),
		SaveFindings: true, Failures: filepath.Join(dir, "failures"),
		Handler: func(webhook.Environment) (http.Handler, error) {
			return &admission.Webhook{Handler: admission.HandlerFunc(handle)}, nil
		},
	}
}

// needsShape and needsLabels are bugs.
func needsShape(c corev1.ConfigMap) {
	if c.Data["color"] == "blue" && c.Data["shape"] == "" {
		panic("no shape")
	}
}

func needsLabels(c corev1.ConfigMap) {
	if c.Name == "sky" && c.Labels == nil {
		panic("no labels")
	}
}

func check(t *testing.T, o webhook.Options) reports.Report {
	t.Helper()
	report, err := webhook.Check(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	return report
}

// keys returns the keys of the findings with an outcome.
func keys(report reports.Report, outcomes ...reports.Outcome) []string {
	var all []string
	for _, r := range report.Results {
		for _, f := range r.Failures {
			if slices.Contains(outcomes, r.Outcome) {
				all = append(all, f.Key)
			}
		}
	}
	return all
}

func text(report reports.Report) string {
	var out strings.Builder
	_ = output.WriteText(&out, report, reports.TextOptions{})
	return out.String()
}

func TestCorrectWebhook(t *testing.T) {
	t.Parallel()
	o := project(t, nil, nil)
	o.Strict = true
	if got := text(webhook.Run(t, o)); strings.Count(got, "\n") > 10 || !strings.HasSuffix(got, "\npassed\n") {
		t.Errorf("want at most ten lines, of which the last is passed:\n%s", got)
	}
}

func TestWebhookThatRegistersItself(t *testing.T) {
	t.Parallel()
	o := project(t, needsShape, map[string]string{"gatehouse.yaml": "samples: {admitted: [blue.yaml]}"})
	newHandler := o.Handler
	o.Focus, o.Handler = "contract.answers", func(e webhook.Environment) (http.Handler, error) {
		var configuration admissionregistrationv1.ValidatingWebhookConfiguration
		if err := yaml.Unmarshal([]byte(colors), &configuration); err != nil {
			return nil, err
		}
		client := kubernetes.NewForConfigOrDie(e.RESTConfig).AdmissionregistrationV1().ValidatingWebhookConfigurations()
		if _, err := client.Create(t.Context(), &configuration, metav1.CreateOptions{}); err != nil {
			return nil, err
		}
		return newHandler(e)
	}
	if report := check(t, o); len(keys(report, reports.Fail)) != 1 {
		t.Errorf("want one failure:\n%s", text(report))
	}
}

// TestFindingIsShrunkAndReplayed follows one bug from its finding to its fix.
func TestFindingIsShrunkAndReplayed(t *testing.T) {
	t.Parallel()
	var isFixed atomic.Bool
	o := project(t, func(c corev1.ConfigMap) {
		if !isFixed.Load() {
			needsShape(c)
		}
	}, nil)
	report := check(t, o)
	want := []string{"contract.answers colors.example.com: CREATE: v1 ConfigMap sky without data.shape"}
	if diff := cmp.Diff(want, keys(report, reports.Fail, reports.Warn)); diff != "" {
		t.Fatalf("findings (-want +got):\n%s", diff)
	}
	f := report.Results[slices.IndexFunc(report.Results, func(r reports.Result) bool { return r.Outcome == reports.Fail })].Failures[0]
	const smallest = "apiVersion: v1\ndata:\n  color: blue\nkind: ConfigMap\nmetadata:\n  name: sky\n  namespace: gatehouse-check\n"
	if f.Object != smallest || !strings.Contains(f.Advice, "Compare a pointer with nil") {
		t.Errorf("got the advice %q and the object\n%s", f.Advice, f.Object)
	}
	if review, err := os.ReadFile(f.Review); !strings.Contains(string(review), `"data":{"color":"blue"}`) {
		t.Errorf("got the review %s and the error %v", review, err)
	}
	replay := webhook.Options{Replay: f.Case, Handler: o.Handler}
	if again := check(t, replay); !slices.Equal(keys(again, reports.Fail), want) {
		t.Errorf("the replay does not fail in the same way:\n%s", text(again))
	}
	if isFixed.Store(true); check(t, replay).ExitStatus != 0 {
		t.Error("the replay fails after the fix")
	}
}

func TestBaseline(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "baseline")
	run := func(bug func(corev1.ConfigMap), writes bool) reports.Report {
		o := project(t, bug, nil)
		o.Focus, o.Baseline, o.WriteBaseline = "contract.answers", path, writes
		return check(t, o)
	}
	written, known := run(needsShape, true), run(needsShape, false)
	if written.ExitStatus != 0 || known.ExitStatus != 0 ||
		len(keys(known, reports.KnownFail)) != 1 {
		t.Errorf("the finding in the baseline is not known:\n%s%s", text(written), text(known))
	}
	both := run(func(c corev1.ConfigMap) { needsShape(c); needsLabels(c) }, false)
	if got := keys(both, reports.Fail); len(got) != 1 || !strings.HasSuffix(got[0], "without metadata.labels.a") {
		t.Errorf("want only the new bug as a failure:\n%s", text(both))
	}
	if fixed := strings.Join(run(nil, false).Webhook.Notes, "\n"); !strings.Contains(fixed, "removed from the baseline: contract.answers") {
		t.Errorf("the notes do not name the entry that no longer occurs:\n%s", fixed)
	}
	short := project(t, nil, nil)
	short.Focus, short.Baseline, short.Inputs = "contract.answers", path, 1
	if notes := strings.Join(check(t, short).Webhook.Notes, "\n"); strings.Contains(notes, "baseline") {
		t.Errorf("the notes name an entry that was not tried:\n%s", notes)
	}
}

func TestSlowWebhookHasTheSameFindings(t *testing.T) {
	t.Parallel()
	var found [][]string
	var notes [][]string
	for _, delay := range []time.Duration{0, 20 * time.Millisecond} {
		o := project(t, func(c corev1.ConfigMap) { time.Sleep(delay); needsShape(c); needsLabels(c) }, nil)
		o.Focus = "contract.answers"
		report := check(t, o)
		found, notes = append(found, keys(report, reports.Fail)), append(notes, report.Webhook.Notes)
	}
	if len(found[0]) != 2 || !slices.Equal(found[0], found[1]) || !slices.Equal(notes[0], notes[1]) {
		t.Errorf("got the findings %q and the notes %q", found, notes)
	}
}

// TestNothingPassesWithoutAnswers checks that no rule about a running webhook passes if it cannot be reached.
func TestNothingPassesWithoutAnswers(t *testing.T) {
	t.Parallel()
	neverStarts := project(t, nil, map[string]string{
		"gatehouse.yaml": `{manifests: [colors.yaml], run: {command: [sleep, "60"], env: {PORT: "${port}"}, ready: {timeout: 100ms}}}`,
	})
	neverStarts.Handler = nil
	wrongPath := project(t, nil, nil)
	wrongPath.Handler = func(webhook.Environment) (http.Handler, error) { return http.NotFoundHandler(), nil }
	unmatched := project(t, nil, map[string]string{
		"gatehouse.yaml": "manifests: [colors.yaml]", "colors.yaml": strings.Replace(colors, "configmaps", "events", 1),
	})
	for want, o := range map[string]webhook.Options{
		"contract.process.starts": neverStarts, "contract.endpoint.path": wrongPath,
		"contract.samples.reached": unmatched,
	} {
		report := check(t, o)
		if !slices.ContainsFunc(keys(report, reports.Fail, reports.Warn), func(key string) bool {
			return strings.HasPrefix(key, want)
		}) {
			t.Errorf("no finding of %s:\n%s", want, text(report))
		}
		if report.ExitStatus == 0 {
			t.Errorf("the check passes with a finding of %s", want)
		}
		for _, r := range report.Results {
			id := r.Behaviors[0]
			isAboutManifests := strings.HasPrefix(id, "contract.registration.") && id != "contract.registration.match-conditions"
			if r.Outcome == reports.Pass && !isAboutManifests && id != "contract.process.starts" {
				t.Errorf("%s passes beside %s", id, want)
			}
		}
	}
}

func TestHangingWebhookFails(t *testing.T) {
	t.Parallel()
	o := project(t, nil, map[string]string{
		"gatehouse.yaml": "{manifests: [colors.yaml], samples: {admitted: [blue.yaml]}}",
		"colors.yaml":    colors + "  timeoutSeconds: 1\n",
	})
	var calls atomic.Int32
	o.Focus, o.Handler = "contract.answers", func(webhook.Environment) (http.Handler, error) {
		return http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			calls.Add(1)
			_, _ = io.Copy(io.Discard, r.Body) // so that the server notices the end of the request
			<-r.Context().Done()
		}), nil
	}
	if report := check(t, o); report.ExitStatus != 1 || calls.Load() > 3 {
		t.Errorf("want a failure after at most 3 calls, got %d calls and\n%s", calls.Load(), text(report))
	}
}

func TestDeniedSampleMustReachTheWebhook(t *testing.T) {
	t.Parallel()
	o := project(t, nil, map[string]string{
		"gatehouse.yaml": "{manifests: [colors.yaml], samples: {denied: [{file: red.yaml}]}}",
		"red.yaml":       "{apiVersion: v1, kind: ConfigMap, metadata: {name: Not_A_Name}}",
	})
	o.Focus = "contract.samples.denied"
	if report := check(t, o); report.Total.CaseCounts.Pass > 0 {
		t.Errorf("the rule passes, although only the API server rejects the sample:\n%s", text(report))
	}
}

func TestUselessInputIsAnError(t *testing.T) {
	t.Parallel()
	const saved = "failures/1/case.yaml"
	for want, files := range map[string]map[string]string{
		"blue.yaml has no objects": {"blue.yaml": "# nothing"},
		`unknown field "date"`:     {"blue.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, date: {}}"},
		"standard input is empty":  {"gatehouse.yaml": `manifests: ["-"]`},
		`"contract.x" is no rule`:  {saved: "{rule: contract.x, origin: contract.answers}"},
		"object is missing":        {saved: "{rule: contract.answers, origin: contract.answers}"},
		"dir: stat":                {"gatehouse.yaml": `{manifests: [colors.yaml], run: {command: [sleep, "${port}"], dir: typo}}`},
	} {
		o := project(t, nil, files)
		if files[saved] != "" {
			o.Replay = filepath.Join(filepath.Dir(o.ConfigFile), filepath.Dir(saved))
		}
		if strings.Contains(files["gatehouse.yaml"], "run:") {
			o.Handler = nil
		}
		if _, err := webhook.Check(t.Context(), o); !errors.As(err, new(*reports.InputError)) ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("got the error %v, want one with %q", err, want)
		}
	}
}

func TestRejectedConfiguration(t *testing.T) {
	t.Parallel()
	for want, replacer := range map[string]*strings.Replacer{
		"sideEffects":           strings.NewReplacer("None", "Some"),
		`unknown field "webhoo`: strings.NewReplacer("  sideEffects", "  scope: Namespaced\n  sideEffects"),
		"do not serve":          strings.NewReplacer("k8s.io/v1", "k8s.io/v1beta1"),
		"matchConditions":       strings.NewReplacer("  sideEffects", "  matchConditions: [{name: a, expression: a ==}]\n  sideEffects"),
	} {
		o := project(t, nil, map[string]string{"colors.yaml": replacer.Replace(colors)})
		o.Focus = "contract.registration.accepted"
		got := strings.Join(strings.Fields(text(check(t, o))), " ")
		if !strings.Contains(got, want) || !strings.Contains(got, "failed: 1 bug") {
			t.Errorf("want a failure with %q, got %s", want, got)
		}
	}
}

func TestAuthorsCases(t *testing.T) {
	t.Parallel()
	o := project(t, nil, map[string]string{
		"gatehouse.yaml": "{manifests: [colors.yaml], fixtures: [tables]}",
		"tables/colors.yaml": `title: Colors
steps:
- create: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {color: "${color}"}}
  expect: {code: 201}
cases: [{name: blue, set: {color: blue}}, {name: red, set: {color: red}}]
`})
	o.Inputs = 1
	var got []string
	for _, r := range check(t, o).Results {
		if r.Area != webhook.Area {
			got = append(got, fmt.Sprint(filepath.Base(r.ID), " ", r.Outcome))
		}
	}
	if diff := cmp.Diff([]string{"blue pass", "red fail"}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestInterruptedCheckPassesNothing(t *testing.T) {
	t.Parallel()
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	report, err := webhook.Check(ctx, project(t, func(c corev1.ConfigMap) {
		if c.GenerateName != "" {
			interrupt()
		}
	}, nil))
	if counts := report.Total.CaseCounts; !errors.Is(err, context.Canceled) || report.ExitStatus != 3 ||
		counts.NotRun != len(webhook.RuleIDs()) {
		t.Errorf("got the error %v and the counts %+v", err, counts)
	}
}

// TestExample checks that the README shows what the check prints for the example.
func TestExample(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip("the example needs python3")
	}
	report := check(t, webhook.Options{ConfigFile: "example/gatehouse.yaml", Focus: "contract.answers", Inputs: 40})
	got := text(report)
	readme, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	_, shown, _ := strings.Cut(string(readme), "\nFAIL ")
	shown, _, _ = strings.Cut(shown, "    output:")
	if shown == "" || !strings.Contains(got, shown) || !strings.Contains(got, "KeyError: 'labels'") ||
		strings.Contains(got, "pointer") {
		t.Errorf("README.md shows\n%s\nbut the check prints, with the traceback and without advice for Go,\n%s",
			shown, got)
	}
}

func TestSpecs(t *testing.T) {
	o := project(t, needsShape, nil)
	o.Focus = "contract.(answers|registration.timeout-small)"
	if os.Getenv("RUN_SPECS") == "" { // Ginkgo runs one suite in a process, and this one must fail
		command := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestSpecs$", "-ginkgo.no-color")
		command.Env = append(os.Environ(), "RUN_SPECS=1")
		output, _ := command.CombinedOutput()
		for _, want := range []string{"2 Passed | 1 Failed", "[It] contract.answers: No valid request", "panic: no shape"} {
			if !strings.Contains(string(output), want) {
				t.Errorf("the output lacks %q:\n%s", want, output)
			}
		}
		return
	}
	webhook.Specs(o)
	ginkgo.RunSpecs(t, "colors")
}
