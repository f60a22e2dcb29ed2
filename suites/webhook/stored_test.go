package webhook_test

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

// These tests have programs that write webhook configurations.

const (
	configurations = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"
	colorsURL      = `{url: "https://colors.example.com/"}`
	// noRules is the value of configuration.Rules for an empty list.
	noRules = " "
)

// program sends the requests of a webhook's process.
type program struct {
	t      *testing.T
	client *kubernetes.Clientset
	clock  *checktest.Clock
}

// start is the start of a project.
func (p *program) start(client *kubernetes.Clientset) error {
	p.client = client
	return nil
}

// rulesFor returns the field rules for CREATE and UPDATE of some resources.
func rulesFor(resources string) string { return "rules: [" + named("", resources).Rules + "]" }

// patch writes fields, as YAML, into the webhook of a configuration.
func (p *program) patch(configuration, fields string) {
	body, err := yaml.YAMLToJSON([]byte("webhooks: [{name: colors.example.com, " + fields + "}]"))
	if err == nil {
		err = p.client.RESTClient().Patch(types.StrategicMergePatchType).AbsPath(configurations, configuration).
			Body(body).Do(context.Background()).Error()
	}
	if err != nil {
		p.t.Error(err)
	}
}

func (p *program) delete(configuration string) {
	p.client.RESTClient().Delete().AbsPath(configurations, configuration).Do(context.Background())
}

// copyOfColors is the name of the check's own configuration.
const copyOfColors = "gatehouse-check-b0000"

func TestStoredConfiguration(t *testing.T) {
	skipIfShort(t, "it runs the whole check for many programs")
	t.Parallel()
	other, err := certs.NewAuthority("injector")
	if err != nil {
		t.Fatal(err)
	}
	const exempt = "objectSelector: {matchExpressions: [{key: a, operator: DoesNotExist}]}"
	const policy = `---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: {name: edit}
spec:
  reinvocationPolicy: Never
  matchConstraints:
    resourceRules: [{operations: [CREATE], apiGroups: ["*"], apiVersions: ["*"], resources: [validatingwebhookconfigurations]}]
  mutations: [{patchType: JSONPatch, jsonPatch: {expression: '[JSONPatch{op: "add", %s}]'}}]
---
{apiVersion: admissionregistration.k8s.io/v1, kind: MutatingAdmissionPolicyBinding, metadata: {name: edit}, spec: {policyName: edit}}`
	for name, test := range map[string]struct {
		webhook     configuration
		more, cases string
		// atStart runs before the first review, and inReview in the one with each number for the sample.
		atStart  func(*program)
		inReview func(_ *program, number int32)
		verdict  reports.Verdict
		want     string
	}{
		"writes its rules": {
			webhook: configuration{Rules: noRules},
			atStart: func(p *program) {
				p.clock.AfterFunc(300*time.Millisecond, func() { p.patch("colors", rulesFor("configmaps")) })
			},
			verdict: reports.VerdictPassed, want: "the program set the webhook's rules",
		},
		"adds a selector": {
			cases:   "{name: exempt, create: red.yaml, merge: {metadata: {labels: {a: b}}}, expect: skipped}",
			atStart: func(p *program) { p.patch("colors", exempt) },
			verdict: reports.VerdictPartial, want: "no request for the sample reaches a webhook",
		},
		"writes a faulty webhook rule": {
			atStart: func(p *program) { p.patch("colors", rulesFor("configmaps, Pods")) },
			verdict: reports.VerdictPassed, want: "(at run time, the program set the webhook's rules)",
		},
		"deletes its configuration": {
			atStart: func(p *program) { p.delete("colors") },
			verdict: reports.VerdictFailed, want: "the program deleted the webhook",
		},
		"deletes it during the checks": {
			inReview: func(p *program, _ int32) { p.delete("colors") },
			verdict:  reports.VerdictFailed, // for the write during a dry run
			want:     "NOT CHECKED webhook colors.example.com (validating) the program deleted the webhook",
		},
		"crashes, and then exempts the sample": {
			inReview: func(p *program, number int32) {
				if number == 1 {
					p.patch("colors", exempt)
				}
				panic("a bug")
			},
			verdict: reports.VerdictFailed, want: "FAIL contract.answers",
		},
		"keeps changing it": {
			inReview: func(p *program, number int32) {
				p.patch("colors", fmt.Sprintf(`matchConditions: [{name: a, expression: "%d > 0"}]`, number))
			},
			verdict: reports.VerdictFailed, // for the write during a dry run
			want:    "NOT CHECKED webhook colors.example.com (validating) the program keeps rewriting its webhook",
		},
		"keeps changing it after the cases": {
			inReview: func(p *program, number int32) {
				p.patch("colors", fmt.Sprintf(`matchConditions: [{name: a, expression: "%d > 0"}]`, number))
			},
			verdict: reports.VerdictFailed, // likewise
			want:    "the program changed its webhook configurations after the case ran",
		},
		"patches the copy of the check": {
			inReview: func(p *program, _ int32) { p.patch(copyOfColors, exempt) },
			verdict:  reports.VerdictError, want: copyOfColors + ", which Gatehouse created to call the webhook",
		},
		"deletes the copy": {
			inReview: func(p *program, _ int32) { p.delete(copyOfColors) },
			verdict:  reports.VerdictError, want: "which Gatehouse created to call the webhook",
		},
		"injects its issuer into the copy": {
			inReview: func(p *program, _ int32) {
				p.patch(copyOfColors, "clientConfig: {caBundle: "+base64.StdEncoding.EncodeToString(other.PEM())+"}")
			},
			verdict: reports.VerdictPassed,
		},
		"has a policy that changes the copy": {
			more:    fmt.Sprintf(policy, `path: "/webhooks/0/rules/0/operations", value: ["CREATE"]`),
			verdict: reports.VerdictError, want: "which Gatehouse created to call the webhook",
		},
		"has a policy that labels the copy": {
			more: fmt.Sprintf(policy, `path: "/metadata/labels", value: {"a": "b"}`), verdict: reports.VerdictPassed,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := &program{t: t, clock: checktest.NewClock()}
			var reviews atomic.Int32
			tested := project{
				webhook: test.webhook, more: administrator + test.more, samples: blue,
				cases: redIsDenied + ", " + test.cases,
				clock: p.clock, only: "answers$|samples|registration|no-side-effects", inputs: 1,
				start: func(client *kubernetes.Clientset) error {
					p.client = client
					if test.atStart != nil {
						test.atStart(p)
					}
					return nil
				},
				bug: func(c corev1.ConfigMap) {
					if test.inReview != nil && c.Name == "sky" {
						test.inReview(p, reviews.Add(1))
					}
				},
			}
			report, _ := tested.run(t, tested.options(t)) // the report has the error
			got := oneLine(allText(report))
			if report.Verdict != test.verdict || !strings.Contains(got, test.want) {
				t.Errorf("want %s with %q, got:\n%s", test.verdict, test.want, text(report))
			}
		})
	}
}

