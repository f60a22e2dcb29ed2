package contract_test

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	. "github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/deploy/apiproxy"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/project"
)

func sideEffectBugs() []Bug {
	return []Bug{
		{Rule: "no-side-effects", Name: "writes in dry runs",
			Key: "validate.example.com POST/configmaps", Want: "POST /api/v1/namespaces/default/configmaps",
			Validate: func(r *Review) { r.WriteIf(!*r.DryRun || !r.IsFixed) }},
		{Rule: "no-side-effects", Name: "creates an object if it is missing",
			Key: "validate.example.com POST/configmaps", Want: "during a dry run",
			Validate: func(r *Review) {
				ctx, client := r.HTTP.Context(), r.Client.CoreV1().ConfigMaps(r.Namespace)
				if _, err := client.Get(ctx, "license", metav1.GetOptions{}); err != nil && (!*r.DryRun || !r.IsFixed) {
					license := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "license"}}
					_, _ = client.Create(ctx, license, metav1.CreateOptions{})
				}
			}},
		{Rule: "no-side-effects", Name: "adds a label if it is missing",
			Key: "validate.example.com PUT/namespaces", Want: "during a dry run",
			Validate: func(r *Review) {
				ctx, client := r.HTTP.Context(), r.Client.CoreV1().Namespaces()
				namespace, err := client.Get(ctx, r.Namespace, metav1.GetOptions{})
				if err == nil && namespace.Labels["used"] == "" && (!*r.DryRun || !r.IsFixed) {
					namespace.Labels["used"] = "yes"
					_, _ = client.Update(ctx, namespace, metav1.UpdateOptions{})
				}
			}},
		{Rule: "no-side-effects", Name: "adds a key to an object that it has written at its start",
			Key: "validate.example.com PUT/configmaps", Want: "during a dry run",
			Serve: func(s *Server) {
				ctx, client := context.Background(), s.Client.CoreV1().ConfigMaps("default")
				registry := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "leases"}}
				_, _ = client.Create(ctx, registry, metav1.CreateOptions{})
				_, _ = client.Update(ctx, registry, metav1.UpdateOptions{})
			},
			Validate: func(r *Review) {
				ctx, client := r.HTTP.Context(), r.Client.CoreV1().ConfigMaps("default")
				registry, err := client.Get(ctx, "leases", metav1.GetOptions{})
				if err == nil && registry.Data == nil && (!*r.DryRun || !r.IsFixed) {
					registry.Data = map[string]string{"used": "yes"}
					_, _ = client.Update(ctx, registry, metav1.UpdateOptions{})
				}
			}},
		{Rule: "no-side-effects", Name: "writes only in the first dry run of all", Level: reports.LevelNote,
			Key: "POST/configmaps unconfirmed", Want: "does not do so each time",
			Validate: func(r *Review) {
				_, hasWritten := r.Shared.LoadOrStore("written", true)
				r.WriteIf(!hasWritten && !r.IsFixed)
			}},
		{Rule: "no-side-effects", Name: "records an Event", Level: reports.LevelWarning, IsIdleIfFixed: true,
			Key: "validate.example.com events", Want: "during a dry run", Validate: recordReview},
		{Rule: "no-side-effects", Name: "records an Event from a queue", Level: reports.LevelWarning,
			IsIdleIfFixed: true,
			Key:           "validate.example.com events", Want: "shortly after each dry run",
			Validate: func(r *Review) { r.AfterFunc(100*time.Millisecond, func() { recordReview(r) }) }},
		{Rule: "no-side-effects", Name: "writes after its response, while a slower webhook works",
			Key: "mutate.example.com POST/configmaps later", Want: "dry run", Level: reports.LevelWarning,
			IsIdleIfFixed: true, Rules: Rule("CREATE", "example.com/v1", "widgets"),
			Mutate:   func(r *Review) { r.AfterFunc(60*time.Millisecond, func() { r.WriteIf(!r.IsFixed) }) },
			Validate: func(r *Review) { r.Sleep(120 * time.Millisecond) }},
		{Rule: "no-side-effects.declared", Name: "writes with sideEffects None",
			Key: "validate.example.com POST/configmaps", Want: "although sideEffects is None",
			Fix:      func(f *Bug) { f.SideEffects = "NoneOnDryRun" },
			Validate: func(r *Review) { r.WriteIf(!*r.DryRun) }},
		{Rule: "no-side-effects", Name: "writes in dry runs, or has a busy controller",
			Key: "validate.example.com POST/configmaps", Want: "during a dry run",
			Validate: writesOrTakes(10 * time.Millisecond), Start: writesEvery(10 * time.Millisecond)},
		{Rule: "no-side-effects", Name: "writes in dry runs, or is slower than the retries of its controller",
			Key: "validate.example.com POST/configmaps", Want: "during a dry run",
			Validate: writesOrTakes(250 * time.Millisecond), Start: writesEvery(200 * time.Millisecond)},
		{Rule: "no-side-effects", Name: "writes after its response, or has a controller with a period",
			Key: "validate.example.com POST/configmaps later", Want: "shortly after each dry run",
			Level:    reports.LevelWarning,
			Validate: func(r *Review) { r.AfterFunc(100*time.Millisecond, func() { r.WriteIf(!r.IsFixed) }) },
			Start:    writesEvery(2 * project.DefaultWaits().Idle)},
	}
}

