package webhook_test

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

// shopManifests register a mutating and a validating webhook for ConfigMaps and pods.
var shopManifests = shopConfiguration("mutate", "configmaps, pods, pods/status") +
	shopConfiguration("validate", "configmaps, pods, pods/status") + shopObjects + shopPod

// shopPod names its service account in the old field.
const shopPod = `{apiVersion: v1, kind: Pod, metadata: {name: shop, labels: {app: shop}},
  spec: {serviceAccount: shop, containers: [{name: shop, image: shop}]}}`

const shopObjects = `---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: shop}
roleRef: {kind: ClusterRole, name: cluster-admin}
subjects: [{kind: ServiceAccount, name: shop, namespace: shop}]
---
{apiVersion: v1, kind: Service, metadata: {name: shop}, spec: {selector: {app: shop}, ports: [{port: 443}]}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: settings, namespace: shop}, data: {mode: strict}}
---
`

// shopConfiguration returns the webhook mutate, or a validating one. Its caBundle is a placeholder.
func shopConfiguration(name, resources string) string {
	c := configuration{
		Name: "shop", Webhook: name + ".example.com", IsMutating: name == "mutate",
		Client:     "{service: {name: shop, namespace: shop, path: /" + name + "}, caBundle: $CA_BUNDLE}",
		Rules:      checktest.Rule("*", "v1", resources),
		Namespaces: "{matchExpressions: [{key: shop, operator: DoesNotExist}]}", ReviewVersions: "v1",
		Fields: "failurePolicy: Ignore\ntimeoutSeconds: 30",
	}
	if name != "mutate" && name != "validate" {
		c.Name = name
	}
	return c.String()
}

// shop gives a project the webhooks of shopManifests. These see a new ConfigMap only after a delay.
func shop(delay time.Duration, p project) project {
	w := &shopWebhook{clock: checktest.NewClock(), delay: delay}
	mux := http.NewServeMux()
	mux.Handle("/mutate", &admission.Webhook{Handler: admission.HandlerFunc(w.mutate)})
	mux.Handle("/", &admission.Webhook{Handler: admission.HandlerFunc(w.validate)})
	if p.manifests == "" {
		p.manifests = shopManifests
	}
	p.handler, p.clock, p.start = mux, w.clock, func(client *kubernetes.Clientset) error {
		w.client = client
		if delay > 0 {
			w.knows(context.Background(), "shop", "") // as an informer lists at the start
		}
		return nil
	}
	return p
}

type shopWebhook struct {
	client           *kubernetes.Clientset
	clock            *checktest.Clock
	delay            time.Duration
	denials, reviews atomic.Int32
}

func (w *shopWebhook) mutate(ctx context.Context, r admission.Request) admission.Response {
	var u unstructured.Unstructured
	if r.Operation != "CREATE" || u.UnmarshalJSON(r.Object.Raw) != nil {
		return admission.Allowed("")
	}
	if u.GetKind() == "Pod" && !strings.Contains(string(r.Object.Raw), "kube-api-access") {
		return admission.Denied("the pod has no token")
	}
	now := w.clock.Now().Add(time.Duration(w.reviews.Add(1))).Format(time.RFC3339Nano) // differs in each review
	annotations := map[string]string{"owner": r.Namespace, "id": rand.Text(), "time": now}
	if name := u.GetLabels()["secret"]; name != "" {
		secret, _ := w.client.CoreV1().Secrets(r.Namespace).Get(ctx, name, metav1.GetOptions{})
		annotations["password"] = string(secret.Data["password"])
	}
	if agent := u.GetLabels()["agent"]; agent != "" && w.knows(ctx, r.Namespace, agent) {
		u.Object["data"] = map[string]any{"agent": agent} // the bug of an injector
	}
	if name := u.GetLabels()["sidecar"]; name != "" {
		u.Object["spec"].(map[string]any)["initContainers"] = []any{map[string]any{"name": name, "image": name}}
	}
	u.SetAnnotations(annotations)
	patched, _ := u.MarshalJSON()
	return admission.PatchResponseFromRaw(r.Object.Raw, patched)
}

