package sender_test

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

func TestDependentsAreGoneBeforeTheNextStep(t *testing.T) {
	t.Parallel()
	p := checktest.NewProject(t, checktest.ConfigMaps+checktest.Administrator)
	var work func() // what the program does during the next wait
	checktest.ClockOf(p).OnWait(func(time.Duration) {
		if work != nil {
			work()
			work = nil
		}
	})
	w := checktest.Start(t, p)
	client := checktest.Client(w.Program.Proxy().RESTConfig())
	storeOwner := func() (createChild func()) {
		w.Sender.Send(t.Context(), check.Annotating(checktest.ConfigMap("owner")))
		owner, err := client.Get(t.Context(), "owner", metav1.GetOptions{})
		checktest.NoError(t, err)
		child := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "child", OwnerReferences: []metav1.OwnerReference{
			*metav1.NewControllerRef(owner, corev1.SchemeGroupVersion.WithKind("ConfigMap")),
		}}}
		return func() {
			stored, err := client.Create(t.Context(), child, metav1.CreateOptions{})
			checktest.NoError(t, err)
			child.Name = "a-grandchild"
			child.OwnerReferences[0].Name, child.OwnerReferences[0].UID = stored.Name, stored.UID
			_, err = client.Create(t.Context(), child, metav1.CreateOptions{})
			checktest.NoError(t, err)
		}
	}
	storeOwner()()
	w.Sender.Send(t.Context(), check.Annotating(checktest.ConfigMap("other")))
	if exists(t, w, "child") || exists(t, w, "a-grandchild") {
		t.Error("a dependent stays for an update")
	}
	work = storeOwner()
	w.Sender.Send(t.Context(), check.Creation(checktest.ConfigMap("new")))
	if work != nil || exists(t, w, "child") {
		t.Error("a creation does not wait for a late dependent, or leaves it")
	}
}
