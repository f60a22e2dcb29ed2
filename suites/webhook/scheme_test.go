package webhook_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

// The suites that Kubebuilder generates add their types to client-go's scheme. That must not make
// them built-in kinds.
func init() {
	kind := schema.GroupVersionKind{Group: "registered.example.com", Version: "v1", Kind: "Settings"}
	scheme.Scheme.AddKnownTypeWithName(kind, &registeredType{})
}

type registeredType struct{ corev1.ConfigMap }

const registeredCRD = `---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: settings.registered.example.com}
spec:
  group: registered.example.com
  scope: Namespaced
  names: {kind: Settings, plural: settings, singular: settings}
  versions:
  - name: v1
    served: true
    storage: true
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
`

func TestWebhookRuleForARegisteredType(t *testing.T) {
	t.Parallel()
	o := project{webhook: validating("CREATE", "registered.example.com/v1", "settings"), more: registeredCRD}.options(t)
	o.Focus = "contract.registration.rules-match"
	if got := allText(check(t, o)); strings.Contains(got, "never called") || !strings.Contains(got, "passed") {
		t.Errorf("got\n%s", got)
	}
}

func TestLoadOfARegisteredType(t *testing.T) {
	t.Parallel()
	const object = "---\n{apiVersion: registered.example.com/v1, kind: Settings, metadata: {name: a}, data: {size: small}}\n"
	for name, files := range map[string][]string{
		"twice":       {registeredCRD + object, checktest.With(object, "data: {size: large}")},
		"without CRD": {object},
	} {
		var options fakeapi.Options
		for _, content := range files {
			path := filepath.Join(t.TempDir(), "manifests.yaml")
			if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
			options.Load = append(options.Load, path)
		}
		server, err := fakeapi.Start(t.Context(), options)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		server.Stop()
	}
}