func (w *shopWebhook) validate(ctx context.Context, r admission.Request) admission.Response {
	var now, old corev1.ConfigMap
	_, _ = json.Unmarshal(r.Object.Raw, &now), json.Unmarshal(r.OldObject.Raw, &old)
	switch {
	case now.Data["color"] == "black":
		panic("too dark")
	case now.Data["leaves"] != "":
		left := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: now.Data["leaves"]}, Immutable: new(true)}
		_, _ = w.client.CoreV1().Secrets("shop").Create(ctx, left, metav1.CreateOptions{})
	case now.Data["rival"] != "" && w.knows(ctx, r.Namespace, now.Data["rival"]):
		panic("not unique")
	case now.Data["color"] == "red" && r.UserInfo.Username != "painter":
		return admission.Denied("not red")
	case now.Data["color"] == "brown":
		return admission.Errored(http.StatusInternalServerError, errors.New("the database is down"))
	case now.Data["color"] == "pink":
		return admission.Allowed("").WithWarnings("nearly red")
	case r.Operation == "DELETE" && old.Data["color"] == "gold", r.SubResource != "":
		return admission.Denied("protected")
	case strings.Contains(now.Name, "."): // the order of a map
		return admission.Denied(map[bool]string{true: "rare order", false: "usual order"}[w.denials.Add(1)%8 == 0])
	case len(now.Name) > 30:
		return admission.Denied("the name is too long")
	case now.Data["shelf"] != "" && !w.knows(ctx, r.Namespace, now.Data["shelf"]):
		return admission.Denied("unknown shelf")
	}
	return admission.Allowed("")
}

func (w *shopWebhook) knows(ctx context.Context, namespace, name string) bool {
	shelves, err := w.client.CoreV1().ConfigMaps(namespace).List(ctx,
		metav1.ListOptions{FieldSelector: "metadata.name=" + name})
	if err != nil || len(shelves.Items) == 0 {
		return false
	}
	createdAt, _ := time.Parse(time.RFC3339Nano, shelves.Items[0].Annotations["time"])
	return w.delay == 0 || w.clock.Since(createdAt) >= w.delay
}

