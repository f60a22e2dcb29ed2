package admission

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/target"
)

func TestEnvtestWithoutControllersIsASelection(t *testing.T) {
	assets, dir := os.Getenv("KUBEBUILDER_ASSETS"), t.TempDir()
	if assets == "" || testing.Short() {
		t.Skip("it needs a real kube-apiserver in KUBEBUILDER_ASSETS")
	}
	t.Parallel()
	for _, name := range []string{"etcd", "kube-apiserver", "kubectl"} {
		if err := os.Symlink(filepath.Join(assets, name), filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	report, err := Run(t.Context(), Options{
		Target:    target.Options{Name: target.Envtest, Assets: dir},
		Selection: reports.Selection{Focus: "^webhook-config-defaulting/generation/|^vap-typechecking-status/status/"},
	})
	if err != nil || report.ExitStatus != 0 || !strings.Contains(report.Summary, "without kube-controller-manager") {
		t.Errorf("got the error %v and %s, want a selection that passes", err, report.Summary)
	}
}
