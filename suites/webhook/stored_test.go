package webhook_test

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/yaml"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

// These tests have programs that write webhook configurations.

const (
	configurations = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"
	administrator  = `
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: colors}
roleRef: {kind: ClusterRole, name: cluster-admin}
subjects: [{kind: Group, name: "system:serviceaccounts"}]
`
	colorsRules = `rules: [{operations: [CREATE, UPDATE], apiGroups: [""], apiVersions: [v1], resources: [configmaps]}]`
)

// program sends the requests of a webhook's process.
type program struct {
	t      *testing.T
	client *kubernetes.Clientset
	clock  *fakeClock
}

// patch writes fields, as YAML, into the webhook of a configuration.
func (p program) patch(configuration, fields string) {
	body, err := yaml.YAMLToJSON([]byte("webhooks: [{name: colors.example.com, " + fields + "}]"))
	if err == nil {
		err = p.client.RESTClient().Patch(types.StrategicMergePatchType).AbsPath(configurations, configuration).
			Body(body).Do(context.Background()).Error()
	}
	if err != nil {
		p.t.Error(err)
	}
}

func (p program) delete(configuration string) {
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
		// manifests are pairs of replacements in them, and more is appended.
		manifests   []string
		more, cases string
		// atStart runs before the first review, and inReview in the one with each number for the sample.
		atStart  func(program)
		inReview func(_ program, number int32)
		verdict  reports.Verdict
		want     string
	}{
		"writes its rules": {
			manifests: []string{colorsRules, ""},
			atStart: func(p program) {
				p.clock.AfterFunc(300*time.Millisecond, func() { p.patch("colors", colorsRules) })
			},
			verdict: reports.VerdictPassed, want: "the program set the webhook's rules",
		},
		"adds a selector": {
			cases:   "{name: exempt, create: red.yaml, merge: {metadata: {labels: {a: b}}}, expect: skipped}",
			atStart: func(p program) { p.patch("colors", exempt) },
			verdict: reports.VerdictPartial, want: "no request for the sample reaches a webhook",
		},
		"writes a faulty webhook rule": {
			atStart: func(p program) {
				p.patch("colors", strings.Replace(colorsRules, "configmaps", "configmaps, Pods", 1))
			},
			verdict: reports.VerdictPassed, want: "(at run time, the program set the webhook's rules)",
		},
		"deletes its configuration": {
			atStart: func(p program) { p.delete("colors") },
			verdict: reports.VerdictFailed, want: "the program deleted the webhook",
		},
		"deletes it during the checks": {
			inReview: func(p program, _ int32) { p.delete("colors") },
			verdict:  reports.VerdictFailed, // for the write during a dry run
			want:     "NOT CHECKED webhook colors.example.com (validating) the program deleted the webhook",
		},
		"crashes, and then exempts the sample": {
			inReview: func(p program, number int32) {
				if number == 1 {
					p.patch("colors", exempt)
				}
				panic("a bug")
			},
			verdict: reports.VerdictFailed, want: "FAIL contract.answers",
		},
		"keeps changing it": {
			inReview: func(p program, number int32) {
				p.patch("colors", fmt.Sprintf(`matchConditions: [{name: a, expression: "%d > 0"}]`, number))
			},
			verdict: reports.VerdictFailed, // for the write during a dry run
			want:    "NOT CHECKED webhook colors.example.com (validating) the program keeps rewriting its webhook",
		},
		"keeps changing it after the cases": {
			inReview: func(p program, number int32) {
				p.patch("colors", fmt.Sprintf(`matchConditions: [{name: a, expression: "%d > 0"}]`, number))
			},
			verdict: reports.VerdictFailed, // likewise
			want:    "the program changed its webhook configurations after the case ran",
		},
		"patches the copy of the check": {
			inReview: func(p program, _ int32) { p.patch(copyOfColors, exempt) },
			verdict:  reports.VerdictError, want: copyOfColors + ", which Gatehouse created to call the webhook",
		},
		"deletes the copy": {
			inReview: func(p program, _ int32) { p.delete(copyOfColors) },
			verdict:  reports.VerdictError, want: "which Gatehouse created to call the webhook",
		},
		"injects its issuer into the copy": {
			inReview: func(p program, _ int32) {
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
			p := program{t: t, clock: newFakeClock()}
			var reviews atomic.Int32
			o := project(t, func(c corev1.ConfigMap) {
				if test.inReview != nil && c.Name == "sky" {
					test.inReview(p, reviews.Add(1))
				}
			}, map[string]string{
				"colors.yaml": strings.NewReplacer(test.manifests...).Replace(colors) + administrator + test.more,
				"test.yaml":   "cases: [{create: red.yaml, expect: denied}, " + test.cases + "]",
			})
			newHandler := o.Handler
			o.Inputs, o.Handler = 1, func(ctx context.Context, config *rest.Config) (http.Handler, error) {
				config.QPS = -1
				p.client = kubernetes.NewForConfigOrDie(config)
				if test.atStart != nil {
					test.atStart(p)
				}
				return newHandler(ctx, config)
			}
			report, _ := webhook.CheckWithClock(t.Context(), o, p.clock) // the report has the error
			got := strings.Join(strings.Fields(allText(report)), " ")
			if report.Verdict != test.verdict || !strings.Contains(got, test.want) {
				t.Errorf("want %s with %q, got:\n%s", test.verdict, test.want, text(report))
			}
		})
	}
}

