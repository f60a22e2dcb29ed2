package webhook_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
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
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var once sync.Once
	report, err := webhook.Check(t.Context(), project{ // with real time, because the controller runs by itself
		webhook: configuration{IsMutating: true}, more: administrator, samples: blue,
		cases: "{name: a, create: blue.yaml}, {name: b, create: red.yaml}", focus: "^test/|no-side-effects",
		review: func(r request) admission.Response {
			once.Do(func() { controller.Go(func() { control(ctx, r.client) }) })
			return added("/metadata/annotations", map[string]string{"team": "a"})
		},
	}.options(t))
	checktest.NoError(t, err)
	if skipped.Load() > 0 || admitted.Load() == 0 || report.Verdict != reports.VerdictPassed {
		t.Errorf("%d writes got the webhook, and %d did not:\n%s", admitted.Load(), skipped.Load(), text(report))
	}
}

// TestWriteDuringTheStartGetsItsWebhook has a controller that writes before the webhooks are registered.
func TestWriteDuringTheStartGetsItsWebhook(t *testing.T) {
	t.Parallel()
	result := make(chan error, 1)
	o := project{more: administrator, start: func(client *kubernetes.Clientset) error {
		go func() {
			red := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "fire"}, Data: map[string]string{"color": "red"}}
			_, err := client.CoreV1().ConfigMaps("default").Create(t.Context(), red, metav1.CreateOptions{})
			result <- err
		}()
		return nil
	}}.options(t)
	instance, err := webhook.StartPatiently(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	defer instance.Stop()
	if err := <-result; err == nil || !strings.Contains(err.Error(), "not red") {
		t.Errorf("got the error %v, want the webhook's denial", err)
	}
}