// writesOrTakes returns a webhook that writes during each review. The fixed one only takes some time.
func writesOrTakes(d time.Duration) func(*Review) {
	return func(r *Review) {
		r.WriteIf(!r.IsFixed)
		if r.IsFixed {
			r.Sleep(d)
		}
	}
}

// writesEvery gives the fixed webhook a controller that writes periodically.
func writesEvery(period time.Duration) func(*Server) {
	return func(s *Server) { s.Every(period, func() { s.WriteIf(s.IsFixed) }) }
}

func recordEvent(s *Server) {
	event := &corev1.Event{ObjectMeta: metav1.ObjectMeta{GenerateName: "event-"}}
	_, _ = s.Client.CoreV1().Events("default").Create(context.Background(), event, metav1.CreateOptions{})
}

func recordReview(r *Review) {
	if !r.IsFixed {
		recordEvent(r.Server)
	}
}

func TestWriteIsBlamedOnItsWebhook(t *testing.T) {
	t.Parallel()
	write := func(r *Review) { r.WriteIf(true) }
	// The controller is late: it sends a request while the first webhook works on a review.
	withController := func(r *Review) {
		if !strings.HasPrefix(r.UserInfo.Username, "system:serviceaccount:") {
			tryWidget(r.HTTP.Context(), r.Server)
		}
	}
	const both = "[mutate.example.com validate.example.com]"
	for name, test := range map[string]struct {
		first func(*Review)
		want  string
	}{
		"a late controller":            {withController, "[validate.example.com]"},
		"both always write":            {write, both},
		"one writes only for a DELETE": {func(r *Review) { r.WriteIf(r.Operation == "DELETE") }, both},
	} {
		var got []string
		bug := Bug{Rule: "no-side-effects.declared", Mutate: test.first, Validate: write}
		for _, f := range bug.Run(t, Options{}).Findings {
			got = append(got, f.Webhook.Name)
		}
		slices.Sort(got)
		if fmt.Sprint(got) != test.want {
			t.Errorf("%s: got findings for %s, want %s", name, got, test.want)
		}
	}
}

func TestOnlyTheSameWriteHasTheSameCause(t *testing.T) {
	t.Parallel()
	summaries := Bug{
		Mutate:   func(r *Review) { r.WriteIf(true) },
		Validate: func(r *Review) { r.WriteIf(!*r.DryRun) },
	}.RunChecks(t, Options{Checks: func(id string) bool { return strings.Contains(id, "no-side-effects") }})
	inDryRuns, declared := WithoutNotes(summaries[0].Findings), summaries[1].Findings
	if len(inDryRuns) != 1 || len(declared) != 2 {
		t.Fatalf("got\n%s%s", Describe(inDryRuns), Describe(declared))
	}
	for _, f := range declared {
		if (f.Cause() == inDryRuns[0].Cause()) != f.Webhook.Mutating {
			t.Errorf("%s has the cause %q", f.Key, f.Cause())
		}
	}
}

