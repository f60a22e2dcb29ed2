package target

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/gatehouse-dev/gatehouse/fixtures/format"
	"github.com/gatehouse-dev/gatehouse/suites/internal/cluster"
)

// testKubeconfig checks what the suite finds out about an existing cluster, and that it removes all
// its objects.
func testKubeconfig(t *testing.T, server *envtestTarget) {
	user, err := server.plane.AddUser(envtest.User{Name: "other-admin", Groups: []string{"system:masters"}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	kubeconfig, err := user.KubeConfig()
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "kubeconfig")
	if err := os.WriteFile(file, kubeconfig, 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("KUBECONFIG", file) // the variable that kubectl uses
	existing, err := Open(t.Context(), Options{Name: Kubeconfig, WebhookAddress: "127.0.0.1"})
	if err != nil {
		t.Fatal(err)
	}
	if info := existing.Info(); info.Name != Kubeconfig || info.Version != server.Info().Version ||
		info.Server != strings.TrimSuffix(server.RESTConfig().Host, "/") {
		t.Errorf("info %+v", info)
	}
	abilities := sets.New(format.NeedHooks, format.NeedInTreePlugins)
	if diff := cmp.Diff(abilities, existing.Abilities()); diff != "" {
		t.Errorf("abilities (-want +got):\n%s", diff)
	}
	if err := existing.WaitUntilEffective(t.Context(), namespaces, validatingWebhooks,
		mutatingWebhooks,
		validatingPolicies, mutatingBindings, roles,
		clusterRoles, priorityClasses); err != nil {
		t.Error(err)
	}
	if err := existing.StoreRaw(t.Context(), nil); err == nil {
		t.Error("StoreRaw of a cluster that the suite did not start does nothing")
	}
	server.Close()
	if err := existing.Stop(); err != nil {
		t.Error(err)
	}
	expectNoSentinels(t, server.RESTConfig(), existing.Labels()[cluster.RunLabel])
}

func TestOpenErrors(t *testing.T) {
	old := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"major":"1","minor":"20","gitVersion":"v1.20.4-gke.100"}`)
	}))
	defer old.Close()
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	content := fmt.Sprintf(`{apiVersion: v1, kind: Config, clusters: [{name: c, cluster: {server: %q}}], users: [{name: u, user: {}}],
contexts: [{name: x, context: {cluster: c, user: u}}], current-context: x}`, old.URL)
	if err := os.WriteFile(kubeconfig, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		name    string
		options Options
		want    []string
	}{
		{"an unknown target", Options{Name: "minikube"},
			[]string{`unknown target "minikube": use fakeapi, envtest or kubeconfig`}},
		{"no assets", Options{Name: Envtest, Assets: t.TempDir()}, []string{"target envtest", "make envtest-assets"}},
		{"no kubeconfig", Options{Name: Kubeconfig, Kubeconfig: "nowhere"}, []string{"target kubeconfig", "nowhere"}},
		{"an unknown context", Options{Name: Kubeconfig, Kubeconfig: kubeconfig, Context: "y"},
			[]string{"target kubeconfig", `context "y" does not exist`}},
		{"an old server", Options{Name: Kubeconfig, Kubeconfig: kubeconfig},
			[]string{old.URL, "v1.20.4-gke.100: the suite needs version 1.30 or later"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			opened, err := Open(t.Context(), test.options)
			if err == nil {
				_ = opened.Stop()
				t.Fatal("Open returned no error")
			}
			for _, want := range test.want {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("error %q does not contain %q", err, want)
				}
			}
		})
	}
}
