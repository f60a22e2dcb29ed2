package target

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/gatehouse-dev/gatehouse/suites/internal/process"
)

// startControllerManager starts kube-controller-manager. It does not wait until the controllers work.
func startControllerManager(group *process.Group, binary string, plane *envtest.ControlPlane) (*process.Process, error) {
	user, err := plane.AddUser(envtest.User{Name: controllersUser, Groups: []string{"system:masters"}}, &rest.Config{})
	if err != nil {
		return nil, fmt.Errorf("create a user for the controller manager: %w", err)
	}
	kubeconfig, err := user.KubeConfig()
	if err != nil {
		return nil, fmt.Errorf("create a kubeconfig for the controller manager: %w", err)
	}
	kubeconfigFile := filepath.Join(group.Dir, "kube-controller-manager.kubeconfig")
	if err := os.WriteFile(kubeconfigFile, kubeconfig, 0o600); err != nil {
		return nil, err
	}
	manager, err := group.Start(exec.Command(binary, controllerManagerFlags(kubeconfigFile, group.Dir)...))
	if err != nil {
		return nil, fmt.Errorf("start the controller manager: %w", err)
	}
	return manager, nil
}

// stopControllerManager stops the process. It returns an error if the process has ended earlier.
func stopControllerManager(manager *process.Process) error {
	if err := manager.Exit(); err != nil {
		return fmt.Errorf("the controller manager stopped unexpectedly: %w; the end of its log:\n%s", err,
			manager.Output())
	}
	if !manager.Stop(stopTimeout) {
		return fmt.Errorf("the controller manager did not stop within %v", stopTimeout)
	}
	return nil
}