// TestControllerDoesNotHideAWrite has a controller whose requests make the webhook write in each
// pause of the check.
func TestControllerDoesNotHideAWrite(t *testing.T) {
	t.Parallel()
	Bug{
		Rule: "no-side-effects", Key: "validate.example.com POST/configmaps", Want: "during a dry run",
		Validate: func(r *Review) { r.WriteIf(true) },
		Start:    func(s *Server) { s.AwaitInformers = func(ctx context.Context) { tryWidget(ctx, s) } },
	}.ExpectFound(t, Options{})
}

// TestBackgroundWriteHasOneLevel has a write that the response does not need, but that is faster
// unless the check holds it back. It must get the same key and level as a slower one.
func TestBackgroundWriteHasOneLevel(t *testing.T) {
	t.Parallel()
	Bug{
		Rule: "no-side-effects", Key: "validate.example.com POST/configmaps later", Level: reports.LevelWarning,
		Validate: func(r *Review) {
			mayRespond := make(chan struct{}, 2)
			r.AfterFunc(time.Millisecond, func() { mayRespond <- struct{}{} })
			go func() { // ends with the request
				r.WriteIf(true)
				mayRespond <- struct{}{}
			}()
			<-mayRespond
		},
	}.ExpectFound(t, Options{Waits: func(w *project.Waits) { w.HeldWrite = math.MaxInt64 }})
}

// TestWriteWithATimeoutStaysAFailure has a webhook that waits for its write, but gives up if the
// check holds it back.
func TestWriteWithATimeoutStaysAFailure(t *testing.T) {
	t.Parallel()
	giveUp := func(r *Review) {
		requests := r.Proxy.Follow()
		awaitCode := func(code int) {
			hasCode := func(sent apiproxy.Request) bool { return sent.Method == http.MethodPost && sent.Code == code }
			_ = wait.PollUntilContextCancel(r.HTTP.Context(), time.Millisecond, true,
				func(context.Context) (bool, error) { return slices.ContainsFunc(requests(), hasCode), nil })
		}
		ctx, cancel := context.WithCancel(t.Context())
		go r.Client.CoreV1().ConfigMaps("default").Create(ctx, &corev1.ConfigMap{}, metav1.CreateOptions{})
		awaitCode(0)
		cancel()
		awaitCode(http.StatusBadGateway)
	}
	Bug{
		Rule: "no-side-effects", Key: "validate.example.com POST/configmaps",
		Validate: func(r *Review) {
			if r.Proxy.IsHoldingWrites("configmaps") {
				giveUp(r)
			} else {
				r.WriteIf(true)
			}
		},
	}.ExpectFound(t, Options{Waits: func(w *project.Waits) { w.HeldWrite = math.MaxInt64 }})
}

// tryWidget creates a widget in a dry run, as the webhook's own process.
func tryWidget(ctx context.Context, s *Server) {
	s.Client.RESTClient().Post().AbsPath("/apis/example.com/v1/namespaces/default/widgets").
		Param("dryRun", "All").SetHeader("Content-Type", "application/yaml").Body([]byte("---\n" + Widget)).Do(ctx)
}

func TestUnconfirmedWriteIsAboutTheRun(t *testing.T) {
	t.Parallel()
	all := sideEffectBugs()
	bug := all[slices.IndexFunc(all, func(b Bug) bool { return strings.HasSuffix(b.Key, " unconfirmed") })]
	found := bug.Run(t, Options{}).Findings // a write of the controller can fall into a dry run too
	i := slices.IndexFunc(found, func(f check.Finding) bool { return f.Key == bug.Key })
	if i < 0 || !found[i].IsAboutRun {
		t.Errorf("got\n%swant %s as a note about the run", Describe(found), bug.Key)
	}
}
