package preflight_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/rest"
	"k8s.io/kubernetes/pkg/api/legacyscheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/gatehouse-dev/gatehouse/fakeapi/manifest"
	"github.com/gatehouse-dev/gatehouse/suites/internal/input"
	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/source"
)

// TestCleanUndoesACluster creates objects on a real kube-apiserver with all its controllers and default
// admission plugins. What it stores must, after input.Clean, be the file with the defaults of its kind.
func TestCleanUndoesACluster(t *testing.T) {
	assets := os.Getenv("KUBEBUILDER_ASSETS")
	manager := filepath.Join(assets, "kube-controller-manager")
	if _, err := os.Stat(manager); assets == "" || err != nil {
		t.Skip("KUBEBUILDER_ASSETS does not name a directory with kube-controller-manager")
	}
	cluster := startCluster(t, manager)
	files, err := source.Read("testdata/objects.yaml")
	must(t, err)
	for _, file := range files {
		if isNamespaced, _ := cluster.IsObjectNamespaced(file.Unstructured); isNamespaced {
			file.SetNamespace("shop")
		}
		must(t, cluster.Create(t.Context(), file.DeepCopy()))
		if file.GetKind() == "Pod" {
			binding := &corev1.Binding{Target: corev1.ObjectReference{Name: "worker"}}
			binding.Name = file.GetName()
			pod := &corev1.Pod{}
			pod.Namespace, pod.Name = file.GetNamespace(), file.GetName()
			must(t, cluster.SubResource("binding").Create(t.Context(), pod, binding))
		}
	}
	for _, file := range files {
		saved := file.WithFields(save(t, cluster, file))
		if diff := cmp.Diff(withDefaults(t, file), withDefaults(t, input.Clean(*saved))); diff != "" {
			t.Errorf("%s (-file +saved):\n%s", file.ID(), diff)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startCluster(t *testing.T, manager string) client.Client {
	environment := &envtest.Environment{ControlPlaneStartTimeout: 5 * time.Minute, ControlPlaneStopTimeout: time.Minute}
	server := environment.ControlPlane.GetAPIServer()
	server.Configure().Disable("disable-admission-plugins").Set("advertise-address", "127.0.0.1").
		Set("endpoint-reconciler-type", "none")
	config, err := environment.Start()
	must(t, err)
	t.Cleanup(func() { _ = environment.Stop() })
	user, err := environment.AddUser(envtest.User{Name: "controllers", Groups: []string{"system:masters"}}, &rest.Config{})
	must(t, err)
	kubeconfig, err := user.KubeConfig()
	must(t, err)
	path := filepath.Join(t.TempDir(), "kubeconfig")
	must(t, os.WriteFile(path, kubeconfig, 0o600))
	command := exec.CommandContext(t.Context(), manager, "--kubeconfig="+path, "--leader-elect=false", "--secure-port=0",
		"--allocate-node-cidrs", "--cluster-cidr=10.244.0.0/16", "--kube-api-qps=500",
		"--service-account-private-key-file="+filepath.Join(server.CertDir, "sa-signer.key"),
		"--horizontal-pod-autoscaler-sync-period=1s", "--flex-volume-plugin-dir="+t.TempDir())
	must(t, command.Start())
	t.Cleanup(func() { _ = command.Wait() })
	cluster, err := client.New(config, client.Options{})
	must(t, err)
	return cluster
}

// save returns the stored object, once it has the field that its annotation awaits names.
func save(t *testing.T, cluster client.Client, file manifest.Object) edit.Object {
	stored, awaited := file.DeepCopy(), file.GetAnnotations()["awaits"]
	isComplete := func(ctx context.Context) (bool, error) {
		err := cluster.Get(ctx, client.ObjectKeyFromObject(stored), stored)
		value, _, _ := unstructured.NestedFieldNoCopy(stored.Object, manifest.SplitField(awaited)...)
		return !edit.IsZero(value), err
	}
	err := wait.PollUntilContextTimeout(t.Context(), 50*time.Millisecond, 3*time.Minute, true, isComplete)
	if err != nil {
		t.Fatalf("%s: wait for %s: %v", file.ID(), awaited, err)
	}
	return stored.Object
}

// withDefaults returns an object with the defaults of its kind.
func withDefaults(t *testing.T, o manifest.Object) edit.Object {
	typed, err := legacyscheme.Scheme.New(o.GroupVersionKind())
	must(t, err)
	must(t, runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, typed))
	legacyscheme.Scheme.Default(typed)
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(typed)
	must(t, err)
	return edit.Without(fields, "spec", "ipFamilyPolicy") // a default that the storage of Services sets
}
