package webhook_test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	admissionv1 "k8s.io/api/admission/v1"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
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
		"gatehouse.yaml": "manifests: [colors.yaml]\nsamples: [blue.yaml]\ntests: [test.yaml]",
		"test.yaml":      "{cases: [{create: red.yaml, expect: {denied: not red}}]}",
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
		Handler: func(context.Context, *rest.Config) (http.Handler, error) {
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
	wantFixes(t, report)
	return report
}

func wantFixes(t *testing.T, report reports.Report) {
	t.Helper()
	for _, gap := range report.Gaps {
		if gap.Fix == "" {
			t.Errorf("%s has no fix", gap.Key)
		}
	}
}

// keys returns the keys of the findings with some levels that the baseline does not accept.
func keys(report reports.Report, levels ...reports.Level) []string {
	var all []string
	for _, f := range report.Findings {
		if slices.Contains(levels, f.Level) && f.Accepted == "" {
			all = append(all, f.Key)
		}
	}
	return all
}

func gapKeys(report reports.Report) []string {
	var all []string
	for _, gap := range report.Gaps {
		all = append(all, gap.Key)
	}
	return all
}

func text(report reports.Report) string {
	var out strings.Builder
	_ = output.WriteText(&out, report, reports.TextOptions{})
	return out.String()
}

// allText returns what a terminal shows with --all.
func allText(report reports.Report) string {
	var out strings.Builder
	_ = output.WriteText(&out, report, reports.TextOptions{All: true})
	return out.String()
}

func TestWebhookThatRegistersItself(t *testing.T) {
	t.Parallel()
	o := project(t, needsShape, map[string]string{"gatehouse.yaml": "samples: [blue.yaml]"})
	newHandler := o.Handler
	o.Focus, o.Handler = "contract.answers", func(ctx context.Context, config *rest.Config) (http.Handler, error) {
		var configuration admissionregistrationv1.ValidatingWebhookConfiguration
		if err := yaml.Unmarshal([]byte(colors), &configuration); err != nil {
			return nil, err
		}
		client := kubernetes.NewForConfigOrDie(config).AdmissionregistrationV1().ValidatingWebhookConfigurations()
		if _, err := client.Create(t.Context(), &configuration, metav1.CreateOptions{}); err != nil {
			return nil, err
		}
		return newHandler(ctx, config)
	}
	if report := check(t, o); len(keys(report, reports.LevelFailure)) != 1 {
		t.Errorf("want one failure:\n%s", text(report))
	}
}

// TestFindingIsShrunkAndRunsAgain follows one bug from its finding to its fix.
func TestFindingIsShrunkAndRunsAgain(t *testing.T) {
	t.Parallel()
	var isFixed atomic.Bool
	o := project(t, func(c corev1.ConfigMap) {
		if !isFixed.Load() {
			needsShape(c)
		}
	}, nil)
	report := check(t, o)
	want := []string{"contract.answers colors.example.com create v1 ConfigMap -data.shape"}
	if diff := cmp.Diff(want, keys(report, reports.LevelFailure, reports.LevelWarning)); diff != "" {
		t.Fatalf("findings (-want +got):\n%s", diff)
	}
	f := report.Findings[0]
	const smallest = "apiVersion: v1\ndata:\n  color: blue\nkind: ConfigMap\nmetadata:\n  name: sky\n  namespace: gatehouse-check"
	if f.Evidence[0].Text != smallest || !strings.Contains(f.Fix, "Optional fields may be absent") {
		t.Errorf("got the advice %q and the object\n%s", f.Fix, f.Evidence[0].Text)
	}
	review, err := os.ReadFile(filepath.Join(f.Saved.Dir(), "review.json"))
	if !strings.Contains(string(review), `"data":{"color":"blue"}`) {
		t.Errorf("got the review %s and the error %v", review, err)
	}
	o.Focus = f.Focus
	if again := check(t, o); !slices.Equal(keys(again, reports.LevelFailure), want) {
		t.Errorf("the second run does not fail in the same way:\n%s", text(again))
	}
	isFixed.Store(true)
	if check(t, o).ExitStatus != 0 {
		t.Error("the second run fails after the fix")
	}
}

func TestSlowWebhookHasTheSameFindings(t *testing.T) {
	skipIfShort(t, "it waits for a slow webhook")
	t.Parallel()
	var found [][]string
	var notes [][]string
	for _, delay := range []time.Duration{0, 20 * time.Millisecond} {
		o := project(t, func(c corev1.ConfigMap) { time.Sleep(delay); needsShape(c); needsLabels(c) }, nil)
		o.Focus = "contract.answers"
		report := check(t, o)
		found, notes = append(found, keys(report, reports.LevelFailure)), append(notes, report.Statistics)
	}
	if len(found[0]) != 2 || !slices.Equal(found[0], found[1]) || !slices.Equal(notes[0], notes[1]) {
		t.Errorf("got the findings %q and the notes %q", found, notes)
	}
}

