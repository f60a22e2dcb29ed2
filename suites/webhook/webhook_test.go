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
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

// register creates a webhook configuration, as a program does.
func register(client *kubernetes.Clientset, c configuration) error {
	return client.RESTClient().Post().AbsPath(configurations).SetHeader("Content-Type", "application/yaml").
		Body([]byte(c.String())).Do(context.Background()).Error()
}

func TestWebhookThatRegistersItself(t *testing.T) {
	t.Parallel()
	p := project{
		files: map[string]string{"gatehouse.yaml": "samples: [blue.yaml]"}, bug: needsShape, focus: "contract.answers",
		inputs: 20,
		start:  func(client *kubernetes.Clientset) error { return register(client, configuration{}) },
	}
	if report := p.check(t); len(keys(report, reports.LevelFailure)) != 1 {
		t.Errorf("want one failure:\n%s", text(report))
	}
}

// TestFindingIsShrunkAndRunsAgain follows one bug from its finding to its fix.
func TestFindingIsShrunkAndRunsAgain(t *testing.T) {
	t.Parallel()
	var isFixed atomic.Bool
	o := project{samples: blue, cases: redIsDenied, bug: func(c corev1.ConfigMap) {
		if !isFixed.Load() {
			needsShape(c)
		}
	}}.options(t)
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
	wantMatches(t, contentOf(filepath.Join(f.Saved.Dir(), "review.json")), map[string]int{`"data":{"color":"blue"}`: 1})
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
		bug := func(c corev1.ConfigMap) { time.Sleep(delay); needsShape(c); needsLabels(c) }
		report := project{samples: blue, cases: redIsDenied, bug: bug, focus: "contract.answers"}.check(t)
		found, notes = append(found, keys(report, reports.LevelFailure)), append(notes, report.Statistics)
	}
	if len(found[0]) != 2 || !slices.Equal(found[0], found[1]) || !slices.Equal(notes[0], notes[1]) {
		t.Errorf("got the findings %q and the notes %q", found, notes)
	}
}

func TestHangingWebhookFails(t *testing.T) {
	skipIfShort(t, "it waits for a slow webhook")
	t.Parallel()
	var calls atomic.Int32
	p := project{webhook: configuration{Fields: "timeoutSeconds: 1"}, samples: blue, focus: "contract.answers"}
	p.handler = http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		calls.Add(1)
		_, _ = io.Copy(io.Discard, r.Body) // so that the server notices the end of the request
		<-r.Context().Done()
	})
	if report := p.check(t); report.ExitStatus != 1 || calls.Load() > 5 { // one is for the saved case
		t.Errorf("want a failure after at most 5 calls, got %d calls and\n%s", calls.Load(), text(report))
	}
}

