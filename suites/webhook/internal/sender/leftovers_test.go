package sender_test

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

// busyClock lets a program do some work during the next wait.
type busyClock struct {
	clock.WithDelayedExecution
	work func()
}

// After implements clock.Clock.
func (c *busyClock) After(d time.Duration) <-chan time.Time {
	if c.work != nil {
		c.work()
		c.work = nil
	}
	return c.WithDelayedExecution.After(d)
}

func TestDependentsAreGoneBeforeTheNextStep(t *testing.T) {
	t.Parallel()
	p := checktest.NewProject(t, checktest.ConfigMaps+checktest.Administrator)
	program := &busyClock{WithDelayedExecution: p.Waits.Clock}
	p.Waits.Clock = program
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
	program.work = storeOwner()
	w.Sender.Send(t.Context(), check.Creation(checktest.ConfigMap("new")))
	if program.work != nil || exists(t, w, "child") {
		t.Error("a creation does not wait for a late dependent, or leaves it")
	}
}