func TestHangingWebhookFails(t *testing.T) {
	skipIfShort(t, "it waits for a slow webhook")
	t.Parallel()
	o := project(t, nil, map[string]string{
		"gatehouse.yaml": "{manifests: [colors.yaml], samples: [blue.yaml]}",
		"colors.yaml":    colors + "  timeoutSeconds: 1\n",
	})
	var calls atomic.Int32
	o.Focus, o.Handler = "contract.answers", func(context.Context, *rest.Config) (http.Handler, error) {
		return http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			calls.Add(1)
			_, _ = io.Copy(io.Discard, r.Body) // so that the server notices the end of the request
			<-r.Context().Done()
		}), nil
	}
	if report := check(t, o); report.ExitStatus != 1 || calls.Load() > 4 {
		t.Errorf("want a failure after at most 4 calls, got %d calls and\n%s", calls.Load(), text(report))
	}
}

func TestUselessInputIsAnError(t *testing.T) {
	t.Parallel()
	for want, files := range map[string]map[string]string{
		"blue.yaml has no objects": {"blue.yaml": "# nothing"},
		"standard input is empty":  {"gatehouse.yaml": `manifests: ["-"]`},
		"on which port":            {"gatehouse.yaml": `{manifests: [colors.yaml], run: {command: [sleep]}}`},
		"dir: stat":                {"gatehouse.yaml": `{manifests: [colors.yaml], run: {command: [sleep, "${port}"], dir: typo}}`},
	} {
		o := project(t, nil, files)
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
		if !strings.Contains(got, want) || !strings.Contains(got, "failed: 1 failure") {
			t.Errorf("want a failure with %q, got %s", want, got)
		}
	}
}

func TestCorrectWebhook(t *testing.T) {
	t.Parallel()
	o := project(t, nil, nil)
	o.Strict = true
	if got := text(webhook.Run(t, o)); strings.Count(got, "\n") > 8 || !strings.HasSuffix(got, "\npassed: checked 1 of 1 webhook\n") {
		t.Errorf("want at most eight lines, of which the last is passed:\n%s", got)
	}
}

func TestBaseline(t *testing.T) {
	skipIfShort(t, "it sends many requests to a webhook")
	t.Parallel()
	path, config := filepath.Join(t.TempDir(), "baseline.yaml"), project(t, nil, nil).ConfigFile
	run := func(bug func(corev1.ConfigMap), inputs int, writes bool) reports.Report {
		o := project(t, bug, nil)
		o.ConfigFile = config
		o.Baseline, o.Inputs, o.WriteBaseline = path, inputs, writes
		return check(t, o)
	}
	if written, known := run(needsShape, 0, true), run(needsShape, 0, false); written.Summary != known.Summary ||
		known.Verdict != reports.VerdictPassed {
		t.Errorf("the baseline does not accept the finding:\n%s%s", text(written), text(known))
	}
	both := run(func(c corev1.ConfigMap) { needsShape(c); needsLabels(c) }, 0, false)
	if got := keys(both, reports.LevelFailure); len(got) != 1 || !strings.HasSuffix(got[0], " -metadata.labels") {
		t.Errorf("want only the new bug as a failure:\n%s", text(both))
	}
	if fixed := text(run(nil, 0, false)); !strings.Contains(fixed, "no longer occurs: contract.answers") {
		t.Errorf("no note names the entry that no longer occurs:\n%s", fixed)
	}
	if short := text(run(nil, 1, false)); strings.Contains(short, "baseline.unused") {
		t.Errorf("a note names an entry that was not tried:\n%s", short)
	}
}

// TestWrittenBaselineLosesOnlyWhatIsFixed has a bug that only one of two samples shows.
func TestWrittenBaselineLosesOnlyWhatIsFixed(t *testing.T) {
	skipIfShort(t, "it sends many requests to a webhook")
	t.Parallel()
	var isFixed atomic.Bool
	o := project(t, func(c corev1.ConfigMap) {
		if !isFixed.Load() && c.Name == "sky" {
			needsShape(c)
		}
	}, map[string]string{"sea.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: sea}, data: {shape: flat}}"})
	dir := filepath.Dir(o.ConfigFile)
	o.Baseline, o.WriteBaseline = filepath.Join(dir, "baseline.yaml"), true
	hasEntryAfter := func(sample string) bool {
		o.Samples = []string{filepath.Join(dir, sample)}
		checkWithClock(t, o, newFakeClock())
		written, _ := os.ReadFile(o.Baseline)
		return strings.Contains(string(written), "-data.shape")
	}
	if !hasEntryAfter("blue.yaml") || !hasEntryAfter("sea.yaml") {
		t.Error("the entry is missing, although the bug is not fixed")
	}
	isFixed.Store(true)
	if hasEntryAfter("blue.yaml") {
		t.Error("the entry stays after the fix")
	}
}

