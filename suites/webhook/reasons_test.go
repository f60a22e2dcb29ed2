package webhook_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports/output"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

// This file tests that a message names the cause that the run has seen.

func TestGapHasTheReasonOfTheAPIServer(t *testing.T) {
	t.Parallel()
	updates, shop := validating("UPDATE", "v1", "configmaps"), named("shop", "configmaps")
	updates.Name, updates.Client, shop.Client = "updates", colorsURL, colorsURL
	shop.Namespaces = "{matchLabels: {kubernetes.io/metadata.name: shop}}"
	p := project{more: updates.String() + shop.String(), inputs: webhook.NoInputs}
	p.table = "{namespace: {labels: {kubernetes.io/metadata.name: shop}}, cases: [" + redIsDenied + "]}"
	wantMatches(t, strings.ReplaceAll(allText(p.check(t)), "\n    ", " "), map[string]int{
		`updates.example.com \(validating\) skips the CREATE of the ConfigMap fire: .* requires operation UPDATE`: 1,
		`shop.example.com \(validating\) skips .*: namespaceSelector kubernetes.io/metadata.name=shop does not`:   1,
		"for the namespace shop, set metadata.namespace":                                                          1,
	})

	p = project{webhook: shop, samples: checktest.With(blue, "{metadata: {namespace: other}}")} // without cases
	p.inputs = webhook.NoInputs
	wantMatches(t, unwrapped(p.check(t)), map[string]int{"skips the CREATE of the ConfigMap sky: .*namespaceSelector": 2})
}

func TestShortRunChecksTheManifests(t *testing.T) {
	t.Parallel()
	p := project{manifests: agents("{type: object}", "agent"), samples: agentWith("{}"), inputs: webhook.NoInputs}
	p.manifests = strings.Replace(p.manifests, "sideEffects: None", "sideEffects: none", 1)
	wantMatches(t, text(p.check(t)), map[string]int{
		"^(FAIL|WARN) contract.registration.(rules-match|accepted)": 2, "no resource agent": 1, "have no CRD": 0,
	})
}

func TestWrongTypeInTheManifests(t *testing.T) {
	t.Parallel()
	for object, want := range map[string]string{
		"apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata:\n  a: b\n  port: 80":                        `more.yaml:6: data.port: `,
		"apiVersion: policy/v1\nkind: PodDisruptionBudget\nmetadata: {name: a}\nspec:\n  selector: a":            `more.yaml:5: spec.selector: `,
		"apiVersion: rbac.authorization.k8s.io/v1\nkind: RoleBinding\nmetadata: {name: a}\nsubjects:\n- name: 1": `more.yaml:5: subjects\[0\].name: `,
	} {
		p := project{cases: redIsDenied, inputs: webhook.NoInputs, files: map[string]string{
			"gatehouse.yaml": "{manifests: [colors.yaml, more.yaml], tests: [test.yaml]}", "more.yaml": object,
		}}
		wantMatches(t, text(p.check(t)), map[string]int{want + "a value has the type": 1, "^failed": 1})
	}
}

func TestRequestsOfCasesAreThoseOfKubectl(t *testing.T) {
	t.Parallel()
	const job = `{apiVersion: batch/v1, kind: Job, metadata: {name: a},
  spec: {template: {spec: {restartPolicy: Never, containers: [{name: a, image: a}]}}}}`
	p := project{
		webhook: validating("CREATE, DELETE", "v1, batch/v1", "pods/eviction, pods/binding, jobs"),
		files:   map[string]string{"job.yaml": job, "pod.yaml": pod}, inputs: webhook.NoInputs,
		review: func(r request) admission.Response {
			isOrphaning := strings.Contains(string(r.Options.Raw), "Orphan")
			return admission.ValidationResponse(r.SubResource == "" && !isOrphaning, "no "+r.SubResource)
		},
		table: `cases:
- {name: again, steps: [{create: job.yaml}, {delete: job.yaml}, {create: job.yaml}]}
- {name: orphan, setup: [job.yaml], delete: job.yaml, options: {propagationPolicy: Orphan}, expect: denied}
- {name: evict, setup: [pod.yaml], subresource: eviction, expect: {denied: no eviction},
  create: {apiVersion: policy/v1, kind: Eviction, metadata: {name: web}}}
- {name: bind, setup: [pod.yaml], subresource: binding, expect: {denied: no binding},
  create: {apiVersion: v1, kind: Binding, metadata: {name: web}, target: {name: a}}}
- {name: scale, subresource: scale, update: {apiVersion: autoscaling/v1, kind: Scale, metadata: {name: web}}}`,
	}
	wantMatches(t, unwrapped(p.check(t)), map[string]int{
		"^FAIL": 1, "^FAIL case test/scale": 1, "add the field resource .*deployments.v1.apps": 1,
	})
}

func TestAdviceForABundle(t *testing.T) {
	t.Parallel()
	p := project{manifests: fmt.Sprintf(bundle, "pods"), focus: "does-not-block-itself|namespace-exclusion"}
	wantMatches(t, unwrapped(p.check(t)), map[string]int{
		"fix: A ClusterServiceVersion cannot select namespaces": 2, "fix: .*namespaceSelector": 0,
	})
}

