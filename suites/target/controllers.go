package target

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/gatehouse-dev/gatehouse/suites/internal/process"
)

// startControllerManager starts kube-controller-manager, without waiting until the controllers
// work. Like a kubelet, it restarts the process if it exits, because a case can trigger a bug that
// crashes it.
func startControllerManager(
	group *process.Group, binary string, plane *envtest.ControlPlane,
) (stop func() error, _ error) {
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
	start := func() (*process.Process, error) {
		return group.Start(exec.Command(binary, controllerManagerFlags(kubeconfigFile, group.Dir)...))
	}
	manager, err := start()
	if err != nil {
		return nil, fmt.Errorf("start the controller manager: %w", err)
	}
	stopping, stopped := make(chan struct{}), make(chan error)
	go func() { stopped <- keepRunning(manager, start, stopping) }()
	return func() error {
		close(stopping)
		return <-stopped
	}, nil
}

// keepRunning replaces a process whenever it ends, until stopping is closed. Then it stops the process.
func keepRunning(manager *process.Process, start func() (*process.Process, error), stopping <-chan struct{}) error {
	const pause = time.Second
	for {
		select {
		case <-stopping:
			if !manager.Stop(stopTimeout) {
				return fmt.Errorf("the controller manager did not stop within %v", stopTimeout)
			}
			return nil
		case <-manager.Done():
		}
		select {
		case <-stopping:
			return nil // cases that needed the controllers report their own failures
		case <-time.After(pause):
		}
		var err error
		if manager, err = start(); err != nil {
			return fmt.Errorf("start the controller manager again: %w", err)
		}
	}
}
