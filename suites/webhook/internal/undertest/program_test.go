package undertest_test

import (
	"strings"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/gatehouse-dev/gatehouse/fakeapi/certs"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/program"
)

func TestOutputIsRedacted(t *testing.T) {
	w := start(t, checktest.ConfigMaps)
	r := w.Send(t.Context(), check.Creation(checktest.ConfigMap("crash")))
	got := check.NewRedaction(w.Redactor()).Result(r).Output
	if !strings.Contains(got, "panic") || strings.Contains(got, checktest.Password) {
		t.Errorf("got the output %q, want a panic without the password", got)
	}
}

func TestRecoveriesAreLimited(t *testing.T) {
	p := start(t, checktest.ConfigMaps).Program
	for range 20 {
		if !p.MayRecover() || p.LacksServer().Reason != "" {
			t.Fatal("the program is given up too early")
		}
	}
	if p.MayRecover() || p.LacksServer().Key != "restart" {
		t.Error("the program is never given up")
	}
}

// reviews implements program.Reviews.
type reviews struct{ atomic.Bool }

func (r *reviews) IsCalling() bool { return r.Load() }
func (r *reviews) IsPaused() bool  { return false }

func TestUndoRevertsOnlyWritesDuringReviews(t *testing.T) {
	w := start(t, checktest.ConfigMaps)
	var isReviewing reviews
	authority, err := certs.NewAuthority("test")
	checktest.NoError(t, err)
	p := program.New(w.Project, w.API, authority, &isReviewing)
	t.Cleanup(func() { checktest.NoError(t, p.Stop()) })
	checktest.NoError(t, p.Start(t.Context(), program.Protection{}))
	secrets := kubernetes.NewForConfigOrDie(p.Proxy().RESTConfig()).CoreV1().Secrets("default")
	for _, name := range []string{"between", "during"} {
		isReviewing.Store(name == "during")
		secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: name}}
		_, err := secrets.Create(t.Context(), secret, metav1.CreateOptions{})
		checktest.NoError(t, err)
	}
	exists := func(name string) bool {
		_, err := secrets.Get(t.Context(), name, metav1.GetOptions{})
		return err == nil
	}
	redo := p.Effects().Undo(t.Context())
	if exists("during") || !exists("between") {
		t.Errorf("after Undo, during exists: %t, between exists: %t", exists("during"), exists("between"))
	}
	redo()
	if !exists("during") {
		t.Error("redo does not bring the object back")
	}
}
