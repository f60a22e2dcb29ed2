package fakeapi_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/gatehouse-dev/gatehouse/suites/target/assets"
)

//go:generate go run ../hack/generate/exchanges
//go:generate go run ../hack/generate/kubectl

// findKubectl returns the path of kubectl. It skips the test in "make test", because starting
// kubectl takes long: "make test SLOW=1" runs the test.
func findKubectl(t *testing.T) string {
	t.Helper()
	if os.Getenv(assets.Variable) == "" {
		t.Skipf("%s is not set: `make test SLOW=1` sets it", assets.Variable)
	}
	path, err := exec.LookPath(filepath.Join(os.Getenv(assets.Variable), "kubectl"))
	if err != nil {
		t.Skipf("run `make envtest-assets`: %v", err)
	}
	return path
}

// The manifest of the test project is the output of kustomize for its configuration.
func TestKubectlKustomize(t *testing.T) {
	const project = "internal/testproject"
	want, err := exec.CommandContext(t.Context(), findKubectl(t), "kustomize", project+"/config/default").Output()
	if err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(project + "/dist/install.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), string(got)); diff != "" {
		t.Errorf("in %s, run kubectl kustomize config/default > dist/install.yaml (-config +dist):\n%s", project, diff)
	}
}
