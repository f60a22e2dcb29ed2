package cases_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

// TestCasesShareOneWaitForNamespaces has a program that lists Namespaces, and denies an object until its
// namespace is a second old.
func TestCasesShareOneWaitForNamespaces(t *testing.T) {
	t.Parallel()
	const plain, labeled = 10, 2
	p := checktest.NewProject(t, checktest.ConfigMaps+checktest.Administrator)
	var all []string
	for i := range plain + labeled {
		all = append(all, fmt.Sprintf("{name: case%d, create: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}}", i))
		if i >= plain {
			all[i] = checktest.With(all[i], "{namespace: {labels: {tier: gold}}}")
		}
	}
	c, seenAt := checktest.ClockOf(p), map[string]time.Time{}
	p.Tables = checktest.Tables(t, strings.Join(all, ", "))
	p.Handler = func(ctx context.Context, config *rest.Config) (http.Handler, error) {
		_, err := kubernetes.NewForConfigOrDie(config).CoreV1().Namespaces().List(ctx, metav1.ListOptions{})
		return &admission.Webhook{Handler: admission.HandlerFunc(func(_ context.Context, r admission.Request) admission.Response {
			at, isKnown := seenAt[r.Namespace]
			return admission.ValidationResponse(isKnown && c.Since(at) >= time.Second, "unknown namespace")
		})}, err
	}
	w := checktest.Start(t, p)
	namespaces := kubernetes.NewForConfigOrDie(w.API.FastConfig()).CoreV1().Namespaces()
	c.OnWait(func(time.Duration) {
		list, _ := namespaces.List(t.Context(), metav1.ListOptions{}) // empty after the end of the test
		for _, item := range list.Items {
			if seenAt[item.Name].IsZero() {
				seenAt[item.Name] = c.Now()
			}
		}
	})
	start := c.Now()
	w.Cases.Prepare(t.Context(), w.Tables.Cases)
	for _, loaded := range w.Tables.Cases {
		if got := summaryOf(w.Cases.Run(t.Context(), loaded)); got != string(reports.Pass) {
			t.Errorf("%s: got a %s", loaded.ID, got)
		}
	}
	if took, want := c.Since(start).Round(time.Second), (1+labeled)*time.Second; took != want {
		t.Errorf("the cases took %s, want %s", took, want)
	}
}
