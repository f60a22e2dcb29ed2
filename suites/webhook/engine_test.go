package webhook_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

// These tests have a small policy engine. Its policies are Secrets.

// engine is the controller of a program. It works before each wait of the check and in each
// review, so that no test depends on the speed of the machine.
type engine struct {
	*checktest.Clock
	t *testing.T
	// reconcile gets the names of the policies.
	reconcile func(e *engine, policies []string)

	mu       sync.Mutex
	client   *kubernetes.Clientset
	policies []string
	version  atomic.Int32 // counts their changes
}

func policyNamed(name string) string {
	return "{apiVersion: v1, kind: Secret, metadata: {name: " + name + "}}"
}

// work reconciles if the policies have changed, and returns their names.
func (e *engine) work() (policies []string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	secrets, err := e.client.CoreV1().Secrets("").List(e.t.Context(), metav1.ListOptions{})
	if err != nil {
		e.t.Error(err)
		return nil
	}
	for _, secret := range secrets.Items {
		policies = append(policies, secret.Name)
	}
	if !slices.Equal(policies, e.policies) {
		e.policies = policies
		e.version.Add(1)
		e.reconcile(e, policies)
	}
	return policies
}

// set applies an object, as YAML, or deletes it if it must not exist.
func (e *engine) set(path, object string, mustExist bool) {
	request := e.client.RESTClient().Delete()
	if mustExist {
		request = e.client.RESTClient().Patch(types.ApplyYAMLPatchType).Body([]byte(object)).
			Param("fieldManager", "engine").Param("force", "true")
	}
	if err := request.AbsPath(path).Do(e.t.Context()).Error(); err != nil && mustExist {
		e.t.Error(err)
	}
}

// review denies red objects. It crashes for a ServiceAccount while no policy exists.
func (e *engine) review(r request) admission.Response {
	var object metav1.PartialObjectMetadata
	if err := json.Unmarshal(r.Object.Raw, &object); err != nil {
		return admission.Errored(http.StatusBadRequest, err)
	}
	if len(e.work()) == 0 && r.Kind.Kind == "ServiceAccount" {
		panic("no policy")
	}
	return admission.ValidationResponse(object.Labels["color"] != "red", "not red")
}

// checkEngine checks a project whose program is an engine with all permissions.
func checkEngine(t *testing.T, reconcile func(*engine, []string), p project) reports.Report {
	t.Helper()
	e := &engine{Clock: checktest.NewClock(), t: t, reconcile: reconcile}
	e.OnWait(func(time.Duration) { e.work() })
	p.more, p.clock, p.review, p.inputs = p.more+administrator, e.Clock, e.review, 1
	p.files = map[string]string{"red.yaml": colored("ConfigMap", "red")}
	p.start = func(client *kubernetes.Clientset) error { e.client = client; return nil }
	return p.check(t)
}

func colored(kind, color string) string {
	return fmt.Sprintf("{apiVersion: v1, kind: %s, metadata: {name: %s, labels: {color: %[2]s}}}", kind, color)
}

// blueAndRed returns an allowed and a denied case with a setup.
func blueAndRed(kind, setup string) string {
	return fmt.Sprintf("{name: blue-one, setup: [%s], create: %s}, {name: red-one, setup: [%[1]s], create: %[3]s, "+
		"expect: denied}", setup, colored(kind, "blue"), colored(kind, "red"))
}

// serviceAccountRules lack UPDATE, so users can bypass the webhook.
var serviceAccountRules = checktest.Rule("CREATE", "v1", "serviceaccounts, limitranges")

func addsWebhook(e *engine, policies []string) {
	accounts := configuration{Name: "accounts", Client: colorsURL, Rules: serviceAccountRules}
	e.set(configurations+"/accounts", accounts.String(), len(policies) > 0)
}

func addsRule(e *engine, policies []string) {
	const mustExist = true
	var c configuration
	if len(policies) > 0 {
		c.Rules = serviceAccountRules + ", " + checktest.Rule("CREATE, UPDATE", "v1", "configmaps")
	}
	e.set(configurations+"/colors", c.String(), mustExist)
}

