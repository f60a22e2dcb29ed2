package cases_test

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

// slowController labels a ConfigMap after it has worked on it silently for a while. It is also the
// clock of the check, and runs whenever the check waits.
type slowController struct {
	clock.WithDelayedExecution
	reconcile func()
}

// After implements clock.Clock.
func (c *slowController) After(d time.Duration) <-chan time.Time {
	c.reconcile()
	defer c.reconcile()
	return c.WithDelayedExecution.After(d)
}

func TestStepWaitsForASilentController(t *testing.T) {
	t.Parallel()
	const work = 100 * time.Millisecond
	p := checktest.NewProject(t, checktest.ConfigMaps+checktest.Administrator)
	c := &slowController{WithDelayedExecution: p.Waits.Clock, reconcile: func() {}}
	object := configMap("a")
	idle := strings.Replace(object, "kind:", "data: {idle: x}, kind:", 1)
	const pause = "{apiVersion: v1, kind: Secret, metadata: {name: pause, namespace: default}}"
	unlabeled := "{patch: " + object + ", merge: {}, expect: {assert: ['!has(object.metadata.labels)']}}"
	cases := []string{ // the controller has no work in those named idle
		"{name: idle, steps: [{create: " + idle + "}, " + unlabeled + "]}",
		"{name: idle-raw, steps: [{raw: " + idle + "}, " + unlabeled + "]}",
		"{name: idle-namespace, namespace: {labels: {idle: x}}, steps: [{create: " + object + "}, " + unlabeled + "]}",
		"{name: idle-user, steps: [{create: " + object + ", user: {name: guest}}, " + unlabeled + "]}",
		"{name: idle-later, steps: [{create: " + object + "}, {create: " + pause + "}, " + unlabeled + "]}",
		"{name: idle-again, steps: [{create: " + idle + "}, " + unlabeled + "]}",
		"{name: first, steps: [{create: " + object + "}, " + unlabeled + "]}",
		"{name: again, steps: [{create: " + object + "}, " + unlabeled + "]}",
		"{name: raw, steps: [{raw: " + object + "}, " + unlabeled + "]}",
	}
	newHandler := p.Handler
	p.Waits.Clock, p.Waits.Interval, p.Tables = c, work/10, checktest.Tables(t, strings.Join(cases, ", "))
	p.Handler = func(ctx context.Context, config *rest.Config) (http.Handler, error) {
		_, err := kubernetes.NewForConfigOrDie(config).CoreV1().ConfigMaps("").List(ctx, metav1.ListOptions{})
		checktest.NoError(t, err)
		return newHandler(ctx, config)
	}
	w := checktest.Start(t, p)
	ofProgram, seenAt := checktest.Client(w.Program.Proxy().RESTConfig()), map[types.UID]time.Time{}
	stored := checktest.Client(w.API.RESTConfig())
	var isIdle bool
	c.reconcile = func() {
		object, err := stored.Get(t.Context(), "a", metav1.GetOptions{})
		switch {
		case err != nil, object.Labels != nil, isIdle:
		case seenAt[object.UID].IsZero():
			seenAt[object.UID] = c.Now()
		case c.Since(seenAt[object.UID]) >= work:
			object.Labels = map[string]string{"ready": "true"}
			_, _ = ofProgram.Update(t.Context(), object, metav1.UpdateOptions{}) // without it, the cases pass
		}
	}
	for _, loaded := range w.Tables.Cases {
		isIdle = strings.Contains(loaded.ID, "idle")
		want := reports.Fail
		if isIdle {
			want = reports.Pass
		}
		if got := w.Cases.Run(t.Context(), loaded); got.Outcome != want {
			t.Errorf("%s: got the outcome %s, want %s", loaded.ID, got.Outcome, want)
		}
	}
}
