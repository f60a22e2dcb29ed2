package webhook_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gomodules.xyz/jsonpatch/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

// namesInReports runs a check, which may fail, and returns the names by which dashboards know its
// results: the JUnit suites and classes, and the SARIF category.
func namesInReports(t *testing.T, o webhook.Options) sets.Set[string] {
	t.Helper()
	dir := t.TempDir()
	o.Focus, o.Inputs = "^test/|contract.(process.starts|endpoint.tls)", 1
	o.Reports.Dir = dir
	_, _ = webhook.Check(t.Context(), o) // the reports have the error
	name, names := regexp.MustCompile(`(testsuite name=|classname=)"[^"]*"|"id": "gatehouse/[^"]*"`), sets.New[string]()
	for _, file := range []string{"junit.xml", "results.sarif"} {
		text, err := os.ReadFile(filepath.Join(dir, file))
		if err != nil || !name.Match(text) {
			t.Fatalf("got the error %v and the report\n%s", err, text)
		}
		names.Insert(name.FindAllString(string(text), -1)...)
	}
	return names
}

func TestTwoWebhooksShareNoName(t *testing.T) {
	t.Parallel()
	other := map[string]string{"colors.yaml": strings.Replace(colors, "https://colors.", "https://paint.", 1)}
	names := namesInReports(t, project(t, nil, nil))
	if shared := names.Intersection(namesInReports(t, project(t, nil, other))); len(shared) > 0 {
		t.Errorf("both webhooks have %q", sets.List(shared))
	}
	prefixed := project(t, nil, nil)
	prefixed.Reports.JUnitPrefix = "staging"
	if shared := names.Intersection(namesInReports(t, prefixed)); len(shared) > 0 {
		t.Errorf("in spite of the prefix, both runs have %q", sets.List(shared))
	}
}

func TestFailedStartKeepsTheNames(t *testing.T) {
	t.Parallel()
	names, failed := namesInReports(t, operatorProject(t)), namesInReports(t, operatorProject(t, "usual", "repeats"))
	for _, want := range []string{`testsuite name="fakeapi/operator.shop.svc/run"`, `"id": "gatehouse/webhook/operator.shop.svc/"`} {
		if !names.Has(want) || !failed.Has(want) {
			t.Errorf("got %q, and after a failed start %q; want %s in both", sets.List(names), sets.List(failed), want)
		}
	}
}

// denyWithCauses denies each object as prometheus-operator does. One cause repeats the message, and
// one quotes the password of the project.
func denyWithCauses(context.Context, admission.Request) admission.Response {
	response := admission.Denied("Rules are not valid")
	response.Result.Details = &metav1.StatusDetails{Causes: []metav1.StatusCause{
		{Field: "data.weight", Message: "correct-horse is not a number"}, {Message: "are not valid"}, {Message: "a is empty"},
		{Field: "data.size", Message: "not valid"},
	}}
	return response
}

func TestCausesOfADenial(t *testing.T) {
	t.Parallel()
	const password = "---\n{apiVersion: v1, kind: Secret, metadata: {name: a}, stringData: {a: correct-horse}}\n"
	o := answering(t, denyWithCauses, map[string]string{"test.yaml": `cases:
- {name: cause, create: red.yaml, expect: {denied: "data.weight: correct-horse is not"}}
- {name: message, create: red.yaml, expect: {denied: Rules are}}
- {name: other, create: red.yaml, expect: {denied: b is empty}}
- {name: allowed, create: red.yaml, expect: allowed}`}, "v1beta1]\n", "v1beta1]\n"+password)
	o.Focus = "^test/|contract.samples.admitted"
	report := checkWithClock(t, o, newFakeClock())
	wantMatches(t, fmt.Sprint(keys(report, reports.LevelFailure)), map[string]int{
		"test/(cause|message)": 0, "test/other": 1, "test/allowed": 1, "contract.samples.admitted": 1,
	})
	shown := strings.Join(strings.Fields(text(report)), " ")
	reason := regexp.MustCompile(`Rules are not valid: a is empty; data.size: not valid; data.weight: \S+ is not a number`)
	if strings.Contains(shown, "horse") || len(reason.FindAllString(shown, -1)) < 4 {
		t.Errorf("want the redacted causes in each of the three failures, and as the actual text, got:\n%s", text(report))
	}
}

func TestCausesOfAServerErrorDoNotMatch(t *testing.T) {
	t.Parallel()
	o := answering(t, func(ctx context.Context, r admission.Request) admission.Response {
		response := denyWithCauses(ctx, r)
		response.Result.Code = http.StatusInternalServerError
		return response
	}, map[string]string{"test.yaml": "cases: [{create: red.yaml, expect: {denied: a is empty}}]"})
	o.Inputs = webhook.NoInputs
	wantMatches(t, text(checkWithClock(t, o, newFakeClock())), map[string]int{"^FAIL.* test/red": 1})
}

func TestWebhooksWithOneHandlerShareAnEntry(t *testing.T) {
	t.Parallel()
	manifests := fmt.Sprintf(agents, namedStruct, "pods")
	head, hook, _ := strings.Cut(manifests, "webhooks:\n")
	selecting := func(team, path string) string {
		return strings.NewReplacer("name: agents", "name: "+team, `com/"`, `com/`+path+`"`).Replace(hook) +
			"  objectSelector: {matchLabels: {team: " + team + "}}\n"
	}
	pod := func(team string) string {
		return "{apiVersion: v1, kind: Pod, metadata: {name: " + team + ", labels: {team: " + team + "}}, " +
			"spec: {containers: [{name: a, image: a}]}}\n"
	}
	for path, entries := range map[string]int{"": 1, "other": 2} {
		o := project(t, nil, map[string]string{
			"gatehouse.yaml": onlySamples, "blue.yaml": pod("a") + "---\n" + pod("b"),
			"colors.yaml": head + "webhooks:\n" + selecting("a", "") + selecting("b", path),
		})
		o.Focus, o.Inputs = "contract.valid-result.pod-security", 1
		o.Handler = reviewing(func(context.Context, admission.Request) admission.Response {
			return admission.Patched("", jsonpatch.NewOperation("add", "/spec/hostPID", true))
		})
		report := checkWithClock(t, o, newFakeClock())
		wantMatches(t, text(report), map[string]int{"^WARN contract.valid-result.pod-security": entries})
		if got := keys(report, reports.LevelWarning); len(got) != 2 {
			t.Errorf("got the keys %q, want one for each webhook", got)
		}
	}
}
