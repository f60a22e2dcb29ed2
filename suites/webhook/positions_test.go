package webhook_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// secondWebhook continues colors, and begins in line 11.
const secondWebhook = `- name: second.example.com
  clientConfig: {url: "https://colors.example.com/second"}
  sideEffects: None
  admissionReviewVersions: [v1]
  failurePolicy: Ignore
  rules:
  - operations: [CREATE]
    apiGroups: [apps]
    apiVersions: [v1]
    resources: [statefulsets]
`

func TestPositionsOfFindings(t *testing.T) {
	t.Parallel()
	const wrongGroup = `apiGroups: [""]`
	const patch = "{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration,\n" +
		" metadata: {name: colors}, webhooks: [{name: second.example.com,\n timeoutSeconds: 99}]}"
	for name, test := range map[string]struct {
		rule, old, new, kustomization, want string
	}{
		"a request": {rule: "contract.answers", want: "colors.yaml:5"},
		"a webhook rule": {
			rule: "contract.registration.rules-match", old: "apiGroups: [apps]", new: wrongGroup, want: "colors.yaml:18",
		},
		"the name": {
			rule: "contract.registration.names-unique", old: "{name: colors}",
			new: "{name: validating-webhook-configuration}", want: "colors.yaml:3",
		},
		"a rejected value": {rule: "contract.registration.accepted", old: "Ignore", new: "ignore", want: "colors.yaml:15"},
		"the source of a kustomization": {
			rule: "contract.registration.rules-match", old: "apiGroups: [apps]", new: wrongGroup,
			kustomization: "{resources: [colors.yaml], namePrefix: shop-}", want: "colors.yaml:18",
		},
		"a patch of a kustomization": {
			rule:          "contract.registration.accepted",
			kustomization: "{resources: [colors.yaml], patches: [{path: patch.yaml}]}", want: "patch.yaml:3",
		},
	} {
		t.Run(name, func(t *testing.T) {
			files := map[string]string{
				"gatehouse.yaml":     "{manifests: [config], samples: [blue.yaml]}",
				"config/colors.yaml": strings.Replace(colors+secondWebhook, test.old, test.new, 1),
			}
			if test.kustomization != "" {
				files["config/kustomization.yaml"], files["config/patch.yaml"] = test.kustomization, patch
			}
			o := project(t, needsShape, files)
			o.Focus = test.rule + "$"
			report := check(t, o)
			var got []string
			for _, f := range report.Findings {
				if f.Rule == test.rule {
					got = append(got, fmt.Sprintf("%s:%d", filepath.Base(f.Position.File), f.Position.Line))
				}
			}
			if len(got) != 1 || got[0] != test.want {
				t.Errorf("got findings at %q, want one at %s:\n%s", got, test.want, allText(report))
			}
		})
	}
}
