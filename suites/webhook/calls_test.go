package webhook_test

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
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

// This file tests that each wrong answer is in the report, whichever part of the run has caused it.

// answering returns the options of the project with one webhook, whose manifests have some replacements.
func answering(t *testing.T, handle admission.HandlerFunc, files map[string]string,
	replacements ...string,
) webhook.Options {
	files["colors.yaml"] = strings.NewReplacer(replacements...).Replace(colors)
	o := project(t, nil, files)
	o.Handler = func(*rest.Config) (http.Handler, error) { return &admission.Webhook{Handler: handle}, nil }
	return o
}

const onlySamples = "{manifests: [colors.yaml], samples: [blue.yaml]}"

// TestNoCrashIsLost lets the webhook crash once, in each call of a run in turn.
func TestNoCrashIsLost(t *testing.T) {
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
		if report, _ := run(i + 1); len(keys(report, reports.LevelWarning, reports.LevelFailure)) != 1 {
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
	if got := text(report); report.Verdict != reports.VerdictPassed || !strings.Contains(got, "calls failed, but no API server") {
		t.Errorf("want a pass with a note:\n%s", got)
	}
}

func TestCrashWithAnotherSampleIsAFailure(t *testing.T) {
	t.Parallel()
	o := shop(t, 0, map[string]string{
		"gatehouse.yaml": "{manifests: [shop.yaml], samples: [samples.yaml]}",
		"samples.yaml":   "{apiVersion: v1, kind: Secret, metadata: {name: db}}\n---\n" + configMap("web", ""),
	})
	o.Handler = func(config *rest.Config) (http.Handler, error) {
		secrets := kubernetes.NewForConfigOrDie(config).CoreV1()
		handle := func(ctx context.Context, r admission.Request) admission.Response {
			if _, err := secrets.Secrets(r.Namespace).Get(ctx, "db", metav1.GetOptions{}); err == nil {
				panic("the Secret is empty")
			}
			return admission.Allowed("")
		}
		return &admission.Webhook{Handler: admission.HandlerFunc(handle)}, nil
	}
	o.Inputs = -1
	if report := check(t, o); len(keys(report, reports.LevelFailure)) != 1 {
		t.Errorf("want a failure for the sample:\n%s", text(report))
	}
}

func TestPatchWithoutAnEffectIsNoChange(t *testing.T) {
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

func TestInitExpectsNoFault(t *testing.T) {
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