func TestCases(t *testing.T) {
	t.Parallel()
	const passes, isGap = "", "gap"
	colored := func(color string) string { return configMap("a", "color: "+color) }
	settings := func(mode string) string { return configMap("settings, namespace: shop", "mode: "+mode) }
	redInShop := configMap("a, namespace: shop", "color: red")
	cases := []struct{ name, fields, want string }{
		{"denied", "create: red.yaml, expect: {denied: not red}", passes},
		{"other-message", "create: red.yaml, expect: {denied: example.com}", "does not contain this text"},
		{"not-denied", "create: blue.yaml, expect: denied", "it should have been denied"},
		{"not-allowed", "create: red.yaml", "not red"},
		{"crash", "create: " + colored("black") + ", expect: {denied: too dark}", "the webhook panics: too dark"},
		{"ignored-crash", "create: " + colored("black"), "the webhook panics"},
		{"error", "create: " + colored("brown") + ", expect: denied", "answers with the error 500"},
		{"json-patch", "setup: [pod.yaml], patch: pod.yaml, json: [{op: replace, path: /spec/containers/0, value: {name: a, image: b}}]", passes},
		{"freezes-manifest", "patch: settings.yaml, merge: {immutable: true}", passes},
		{"other-plugin", "create: " + configMap("A_", "") + ", expect: denied", "no webhook denied"},
		{"invalid", "create: " + configMap("A_", "") + ", expect: invalid", passes},
		{"warned", "create: " + colored("pink") + ", expect: {warned: nearly}", passes},
		{"changed", `create: blue.yaml, expect: {object: {metadata: {annotations: {owner: "${namespace}"}}}}`, passes},
		{"user", "create: red.yaml, user: {name: painter}", passes},
		{"dry-run", "create: blue.yaml, dryRun: true, expect: {stored: false}", passes},
		{"skipped", "create: red.yaml, namespace: {labels: {shop: a}}, expect: skipped", passes},
		{"named-namespace", "create: " + redInShop + ", namespace: {labels: {shop: a}}, expect: skipped", passes},
		{"labels-are-gone", "create: " + redInShop + ", expect: denied", passes},
		{"sidecar", "create: pod.yaml, merge: {metadata: {labels: {sidecar: proxy}}}", passes},
		{"not-skipped", "create: blue.yaml, expect: {skipped: validate.example.com}", "validate.example.com was called"},
		{"unreached", "create: red.yaml, namespace: {labels: {shop: a}}", isGap},
		{"older", "setup: [red.yaml], patch: red.yaml, merge: {data: null}, expect: {object: {metadata: {annotations: {}}}}", passes},
		{"typo-in-setup", "setup: [" + configMap("b, lables: {}", "") + "], create: blue.yaml", "metadata.lables"},
		{"delete", "setup: [gold.yaml], delete: gold.yaml, expect: denied", passes},
		{"token", "create: pod.yaml, expect: {object: {spec: {volumes: null}}, stored: {spec: {volumes: null}}}", passes},
		{"pod-update", "setup: [pod.yaml], patch: pod.yaml, merge: {spec: {containers: [{name: a, image: b}]}}", passes},
		{"subresource", "setup: [pod.yaml], update: pod.yaml, subresource: status, expect: denied", passes},
		{"changes-manifest", "setup: [" + settings("lax") + "], create: blue.yaml", passes},
		{"deletes-manifest", "delete: settings.yaml", passes},
		{"has-manifest", "patch: settings.yaml, merge: {data: {a: b}}, expect: {object: {data: {mode: strict}}}", passes},
		{"merge", "create: blue.yaml, merge: {data: {color: red}}, expect: denied", passes},
		{"merge-update", "setup: [red.yaml], update: red.yaml, merge: {data: {color: null}}", passes},
	}
	table := "cases:\n"
	for _, c := range cases {
		table += "- {name: " + c.name + ", " + c.fields + "}\n"
	}
	report := shop(0, project{table: table, inputs: webhook.NoInputs, files: map[string]string{
		"pod.yaml": pod, "gold.yaml": colored("gold"), "settings.yaml": settings("strict"),
	}}).check(t)
	for i, c := range cases {
		if id := report.Cases[i].ID; filepath.IsAbs(id) {
			t.Errorf("the id %s has an absolute path", id)
		}
		got := report.Cases[i].Finding().Message + report.Cases[i].Reason
		if slices.Contains(gapKeys(report), "gap "+report.Cases[i].Key()) {
			got += isGap
		}
		if !strings.Contains(got, c.want) || (c.want == passes && got != "") {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
	if !slices.Contains(keys(report, reports.LevelNote), "webhook.pod token-mount") {
		t.Error("no note says that the sidecar has no token")
	}
	if got := keys(report, reports.LevelNote); !slices.Contains(got, "webhook.pod ca-bundle MutatingWebhookConfiguration shop") {
		t.Errorf("no note in %q is about the placeholder", got)
	}
}

// TestLateDenialFails needs real time, as the deadline of a request does. A slow machine only makes
// the response later.
func TestLateDenialFails(t *testing.T) {
	t.Parallel()
	p := project{
		webhook: configuration{Fields: "timeoutSeconds: 1\nfailurePolicy: Ignore"}, cases: redIsDenied,
		inputs: webhook.NoInputs,
		bug:    func(corev1.ConfigMap) { time.Sleep(1100 * time.Millisecond) },
	}
	wantContains(t, p.check(t).Cases[0].Finding().Message, "within its timeout of 1s")
}

// TestCaseRunsOnce expects opposite results of one request, which the webhook denies until its cache has the setup.
func TestCaseRunsOnce(t *testing.T) {
	t.Parallel()
	for setting, delay := range map[string]time.Duration{"": 700 * time.Millisecond,
		"cacheWait: 2s": 1700 * time.Millisecond} {
		report := shop(delay, project{
			settings: setting, inputs: webhook.NoInputs,
			files: map[string]string{"shelf.yaml": configMap("top", ""), "order.yaml": configMap("order", "shelf: top")},
			table: "{setup: [shelf.yaml], steps: [{create: order.yaml}], cases: [{name: a, expect: denied}, {name: b}]}",
		}).check(t)
		if report.Cases[0].Outcome != reports.Fail || report.Cases[1].Outcome != reports.Pass {
			t.Errorf("%q: want only the first case to fail:\n%s", setting, text(report))
		}
	}
}

// TestChangedAnswerIsInTheOutput has a program that lists ConfigMaps, and whose first answer for red.yaml is wrong.
func TestChangedAnswerIsInTheOutput(t *testing.T) {
	t.Parallel()
	for expect, want := range map[string]string{
		"allowed":           "test/second: the case passed only after a wait",
		"{denied: not red}": "set cacheWait: 1s",
	} {
		var hasAnswered atomic.Bool
		isAllowed := expect == "allowed"
		report := project{
			cases:  "{name: first, create: blue.yaml}, {name: second, create: red.yaml, expect: " + expect + "}",
			inputs: webhook.NoInputs, focus: "test/", more: checktest.Administrator,
			start: func(client *kubernetes.Clientset) error {
				_, err := client.CoreV1().ConfigMaps("").List(t.Context(), metav1.ListOptions{})
				return err
			},
			review: func(r request) admission.Response {
				return admission.ValidationResponse(!r.has(`"red"`) || hasAnswered.Swap(true) == isAllowed, "not red")
			},
		}.check(t)
		wantContains(t, oneLine(text(report)), want)
		if (report.Verdict == reports.VerdictPassed) != isAllowed {
			t.Errorf("%s: got the verdict %s", expect, report.Verdict)
		}
		if report.Duration <= 0 || report.Waited["caches"] <= 0 {
			t.Errorf("got the duration %s and the waits %v", report.Duration, report.Waited)
		}
	}
}

// TestSetupReplacesLeftovers has a program that brings back the setup of the first case, as a late controller does.
func TestSetupReplacesLeftovers(t *testing.T) {
	t.Parallel()
	p := shop(0, project{inputs: webhook.NoInputs, table: `cases:
- {name: a, setup: [key.yaml], create: order.yaml}
- {name: b, create: order.yaml, merge: {data: {leaves: key}}}
- {name: c, setup: [key.yaml], create: order.yaml}`, files: map[string]string{
		"key.yaml":   "{apiVersion: v1, kind: Secret, metadata: {name: key, namespace: shop}, stringData: {a: b}}",
		"order.yaml": configMap("order", ""),
	}})
	if report := p.check(t); report.Cases[2].Outcome != reports.Pass {
		t.Errorf("want the last case to pass:\n%s", text(report))
	}
}

func TestSampleIsTriedWithEarlierOnes(t *testing.T) {
	t.Parallel()
	samples := documents(configMap("tracer", ""), configMap("web, labels: {agent: tracer}", "mine: a"))
	p := shop(0, project{samples: samples, focus: "contract.preserves$", inputs: 1})
	wantContains(t, fmt.Sprint(keys(p.check(t), reports.LevelFailure)), "ConfigMap data.mine")
}

func TestValidatorGetsEarlierSamples(t *testing.T) {
	skipIfShort(t, "it sends many requests to a webhook")
	t.Parallel()
	p := shop(0, project{
		manifests: shopConfiguration("mutate", "pods") + shopConfiguration("validate", "configmaps, pods") +
			shopObjects + shopPod,
		samples: documents(configMap("first", ""), configMap("second", "rival: first")), focus: "contract.answers$",
		inputs: 1,
	})
	wantContains(t, text(p.check(t)), "not unique")
}

func TestDirectReviewsHaveTheirSetup(t *testing.T) {
	skipIfShort(t, "it sends many requests to a webhook")
	t.Parallel()
	p := shop(0, project{
		more: shopConfiguration("pods", "pods, pods/status"), focus: "unknown-fields|large-objects",
		cases: "{name: a, setup: [" + configMap("top", "") + "], create: " + configMap("a", "shelf: top") + "}",
	})
	if report := p.check(t); keys(report, reports.LevelWarning) != nil || len(report.Gaps) > 0 {
		t.Errorf("want no warning and no gap:\n%s", text(report))
	}
}

func TestFailedCaseIsExplainedAndRunsAgain(t *testing.T) {
	t.Parallel()
	o := shop(0, project{cases: "{create: red.yaml}, {create: blue.yaml, expect: denied}", focus: "test/red"}).options(t)
	report := check(t, o)
	want := regexp.MustCompile(`^webhook mutate.example.com \(configuration shop\): changed: metadata.annotations is added: .*\n` +
		`webhook validate.example.com \(configuration shop\): denied: not red$`)
	if len(report.Cases) != 1 || !want.MatchString(report.Cases[0].Transcript[0].Decision) {
		t.Fatalf("want one case with a line for each webhook:\n%s", text(report))
	}
	counts := []reports.Decisions{
		{Webhook: "mutate.example.com (mutating)", Changed: 1}, {Webhook: "validate.example.com (validating)", Denied: 1},
	}
	if diff := cmp.Diff(counts, report.Decisions); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	o.Focus = report.Findings[0].Focus
	focused := check(t, o)
	if diff := cmp.Diff(keys(report, reports.LevelFailure), keys(focused, reports.LevelFailure)); diff != "" {
		t.Errorf("(-all +focused):\n%s", diff)
	}
}

// TestReferences checks that samples and cases get the objects to which they refer, so that the one bug shows.
func TestReferences(t *testing.T) {
	skipIfShort(t, "it sends many requests to a webhook")
	t.Parallel()
	shelf, order := configMap("top", ""), configMap("order", "shelf: top")
	for input, p := range map[string]project{
		"samples": {samples: documents(blue, shelf, order)}, "a case": {cases: "{name: a, setup: [" + shelf + "], create: " + order + "}"},
	} {
		p.focus = "samples.admitted|removable.references"
		want := []string{"contract.removable.references validate.example.com ConfigMap finalize-without-ConfigMap"}
		if diff := cmp.Diff(want, keys(shop(300*time.Millisecond, p).check(t), reports.LevelFailure)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", input, diff)
		}
	}
}

func TestWebhookWithoutADecision(t *testing.T) {
	t.Parallel()
	report := project{samples: blue, inputs: webhook.NoInputs}.check(t)
	want := []string{"gap undecided webhook colors.example.com (validating)"}
	if report.Verdict != reports.VerdictPartial || !slices.Equal(gapKeys(report), want) {
		t.Errorf("want the verdict partial, and one gap:\n%s", text(report))
	}
}

func TestInit(t *testing.T) {
	skipIfShort(t, "it sends many inputs")
	t.Parallel()
	o := shop(0, project{settings: "samples: [samples]\ncacheWait: 10ms", files: map[string]string{
		"samples/1.yaml": "{apiVersion: v1, kind: Secret, metadata: {name: db}, stringData: {password: correct-horse}}",
		"samples/2.yaml": configMap("top, labels: {secret: db}", ""),
		"samples/3.yaml": configMap("order", "shelf: top"),
	}}).options(t)
	o.Tests, o.Inputs = []string{beside(o, "tables")}, 40
	if _, err := webhook.Init(t.Context(), o); err != nil {
		t.Fatal(err)
	}
	table, _ := os.ReadFile(filepath.Join(o.Tests[0], "webhook.yaml"))
	for part, isWanted := range map[string]bool{
		"${namespace}": true, "denied: unknown shelf": true, "name-above-30-characters-denied": true,
		"name-30-characters-allowed":          true,
		"create: ../samples/3.yaml\n  merge:": true, "correct-horse": false, "id:": false, "time:": false,
		"usual order":                       false,
		"merge: {data: {shelf: gatehouse}}": true, "setup: [../samples/1.yaml]\n  create: ../samples/3.yaml": false,
	} {
		if strings.Contains(string(table), part) != isWanted {
			t.Errorf("%q: want %t in\n%s", part, isWanted, table)
		}
	}
	o.Inputs = webhook.NoInputs
	if report := check(t, o); report.Verdict != reports.VerdictPassed {
		t.Errorf("the cases do not pass:\n%s\n%s", table, text(report))
	}
}

func TestInitKeepsTheSamples(t *testing.T) {
	parallelAndSlow(t)
	o := shop(0, project{files: map[string]string{
		"samples/1.yaml": "{apiVersion: v1, kind: Secret, metadata: {name: db}}",
		"samples/2.yaml": configMap("top", ""),
		"samples/3.yaml": configMap("order", "shelf: top"),
		"samples/4.yaml": deployment("web", "app: web"),
	}}).options(t)
	dir := filepath.Dir(o.ConfigFile)
	o.ConfigFile, o.Inputs = filepath.Join(dir, "new.yaml"), 1
	first := o
	first.Manifests, first.Samples = []string{filepath.Join(dir, "colors.yaml")}, []string{filepath.Join(dir, "samples")}
	first.Tests = []string{filepath.Join(dir, "tables")}
	if _, err := webhook.Init(t.Context(), first); err != nil {
		t.Fatal(err)
	}

	// The cases that only create a sample add no variations.
	table := filepath.Join(first.Tests[0], "webhook.yaml")
	further := regexp.MustCompile(`(?m)^- name: .*-(update|delete|jane|status)-.*\n(  .*\n)+`)
	writeFiles(t, "", map[string]string{table: further.ReplaceAllString(contentOf(table), "")})
	o.Focus = "^contract.(no-bypass|samples.admitted)$"
	withoutTable := o
	withoutTable.Tests = []string{}
	got, want := check(t, o), check(t, withoutTable)
	variations := regexp.MustCompile(`\d+ valid variations`)
	count := variations.FindString(fmt.Sprint(want.Statistics))
	if count == "" || count != variations.FindString(fmt.Sprint(got.Statistics)) {
		t.Errorf("got %q, want as many variations as without the table: %q", got.Statistics, want.Statistics)
	}

	writeFiles(t, dir, map[string]string{"samples/5.yaml": configMap("new", "color: red")})
	wantMatches(t, text(check(t, o)), map[string]int{"^FAIL contract.samples.admitted": 1})
}

func TestInitWarnsOfAWebhookThatNoCaseReaches(t *testing.T) {
	t.Parallel()
	const never = "matchConditions: [{name: never, expression: 'false'}]"
	for conditions, warnings := range map[string]int{"": 0, never: 1} {
		o := project{webhook: configuration{Fields: conditions}, samples: blue}.options(t)
		o.Tests, o.Inputs = []string{beside(o, "tables")}, 1
		lines, err := webhook.Init(t.Context(), o)
		wantMatches(t, fmt.Sprint(lines, err), map[string]int{"no case reaches the webhook colors.example.com": warnings})
	}
}

func TestClientCertificate(t *testing.T) {
	t.Parallel()
	for mode, isError := range map[tls.ClientAuthType]bool{
		tls.RequireAnyClientCert: true, tls.RequestClientCert: false,
	} {
		server := httptest.NewUnstartedServer(http.NotFoundHandler())
		server.TLS = &tls.Config{ClientAuth: mode}
		server.StartTLS()
		defer server.Close()
		o := project{settings: "url: " + server.URL}.options(t)
		o.Handler = nil
		_, err := webhook.Start(t.Context(), o)
		if strings.Contains(fmt.Sprint(err), "wants a client certificate") != isError {
			t.Errorf("%s: got the error %v", mode, err)
		}
	}
}

func TestCertificateFromAnInitContainer(t *testing.T) {
	t.Parallel()
	withInit := checktest.With(shopPod, `spec:
  volumes: [{name: certs}]
  initContainers: [{name: first, image: shop, volumeMounts: [{name: certs, mountPath: /certs}]}]
  containers: [{name: shop, image: shop, volumeMounts: [{name: certs, mountPath: /certs}]}]`)
	o := project{
		manifests: shopConfiguration("validate", "pods") + shopObjects + withInit, settings: `run: {command: ["false", "${port}"]}`,
	}.options(t)
	o.Handler = nil
	if _, err := webhook.Start(t.Context(), o); !strings.Contains(fmt.Sprint(err), "first would make the certificate, use ${certDir}") {
		t.Errorf("got the error %v", err)
	}
}

// TestSelectedTests runs Specs and Run in other processes, because Ginkgo runs only one suite in each.
func TestSelectedTests(t *testing.T) {
	o := project{
		samples: blue, cases: "{create: red.yaml, expect: denied}, {create: blue.yaml, expect: denied}", inputs: 20,
		bug: func(c corev1.ConfigMap) {
			fmt.Println("review of", c.Name)
			needsShape(c)
		},
	}.options(t)
	t.Chdir(filepath.Dir(o.ConfigFile))
	o.ConfigFile, o.Focus = "gatehouse.yaml", "test/|contract.(answers$|registration.names-unique)"
	switch os.Getenv("RUN_WITH") {
	case "Specs":
		webhook.Specs(o)
		ginkgo.RunSpecs(t, "colors")
		return
	case "Run":
		webhook.Run(t, o)
		return
	}
	for _, test := range []struct {
		function, flag, want string
		reviews              int // 0 for any number
	}{
		{"Specs", "-ginkgo.v", "2 Passed | 2 Failed | 0 Pending | 1 Skipped", 0},
		{"Specs", "-ginkgo.focus=test/red", "1 Passed | 0 Failed", 1},
		{"Specs", "-ginkgo.label-filter=case", "1 Passed | 1 Failed", 2},
		{"Run", "-test.run=^TestSelectedTests$/test/blue", "it should have been denied", 1},
	} {
		command := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestSelectedTests$", "-ginkgo.no-color",
			test.flag)
		command.Env = append(os.Environ(), "RUN_WITH="+test.function)
		output, _ := command.CombinedOutput()
		reviews := strings.Count(string(output), "review of ")
		if !strings.Contains(string(output), test.want) || (test.reviews > 0 && reviews != test.reviews) {
			t.Errorf("%+v: got %d reviews and\n%s", test, reviews, output)
		}
	}
}
