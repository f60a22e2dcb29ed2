package webhook_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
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
	usual := project{samples: blue, cases: redIsDenied}
	other := usual
	other.webhook.Client = `{url: "https://paint.example.com/"}`
	names := namesInReports(t, usual.options(t))
	if shared := names.Intersection(namesInReports(t, other.options(t))); len(shared) > 0 {
		t.Errorf("both webhooks have %q", sets.List(shared))
	}
	prefixed := usual.options(t)
	prefixed.Reports.JUnitPrefix = "staging"
	if shared := names.Intersection(namesInReports(t, prefixed)); len(shared) > 0 {
		t.Errorf("in spite of the prefix, both runs have %q", sets.List(shared))
	}
}

func TestFailedStartKeepsTheNames(t *testing.T) {
	t.Parallel()
	names, failed := namesInReports(t, operator{}.options(t)), namesInReports(t, operator{mode: "repeats"}.options(t))
	for _, want := range []string{`testsuite name="fakeapi/operator.shop.svc/run"`, `"id": "gatehouse/webhook/operator.shop.svc/"`} {
		if !names.Has(want) || !failed.Has(want) {
			t.Errorf("got %q, and after a failed start %q; want %s in both", sets.List(names), sets.List(failed), want)
		}
	}
}

// denyWithCauses denies each object as prometheus-operator does. One cause repeats the message, and
// one quotes the password of the project. The object sea gets a server error.
func denyWithCauses(r request) admission.Response {
	response := admission.Denied("Rules are not valid")
	response.Result.Details = &metav1.StatusDetails{Causes: []metav1.StatusCause{
		{Field: "data.weight", Message: "correct-horse is not a number"}, {Message: "are not valid"}, {Message: "a is empty"},
		{Field: "data.size", Message: "not valid"},
	}}
	if r.Name == "sea" {
		response.Result.Code = http.StatusInternalServerError
	}
	return response
}

func TestCausesOfADenial(t *testing.T) {
	t.Parallel()
	const password = "---\n{apiVersion: v1, kind: Secret, metadata: {name: a}, stringData: {a: correct-horse}}\n"
	report := project{more: password, samples: blue, review: denyWithCauses, table: `cases:
- {name: cause, create: red.yaml, expect: {denied: "data.weight: correct-horse is not"}}
- {name: message, create: red.yaml, expect: {denied: Rules are}}
- {name: other, create: red.yaml, expect: {denied: b is empty}}
- {name: error, create: red.yaml, merge: {metadata: {name: sea}}, expect: {denied: a is empty}}
- {name: allowed, create: red.yaml, expect: allowed}`, focus: "^test/|contract.samples.admitted"}.check(t)
	wantMatches(t, fmt.Sprint(keys(report, reports.LevelFailure)), map[string]int{
		"test/(cause|message)": 0, "test/other": 1, "test/error": 1, "test/allowed": 1,
		"contract.samples.admitted": 1,
	})
	shown := oneLine(text(report))
	reason := regexp.MustCompile(`Rules are not valid: a is empty; data.size: not valid; data.weight: \S+ is not a number`)
	if strings.Contains(shown, "horse") || len(reason.FindAllString(shown, -1)) < 5 {
		t.Errorf("want the redacted causes in the four failures, and as the actual text, got:\n%s", text(report))
	}
}

func TestWebhooksWithOneHandlerShareAnEntry(t *testing.T) {
	t.Parallel()
	selecting := func(team, path string) string {
		c := mutating("CREATE", "v1", "pods")
		c.Name, c.Client = team, "{url: 'https://agents.example.com/"+path+"'}"
		c.Fields = "objectSelector: {matchLabels: {team: " + team + "}}"
		return c.String()
	}
	podOf := func(team string) string {
		return checktest.With(pod, "metadata: {name: "+team+", labels: {team: "+team+"}}")
	}
	for path, entries := range map[string]int{"": 1, "other": 2} {
		report := project{
			manifests: selecting("a", "") + selecting("b", path), samples: documents(podOf("a"), podOf("b")),
			review: adding("/spec/hostPID", true), focus: "contract.valid-result.pod-security", inputs: 1,
		}.check(t)
		wantMatches(t, text(report), map[string]int{"^WARN contract.valid-result.pod-security": entries})
		if got := keys(report, reports.LevelWarning); len(got) != 2 {
			t.Errorf("got the keys %q, want one for each webhook", got)
		}
	}
}