func TestWebhookComesWithASetup(t *testing.T) {
	skipIfShort(t, "it runs the whole check")
	t.Parallel()
	for name, reconcile := range map[string]func(*engine, []string){"accounts": addsWebhook, "colors": addsRule} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withoutPolicy := "{name: free, create: " + colored("ServiceAccount", "red") + ", expect: skipped}"
			p := project{
				cases: blueAndRed("ServiceAccount", policyNamed("a")) + ", " + withoutPolicy + ", " + redIsDenied,
			}
			want := []string{
				"contract.no-bypass " + name + ".example.com update v1 ServiceAccount metadata.labels.color",
			}
			report := checkEngine(t, reconcile, p)
			if got := keys(report, reports.LevelFailure); !slices.Equal(got, want) || len(report.Gaps) > 0 {
				t.Fatalf("got the failures %q, want %q and no gap:\n%s", got, want, text(report))
			}
			section := fmt.Sprint(report.Section)
			wantContains(t, section, "setup objects existed, CREATE of limitranges")
			p.focus = report.Findings[slices.IndexFunc(report.Findings, report.Fails)].Focus
			alone := checkEngine(t, reconcile, p)
			if !slices.Equal(keys(alone, reports.LevelFailure), want) {
				t.Errorf("the printed command does not show the failure:\n%s", text(alone))
			}
		})
	}
}

func TestWebhookComesWithASample(t *testing.T) {
	t.Parallel()
	samples := documents(policyNamed("a"), colored("ServiceAccount", "blue"))
	report := checkEngine(t, addsWebhook, project{samples: samples, focus: "contract.samples.admitted"})
	wantContains(t, fmt.Sprintf("%+v", report.Decisions), "accounts.example.com (validating) Allowed:1 ")
}

func TestRuleOfEachSetupIsLinted(t *testing.T) {
	t.Parallel()
	addsSubresource := func(e *engine, policies []string) {
		c := named("pods", "pods/"+strings.Join(policies, ""))
		c.Client = colorsURL
		e.set(configurations+"/pods", c.String(), len(policies) > 0)
	}
	caseWith := func(policy string) string {
		return "{name: with-" + policy + ", setup: [" + policyNamed(policy) + "], create: red.yaml, expect: denied}"
	}
	p := project{cases: caseWith("exec") + ", " + caseWith("resize"), focus: "connect-operation|with-"}
	report := checkEngine(t, addsSubresource, p)
	wantContains(t, text(report), "the only operation of pods/exec is CONNECT")
}

func TestShortLivedWebhook(t *testing.T) {
	skipIfShort(t, "it runs the whole check")
	t.Parallel()
	const item = "webhook accounts.example.com (validating)"
	policyInAStep := "{name: a, steps: [{create: " + policyNamed("a") + "}, {create: " +
		colored("ServiceAccount", "red") + ", expect: denied}]}"
	var once sync.Once
	for name, test := range map[string]struct {
		reconcile func(*engine, []string)
		cases     string
		// note and gap are the ends of keys.
		note, gap string
	}{
		"for a generated object": {reconcile: addsWebhook, note: item},
		"for an object of the user": {
			reconcile: addsWebhook, cases: "{name: a, create: " + policyNamed("a") + "}", gap: item,
		},
		"for no object": {gap: item, reconcile: func(e *engine, policies []string) {
			once.Do(func() { addsWebhook(e, policies) })
			addsWebhook(e, nil)
		}},
		"for a step of a case": {reconcile: addsWebhook, cases: policyInAStep, gap: "stored " + item},
		"for a slow setup of the user too": {
			cases: "{name: a, setup: [" + policyNamed("slow") + "], create: red.yaml, expect: denied}", gap: item,
			reconcile: func(e *engine, policies []string) {
				isSlow := func(name string) bool { return name == "slow" }
				addsWebhook(e, slices.DeleteFunc(slices.Clone(policies), isSlow))
				version := e.version.Load()
				e.AfterFunc(9*time.Second, func() {
					if e.version.Load() == version {
						addsWebhook(e, policies)
					}
				})
			},
		},
		"a rule for a step of a case": {
			reconcile: addsRule, cases: policyInAStep,
			gap: "resource serviceaccounts of colors.example.com (validating)",
		},
		"a rule for a generated object": {
			reconcile: addsRule, note: "resource limitranges of colors.example.com (validating)",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			forPolicies := named("policies", "secrets, configmaps")
			forPolicies.Client = colorsURL
			report := checkEngine(t, test.reconcile, project{
				more: forPolicies.String(), cases: redIsDenied + ", " + test.cases,
			})
			wantContains(t, fmt.Sprint(report.Section), ", CREATE of limitranges")
			if want := reports.Count(report.Tallies()[0].All, "webhook"); !strings.HasPrefix(report.Subject, want) {
				t.Errorf("got the title %q, but the verdict counts %s", report.Subject, want)
			}
			isNote := func(f reports.Finding) bool {
				return f.Key == "webhook.stored "+test.note &&
					strings.HasSuffix(f.Message, "Secret gatehouse-secrets-v1")
			}
			if test.note != "" && (!slices.ContainsFunc(report.Findings, isNote) || len(report.Gaps) > 0) {
				t.Errorf("want a note that names the object, and no gap:\n%s", text(report))
			}
			if test.gap != "" && !slices.Contains(gapKeys(report), "gap "+test.gap) {
				t.Errorf("got the gaps %q, want %q", gapKeys(report), test.gap)
			}
		})
	}
}

