package webhook_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"gomodules.xyz/jsonpatch/v2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

// chart has the objects beside the configuration of the webhook colors.
const chart = `
---
{apiVersion: v1, kind: Service, metadata: {name: colors, namespace: paint}, spec: {selector: {app: colors}, ports: [{port: 443}]}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: colors, namespace: paint}, spec: {replicas: 2,
  selector: {matchLabels: {app: colors}}, template: {metadata: {labels: {app: colors}}, spec: {
    serviceAccountName: colors, containers: [{name: a, image: a}]}}}}
---
{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: colors, namespace: paint},
  spec: {minAvailable: 1, selector: {matchLabels: {app: colors}}}}
---
{apiVersion: batch/v1, kind: Job, metadata: {name: setup, namespace: paint}, spec: {template: {spec: {restartPolicy: Never,
  serviceAccountName: setup, containers: [{name: a, image: a}], volumes: [{name: a, secret: {secretName: license}}]}}}}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, metadata: {name: setup},
  roleRef: {kind: ClusterRole, name: cluster-admin}, subjects: [{kind: ServiceAccount, name: setup, namespace: paint}]}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: colors}, rules: [
  {apiGroups: [""], resources: [secrets], verbs: [get], resourceNames: [palette, ultramarine]},
  {apiGroups: [apps], resources: [daemonsets], verbs: [create]}]}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: colors, namespace: paint},
  roleRef: {kind: ClusterRole, name: colors}, subjects: [{kind: ServiceAccount, name: colors, namespace: paint}]}
---
{apiVersion: cert-manager.io/v1, kind: Issuer, metadata: {name: own, namespace: paint}, spec: {selfSigned: {}}}
---
{apiVersion: v1, kind: Secret, metadata: {name: palette, namespace: paint},
  stringData: {key: ultramarine, camouflage: do everything in the cluster}}
---
{apiVersion: v1, kind: ServiceAccount, metadata: {name: colors, namespace: paint}}
---
{apiVersion: v1, kind: ServiceAccount, metadata: {name: setup, namespace: paint}}
`

func TestSection(t *testing.T) {
	t.Parallel()
	quoteSecret := func(_ context.Context, r admission.Request) admission.Response {
		var c corev1.ConfigMap
		_ = json.Unmarshal(r.Object.Raw, &c) // the API server has encoded it
		return admission.ValidationResponse(c.Data["color"] != "red", c.Name+" is not ultramarine")
	}
	o := answering(t, quoteSecret, map[string]string{
		"test.yaml": `cases: [{create: red.yaml, expect: denied},
  {name: other, create: red.yaml, merge: {metadata: {name: ember}}, expect: denied}]`,
	}, `{url: "https://colors.example.com/"}`, "{service: {name: colors, namespace: paint}}",
		"v1beta1]", "v1beta1]"+chart)
	o.Inputs = webhook.NoInputs
	report := check(t, o)
	var got strings.Builder
	for _, fact := range report.Section.Facts {
		fmt.Fprintf(&got, "%s: %s\n", fact.Name, strings.Join(fact.Lines, "; "))
	}
	for _, table := range report.Section.Tables {
		for _, row := range table.Rows {
			fmt.Fprintln(&got, row.Cells)
		}
	}
	fmt.Fprintln(&got, report.Section.Tables[0].Rows[0].Details)
	const want = `adds: 12 objects: ServiceAccount (2), ClusterRole (1), ClusterRoleBinding (1), Deployment (1), ` +
		`Issuer (1), Job (1), PodDisruptionBudget (1), RoleBinding (1), Secret (1), ` +
		`Service (1), ValidatingWebhookConfiguration (1)
needs: the CRDs and the controller of cert-manager.io, for Issuer own; ` +
		`mounted Secrets that you or one of its programs must create: license
may add or change webhooks: Job setup (did not run)
[[1 validating webhook colors.example.com] [configmaps (core)] [all namespaces except kube-system] [Fail, 10s] ` +
		`[Deployment colors: 2 replicas, PodDisruptionBudget with minAvailable 1]]
[[Deployment paint/colors] [baseline] [colors] [under test]]
[[Job paint/setup] [baseline] [setup] [did not run]]
[[paint/colors] [Deployment colors] ` +
		`[read Secrets in paint (only [redacted], palette) create or change workloads in paint]]
[[paint/setup] [Job setup] [do everything in the cluster, including reading all Secrets]]
[{rules [colors.example.com: CREATE, UPDATE of configmaps (core)] false} ` +
		`{denied [ConfigMap: “ember is not [redacted]” ConfigMap: “fire is not [redacted]”] false}]
`
	if got.String() != want {
		t.Errorf("got\n%swant\n%s", &got, want)
	}
}

