package webhook_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/internal/lint"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

func TestGapOfAnUnreachedWebhook(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ old, new, want string }{
		"without its CRDs": {`[""]`, "[stores.example.org]", "in stores.example.org"},
		"with a wildcard": {
			`[""], apiVersions: [v1], resources: [configmaps]`, `[a.example.org], apiVersions: [v1], resources: ["*/*"]`,
			"in a.example.org",
		},
		"with only dead entries": {"configmaps", "pods/exec, pods/log", "no request can match"},
		"without rules":          {colorsRules, "", "has no rules"},
		"without a sample":       {"configmaps", "events", "no request reaches the webhook"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := project(t, nil, map[string]string{"colors.yaml": strings.Replace(colors, test.old, test.new, 1)})
			o.Inputs, o.Samples = webhook.NoInputs, []string{}
			report := checkWithClock(t, o, newFakeClock())
			if len(report.Gaps) != 1 || !strings.Contains(report.Gaps[0].Reason, test.want) {
				t.Errorf("want one gap with %q:\n%s", test.want, text(report))
			}
		})
	}
}

func TestWhatNoRequestCanMatchIsNotAGap(t *testing.T) {
	t.Parallel()
	configuration := strings.Replace(colors, "configmaps", "configmaps, events, pods/exec, pods/log", 1)
	o := project(t, nil, map[string]string{"colors.yaml": configuration})
	o.Inputs = 1
	report := checkWithClock(t, o, newFakeClock())
	if want := []string{"gap resource events of colors.example.com (validating)"}; !slices.Equal(gapKeys(report), want) {
		t.Errorf("got the gaps %q, want %q", gapKeys(report), want)
	}
	got := fmt.Sprint(keys(report, reports.LevelWarning, reports.LevelNote))
	if !strings.Contains(got, "connect-operation") || !strings.Contains(got, "pods/log") {
		t.Errorf("got %s, want the warning, and a note for pods/log", got)
	}
	if section := fmt.Sprint(report.Section); strings.Contains(section, "pods/") {
		t.Errorf("the section lists what the webhook never sees: %s", section)
	}
}

// TestEachServedWriteIsMatchable compares lint.MatchableResources with the verbs in discovery.
func TestEachServedWriteIsMatchable(t *testing.T) {
	t.Parallel()
	instance, err := webhook.Start(t.Context(), project(t, nil, nil))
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
	o := project(t, nil, map[string]string{"gatehouse.yaml": "manifests: [colors.yaml]"})
	handle := func(_ context.Context, r admission.Request) admission.Response {
		object := string(r.Object.Raw)
		if r.Operation == "UPDATE" && strings.Contains(object, "example.com/team") {
			t.Errorf("got an update for a variation that only adds a label: %s", object)
		}
		if r.Operation == "UPDATE" && !strings.Contains(object, `"data"`) {
			panic("no data")
		}
		return admission.Denied("never")
	}
	o.Focus, o.Inputs, o.Handler = "contract.answers", 15, func(context.Context, *rest.Config) (http.Handler, error) {
		return &admission.Webhook{Handler: admission.HandlerFunc(handle)}, nil
	}
	if got := text(checkWithClock(t, o, newFakeClock())); !strings.Contains(got, "FAIL contract.answers") {
		t.Errorf("want the crash for the update without data:\n%s", got)
	}
}

func TestApplyIsLikeCreate(t *testing.T) {
	t.Parallel()
	const id = "patch: {apiVersion: v1, kind: ConfigMap, metadata: {name: sky}}"
	applying := func(data string) string {
		return id + ", apply: {apiVersion: v1, kind: ConfigMap, metadata: {name: sky}, data: " + data + "}"
	}
	o := answering(t, func(_ context.Context, r admission.Request) admission.Response {
		return admission.ValidationResponse(r.Operation != "CREATE" || !strings.Contains(string(r.Object.Raw), `"red"`), "not red")
	}, map[string]string{
		"gatehouse.yaml": "{manifests: [colors.yaml], tests: [test.yaml]}",
		"test.yaml": "cases:\n- {name: red, expect: denied, " + applying("{color: red}") + "}\n" +
			"- {name: later, steps: [{" + applying("{color: blue}") + "}, {" + id + ", strategic: {data: {a: b}}}]}",
	})
	o.Focus, o.Inputs = "contract.no-bypass$", 3
	wantMatches(t, allText(checkWithClock(t, o, newFakeClock())), map[string]int{
		"^FAIL contract.no-bypass": 1, "did not vary the patched objects .*: test/later$": 1,
	})
}
