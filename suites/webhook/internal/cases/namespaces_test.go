package cases_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/undertest"
)

// TestCasesShareOneWaitForNamespaces has a program that begins to list Namespaces after the first case. It
// then denies an object until its namespace is a second old.
func TestCasesShareOneWaitForNamespaces(t *testing.T) {
	t.Parallel()
	const plain, labeled = 10, 2
	p := checktest.NewProject(t, checktest.ConfigMaps+checktest.Administrator)
	var all []string
	for i := range plain + labeled {
		const object = "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}"
		all = append(all, fmt.Sprintf("{name: case%d, create: %s}", i, object))
		if i >= plain {
			all[i] = checktest.With(all[i], "{namespace: {labels: {tier: gold}}}")
		}
	}
	c, seenAt := checktest.ClockOf(p), map[string]time.Time{}
	p.Tables = checktest.Tables(t, strings.Join(all, ", "))
	var review admission.HandlerFunc = func(_ context.Context, r admission.Request) admission.Response {
		at, isKnown := seenAt[r.Namespace]
		isCached := isKnown && c.Since(at) >= time.Second
		return admission.ValidationResponse(isCached || strings.HasPrefix(r.Namespace, "case0-"), "unknown namespace")
	}
	p.Handler = func(context.Context, *rest.Config) (http.Handler, error) {
		return &admission.Webhook{Handler: review}, nil
	}
	w := checktest.Start(t, p)
	c.OnWait(func(time.Duration) {
		for _, item := range listNamespaces(t.Context(), w.API.FastConfig()) {
			if seenAt[item.Name].IsZero() {
				seenAt[item.Name] = c.Now()
			}
		}
	})
	start := c.Now()
	w.Cases.Plan(w.Tables.Cases)
	for _, loaded := range w.Tables.Cases {
		if got := summaryOf(w.Cases.Run(t.Context(), loaded)); got != string(reports.Pass) {
			t.Errorf("%s: got a %s", loaded.ID, got)
		}
		listNamespaces(t.Context(), w.Program.Proxy().RESTConfig())
	}
	if took, want := c.Since(start).Round(time.Second), (1+labeled)*time.Second; took != want {
		t.Errorf("the cases took %s, want %s", took, want)
	}
}

// TestCasesWaitForAControllerOfNamespaces has a controller that works on one namespace in each full wait.
func TestCasesWaitForAControllerOfNamespaces(t *testing.T) {
	t.Parallel()
	const namespaces = 3
	w := startListingNamespaces(t, checktest.ConfigMaps, namespaces)
	controller, done := checktest.Client(w.Program.Proxy().RESTConfig()), 0
	checktest.ClockOf(w.Project).OnWait(func(d time.Duration) {
		if d == w.Waits.Caches && done < namespaces {
			done++
			quota := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("quota", done)}}
			_, err := controller.Create(t.Context(), quota, metav1.CreateOptions{})
			checktest.NoError(t, err)
		}
	})
	if w.Cases.Run(t.Context(), w.Tables.Cases[0]); done < namespaces {
		t.Errorf("the first case ran after %d of %d namespaces", done, namespaces)
	}
}

func TestWebhookForNamespacesSeesOnlyThatOfItsCase(t *testing.T) {
	t.Parallel()
	configuration := checktest.Configuration{Rules: checktest.Rule("CREATE", "v1", "namespaces")}
	w := startListingNamespaces(t, configuration.String(), 3)
	count := func() int { return len(listNamespaces(t.Context(), w.API.FastConfig())) }
	before := count()
	if w.Cases.Run(t.Context(), w.Tables.Cases[0]); count() > before+1 {
		t.Errorf("got %d new namespaces, want at most that of the case", count()-before)
	}
}

func startListingNamespaces(t *testing.T, configuration string, cases int) *undertest.Webhook {
	p := checktest.NewProject(t, configuration+checktest.Administrator)
	var all []string
	for i := range cases {
		all = append(all, fmt.Sprintf("{name: case%d, create: %s}", i, configMap("a")))
	}
	p.Tables = checktest.Tables(t, strings.Join(all, ", "))
	w := checktest.Start(t, p)
	listNamespaces(t.Context(), w.Program.Proxy().RESTConfig())
	w.Cases.Plan(w.Tables.Cases)
	return w
}

func listNamespaces(ctx context.Context, config *rest.Config) []corev1.Namespace {
	config = rest.CopyConfig(config)
	config.QPS = -1
	list, _ := kubernetes.NewForConfigOrDie(config).CoreV1().Namespaces().List(ctx, metav1.ListOptions{})
	return list.Items // empty after the end of the test
}
