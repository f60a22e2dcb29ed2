package footprint_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/footprint"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/reach"
)

// configuration returns the manifest of a webhook with some fields.
func configuration(fields string) string {
	return `---
{apiVersion: admissionregistration.k8s.io/v1, kind: MutatingWebhookConfiguration, metadata: {name: guard}, webhooks: [{
  name: guard.example.com, clientConfig: {service: {name: guard, namespace: guard}}, sideEffects: None,
  admissionReviewVersions: [v1], ` + fields + "}]}\n"
}

// rules returns the field rules for some resources of the core group.
func rules(resources string) string {
	return `rules: [{operations: ["*"], apiGroups: [""], apiVersions: [v1], resources: [` + resources + "]}], "
}

func newRun(t *testing.T, text string) footprint.Run {
	objects, err := manifest.Parse("chart.yaml", []byte(text))
	checktest.NoError(t, err)
	set, err := installation.New(objects)
	checktest.NoError(t, err)
	return footprint.Run{Manifests: set, HasStarted: true, Responses: reach.Responses{}}
}

// linesOf returns the lines of the fact with a name.
func linesOf(facts reports.Facts, name string) []string {
	for _, fact := range facts {
		if fact.Name == name {
			return fact.Lines
		}
	}
	return nil
}

func expectLines(t *testing.T, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

func TestScope(t *testing.T) {
	const (
		labeled   = "namespaceSelector: {matchLabels: {a: b}}"
		unlimited = "the namespaceSelector does not limit cluster-scoped objects other than namespaces"
		none      = "none on this API server"
	)
	rule := func(apiVersion, resources, scope string) string {
		return "rules: [" + checktest.With(checktest.Rule("*", apiVersion, resources), "{scope: '"+scope+"'}") + "], "
	}
	served := checktest.Start(t, checktest.NewProject(t, configuration(rules("pods")))).API.Resources()
	for name, test := range map[string]struct{ fields, resources, namespaces string }{
		"nodes":      {rules("nodes") + labeled, "nodes (core)", unlimited},
		"namespaces": {rules("namespaces") + labeled, "namespaces (core)", "all namespaces with the label a=b"},
		"a wildcard": {rules(`"*"`) + labeled, "all resources (core)", "all namespaces with the label a=b; " + unlimited},
		"a wildcard with a scope": {
			rule("v1", "*", "Namespaced"), "all resources (core)", "all namespaces",
		},
		"an unknown CRD": {
			rule("example.com/v1", "stores", "*"), "stores (example.com)",
			"all namespaces; cluster-scoped objects, if any",
		},
		"excluded names": {
			rules("pods") + `namespaceSelector: {matchExpressions: [
  {key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system, guard]}]}`,
			"pods (core)", "all namespaces except guard and kube-system",
		},
		"a label that kube-system lacks": {
			rules("pods") +
				"namespaceSelector: {matchExpressions: [{key: name, operator: NotIn, values: [kube-system]}]}",
			"pods (core)", "all namespaces without the label name=kube-system; " +
				"with the labels in the manifests, the selector matches guard and kube-system",
		},
		"a match condition": {
			rules("pods") + `matchConditions: [{name: a, expression: "request.namespace == 'a'"}]`, "pods (core)",
			"depends on matchConditions, within all namespaces; depends on: request.namespace == 'a'",
		},
		"dead entries":      {rules("pods, pods/log, deployments, secret"), "pods (core)", "all namespaces"},
		"the wrong scope":   {rule("v1", "pods", "Cluster"), none, "all namespaces"},
		"the wrong version": {rule("v2", "pods", "*"), none, "all namespaces"},
		"policies": {
			rule("admissionregistration.k8s.io/v1", "validatingadmissionpolicies", "*"), none, "all namespaces",
		},
	} {
		t.Run(name, func(t *testing.T) {
			run := newRun(t, configuration(test.fields))
			run.Resources = served
			cells := footprint.Describe(run).Tables[0].Rows[0].Cells
			expectLines(t, cells[1], test.resources)
			expectLines(t, cells[2], strings.Split(test.namespaces, "; ")...)
		})
	}
}

func TestExternalServer(t *testing.T) {
	run := newRun(t, configuration(rules("secrets"))+`---
{apiVersion: v1, kind: Service, metadata: {name: guard}, spec: {type: ExternalName, externalName: far.example}}`)
	expectLines(t, footprint.Describe(run).Tables[0].Rows[0].Cells[4], "unknown: the server is at far.example")
}

func TestPolicies(t *testing.T) {
	run := newRun(t, `---
{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy, metadata: {name: a},
  spec: {matchConstraints: {resourceRules: [{apiGroups: [batch], resources: [jobs]}]}}}
---
{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding, metadata: {name: b},
  spec: {policyName: a, validationActions: [Deny]}}`)
	expectLines(t, linesOf(footprint.Describe(run).Facts, "admission policies"),
		"ValidatingAdmissionPolicy a, for jobs (batch)", "ValidatingAdmissionPolicyBinding b, for a: Deny")
}

func TestPodSecurity(t *testing.T) {
	for context, want := range map[string][]string{
		"": {"baseline"},
		"privileged: true": {
			"privileged", `privileged: container "a" must not set securityContext.privileged=true`,
		},
		"runAsNonRoot: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}, " +
			"seccompProfile: {type: RuntimeDefault}": {"restricted"},
	} {
		run := newRun(t, `{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent},
  spec: {template: {spec: {containers: [{name: a, image: a, securityContext: {`+context+"}}]}}}}")
		row := footprint.Describe(run).Tables[0].Rows[0]
		expectLines(t, row.Cells[1], want...)
		if row.Highlighted != (want[0] == "privileged") || row.Highlighted != (row.Summary.Name != "") {
			t.Errorf("%s: got the highlight %t and the summary %v", want[0], row.Highlighted, row.Summary)
		}
	}
}

// podCall returns a call for a pod with a name.
func podCall(run footprint.Run, name string, response admissionv1.AdmissionResponse) *check.Call {
	request := &admissionv1.AdmissionRequest{Kind: metav1.GroupVersionKind{Kind: "Pod"}}
	request.Object.Raw = fmt.Appendf(nil, `{"metadata": {"name": %q}, "spec": {"containers": [{"name": "app"}]}}`, name)
	return &check.Call{Webhook: run.Manifests.Webhooks[0], Request: request, Response: response}
}

func TestDenials(t *testing.T) {
	run := newRun(t, configuration(rules("pods")))
	deny := func(origin reach.Origin, name, message string) {
		response := admissionv1.AdmissionResponse{Result: &metav1.Status{Message: message}}
		run.Responses.Add(podCall(run, name, response), origin)
	}
	deny(reach.Generated, "a", `the name "a" is short`)
	deny(reach.Generated, "b", `the name "b" is short`)
	for i := range 202 {
		deny(reach.Generated, "a", fmt.Sprintf(`rule "%d"`, i))
	}
	deny(reach.FromSample, "a", "no owner")
	deny(reach.FromCase, "x", `rule "x"`)
	deny(reach.FromCase, "y", `rule "y"`)
	lines := linesOf(footprint.Describe(run).Tables[0].Rows[0].Details, "denied")
	expectLines(t, append(lines[:6:6], lines[len(lines)-1]), `Pod: “rule "x"”`, `Pod: “rule "y"”`, "Pod: “no owner”",
		`Pod: “the name "a" is short” (and 1 like it)`, `Pod: “rule "0"”`, `Pod: “rule "1"”`,
		"and 3 other denials that Gatehouse did not record")
}

func TestChanges(t *testing.T) {
	run := newRun(t, configuration(rules("pods")))
	changed := func(annotations map[string]string) []string {
		patch, err := json.Marshal([]check.Object{
			{"op": "add", "path": "/metadata/annotations", "value": annotations},
			{"op": "add", "path": "/spec/containers/0/image", "value": "app"},
			{"op": "add", "path": "/spec/containers/-", "value": check.Object{"name": "proxy"}},
		})
		checktest.NoError(t, err)
		response := admissionv1.AdmissionResponse{Allowed: true, Patch: patch}
		run.Responses.Add(podCall(run, "a", response), reach.FromCase)
		return linesOf(footprint.Describe(run).Tables[0].Rows[0].Details, "changed")
	}
	annotations := map[string]string{"a": "on", "b": "on"}
	expectLines(t, changed(annotations), "Pod: spec.containers", "Pod: spec.containers.image",
		"Pod: metadata.annotations.{a, b}")
	for i := range 200 {
		annotations[fmt.Sprint("c", i)] = "on"
	}
	expectLines(t, changed(annotations)[3:], "and 2 other changes that Gatehouse did not record")
}