func TestUselessInputIsAnError(t *testing.T) {
	t.Parallel()
	for want, files := range map[string]map[string]string{
		"blue.yaml has no objects": {"blue.yaml": "# nothing"},
		"no role lets the service": {"colors.yaml": configMap("a", "")},
		"standard input is empty":  {"gatehouse.yaml": `manifests: ["-"]`},
		"on which port":            {"gatehouse.yaml": `{manifests: [colors.yaml], run: {command: [sleep]}}`},
		"dir: stat":                {"gatehouse.yaml": `{manifests: [colors.yaml], run: {command: [sleep, "${port}"], dir: typo}}`},
	} {
		o := project{samples: blue, files: files}.options(t)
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
	for want, manifests := range map[string]string{
		"sideEffects":           configuration{SideEffects: "Some"}.String(),
		`unknown field "webhoo`: configuration{Fields: "scope: Namespaced"}.String(),
		"do not serve":          checktest.With(colors, "apiVersion: admissionregistration.k8s.io/v1beta1"),
		"matchConditions":       configuration{Fields: "matchConditions: [{name: a, expression: a ==}]"}.String(),
	} {
		got := oneLine(text(project{manifests: manifests, focus: "contract.registration.accepted"}.check(t)))
		wantContains(t, got, want, "failed: 1 failure")
	}
}

func TestCorrectWebhook(t *testing.T) {
	t.Parallel()
	o := project{samples: blue, cases: redIsDenied}.options(t)
	o.Strict = true
	report := webhook.Run(t, o)
	report.Waits = "" // a slow machine has this line
	got := text(report)
	if strings.Count(got, "\n") > 8 || !strings.HasSuffix(got, "\npassed: checked 1 of 1 webhook\n") {
		t.Errorf("want at most eight lines, of which the last is passed:\n%s", got)
	}
}

func TestBaseline(t *testing.T) {
	skipIfShort(t, "it sends many requests to a webhook")
	t.Parallel()
	path, config := filepath.Join(t.TempDir(), "baseline.yaml"), project{
		samples: blue, cases: redIsDenied,
	}.options(t).ConfigFile
	run := func(bug func(corev1.ConfigMap), inputs int, writes bool) reports.Report {
		o := project{bug: bug}.options(t)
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
	wantContains(t, text(run(nil, 0, false)), "no longer occurs: contract.answers")
	if short := text(run(nil, 1, false)); strings.Contains(short, "baseline.unused") {
		t.Errorf("a note names an entry that was not tried:\n%s", short)
	}
}

// TestWrittenBaselineLosesOnlyWhatIsFixed has a bug that only one of two samples shows.
func TestWrittenBaselineLosesOnlyWhatIsFixed(t *testing.T) {
	skipIfShort(t, "it sends many requests to a webhook")
	t.Parallel()
	var isFixed atomic.Bool
	p := project{samples: blue, cases: redIsDenied, only: "contract.answers$", bug: func(c corev1.ConfigMap) {
		if !isFixed.Load() && c.Name == "sky" {
			needsShape(c)
		}
	}, files: map[string]string{"sea.yaml": configMap("sea", "shape: flat")}}
	o := p.options(t)
	o.Baseline, o.WriteBaseline = beside(o, "baseline.yaml"), true
	hasEntryAfter := func(sample string) bool {
		o.Samples = []string{beside(o, sample)}
		p.checkWith(t, o)
		return strings.Contains(contentOf(o.Baseline), "-data.shape")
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
	o := project{focus: rule, files: map[string]string{
		"baseline.yaml": "[{key: " + rule + " colors.example.com, reason: slow, expires: 2099-01-01}, {key: contract.order x}]",
	}}.options(t)
	o.Baseline = beside(o, "baseline.yaml")
	report := check(t, o)
	if got := keys(report, reports.LevelNote); report.ExitStatus != 0 || len(got) != 2 ||
		!strings.Contains(got[1], rule) {
		t.Errorf("want a pass with one note about the baseline:\n%s", text(report))
	}
	wantMatches(t, text(report), map[string]int{"checked only the manifests": 1})
}

// TestNothingPassesWithoutResponses checks that no rule about a running webhook passes if it cannot
// be reached.
func TestNothingPassesWithoutResponses(t *testing.T) {
	t.Parallel()
	for want, p := range map[string]project{
		"FAIL contract.endpoint.path": {samples: blue, cases: redIsDenied, handler: http.NotFoundHandler()},
		"checked 0 of 1 webhook":      {webhook: named("colors", "events")},
	} {
		report := p.check(t)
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
	report := project{
		more: named("keys", "secrets").String(), samples: blue, cases: redIsDenied,
		focus: "contract.(harmless-update|process.permissions|endpoint.tls)", inputs: 1,
		bug: func(c corev1.ConfigMap) { panicIf(c.Kind == "Secret", "not a ConfigMap") },
	}.check(t)
	if !strings.Contains(allText(report),
		"keys.example.com (validating): a request for this rule got no valid response") ||
		report.Verdict != reports.VerdictPartial {
		t.Errorf("want the verdict partial:\n%s", text(report))
	}
}

// TestOneWrongOperationIsOneFailure has a patch that removes the volume with the token of a pod.
func TestOneWrongOperationIsOneFailure(t *testing.T) {
	t.Parallel()
	got := text(project{
		webhook: mutating("CREATE", "v1", "pods"), samples: pod, focus: "contract.(samples|valid-result)", inputs: 5,
		review: adding("/spec/volumes", json.RawMessage(`[{"name": "logs", "emptyDir": {}}]`)),
	}.check(t))
	if strings.Count(got, "FAIL ") != 1 || !strings.Contains(got, "The operation replaces all of /spec/volumes") {
		t.Errorf("want one failure that names the operation, got:\n%s", got)
	}
}

// TestGaps checks each kind of item that a request must reach.
func TestGaps(t *testing.T) {
	t.Parallel()
	var once sync.Once
	p := project{
		webhook: named("colors", "configmaps, events, unserved"),
		more:    named("events", "events").String() + administrator,
		samples: documents(blue, configMap("lost, namespace: kube-system", "")), inputs: 1,
		review: func(r request) admission.Response { // it registers a webhook, and removes it again
			once.Do(func() {
				deletion := r.client.RESTClient().Delete().AbsPath(configurations, "late")
				if err := errors.Join(register(r.client, named("late", "nodes")),
					deletion.Do(r.ctx).Error()); err != nil {
					t.Error(err)
				}
			})
			return admission.Allowed("")
		},
	}
	o := p.options(t)
	report := check(t, o)
	want := []string{
		"gap undecided webhook colors.example.com (validating)",
		"gap resource events of colors.example.com (validating)", "gap webhook events.example.com (validating)",
		"gap webhook late.example.com (validating)", "gap sample v1 ConfigMap lost " + beside(o, "blue.yaml"),
	}
	if diff := cmp.Diff(want, gapKeys(report)); diff != "" || !strings.Contains(allText(report), "unserved of colors") {
		t.Errorf("(-want +got):\n%s\n%s", diff, text(report))
	}
}

func TestSavedFindingHasNoSecret(t *testing.T) {
	t.Parallel()
	const password = "Y29ycmVjdC1ob3JzZQ=="
	report := project{
		webhook: named("colors", "secrets"), focus: "contract.answers", inputs: 20,
		samples: "{apiVersion: v1, kind: Secret, metadata: {name: db}, data: {user: amFuZQ==, password: " + password + "}}",
		bug: func(c corev1.ConfigMap) {
			panicIf(c.Data["password"] == password && c.Data["user"] == "", "cannot log in with "+password)
		},
	}.check(t)
	if len(report.Findings) != 1 {
		t.Fatalf("want one finding:\n%s", text(report))
	}
	wantMatches(t, filesIn(t, report.Findings[0].Saved.Dir()), map[string]int{password: 0})
}

// TestRunFailsWithTheCommand runs Run in another process, for a webhook that nothing reaches.
func TestRunFailsWithTheCommand(t *testing.T) {
	t.Parallel()
	if os.Getenv("RUN_UNREACHED") != "" {
		webhook.Run(t, project{webhook: named("colors", "events")}.options(t))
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
	report, err := webhook.Check(ctx, project{samples: blue, cases: redIsDenied, bug: func(c corev1.ConfigMap) {
		if c.GenerateName != "" {
			interrupt()
		}
	}}.options(t))
	hasRule := slices.ContainsFunc(report.Checked, func(item reports.Item) bool { return item.Kind == reports.KindRule })
	if !errors.Is(err, context.Canceled) || report.ExitStatus != 3 || hasRule {
		t.Errorf("got the error %v and\n%s", err, text(report))
	}
}