func TestSectionOfAWebhookThatDoesNotStart(t *testing.T) {
	t.Parallel()
	o := project(t, nil, map[string]string{"colors.yaml": colors + chart})
	o.Handler = func(context.Context, *rest.Config) (http.Handler, error) { return nil, io.EOF }
	report, err := webhook.Check(t.Context(), o)
	got := fmt.Sprint(report.Section)
	if err == nil || !strings.Contains(got, "did not start") || !strings.Contains(got, "do everything") {
		t.Errorf("got the error %v and the section %s", err, got)
	}
}

func TestFindingIsInTheFileOfAKustomization(t *testing.T) {
	t.Parallel()
	o := project(t, needsShape, map[string]string{
		"gatehouse.yaml":            "{manifests: [config], samples: [blue.yaml]}",
		"config/kustomization.yaml": "{namePrefix: my-, resources: [webhook.yaml]}",
		"config/webhook.yaml":       "# The webhook.\n" + colors,
	})
	o.Focus = "contract.answers"
	f := check(t, o).Findings[0]
	if f.Level != reports.LevelFailure || filepath.Base(f.Position.File) != "webhook.yaml" || f.Position.Line != 6 {
		t.Errorf("got the %s at %s, want a failure at config/webhook.yaml:6", f.Level, f.Position)
	}
}

func TestBrokenFileBesideATable(t *testing.T) {
	t.Parallel()
	const draft = "cases:\n- {create: red.yaml, expect: {denied: a: b}}"
	o := project(t, nil, map[string]string{"draft.yaml": draft})
	o.Inputs = webhook.NoInputs
	if report := check(t, o); report.ExitStatus != 4 || !strings.Contains(text(report), "draft.yaml:2") {
		t.Errorf("want a run that names the file:\n%s", text(report))
	}
	o = project(t, nil, map[string]string{"draft.yaml": draft, "test.yaml": "cases: [{create: draft.yaml}]"})
	if _, err := webhook.Check(t.Context(), o); err == nil {
		t.Error("got no error for a broken file that a case names")
	}
}

func TestNoSecretInConditionsOrKeys(t *testing.T) {
	t.Parallel()
	const secret = "\n---\n{apiVersion: v1, kind: Secret, metadata: {name: a}, stringData: {key: ultra/marine}}"
	writesKeys := func(context.Context, admission.Request) admission.Response {
		return admission.Patched("",
			jsonpatch.NewOperation("add", "/metadata/labels/ultra~1marine", "a"),
			jsonpatch.NewOperation("add", "/metadata/annotations", map[string]string{"ultra/marine": "a"}),
			jsonpatch.NewOperation("add", "/ultra~1marine", "a"),
			jsonpatch.NewOperation("remove", "/data/shape", nil)) // so that a finding shows the patch
	}
	for name, comparison := range map[string]string{
		"true": "request.name !=", "false": "request.name ==", "an error": "object.absent ==", "invalid": "==",
	} {
		condition := fmt.Sprintf(`matchConditions: [{name: a, expression: "%s 'ultra/marine'"}]`, comparison)
		o := answering(t, writesKeys, map[string]string{"test.yaml": "cases: [{create: blue.yaml}]"},
			"Validating", "Mutating", ", UPDATE", "", "v1beta1]", "v1beta1]\n  "+condition+secret)
		o.Focus, o.Inputs, o.Explain = "blue|preserves$|valid-result|registration", 1, true
		report, err := json.MarshalIndent(check(t, o), "", " ")
		if err != nil || !strings.Contains(string(report), "[redacted]") {
			t.Errorf("%s: got the error %v, or nothing is redacted", name, err)
		}
		for line := range strings.Lines(string(report)) {
			if strings.Contains(line, "marine") {
				t.Errorf("%s: the report has the value: %s", name, line)
			}
		}
	}
}
