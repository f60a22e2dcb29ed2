package checktest

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/suites/internal/cases/tables"
	"github.com/gatehouse-dev/gatehouse/suites/internal/installation"
	"github.com/gatehouse-dev/gatehouse/suites/target"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/config"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/undertest"
)

// This file starts a small webhook for the tests of the components that make up an
// undertest.Webhook.

// Password is the value of a Secret in the manifests of NewProject.
const Password = "correct-horse"

// ConfigMaps is a configuration with one validating webhook for ConfigMaps.
const ConfigMaps = `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: test}
webhooks:
- name: test.example.com
  clientConfig: {service: {name: test, namespace: test, path: /validate}}
  rules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [configmaps]}]
  sideEffects: None
  admissionReviewVersions: [v1]
`

// Administrator is a manifest that gives the program all permissions.
const Administrator = `
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, metadata: {name: test},
  roleRef: {kind: ClusterRole, name: cluster-admin}, subjects: [{kind: Group, name: "system:serviceaccounts"}]}
`

// NewProject returns a project with the given manifests and a fake clock, so that waits take no
// time. Its Handler denies objects named "deny" and panics for objects named "crash".
func NewProject(t *testing.T, manifestText string) *project.Project {
	t.Helper()
	const secret = "{apiVersion: v1, kind: Secret, metadata: {name: test}, stringData: {a: " + Password + "}}"
	installation, err := installation.New(parse(t, manifestText+"\n---\n"+secret))
	NoError(t, err)
	byName := Bug{Bare: "it has no widgets", Validate: func(r *Review) {
		if r.Name == "crash" {
			panic(Password)
		}
		r.DenyIf(r.Name == "deny", Password)
	}}
	p := project.New()
	p.Config, p.Manifests = &config.File{}, installation
	p.Waits.Clock, p.Waits.Interval = NewClock(), 250*time.Millisecond
	handler := byName.handler(&Server{})
	p.Handler = func(context.Context, *rest.Config) (http.Handler, error) {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r.URL.Path = "/validate" // whatever path the manifests name
			handler.ServeHTTP(w, r)
		}), nil
	}
	return p
}

// ClockOf returns the clock of a result of NewProject.
func ClockOf(p *project.Project) *Clock { return p.Waits.Clock.(*Clock) }

// Caching returns a Project.Handler whose program lists ConfigMaps at its start, as an informer does.
func Caching(handle admission.HandlerFunc) func(context.Context, *rest.Config) (http.Handler, error) {
	return func(ctx context.Context, config *rest.Config) (http.Handler, error) {
		_, err := kubernetes.NewForConfigOrDie(config).CoreV1().ConfigMaps("").List(ctx, metav1.ListOptions{})
		return &admission.Webhook{Handler: handle}, err
	}
}

// Start starts the webhook of a project behind fakeapi, until the test ends.
func Start(t *testing.T, p *project.Project) *undertest.Webhook {
	t.Helper()
	w := undertest.NewWebhook(p)
	t.Cleanup(func() { NoError(t, w.Close()) })
	NoError(t, w.Start(t.Context(), target.Options{Name: target.FakeAPI}))
	return w
}

// ConfigMap returns a ConfigMap in the namespace default.
func ConfigMap(name string) check.Object {
	return object{"apiVersion": "v1", "kind": "ConfigMap", "metadata": object{"name": name, "namespace": "default"}}
}

// Client returns a client for the ConfigMaps in the namespace default.
func Client(config *rest.Config) typedcorev1.ConfigMapInterface {
	config = rest.CopyConfig(config)
	config.QPS = -1
	return kubernetes.NewForConfigOrDie(config).CoreV1().ConfigMaps("default")
}

// Object returns the object in a YAML text.
func Object(t *testing.T, text string) check.Object { return parse(t, text)[0].Object }

// Tables returns a loaded table with the given cases, which are YAML flow mappings separated by
// commas.
func Tables(t testing.TB, cases string) *tables.Loaded {
	t.Helper()
	return loadTable(t, "cases: ["+cases+"]")
}

func loadTable(t testing.TB, text string) *tables.Loaded {
	t.Helper()
	path := filepath.Join(t.TempDir(), "test.yaml")
	NoError(t, os.WriteFile(path, []byte(text), 0o600))
	loaded, err := tables.Load(tables.Options{}, path)
	NoError(t, err)
	return loaded
}

// NoError ends a test after an error.
func NoError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