func TestRuleAloneSaysThatItReadsTheManifests(t *testing.T) {
	t.Parallel()
	o := project(t, nil, nil)
	o.Focus = "contract.registration.names"
	if got := text(check(t, o)); !strings.Contains(got, "checked only the manifests") {
		t.Errorf("got\n%s", got)
	}
}

func TestPathOfAConversionIsStored(t *testing.T) {
	t.Parallel()
	o := project(t, nil, map[string]string{"gatehouse.yaml": "manifests: [notes.yaml]", "notes.yaml": strings.Replace(
		notes, `{url: "https://notes.example.com/"}`, "{service: {name: notes, namespace: shop}}", 1)})
	o.Focus = "contract.round-trip.answers"
	o.Handler = func(_ context.Context, config *rest.Config) (http.Handler, error) {
		mux := http.NewServeMux()
		mux.HandleFunc("/convert", func(w http.ResponseWriter, r *http.Request) { _ = convert(w, r) })
		return mux, kubernetes.NewForConfigOrDie(config).RESTClient().Patch(types.JSONPatchType).
			AbsPath("/apis/apiextensions.k8s.io/v1/customresourcedefinitions/notes.example.com").
			Body([]byte(`[{"op": "add", "path": "/spec/conversion/webhook/clientConfig/service/path", "value": "/convert"}]`)).
			Do(t.Context()).Error()
	}
	wantPassed(t, o)
}

func TestWebhooksWithOneName(t *testing.T) {
	t.Parallel()
	const second = "second/colors.example.com (validating)"
	for name, test := range map[string]struct {
		// first and second are pairs of replacements in the two configurations.
		first, second []string
		want          []string
	}{
		"one is not reached": {second: []string{"configmaps", "events"}, want: []string{"gap webhook " + second}},
		"the first one gives an invalid response": {
			first: []string{`.com/"`, `.com/invalid"`},
			want:  []string{"contract.answers colors/colors.example.com (validating) create v1 ConfigMap"},
		},
		"both crash for one request": {
			first: []string{`.com/"`, `.com/crash"`}, second: []string{`.com/"`, `.com/crash"`},
			want: []string{"contract.answers colors/colors.example.com", "contract.answers " + second},
		},
		"a mutating and a validating one have the same bug": {
			first:  []string{"configmaps", "configmaps, Pods"},
			second: []string{"configmaps", "configmaps, Pods", "Validating", "Mutating"},
			want:   []string{"colors.example.com (mutating) webhooks[0]", "colors.example.com (validating) webhooks[0]"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := project(t, nil, map[string]string{"colors.yaml": strings.NewReplacer(test.first...).Replace(colors) +
				"---\n" + strings.NewReplacer(append(test.second, "{name: colors}", "{name: second}")...).Replace(colors)})
			handler, _ := o.Handler(t.Context(), nil)
			mux := http.NewServeMux()
			mux.Handle("/", handler)
			mux.HandleFunc("/crash", func(http.ResponseWriter, *http.Request) { panic("a bug") })
			mux.HandleFunc("/invalid", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "{}") })
			o.Inputs, o.Handler = 1, func(context.Context, *rest.Config) (http.Handler, error) { return mux, nil }
			report := check(t, o)
			got := strings.Join(append(keys(report, reports.LevelFailure, reports.LevelWarning), gapKeys(report)...), "\n")
			for _, want := range test.want {
				if !strings.Contains(got, want) {
					t.Errorf("no key has %q:\n%s", want, got)
				}
			}
		})
	}
}