func TestUnusedEntryOfASelectedRule(t *testing.T) {
	t.Parallel()
	const rule = "contract.registration.names-unique"
	o := project(t, nil, map[string]string{
		"baseline.yaml": "[{key: " + rule + " colors.example.com, reason: slow, expires: 2099-01-01}, {key: contract.order x}]",
	})
	o.Focus, o.Baseline = rule, filepath.Join(filepath.Dir(o.ConfigFile), "baseline.yaml")
	report := check(t, o)
	if got := keys(report, reports.LevelNote); report.ExitStatus != 0 || len(got) != 2 ||
		!strings.Contains(got[1], rule) {
		t.Errorf("want a pass with one note about the baseline:\n%s", text(report))
	}
}

// TestNothingPassesWithoutResponses checks that no rule about a running webhook passes if it cannot
// be reached.
func TestNothingPassesWithoutResponses(t *testing.T) {
	t.Parallel()
	wrongPath := project(t, nil, nil)
	wrongPath.Handler = func(context.Context, *rest.Config) (http.Handler, error) { return http.NotFoundHandler(), nil }
	unmatched := project(t, nil, map[string]string{
		"gatehouse.yaml": "manifests: [colors.yaml]", "colors.yaml": strings.Replace(colors, "configmaps", "events", 1),
	})
	for want, o := range map[string]webhook.Options{
		"FAIL contract.endpoint.path": wrongPath, "checked 0 of 1 webhook": unmatched,
	} {
		report := check(t, o)
		if !strings.Contains(text(report), want) || report.ExitStatus == 0 {
			t.Errorf("want %s:\n%s", want, text(report))
		}
		for _, item := range report.Checked {
			id := item.Name
			isAboutManifests := strings.HasPrefix(id, "contract.registration.") && id != "contract.registration.match-conditions"
			if item.Kind == reports.KindRule && !isAboutManifests && id != "contract.process.starts" {
				t.Errorf("%s is checked beside %s", id, want)
			}
		}
	}
}

// TestOneBrokenWebhook checks that the rules for its samples are gaps, and that the others are checked.
func TestOneBrokenWebhook(t *testing.T) {
	t.Parallel()
	o := project(t, func(c corev1.ConfigMap) {
		if c.Kind == "Secret" {
			panic("not a ConfigMap")
		}
	}, map[string]string{
		"colors.yaml": colors + "---\n" + strings.NewReplacer("colors", "keys", "configmaps", "secrets").Replace(colors),
	})
	o.Focus, o.Inputs = "contract.(harmless-update|process.permissions|endpoint.tls)", 1
	report := check(t, o)
	if !strings.Contains(allText(report),
		"keys.example.com (validating): a request for this rule got no valid response") ||
		report.Verdict != reports.VerdictPartial {
		t.Errorf("want the verdict partial:\n%s", text(report))
	}
}

// TestOneWrongOperationIsOneFailure has a patch that removes the volume with the token of a pod.
func TestOneWrongOperationIsOneFailure(t *testing.T) {
	t.Parallel()
	forNewPods := strings.NewReplacer("Validating", "Mutating", "configmaps", "pods", ", UPDATE", "")
	o := project(t, nil, map[string]string{
		"gatehouse.yaml": "manifests: [colors.yaml]\nsamples: [pod.yaml]",
		"colors.yaml":    forNewPods.Replace(colors),
		"pod.yaml":       "{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {containers: [{name: a, image: a}]}}",
	})
	setVolumes := func(context.Context, admission.Request) admission.Response {
		response := admission.Allowed("")
		response.PatchType = new(admissionv1.PatchTypeJSONPatch)
		response.Patch = []byte(`[{"op": "add", "path": "/spec/volumes", "value": [{"name": "logs", "emptyDir": {}}]}]`)
		return response
	}
	o.Handler = func(context.Context, *rest.Config) (http.Handler, error) {
		return &admission.Webhook{Handler: admission.HandlerFunc(setVolumes)}, nil
	}
	o.Focus, o.Inputs = "contract.(samples|valid-result)", 5
	got := text(check(t, o))
	if strings.Count(got, "FAIL ") != 1 || !strings.Contains(got, "The operation replaces all of /spec/volumes") {
		t.Errorf("want one failure that names the operation, got:\n%s", got)
	}
}