func TestPathOfAConversionIsStored(t *testing.T) {
	t.Parallel()
	mux := http.NewServeMux()
	mux.HandleFunc("/convert", converting)
	wantPassed(t, project{
		manifests: checktest.With(notesCRD, conversionAt("name: notes, namespace: shop")) + administrator, handler: mux,
		start: func(client *kubernetes.Clientset) error {
			return patchConversion(client, `{"service": {"path": "/convert"}}`)
		},
		focus: "contract.round-trip.answers", inputs: 5,
	}.options(t))
}

func TestWebhooksWithOneName(t *testing.T) {
	t.Parallel()
	const second = "second/colors.example.com (validating)"
	at := func(path string) configuration {
		return configuration{Client: "{url: 'https://colors.example.com" + path + "'}"}
	}
	for name, test := range map[string]struct {
		first, second configuration
		want          []string
	}{
		"one is not reached": {second: named("", "events"), want: []string{"gap webhook " + second}},
		"the first one gives an invalid response": {
			first: at("/invalid"), want: []string{"contract.answers colors/colors.example.com (validating) create v1 ConfigMap"},
		},
		"both crash for one request": {
			at("/crash"), at("/crash"),
			[]string{"contract.answers colors/colors.example.com", "contract.answers " + second},
		},
		"a mutating and a validating one have the same bug": {
			named("", "configmaps, Pods"), mutating("CREATE, UPDATE", "v1", "configmaps, Pods"),
			[]string{"colors.example.com (mutating) webhooks[0]", "colors.example.com (validating) webhooks[0]"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test.second.Name, test.second.Webhook = "second", "colors.example.com"
			test.second.Client = cmp.Or(test.second.Client, colorsURL)
			mux := http.NewServeMux()
			mux.Handle("/", reviewing(project{}.denyRed))
			crashing := reviewing(func(r request) admission.Response {
				panicIf(r.Operation == "CREATE" && slices.Contains(r.UserInfo.Groups, "system:masters"), "a bug")
				return admission.Allowed("")
			})
			crashing.RecoverPanic = new(false)
			mux.Handle("/crash", crashing)
			mux.HandleFunc("/invalid", func(w http.ResponseWriter, _ *http.Request) { _, _ = fmt.Fprint(w, "{}") })
			report := project{
				webhook: test.first, more: test.second.String(), samples: blue, cases: redIsDenied, handler: mux,
				only: "answers$|registration", inputs: 1,
			}.check(t)
			got := strings.Join(append(keys(report, reports.LevelFailure, reports.LevelWarning), gapKeys(report)...), "\n")
			for _, want := range test.want {
				wantContains(t, got, want)
			}
		})
	}
}