const (
	redIsDenied = "{name: red, create: red.yaml, expect: denied}"
	onlyLabeled = "objectSelector: {matchLabels: {a: b}}"
	allObjects  = "objectSelector: null"
)

// TestRunPassesACaseThatTheLastConfigurationCures has a program that removes its selector after the
// cases, in the first review of the sample.
func TestRunPassesACaseThatTheLastConfigurationCures(t *testing.T) {
	t.Parallel()
	p := program{t: t}
	rewrite := sync.OnceFunc(func() { p.patch("colors", allObjects) })
	o := project(t, func(c corev1.ConfigMap) {
		if c.Name == "sky" {
			rewrite()
		}
	}, map[string]string{
		"colors.yaml": colors + "  " + onlyLabeled + administrator, "test.yaml": "cases: [" + redIsDenied + "]",
	})
	newHandler := o.Handler
	o.Inputs, o.Handler = webhook.NoInputs, func(ctx context.Context, config *rest.Config) (http.Handler, error) {
		p.client = kubernetes.NewForConfigOrDie(config)
		return newHandler(ctx, config)
	}
	var progress strings.Builder
	o.Progress = &progress
	webhook.Run(t, o)
	got := progress.String()
	if !strings.Contains(got, "found a failure: case") || !strings.Contains(got, "withdrawn: case") {
		t.Errorf("got the progress %q, want that it withdraws the failure of the case", got)
	}
}

func TestSecondPassIsAnnounced(t *testing.T) {
	t.Parallel()
	for patch, lines := range map[string]int{allObjects: 1, onlyLabeled: 0} {
		p := program{t: t}
		rewrite := sync.OnceFunc(func() { p.patch("colors", patch) })
		o := project(t, func(corev1.ConfigMap) { rewrite() }, map[string]string{
			"gatehouse.yaml": onlySamples, "colors.yaml": colors + "  " + onlyLabeled + administrator,
		})
		newHandler := o.Handler
		o.Inputs, o.Handler = 1, func(ctx context.Context, config *rest.Config) (http.Handler, error) {
			p.client = kubernetes.NewForConfigOrDie(config)
			return newHandler(ctx, config)
		}
		var progress strings.Builder
		o.Focus, o.Progress = "contract.answers$", &progress
		checkWithClock(t, o, newFakeClock())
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
	o := project(t, func(corev1.ConfigMap) { reviews.Add(1) }, map[string]string{
		"gatehouse.yaml": "{manifests: [colors.yaml], tests: [test.yaml]}", "colors.yaml": colors + administrator,
		"test.yaml": "cases: [" + redIsDenied + ", " + withSecret + "]",
	})
	clock := newFakeClock()
	newHandler := o.Handler
	o.Inputs, o.Handler = webhook.NoInputs, func(ctx context.Context, config *rest.Config) (http.Handler, error) {
		p := program{t: t, client: kubernetes.NewForConfigOrDie(config)}
		hadSecret := false
		clock.onWait = func() {
			secrets, err := p.client.CoreV1().Secrets("").List(t.Context(), metav1.ListOptions{})
			hasSecret := err == nil && len(secrets.Items) > 0
			switch {
			case hasSecret && !hadSecret:
				p.patch("colors", onlyLabeled)
			case hadSecret && !hasSecret:
				clock.AfterFunc(2*time.Second, func() { p.patch("colors", allObjects) })
			}
			hadSecret = hasSecret
		}
		return newHandler(ctx, config)
	}
	if report := checkWithClock(t, o, clock); report.Verdict != reports.VerdictPassed || reviews.Load() != 1 {
		t.Errorf("got %d reviews, want one and a pass:\n%s", reviews.Load(), text(report))
	}
}
