package webhook_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"gomodules.xyz/jsonpatch/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

// This file tests a webhook that gets only pods, with workloads as its samples.

func deploymentWith(name, profile string) string {
	return fmt.Sprintf(`{apiVersion: apps/v1, kind: Deployment, metadata: {name: %s}, spec: {selector: {matchLabels: {a: b}},
  template: {metadata: {labels: {a: b, profile: %s}}, spec: {containers: [{name: a, image: a}]}}}}`, name, profile)
}

// profileProject returns the options for a webhook that changes the pods with the profile basic.
func profileProject(t *testing.T, samples ...string) webhook.Options {
	o := project(t, nil, map[string]string{
		"gatehouse.yaml": onlySamples, "blue.yaml": strings.Join(samples, "\n---\n"),
		"colors.yaml": fmt.Sprintf(agents, namedStruct, "pods"),
	})
	o.Handler = reviewing(func(_ context.Context, r admission.Request) admission.Response {
		switch pod := string(r.Object.Raw); {
		case strings.Contains(pod, `"profile":"basic"`):
			return admission.Patched("", jsonpatch.NewOperation("add", "/spec/subdomain", "agent"))
		case strings.Contains(pod, `"profile":"old"`): // as in controller-runtime before v0.15
			response := admission.Patched("", jsonpatch.NewOperation("add", "/spec/affinity", map[string]any{}))
			response.Result = &metav1.Status{Reason: "it is retired"}
			return response
		}
		return admission.Allowed("unknown profile")
	})
	return o
}

func TestWorkloadCountsAsItsPod(t *testing.T) {
	t.Parallel()
	const pod = "{apiVersion: v1, kind: Pod, metadata: {name: web, labels: {profile: basic}}, " +
		"spec: {containers: [{name: a, image: a}]}}"
	var schemas []string
	for _, sample := range []string{deploymentWith("web", "basic"), pod} {
		o := profileProject(t, sample)
		o.Focus, o.Inputs = "contract.(answers|samples)", 3
		report := checkWithClock(t, o, newFakeClock())
		wantMatches(t, text(report), map[string]int{`^Pod v1 +1 +[1-9]\d* +[1-9]`: 1, "^Deployment": 0, "^NOTE": 0})
		_, fields, _ := strings.Cut(fmt.Sprint(report.Statistics), " of the ")
		schemas = append(schemas, fields)
	}
	if schemas[0] != schemas[1] || schemas[0] == "" {
		t.Errorf("got variations for %q, want the schema of pods in both runs", schemas)
	}
}

func TestNoteNamesTheSamplesThatAreNotInjected(t *testing.T) {
	t.Parallel()
	o := profileProject(t, deploymentWith("web", "basic"), deploymentWith("queue", "large"), deploymentWith("cache", "old"))
	o.Inputs = webhook.NoInputs
	report := checkWithClock(t, o, newFakeClock())
	wantMatches(t, text(report), map[string]int{"^NOTE": 1, "^NOTE .*queue": 1, "^NOTE .*cache": 1, "Deployment web": 0})
	wantMatches(t, allText(report), map[string]int{
		"^NOTE .* Deployment queue: no webhook changes its pod; the webhook says: unknown profile$": 1,
		"^NOTE .* Deployment cache: no webhook changes its pod; the webhook says: it is retired$":   1,
	})
}

func TestInjectedTemplateGetsNoNote(t *testing.T) {
	t.Parallel()
	o := answering(t, func(_ context.Context, r admission.Request) admission.Response {
		if r.Kind.Kind == "Pod" {
			return admission.Allowed("")
		}
		return admission.Patched("", jsonpatch.NewOperation("add", "/spec/template/spec/subdomain", "agent"))
	}, map[string]string{"gatehouse.yaml": onlySamples, "blue.yaml": deploymentWith("web", "basic")},
		"Validating", "Mutating", `[""]`, `["", apps]`, "configmaps", "pods, deployments")
	o.Inputs = webhook.NoInputs
	wantMatches(t, text(checkWithClock(t, o, newFakeClock())), map[string]int{"^Deployment v1 +1 +1 +1": 1, "^NOTE": 0})
}

func TestDenialOfUnnamedPods(t *testing.T) {
	t.Parallel()
	for sample, want := range map[string]string{
		deploymentWith("web", "basic"): "^FAIL contract.samples.admitted",
		"{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {containers: [{name: a, image: a}]}}": "^passed: 1 warning",
	} {
		o := profileProject(t, sample)
		o.Focus, o.Inputs = "generated-name|samples", 1
		o.Handler = reviewing(func(_ context.Context, r admission.Request) admission.Response {
			return admission.ValidationResponse(r.Name != "", "the name is empty")
		})
		wantMatches(t, text(checkWithClock(t, o, newFakeClock())), map[string]int{want: 1})
	}
}

// TestCertificateUnderOtherNames hides the names from Gatehouse, as if they were compiled in.
func TestCertificateUnderOtherNames(t *testing.T) {
	t.Parallel()
	const passed, advice = "passed: ", "give the volume items such as"
	const items = "{secretName: certs, items: [{key: server.crt, path: server.crt}, {key: server.key, path: server.key}]}"
	for name, test := range map[string]struct {
		certificate, key string
		replacements     []string
		want             string
	}{
		"kube-webhook-certgen": {"cert", "key", nil, passed},
		"PEM files":            {"cert.pem", "key.pem", nil, passed},
		"other names":          {"server.crt", "server.key", nil, advice},
		"with items":           {"server.crt", "server.key", []string{"{secretName: certs}", items}, passed},
		"cert-manager":         {"cert", "key", withoutCRD("kind: Certificate, spec: {secretName: certs}"), "no such file"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			files := []string{"cert.pem", "./" + test.certificate, "key.pem", "./" + test.key}
			o := operatorProject(t, append(test.replacements, files...)...)
			o.Focus, o.Inputs = "contract.samples", 1
			report, err := webhook.Check(t.Context(), o)
			got := fmt.Sprint(text(report), err)
			if !strings.Contains(got, test.want) || strings.Contains(got, advice) != (test.want == advice) {
				t.Errorf("want %q in\n%s", test.want, got)
			}
		})
	}
}

func TestPrintedCaseSilencesTheWarningForAnAnnotation(t *testing.T) {
	t.Parallel()
	table := `cases:
- {name: plain, create: &pod {apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {containers: [{name: a, image: a}]}}}
- {name: typo, create: *pod, merge: {metadata: {annotations: {threads: many}}}, expect: denied}
`
	checkTable := func() reports.Report {
		o := answering(t, func(_ context.Context, r admission.Request) admission.Response {
			return admission.ValidationResponse(!strings.Contains(string(r.Object.Raw), "many"), "threads must be a number")
		}, map[string]string{"gatehouse.yaml": "{manifests: [colors.yaml], tests: [test.yaml]}", "test.yaml": table},
			"Validating", "Mutating", "CREATE, UPDATE", "CREATE", "configmaps", "pods")
		o.Focus, o.Inputs = "^test/|contract.no-bypass$", 1
		return checkWithClock(t, o, newFakeClock())
	}
	report := checkTable()
	wantMatches(t, unwrapped(report), map[string]int{"^WARN contract.no-bypass": 1, "^FAIL": 0})
	for _, evidence := range report.Findings[0].Evidence {
		if strings.HasSuffix(evidence.Title, "add this case") {
			table += evidence.Text
		}
	}
	wantMatches(t, text(checkTable()), map[string]int{"^WARN": 0, "^passed: checked 3 of 3 cases": 1})
}