func TestFailedStartNamesWhatIsMissing(t *testing.T) {
	t.Setenv("AWS_PROFILE", "production")
	_, err := webhook.Check(t.Context(), operator{mode: "needs-crd"}.options(t))
	wantMatches(t, fmt.Sprint(err), map[string]int{
		"it needs Route of example.org/v1, .* --manifests": 1, "withheld your .*AWS_PROFILE.* and HOME; ": 1,
		"production": 0,
	})
}

// TestFirstStartGetsAdmission has an operator that creates its settings if they are absent. So only its
// first start writes.
func TestFirstStartGetsAdmission(t *testing.T) {
	t.Parallel()
	const blocked = "^FAIL contract.process.starts\n.*cannot start, because its webhook rules match its own API requests"
	for name, test := range map[string]struct {
		mode, fields string
		failures     int
	}{
		"it writes first":              {mode: "writes-first", failures: 1},
		"it fails open":                {mode: "writes-first", fields: "failurePolicy: Ignore"},
		"it serves first":              {mode: "writes-later"},
		"it narrows its webhook first": {mode: "narrows-first"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := operator{mode: test.mode, webhook: configuration{Namespaces: "{}", Fields: test.fields}}.project()
			p.focus, p.inputs = "samples.admitted", webhook.NoInputs // a selection must not hide the failure
			wantMatches(t, text(p.check(t)), map[string]int{
				"^FAIL": test.failures, blocked: test.failures, `^ConfigMap v1 +1 +1 `: 1,
			})
		})
	}
}

// prepareOperator is what the operator does in some modes before it listens.
func prepareOperator(ctx context.Context, mode string, config *rest.Config) error {
	switch mode {
	case "needs-crd":
		kind := schema.GroupKind{Group: "example.org", Kind: "Route"}
		missing := &meta.NoKindMatchError{GroupKind: kind, SearchedVersions: []string{"v1"}}
		return errors.New(strconv.Quote(missing.Error())) // as in a log in JSON
	case "writes-first":
		return createSettings(ctx, config)
	case "narrows-first":
		return excludeSettings(ctx, config)
	}
	return nil
}

// excludeSettings keeps the settings from the operator's webhook, and then creates them.
func excludeSettings(ctx context.Context, config *rest.Config) error {
	const patch = `[{"op": "add", "path": "/webhooks/0/objectSelector", "value": {"matchLabels": {"a": "b"}}}]`
	configurations := kubernetes.NewForConfigOrDie(config).AdmissionregistrationV1().ValidatingWebhookConfigurations()
	_, err := configurations.Patch(ctx, "operator", types.JSONPatchType, []byte(patch), metav1.PatchOptions{})
	return errors.Join(err, createSettings(ctx, config))
}

// createSettings creates a ConfigMap, unless it exists.
func createSettings(ctx context.Context, config *rest.Config) error {
	configMaps := kubernetes.NewForConfigOrDie(config).CoreV1().ConfigMaps("shop")
	if _, err := configMaps.Get(ctx, "settings", metav1.GetOptions{}); err == nil {
		return nil
	}
	settings := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "settings"}}
	_, err := configMaps.Create(ctx, settings, metav1.CreateOptions{})
	return err
}

func TestFilesLackTheArgumentsOfTheProgram(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"always-crashes", "exits"} { // with a finding, and with an error
		o := operator{mode: mode}.options(t)
		o.Program, o.Focus, o.Inputs = append(o.Program, "-p=sesame"), "samples.admitted", webhook.NoInputs
		o.Command = slices.Concat([]string{"gatehouse", "webhook", "--"}, o.Program)
		o.Reports = output.Files{Dir: beside(o, "out")}
		o.Failures = filepath.Join(o.Reports.Dir, "failures")
		report, _ := webhook.Check(t.Context(), o)
		wantMatches(t, text(report), map[string]int{"^the command: .* -p=sesame --address": 1})
		if mode != "exits" {
			wantMatches(t, text(report), map[string]int{"run it again: .* -p=sesame$": 1})
		}
		wantContains(t, contentOf(filepath.Join(o.Reports.Dir, "report.json")), ` ... --address`, `"..."`)
		checktest.NoError(t, filepath.WalkDir(o.Reports.Dir, func(path string, _ fs.DirEntry, err error) error {
			if strings.Contains(contentOf(path), "sesame") {
				t.Errorf("%s has the argument", path)
			}
			return err
		}))
	}
}

// TestBypassNeedsADeniedResult has a validator that needs a host or a url. In an update, a mutating
// webhook replaces a host that is removed by a url.
func TestBypassNeedsADeniedResult(t *testing.T) {
	t.Parallel()
	filling := mutating("UPDATE", "v1", "configmaps")
	filling.Name, filling.Client = "fill", `{url: "https://colors.example.com/fill"}`
	for failures, fill := range []func(request) admission.Response{adding("/data/url", "a"), adding("/data/note", "a")} {
		mux := http.NewServeMux()
		mux.Handle("/fill", reviewing(fill))
		mux.Handle("/", reviewing(func(r request) admission.Response {
			return admission.ValidationResponse(r.has(`"host"`) || r.has(`"url"`) || r.Operation == "UPDATE", "no url")
		}))
		p := project{
			more: filling.String(), handler: mux, samples: configMap("a", "host: a, size: b"),
			focus: "no-bypass$", inputs: 1,
			cases: "{create: blue.yaml, merge: {data: {host: null}}, expect: denied}",
		}
		wantMatches(t, text(p.check(t)), map[string]int{"^FAIL contract.no-bypass": failures, "^passed": 1 - failures})
	}
}
