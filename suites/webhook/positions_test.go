package webhook_test

import (
	"fmt"
	"path/filepath"
	"testing"
)

// twoWebhooks has verbs for the name, and for the failurePolicy and the API group of the second webhook.
const twoWebhooks = `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: %s}
webhooks:
- name: colors.example.com
  clientConfig: {url: "https://colors.example.com/"}
  rules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [configmaps]}]
  sideEffects: None
  admissionReviewVersions: [v1]
- name: second.example.com
  clientConfig: {url: "https://colors.example.com/second"}
  sideEffects: None
  admissionReviewVersions: [v1]
  failurePolicy: %s
  rules:
  - operations: [CREATE]
    apiGroups: [%q]
    apiVersions: [v1]
    resources: [controllerrevisions]
`

func TestPositionsOfFindings(t *testing.T) {
	t.Parallel()
	correct := fmt.Sprintf(twoWebhooks, "colors", "Ignore", "apps")
	wrongGroup := fmt.Sprintf(twoWebhooks, "colors", "Ignore", "")
	const patch = "{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration,\n" +
		" metadata: {name: colors}, webhooks: [{name: second.example.com,\n timeoutSeconds: 99}]}"
	for name, test := range map[string]struct {
		rule, manifests, kustomization, want string
	}{
		"a request":      {"answers", correct, "", "colors.yaml:5"},
		"a webhook rule": {"registration.rules-match", wrongGroup, "", "colors.yaml:17"},
		"the name": {
			"registration.names-unique", fmt.Sprintf(twoWebhooks, "validating-webhook-configuration", "Ignore", "apps"), "", "colors.yaml:3",
		},
		"a rejected value": {"registration.accepted", fmt.Sprintf(twoWebhooks, "colors", "ignore", "apps"), "", "colors.yaml:14"},
		"a request, with a kustomization": {
			"answers", "# The webhook.\n" + correct, "{resources: [colors.yaml], namePrefix: shop-}", "colors.yaml:6",
		},
		"the source of a kustomization": {
			"registration.rules-match", wrongGroup, "{resources: [colors.yaml], namePrefix: shop-}", "colors.yaml:17",
		},
		"a patch of a kustomization": {
			"registration.accepted", correct, "{resources: [colors.yaml], patches: [{path: patch.yaml}]}", "patch.yaml:3",
		},
	} {
		t.Run(name, func(t *testing.T) {
			files := map[string]string{
				"gatehouse.yaml": "{manifests: [config], samples: [blue.yaml]}", "config/colors.yaml": test.manifests,
			}
			if test.kustomization != "" {
				files["config/kustomization.yaml"], files["config/patch.yaml"] = test.kustomization, patch
			}
			report := project{files: files, bug: needsShape, focus: "contract." + test.rule, inputs: 20}.check(t)
			var got []string
			for _, f := range report.Findings {
				if f.Rule == "contract."+test.rule {
					got = append(got, fmt.Sprintf("%s:%d", filepath.Base(f.Position.File), f.Position.Line))
				}
			}
			if len(got) != 1 || got[0] != test.want || (test.rule == "answers" && report.ExitStatus != 1) {
				t.Errorf("got findings at %q, want one at %s:\n%s", got, test.want, allText(report))
			}
		})
	}
}