// TestGaps checks each kind of item that a request must reach.
func TestGaps(t *testing.T) {
	t.Parallel()
	o := project(t, nil, map[string]string{
		"gatehouse.yaml": "{manifests: [colors.yaml], samples: [blue.yaml, system.yaml]}",
		"system.yaml":    "{apiVersion: v1, kind: ConfigMap, metadata: {name: lost, namespace: kube-system}}",
		"colors.yaml": strings.Replace(colors, "[configmaps]", "[configmaps, events, unserved]", 1) + "---\n" +
			strings.NewReplacer("colors", "events", "configmaps", "events").Replace(colors),
	})
	// The process registers a webhook while it answers, and removes it again.
	newHandler := o.Handler
	o.Inputs, o.Handler = 1, func(ctx context.Context, config *rest.Config) (http.Handler, error) {
		var late admissionregistrationv1.ValidatingWebhookConfiguration
		_ = yaml.Unmarshal([]byte(strings.NewReplacer("colors", "late", "configmaps", "nodes").Replace(colors)), &late)
		client := kubernetes.NewForConfigOrDie(config).AdmissionregistrationV1().ValidatingWebhookConfigurations()
		register := sync.OnceFunc(func() {
			_, err := client.Create(t.Context(), &late, metav1.CreateOptions{})
			if err := errors.Join(err, client.Delete(t.Context(), late.Name, metav1.DeleteOptions{})); err != nil {
				t.Error(err)
			}
		})
		handler, err := newHandler(ctx, config)
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			register()
			handler.ServeHTTP(w, r)
		}), err
	}
	admin := "---\n{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, metadata: {name: all}, " +
		"roleRef: {kind: ClusterRole, name: cluster-admin}, subjects: [{kind: Group, name: 'system:serviceaccounts'}]}"
	dir := filepath.Dir(o.ConfigFile)
	manifests, _ := os.ReadFile(filepath.Join(dir, "colors.yaml"))
	if err := os.WriteFile(filepath.Join(dir, "colors.yaml"), append(manifests, admin...), 0o600); err != nil {
		t.Fatal(err)
	}
	report := check(t, o)
	want := []string{
		"gap undecided webhook colors.example.com (validating)",
		"gap resource events of colors.example.com (validating)", "gap webhook events.example.com (validating)",
		"gap webhook late.example.com (validating)", "gap sample v1 ConfigMap lost " + filepath.Join(dir, "system.yaml"),
	}
	if diff := cmp.Diff(want, gapKeys(report)); diff != "" || !strings.Contains(allText(report), "unserved of colors") {
		t.Errorf("(-want +got):\n%s\n%s", diff, text(report))
	}
}

func TestSavedFindingHasNoSecret(t *testing.T) {
	t.Parallel()
	const password = "Y29ycmVjdC1ob3JzZQ=="
	o := project(t, func(c corev1.ConfigMap) {
		if c.Data["password"] == password && c.Data["user"] == "" {
			panic("cannot log in with " + password)
		}
	}, map[string]string{
		"gatehouse.yaml": "{manifests: [colors.yaml], samples: [blue.yaml]}",
		"colors.yaml":    strings.Replace(colors, "configmaps", "secrets", 1),
		"blue.yaml": "{apiVersion: v1, kind: Secret, metadata: {name: db}, data: {user: amFuZQ==, password: " +
			password + "}}",
	})
	o.Focus = "contract.answers"
	report := check(t, o)
	if len(report.Findings) != 1 {
		t.Fatalf("want one finding:\n%s", text(report))
	}
	saved := report.Findings[0].Saved.Dir()
	files, _ := filepath.Glob(filepath.Join(saved, "*"))
	for _, file := range files {
		if data, _ := os.ReadFile(file); strings.Contains(string(data), password) {
			t.Errorf("%s has the password:\n%s", file, data)
		}
	}
}

// TestRunFailsWithTheCommand runs Run in another process, for a webhook that nothing reaches.
func TestRunFailsWithTheCommand(t *testing.T) {
	t.Parallel()
	if os.Getenv("RUN_UNREACHED") != "" {
		webhook.Run(t,
			project(t, nil, map[string]string{"colors.yaml": strings.Replace(colors, "configmaps", "events", 1),
				"gatehouse.yaml": "manifests: [colors.yaml]"}))
		return
	}
	command := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestRunFailsWithTheCommand$")
	command.Env = append(os.Environ(), "RUN_UNREACHED=1")
	if output, err := command.CombinedOutput(); err == nil || !strings.Contains(string(output), "nothing was checked") {
		t.Errorf("got the error %v and\n%s", err, output)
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
	hasRule := slices.ContainsFunc(report.Checked, func(item reports.Item) bool { return item.Kind == reports.KindRule })
	if !errors.Is(err, context.Canceled) || report.ExitStatus != 3 || hasRule {
		t.Errorf("got the error %v and\n%s", err, text(report))
	}
}

func skipIfShort(t *testing.T, reason string) {
	t.Helper()
	if testing.Short() {
		t.Skip("slow: " + reason)
	}
}
