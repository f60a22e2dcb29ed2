package program_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

func configMaps(config *rest.Config) typedcorev1.ConfigMapInterface {
	config = rest.CopyConfig(config)
	config.QPS = -1
	return kubernetes.NewForConfigOrDie(config).CoreV1().ConfigMaps("default")
}

func TestDependentsGoWithTheirOwners(t *testing.T) {
	w := checktest.Start(t, checktest.NewProject(t, checktest.ConfigMaps+checktest.Administrator))
	ofGatehouse, ofProgram := configMaps(w.API.RESTConfig()), configMaps(w.Program.Proxy().RESTConfig())
	create := func(client typedcorev1.ConfigMapInterface, name string, owners ...metav1.OwnerReference) metav1.OwnerReference {
		meta := metav1.ObjectMeta{Name: name, OwnerReferences: owners, Finalizers: []string{"example.com/a"}}
		stored, err := client.Create(t.Context(), &corev1.ConfigMap{ObjectMeta: meta}, metav1.CreateOptions{})
		checktest.NoError(t, err)
		return metav1.OwnerReference{APIVersion: "v1", Kind: "ConfigMap", Name: name, UID: stored.UID}
	}
	owner, other := create(ofGatehouse, "owner"), create(ofGatehouse, "other")
	create(ofProgram, "grandchild", create(ofProgram, "child", owner))
	create(ofProgram, "shared", owner, other)
	create(ofProgram, "without-owner")
	create(ofProgram, "of-its-pod", metav1.OwnerReference{APIVersion: "v1", Kind: "Pod", Name: "manager", UID: "1"})
	create(ofProgram, "replaced", owner)
	checktest.NoError(t, w.API.Remove(t.Context(), checktest.ConfigMap("replaced")))
	create(ofGatehouse, "replaced")

	checktest.NoError(t, w.Program.Remove(t.Context(), checktest.ConfigMap("owner")))
	wantStored := func(names map[string]bool) {
		t.Helper()
		for name, want := range names {
			if _, err := w.API.Read(t.Context(), checktest.ConfigMap(name)); (err == nil) != want {
				t.Errorf("%s: got the error %v; want it to exist: %t", name, err, want)
			}
		}
	}
	wantStored(map[string]bool{
		"owner": false, "child": false, "grandchild": false,
		"shared": true, "without-owner": true, "of-its-pod": true, "replaced": true,
	})

	successor := create(ofGatehouse, "owner")
	create(ofProgram, "late-child", owner)
	create(ofProgram, "child", successor)
	w.Program.CatchUp(t.Context())
	wantStored(map[string]bool{"late-child": false, "child": true})
}
