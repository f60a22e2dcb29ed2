package webhook_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gomodules.xyz/jsonpatch/v2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
)

// TestOwnWritesGetTheirWebhook has a controller that writes all the time, from its first review on. It
// relies on the annotation that its webhook sets.
func TestOwnWritesGetTheirWebhook(t *testing.T) {
	skipIfShort(t, "it waits for a controller")
	t.Parallel()
	var admitted, skipped atomic.Int32
	var controller sync.WaitGroup
	defer controller.Wait()
	control := func(ctx context.Context, client *kubernetes.Clientset) {
		for i := 0; ctx.Err() == nil; i++ {
			job := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("job-", i)}}
			switch stored, err := client.CoreV1().ConfigMaps("default").Create(ctx, job, metav1.CreateOptions{}); {
			case err != nil:
			case stored.Annotations["team"] == "":
				skipped.Add(1)
			default:
				admitted.Add(1)
			}
			time.Sleep(5 * time.Millisecond)
		}
	}
	o := project(t, nil, map[string]string{
		"colors.yaml": strings.Replace(colors, "Validating", "Mutating", 1) + readsAll,
		"test.yaml":   "cases: [{name: a, create: blue.yaml}, {name: b, create: red.yaml}]",
	})
	o.Focus, o.Handler = "^test/|no-side-effects", func(ctx context.Context, config *rest.Config) (http.Handler, error) {
		config.QPS = -1
		start := sync.OnceFunc(func() { controller.Go(func() { control(ctx, kubernetes.NewForConfigOrDie(config)) }) })
		annotate := func(context.Context, admission.Request) admission.Response {
			start()
			team := map[string]string{"team": "a"}
			return admission.Patched("", jsonpatch.NewOperation("add", "/metadata/annotations", team))
		}
		return &admission.Webhook{Handler: admission.HandlerFunc(annotate)}, nil
	}
	report := check(t, o)
	if skipped.Load() > 0 || admitted.Load() == 0 || report.Verdict != reports.VerdictPassed {
		t.Errorf("%d writes got the webhook, and %d did not:\n%s", admitted.Load(), skipped.Load(), text(report))
	}
}

// TestWriteDuringTheStartGetsItsWebhook has a controller that writes before the webhooks are registered.
func TestWriteDuringTheStartGetsItsWebhook(t *testing.T) {
	t.Parallel()
	o := project(t, nil, map[string]string{"colors.yaml": colors + readsAll})
	result, newHandler := make(chan error, 1), o.Handler
	o.Handler = func(ctx context.Context, config *rest.Config) (http.Handler, error) {
		go func() {
			red := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "fire"}, Data: map[string]string{"color": "red"}}
			configMaps := kubernetes.NewForConfigOrDie(config).CoreV1().ConfigMaps("default")
			_, err := configMaps.Create(ctx, red, metav1.CreateOptions{})
			result <- err
		}()
		return newHandler(ctx, config)
	}
	instance, err := webhook.StartPatiently(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	defer instance.Stop()
	if err := <-result; err == nil || !strings.Contains(err.Error(), "not red") {
		t.Errorf("got the error %v, want the webhook's denial", err)
	}
}
