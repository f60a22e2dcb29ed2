package target

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"k8s.io/apimachinery/pkg/util/version"

	"github.com/gatehouse-dev/gatehouse/suites/target/assets"
)

// binaries are the paths of a control plane's programs.
type binaries struct {
	apiServer, etcd string
	// controllerManager is empty if the directory does not have it. The directories that
	// setup-envtest downloads do not.
	controllerManager string
}

// findAssets finds the binaries in dir. If dir is empty, it looks in the directory that
// assets.Directory returns.
func findAssets(dir string) (binaries, error) {
	from := "the assets directory"
	if dir == "" {
		from = "the cache directory"
		if os.Getenv(assets.Variable) != "" {
			from = assets.Variable
		}
		var err error
		if dir, err = assets.Directory(); err != nil {
			return binaries{}, err
		}
	}
	absolute, err := filepath.Abs(dir) // LookPath would search PATH for a file in "."
	if err != nil {
		return binaries{}, err
	}
	found := binaries{}
	for _, binary := range []struct {
		path     *string
		name     string
		optional bool
	}{
		{&found.apiServer, "kube-apiserver", false},
		{&found.etcd, "etcd", false},
		{&found.controllerManager, "kube-controller-manager", true},
	} {
		path, err := exec.LookPath(filepath.Join(absolute, binary.name)) // on Windows, it adds .exe
		switch {
		case err == nil:
			*binary.path = path
		case binary.optional && (errors.Is(err, os.ErrNotExist) || errors.Is(err, exec.ErrNotFound)):
		default:
			return binaries{}, fmt.Errorf(
				"%s %s has no executable %s: run `make envtest-assets`, or set KUBEBUILDER_ASSETS "+
					"to a directory that `setup-envtest use -p path` prints", from, dir, binary.name)
		}
	}
	return found, nil
}

// versionOf returns the version of a kube-apiserver. It returns an error if the program is gatehouse
// itself, as `gatehouse assets` provides it.
func versionOf(ctx context.Context, apiServer string) (*version.Version, error) {
	output, err := exec.CommandContext(ctx, apiServer, "--version").Output() // such as "Kubernetes v1.37.4"
	if err != nil {
		return nil, fmt.Errorf("run %s --version: %w", apiServer, err)
	}
	if bytes.Contains(output, []byte("gatehouse")) {
		return nil, fmt.Errorf("%s is gatehouse itself, but --target envtest needs a real kube-apiserver: unset "+
			"KUBEBUILDER_ASSETS and run `make envtest-assets`", apiServer)
	}
	return version.ParseGeneric(strings.TrimPrefix(strings.TrimSpace(string(output)), "Kubernetes "))
}
