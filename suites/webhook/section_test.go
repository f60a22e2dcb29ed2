package webhook_test

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"

	"gomodules.xyz/jsonpatch/v2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

// chart returns the objects beside the configuration of the webhook colors.
func chart(serviceType string) string {
	return `---
{apiVersion: v1, kind: Service, metadata: {name: colors, namespace: paint},
  spec: {type: ` + serviceType + ", selector: {app: colors}, ports: [{port: 443}]}}" + besideService
}

const besideService = `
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
	quoteSecret := func(r request) admission.Response {
		var c corev1.ConfigMap
		_ = json.Unmarshal(r.Object.Raw, &c) // the API server has encoded it
		return admission.ValidationResponse(c.Data["color"] != "red", c.Name+" is not ultramarine")
	}
	report := project{
		webhook: configuration{Client: "{service: {name: colors, namespace: paint}}"}, more: chart("ClusterIP"),
		samples: blue,
		cases:   "{create: red.yaml, expect: denied}, {name: other, create: red.yaml, merge: {metadata: {name: ember}}, expect: denied}",
		review:  quoteSecret, inputs: webhook.NoInputs,
	}.check(t)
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
	o := project{more: chart("ClusterIP"), start: func(*kubernetes.Clientset) error { return io.EOF }}.options(t)
	report, err := webhook.Check(t.Context(), o)
	got := fmt.Sprint(report.Section)
	if err == nil || !strings.Contains(got, "did not start") || !strings.Contains(got, "do everything") {
		t.Errorf("got the error %v and the section %s", err, got)
	}
}

func TestBrokenFileBesideATable(t *testing.T) {
	t.Parallel()
	const draft = "cases:\n- {create: red.yaml, expect: {denied: a: b}}"
	o := project{samples: blue, cases: redIsDenied, files: map[string]string{"draft.yaml": draft}}.options(t)
	o.Inputs = webhook.NoInputs
	if report := check(t, o); report.ExitStatus != 4 || !strings.Contains(text(report), "draft.yaml:2") {
		t.Errorf("want a run that names the file:\n%s", text(report))
	}
	o = project{cases: "{create: draft.yaml}", files: map[string]string{"draft.yaml": draft}}.options(t)
	if _, err := webhook.Check(t.Context(), o); err == nil {
		t.Error("got no error for a broken file that a case names")
	}
}

func TestNoSecretInConditionsOrKeys(t *testing.T) {
	t.Parallel()
	const secret = "\n---\n{apiVersion: v1, kind: Secret, metadata: {name: a}, stringData: {key: ultra/marine}}"
	writesKeys := func(request) admission.Response {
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
		c := mutating("CREATE", "v1", "configmaps")
		c.Fields = condition
		o := project{
			webhook: c, more: secret, samples: blue, cases: "{create: blue.yaml}", review: writesKeys,
		}.options(t)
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