const limit = "{apiVersion: rules.example.com/v1, kind: Limit, metadata: {name: a}}"

// definesKind needs longer than the wait for caches.
func definesKind(e *engine, policies []string) {
	const path = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/limits.rules.example.com"
	const crd = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: limits.rules.example.com}
spec:
  group: rules.example.com
  scope: Cluster
  names: {kind: Limit, plural: limits}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]`
	e.AfterFunc(time.Duration(len(policies))*2*time.Second, func() { e.set(path, crd, len(policies) > 0) })
}

func TestSetupWaitsForAKind(t *testing.T) {
	t.Parallel()
	for focus, want := range map[string]string{
		"-one": "passed: checked 2 of 2 cases", "contract.no-bypass": "kind: Limit",
	} {
		report := checkEngine(t, definesKind, project{
			webhook: validating("CREATE", "v1", "configmaps"),
			cases:   blueAndRed("ConfigMap", policyNamed("a")+", "+limit), focus: focus,
		})
		wantContains(t, allText(report), want)
	}
}

func TestAdviceForAKindThatNeverComes(t *testing.T) {
	t.Parallel()
	const audit = "---\n{apiVersion: v1, kind: Pod, metadata: {name: audit}, spec: {containers: [{name: a, image: a}]}}"
	p := project{more: audit, cases: blueAndRed("ConfigMap", limit), focus: "red-one|contract.no-bypass"}
	report := checkEngine(t, definesKind, p)
	if report.Verdict != reports.VerdictFailed ||
		!strings.Contains(report.Findings[0].Fix, "did not start them: Pod audit") {
		t.Errorf("want a failure that names the workload:\n%s", text(report))
	}
	if notes := keys(report, reports.LevelNote); !slices.Contains(notes, "webhook.pod setup") {
		t.Errorf("got the notes %q, want one that the rule ran without the object", notes)
	}
}

func TestForbiddenRequestForAGeneratedName(t *testing.T) {
	t.Parallel()
	o := project{samples: blue, focus: "contract.process.permissions", start: func(client *kubernetes.Clientset) error {
		for _, path := range []string{"gatehouse", "namespaces/gatehouse/secrets/gatehouse", "widgets"} {
			client.RESTClient().Get().AbsPath("/api/v1", path).Do(t.Context())
		}
		return nil
	}}.options(t)
	report := check(t, o)
	hasNote := slices.Contains(keys(report, reports.LevelNote), o.Focus+" GET/gatehouse")
	if want := []string{o.Focus + " GET/secrets", o.Focus + " GET/widgets"}; !hasNote ||
		!slices.Equal(keys(report, reports.LevelWarning), want) {
		t.Errorf("want a note, and the warnings %q:\n%s", want, text(report))
	}
}
