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

// slowController labels each ConfigMap after it has worked on it silently for a while. It is also the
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
	const work, count = 100 * time.Millisecond, 4
	p := checktest.NewProject(t, checktest.ConfigMaps+checktest.Administrator)
	c := &slowController{WithDelayedExecution: p.Waits.Clock, reconcile: func() {}}
	var cases []string
	for i := range count {
		cases = append(cases, "{name: "+strings.Repeat("a", i+1)+", setup: ["+configMap("a")+"], patch: "+configMap("a")+
			", merge: {}, expect: {assert: ['!has(object.metadata.labels)']}}")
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
	c.reconcile = func() {
		object, err := stored.Get(t.Context(), "a", metav1.GetOptions{})
		switch {
		case err != nil, object.Labels != nil:
		case seenAt[object.UID].IsZero():
			seenAt[object.UID] = c.Now()
		case c.Since(seenAt[object.UID]) >= work:
			object.Labels = map[string]string{"ready": "true"}
			_, _ = ofProgram.Update(t.Context(), object, metav1.UpdateOptions{}) // without it, the cases pass
		}
	}
	for _, loaded := range w.Tables.Cases {
		if got := w.Cases.Run(t.Context(), loaded); got.Outcome != reports.Fail {
			t.Errorf("%s: got the outcome %s, so the step came before the label", loaded.ID, got.Outcome)
		}
	}
}
