package cases_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/apiproxy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/undertest"
)

// TestStepWaitsForASilentController has a controller that labels a ConfigMap after it has worked on it
// silently for a while. It runs whenever the check waits.
func TestStepWaitsForASilentController(t *testing.T) {
	t.Parallel()
	const work = 100 * time.Millisecond
	p := checktest.NewProject(t, checktest.ConfigMaps+checktest.Administrator)
	c := checktest.ClockOf(p)
	object := configMap("a")
	idle := checktest.With(object, "{data: {idle: x}}")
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
	p.Waits.Interval, p.Tables = work/10, checktest.Tables(t, strings.Join(cases, ", "))
	p.Handler = checktest.Caching(func(context.Context, admission.Request) admission.Response {
		return admission.Allowed("")
	})
	w := checktest.Start(t, p)
	ofProgram, seenAt := checktest.Client(w.Program.Proxy().RESTConfig()), map[types.UID]time.Time{}
	stored := checktest.Client(w.API.FastConfig())
	var isIdle bool
	reconcile := func() {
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
	c.Pass = func(d time.Duration) {
		reconcile()
		c.Step(d)
		reconcile()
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

// TestUpdateDoesNotConflict has a controller that writes the object of an UPDATE while the webhook reviews it,
// unless these writes are held. The webhook itself waits for a write of another object.
func TestUpdateDoesNotConflict(t *testing.T) {
	t.Parallel()
	manifests := checktest.Configuration{Rules: checktest.Rule("UPDATE", "v1", "configmaps")}.String()
	p := checktest.NewProject(t, manifests+checktest.Administrator)
	object := configMap("a")
	p.Tables = checktest.Tables(t, "{name: a, setup: ["+object+"], update: "+checktest.With(object, "{data: {a: b}}")+"}")
	var w *undertest.Webhook
	var hasWritten atomic.Bool
	held := apiproxy.Request{Path: "/api/v1/namespaces/default/configmaps/a"}.Object()
	p.Handler = checktest.Caching(func(ctx context.Context, _ admission.Request) admission.Response {
		proxy := w.Program.Proxy()
		if proxy.IsHoldingWrites("configmaps") {
			return admission.Denied("the webhook cannot write another object")
		}
		if !proxy.IsHoldingWrites(held) && !hasWritten.Swap(true) {
			patch, controller := []byte(`{"data": {"by": "controller"}}`), checktest.Client(proxy.RESTConfig())
			if _, err := controller.Patch(ctx, "a", types.MergePatchType, patch, metav1.PatchOptions{}); err != nil {
				t.Error(err)
			}
		}
		return admission.Allowed("")
	})
	w = checktest.Start(t, p)
	if got := w.Cases.Run(t.Context(), w.Tables.Cases[0]); summaryOf(got) != string(reports.Pass) {
		t.Errorf("got a %s: %v", summaryOf(got), got.Failures)
	}
	if w.Program.Proxy().IsHoldingWrites(held) {
		t.Error("the writes are still held")
	}
}
