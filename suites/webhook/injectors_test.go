package webhook_test

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

// This file tests a webhook that gets only pods, with workloads as its samples.

func deploymentWith(name, profile string) string {
	return fmt.Sprintf(`{apiVersion: apps/v1, kind: Deployment, metadata: {name: %s}, spec: {selector: {matchLabels: {a: b}},
  template: {metadata: {labels: {a: b, profile: %s}}, spec: {containers: [{name: a, image: a}]}}}}`, name, profile)
}

// injectBasic changes the pods with the profile basic.
func injectBasic(r request) admission.Response {
	switch {
	case r.has(`"profile":"basic"`):
		return added("/spec/subdomain", "agent")
	case r.has(`"profile":"old"`): // as in controller-runtime before v0.15
		response := added("/spec/affinity", map[string]any{})
		response.Result = &metav1.Status{Reason: "it is retired"}
		return response
	}
	return admission.Allowed("unknown profile")
}

func TestWorkloadCountsAsItsPod(t *testing.T) {
	t.Parallel()
	var schemas []string
	p := project{
		webhook: mutating("CREATE", "v1", "pods"), review: injectBasic, focus: "contract.(answers|samples)", inputs: 1,
	}
	basic := checktest.With(pod, "metadata: {labels: {profile: basic}}")
	for _, p.samples = range []string{deploymentWith("web", "basic"), basic} {
		report := p.check(t)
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
	report := project{
		webhook: mutating("CREATE", "v1", "pods"), review: injectBasic, inputs: webhook.NoInputs,
		samples: documents(deploymentWith("web", "basic"), deploymentWith("queue", "large"), deploymentWith("cache", "old")),
	}.check(t)
	wantMatches(t, text(report), map[string]int{"^NOTE": 1, "^NOTE .*queue": 1, "^NOTE .*cache": 1, "Deployment web": 0})
	wantMatches(t, allText(report), map[string]int{
		"^NOTE .* Deployment queue: no webhook changes its pod; the webhook says: unknown profile$": 1,
		"^NOTE .* Deployment cache: no webhook changes its pod; the webhook says: it is retired$":   1,
	})
}

func TestInjectedTemplateGetsNoNote(t *testing.T) {
	t.Parallel()
	p := project{webhook: mutating("CREATE, UPDATE", "v1, apps/v1", "pods, deployments"), inputs: webhook.NoInputs}
	p.samples, p.review = deploymentWith("web", "basic"), func(r request) admission.Response {
		if r.Kind.Kind == "Pod" {
			return admission.Allowed("")
		}
		return added("/spec/template/spec/subdomain", "agent")
	}
	wantMatches(t, text(p.check(t)), map[string]int{
		"^Deployment v1 +1 +2 +1 +0$": 1, "^Pod v1 +0 +2 +0 +0$": 1, "^NOTE": 0,
	})
}

func TestDenialOfUnnamedPods(t *testing.T) {
	t.Parallel()
	for sample, want := range map[string]string{
		deploymentWith("web", "basic"): "^FAIL contract.samples.admitted",
		pod:                            "^passed: 1 warning",
	} {
		p := project{
			webhook: mutating("CREATE", "v1", "pods"), samples: sample, focus: "generated-name|samples", inputs: 1,
		}
		p.review = func(r request) admission.Response {
			return admission.ValidationResponse(r.Name != "", "the name is empty")
		}
		wantMatches(t, text(p.check(t)), map[string]int{want: 1})
	}
}

// TestCertificateUnderOtherNames hides the names from Gatehouse, as if they were compiled in.
func TestCertificateUnderOtherNames(t *testing.T) {
	t.Parallel()
	const passed, advice = "passed: ", "give the volume items such as"
	const items = "items: [{key: server.crt, path: server.crt}, {key: server.key, path: server.key}]"
	for name, test := range map[string]struct {
		operator
		want string
	}{
		"kube-webhook-certgen": {operator{certificate: "./cert", key: "./key"}, passed},
		"PEM files":            {operator{certificate: "./cert.pem", key: "./key.pem"}, passed},
		"other names":          {operator{certificate: "./server.crt", key: "./server.key"}, advice},
		"with items":           {operator{certificate: "./server.crt", key: "./server.key", volume: items}, passed},
		"cert-manager":         {operator{certificate: "./cert", key: "./key", certManager: plainCertificate}, "no such file"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := test.options(t)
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
	p := project{webhook: mutating("CREATE", "v1", "pods"), table: table, focus: "^test/|contract.no-bypass$", inputs: 1}
	p.review = func(r request) admission.Response {
		return admission.ValidationResponse(!r.has("many"), "threads must be a number")
	}
	report := p.check(t)
	wantMatches(t, unwrapped(report), map[string]int{"^WARN contract.no-bypass": 1, "^FAIL": 0})
	for _, evidence := range report.Findings[0].Evidence {
		if strings.HasSuffix(evidence.Title, "add this case") {
			p.table += evidence.Text
		}
	}
	wantMatches(t, text(p.check(t)), map[string]int{"^WARN": 0, "^passed: checked 3 of 3 cases": 1})
}
