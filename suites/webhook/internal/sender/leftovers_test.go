package sender_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

func TestDependentsAreGoneBeforeTheNextStep(t *testing.T) {
	w := start(t, checktest.ConfigMaps+checktest.Administrator)
	client := checktest.Client(w.Program.Proxy().RESTConfig())
	storeOwner := func() (createChild func()) {
		w.Sender.Prepare(t.Context(), check.Annotating(checktest.ConfigMap("owner")))
		owner, err := client.Get(t.Context(), "owner", metav1.GetOptions{})
		checktest.NoError(t, err)
		child := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "child", OwnerReferences: []metav1.OwnerReference{
			*metav1.NewControllerRef(owner, corev1.SchemeGroupVersion.WithKind("ConfigMap")),
		}}}
		return func() {
			_, err := client.Create(t.Context(), child, metav1.CreateOptions{})
			checktest.NoError(t, err)
		}
	}
	storeOwner()()
	w.Sender.Prepare(t.Context(), check.Annotating(checktest.ConfigMap("other")))
	if exists(t, w, "child") {
		t.Error("the dependent stays for an update")
	}
	createLateChild := storeOwner()
	w.Sender.Prepare(t.Context(), check.Annotating(checktest.ConfigMap("other")))
	createLateChild()
	w.Sender.Prepare(t.Context(), check.Creation(checktest.ConfigMap("new")))
	if exists(t, w, "child") {
		t.Error("a late dependent stays for a creation")
	}
}