const (
	onlyLabeled = "objectSelector: {matchLabels: {a: b}}"
	allObjects  = "objectSelector: null"
)

// TestRunPassesACaseThatTheLastConfigurationCures has a program that removes its selector after the
// cases, in the first review of the sample.
func TestRunPassesACaseThatTheLastConfigurationCures(t *testing.T) {
	t.Parallel()
	p := &program{t: t}
	rewrite := sync.OnceFunc(func() { p.patch("colors", allObjects) })
	o := project{
		webhook: configuration{Fields: onlyLabeled}, more: administrator, samples: blue, cases: redIsDenied,
		start: p.start, inputs: webhook.NoInputs,
		bug: func(c corev1.ConfigMap) {
			if c.Name == "sky" {
				rewrite()
			}
		},
	}.options(t)
	var progress strings.Builder
	o.Progress = &progress
	webhook.Run(t, o)
	got := progress.String()
	wantContains(t, got, "found a failure: case", "withdrawn: case")
}

func TestSecondPassIsAnnounced(t *testing.T) {
	t.Parallel()
	for patch, lines := range map[string]int{allObjects: 1, onlyLabeled: 0} {
		p := &program{t: t}
		rewrite := sync.OnceFunc(func() { p.patch("colors", patch) })
		o := project{
			webhook: configuration{Fields: onlyLabeled}, more: administrator, samples: blue,
			start: p.start, bug: func(corev1.ConfigMap) { rewrite() }, inputs: 1,
		}.options(t)
		var progress strings.Builder
		o.Focus, o.Progress = "contract.answers$", &progress
		check(t, o)
		wantMatches(t, progress.String(), map[string]int{"the checks run again": lines})
	}
}

// TestChangeComesAndGoesWithACase has a program that narrows its webhook while a Secret exists.
func TestChangeComesAndGoesWithACase(t *testing.T) {
	skipIfShort(t, "it waits until a program has written its configuration")
	t.Parallel()
	const withSecret = "{name: exempt, setup: [{apiVersion: v1, kind: Secret, metadata: {name: a}}], " +
		"create: red.yaml, expect: skipped}"
	var reviews atomic.Int32
	p, hadSecret := &program{t: t, clock: checktest.NewClock()}, false
	p.clock.OnWait(func(time.Duration) {
		secrets, err := p.client.CoreV1().Secrets("").List(t.Context(), metav1.ListOptions{})
		hasSecret := err == nil && len(secrets.Items) > 0
		switch {
		case hasSecret && !hadSecret:
			p.patch("colors", onlyLabeled)
		case hadSecret && !hasSecret:
			p.clock.AfterFunc(2*time.Second, func() { p.patch("colors", allObjects) })
		}
		hadSecret = hasSecret
	})
	tested := project{
		more: administrator, cases: redIsDenied + ", " + withSecret, inputs: webhook.NoInputs,
		clock: p.clock, start: p.start, bug: func(corev1.ConfigMap) { reviews.Add(1) },
	}
	if report := tested.check(t); report.Verdict != reports.VerdictPassed || reviews.Load() != 1 {
		t.Errorf("got %d reviews, want one and a pass:\n%s", reviews.Load(), text(report))
	}
}
