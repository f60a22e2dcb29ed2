package webhook_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/client-go/discovery"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

func TestGapOfAnUnreachedWebhook(t *testing.T) {
	t.Parallel()
	webhooks := map[string]configuration{ // by the reasons of their gaps
		"configmaps.stores.example.org":  {Name: "crd", Rules: checktest.Rule("CREATE", "stores.example.org/v1", "configmaps")},
		"*/*.a.example.org":              {Name: "wildcard", Rules: checktest.Rule("CREATE", "a.example.org/v1", "*/*")},
		"serves nothing":                 named("dead", "pods/exec, pods/log"),
		"has no rules":                   {Name: "empty", Rules: noRules},
		"no request reaches the webhook": named("unsampled", "events"),
	}
	p := project{cases: redIsDenied, inputs: webhook.NoInputs}
	for _, reason := range slices.Sorted(maps.Keys(webhooks)) {
		c := webhooks[reason]
		c.Client = colorsURL
		p.more += c.String()
	}
	report := p.check(t)
	for reason, c := range webhooks {
		i := slices.Index(gapKeys(report), "gap webhook "+c.Name+".example.com (validating)")
		if i < 0 || len(report.Gaps) != len(webhooks) || !strings.Contains(fmt.Sprint(report.Gaps[i]), reason) {
			t.Errorf("want one gap for each webhook, and for %s one with %q:\n%s", c.Name, reason, text(report))
		}
	}
}

func TestWhatNoRequestCanMatchIsNotAGap(t *testing.T) {
	t.Parallel()
	report := project{
		webhook: named("colors", "configmaps, events, pods/exec, pods/log"), samples: blue, cases: redIsDenied,
		only: "answers$|registration", inputs: 1,
	}.check(t)
	if want := []string{"gap resource events of colors.example.com (validating)"}; !slices.Equal(gapKeys(report), want) {
		t.Errorf("got the gaps %q, want %q", gapKeys(report), want)
	}
	got := fmt.Sprint(keys(report, reports.LevelWarning, reports.LevelNote))
	wantContains(t, got, "connect-operation", "pods/log")
	if section := fmt.Sprint(report.Section); strings.Contains(section, "pods/") {
		t.Errorf("the section lists what the webhook never sees: %s", section)
	}
}

// TestEachServedWriteIsMatchable compares lint.MatchableResources with the verbs in discovery.
func TestEachServedWriteIsMatchable(t *testing.T) {
	t.Parallel()
	instance, err := webhook.Start(t.Context(), project{}.options(t))
	if err != nil {
		t.Fatal(err)
	}
	defer instance.Stop()
	core, err := discovery.NewDiscoveryClientForConfigOrDie(instance.RESTConfig()).ServerResourcesForGroupVersion("v1")
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range core.APIResources {
		isConnect := strings.HasSuffix(r.Kind, "Options")
		for _, operation := range []admissionregistrationv1.OperationType{"CREATE", "UPDATE", "DELETE", "CONNECT"} {
			want := slices.Contains(r.Verbs, strings.ToLower(string(operation)))
			if isConnect {
				want = operation == "CONNECT"
			}
			var rule admissionregistrationv1.RuleWithOperations
			rule.Operations = append(rule.Operations, operation)
			rule.APIGroups, rule.Resources = []string{""}, []string{r.Name}
			got := len(lint.MatchableResources(&installation.Installation{}, &installation.Webhook{}, rule)) > 0
			if got != want && (want || strings.Contains(r.Name, "/")) { // the verbs of a main resource are not known
				t.Errorf("%s of %s is matchable: %t, want %t", operation, r.Name, got, want)
			}
		}
	}
}

func TestRepeatedDenialGetsNoUpdate(t *testing.T) {
	t.Parallel()
	p := project{focus: "contract.answers", inputs: 15, review: func(r request) admission.Response {
		if r.Operation == "UPDATE" && r.has("example.com/team") {
			t.Errorf("got an update for a variation that only adds a label: %s", r.Object.Raw)
		}
		panicIf(r.Operation == "UPDATE" && !r.has(`"data"`), "no data")
		return admission.Denied("never")
	}}
	wantContains(t, text(p.check(t)), "FAIL contract.answers")
}

func TestApplyIsLikeCreate(t *testing.T) {
	t.Parallel()
	const id = "patch: {apiVersion: v1, kind: ConfigMap, metadata: {name: sky}}"
	applying := func(data string) string {
		return id + ", apply: {apiVersion: v1, kind: ConfigMap, metadata: {name: sky}, data: " + data + "}"
	}
	p := project{focus: "contract.no-bypass$", inputs: 3, review: func(r request) admission.Response {
		return admission.ValidationResponse(r.Operation != "CREATE" || !r.has(`"red"`), "not red")
	}}
	p.table = "cases:\n- {name: red, expect: denied, " + applying("{color: red}") + "}\n" +
		"- {name: later, steps: [{" + applying("{color: blue}") + "}, {" + id + ", strategic: {data: {a: b}}}]}"
	wantMatches(t, allText(p.check(t)), map[string]int{
		"^FAIL contract.no-bypass": 1, "did not vary the patched objects .*: test/later$": 1,
	})
}
