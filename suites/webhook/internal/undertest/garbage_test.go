package undertest_test

import (
	"net/http"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

func TestDependentsGoWithTheirOwners(t *testing.T) {
	w := start(t, checktest.ConfigMaps+checktest.Administrator)
	ofGatehouse, ofProgram := checktest.Client(w.API.RESTConfig()), checktest.Client(w.Program.Proxy().RESTConfig())
	type reference = metav1.OwnerReference
	create := func(client typedcorev1.ConfigMapInterface, name string, owners ...reference) reference {
		meta := metav1.ObjectMeta{Name: name, OwnerReferences: owners, Finalizers: []string{"example.com/a"}}
		stored, err := client.Create(t.Context(), &corev1.ConfigMap{ObjectMeta: meta}, metav1.CreateOptions{})
		checktest.NoError(t, err)
		return reference{APIVersion: "v1", Kind: "ConfigMap", Name: name, UID: stored.UID}
	}
	owner, other := create(ofGatehouse, "owner"), create(ofGatehouse, "other")
	create(ofProgram, "grandchild", create(ofProgram, "child", owner))
	create(ofProgram, "shared", owner, other)
	create(ofProgram, "without-owner")
	create(ofProgram, "of-its-pod", reference{APIVersion: "v1", Kind: "Pod", Name: "manager", UID: "1"})
	create(ofProgram, "replaced", owner)
	checktest.NoError(t, w.API.Remove(t.Context(), checktest.ConfigMap("replaced")))
	create(ofGatehouse, "replaced")
	create(ofProgram, "adopted", owner)
	adopted, err := ofGatehouse.Get(t.Context(), "adopted", metav1.GetOptions{})
	checktest.NoError(t, err)
	adopted.OwnerReferences = append(adopted.OwnerReferences, other)
	_, err = ofGatehouse.Update(t.Context(), adopted, metav1.UpdateOptions{})
	checktest.NoError(t, err)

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
		"shared": true, "without-owner": true, "of-its-pod": true, "replaced": true, "adopted": true,
	})

	successor := create(ofGatehouse, "owner")
	create(ofProgram, "late-child", owner)
	create(ofProgram, "child", successor)
	w.Program.CatchUp(t.Context())
	wantStored(map[string]bool{"late-child": false, "child": true})

	_, err = ofGatehouse.Patch(t.Context(), "other", types.MergePatchType, []byte(`{"metadata": {"finalizers": null}}`),
		metav1.PatchOptions{})
	checktest.NoError(t, err)
	const onlyOther = "/api/v1/namespaces/default/configmaps?fieldSelector=metadata.name=other"
	checktest.NoError(t, w.API.Do(t.Context(), http.MethodDelete, onlyOther, nil).Err())
	w.Program.CatchUp(t.Context())
	wantStored(map[string]bool{"shared": false, "adopted": false, "child": true})
}
