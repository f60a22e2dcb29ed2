package controller

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
)

// TestMain skips the project's suite if the environment variables of envtest do not provide an API
// server. TestFakeAPI always runs it.
func TestMain(m *testing.M) {
	flag.Parse()
	if os.Getenv("KUBEBUILDER_ASSETS") == "" && os.Getenv("USE_EXISTING_CLUSTER") == "" {
		if err := flag.Set("test.skip", "^TestControllers$"); err != nil {
			panic(err) // package testing defines this flag
		}
	}
	os.Exit(m.Run())
}

// The envtest suite of a project runs on fakeapi without changes, because envtest can use fakeapi
// as an existing cluster.
func TestFakeAPI(t *testing.T) {
	server, err := fakeapi.Start(t.Context(), fakeapi.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Stop()
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	if err := os.WriteFile(kubeconfig, server.Kubeconfig(), 0o600); err != nil {
		t.Fatal(err)
	}
	suite := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestControllers$", "-ginkgo.no-color")
	suite.Env = append(os.Environ(), "USE_EXISTING_CLUSTER=true", "KUBECONFIG="+kubeconfig)
	output, err := suite.CombinedOutput()
	if err != nil || !strings.Contains(string(output), "Ran 10 of 10 Specs") {
		t.Errorf("the suite: %v\n%s", err, output)
	}
}
