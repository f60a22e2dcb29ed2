package contract_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/reports"
	. "github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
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
			Validate: func(r *Review) { time.AfterFunc(100*time.Millisecond, func() { recordReview(r) }) }},
		{Rule: "no-side-effects", Name: "writes after its response, while a slower webhook works",
			Key: "mutate.example.com POST/configmaps later", Want: "dry run", Level: reports.LevelWarning,
			IsIdleIfFixed: true, Replace: []string{"CREATE, UPDATE, DELETE", "CREATE"},
			Mutate:   func(r *Review) { time.AfterFunc(60*time.Millisecond, func() { r.WriteIf(!r.IsFixed) }) },
			Validate: func(*Review) { time.Sleep(120 * time.Millisecond) }},
		{Rule: "no-side-effects.declared", Name: "writes with sideEffects None",
			Key: "validate.example.com POST/configmaps", Want: "although sideEffects is None",
			Fix:      []string{"sideEffects: None", "sideEffects: NoneOnDryRun"},
			Validate: func(r *Review) { r.WriteIf(!*r.DryRun) }},
		{Rule: "no-side-effects", Name: "writes in dry runs, or has a busy controller",
			Key: "validate.example.com POST/configmaps", Want: "during a dry run",
			Validate: func(r *Review) { r.WriteIf(!r.IsFixed) },
			Serve: func(s *Server) {
				go func() { // ends with the process
					for s.IsFixed {
						s.WriteIf(true)
					}
				}()
			}},
		{Rule: "no-side-effects", Name: "writes in dry runs, or is slower than the retries of its controller",
			Key: "validate.example.com POST/configmaps", Want: "during a dry run",
			Validate: func(r *Review) {
				r.WriteIf(!r.IsFixed)
				if r.IsFixed {
					time.Sleep(250 * time.Millisecond)
				}
			},
			Serve: func(s *Server) {
				go func() { // ends with the process
					for range time.Tick(200 * time.Millisecond) {
						s.WriteIf(s.IsFixed)
					}
				}()
			}},
		{Rule: "no-side-effects", Name: "writes after its response, or has a controller with a period",
			Key: "validate.example.com POST/configmaps later", Want: "shortly after each dry run",
			Level:    reports.LevelWarning,
			Validate: func(r *Review) { time.AfterFunc(100*time.Millisecond, func() { r.WriteIf(!r.IsFixed) }) },
			Serve: func(s *Server) {
				go func() { // ends with the process
					for range time.Tick(2 * project.DefaultWaits().Idle) {
						s.WriteIf(s.IsFixed)
					}
				}()
			}},
	}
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
			r.Client.RESTClient().Post().AbsPath("/apis/example.com/v1/namespaces/default/widgets").
				Param("dryRun", "All").SetHeader("Content-Type", "application/yaml").Body([]byte("---\n" + Widget)).
				Do(r.HTTP.Context())
		}
	}
	for want, first := range map[string]func(*Review){
		"[validate.example.com]": withController, "[mutate.example.com validate.example.com]": write,
		"[validate.example.com mutate.example.com]": func(r *Review) { r.WriteIf(r.Operation == "DELETE") },
	} {
		var got []string
		both := Bug{Rule: "no-side-effects.declared", Mutate: first, Validate: write}
		for _, f := range both.Run(t, Options{}).Findings {
			got = append(got, f.Webhook.Name)
		}
		if fmt.Sprint(got) != want {
			t.Errorf("got findings for %s, want %s", got, want)
		}
	}
}
