package contract

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/reports"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/undertest"
)

func sideEffectFaults() []fault {
	return []fault{
		{rule: "no-side-effects", name: "writes in dry runs",
			key: "validate.example.com POST/configmaps", want: "POST /api/v1/namespaces/default/configmaps",
			validate: func(r *review) { r.writeIf(!*r.DryRun || !r.isFixed) }},
		{rule: "no-side-effects", name: "creates an object if it is missing",
			key: "validate.example.com POST/configmaps", want: "during a dry run",
			validate: func(r *review) {
				ctx, client := r.http.Context(), r.client.CoreV1().ConfigMaps(r.Namespace)
				if _, err := client.Get(ctx, "license", metav1.GetOptions{}); err != nil && (!*r.DryRun || !r.isFixed) {
					license := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "license"}}
					_, _ = client.Create(ctx, license, metav1.CreateOptions{})
				}
			}},
		{rule: "no-side-effects", name: "adds a label if it is missing",
			key: "validate.example.com PUT/namespaces", want: "during a dry run",
			validate: func(r *review) {
				ctx, client := r.http.Context(), r.client.CoreV1().Namespaces()
				namespace, err := client.Get(ctx, r.Namespace, metav1.GetOptions{})
				if err == nil && namespace.Labels["used"] == "" && (!*r.DryRun || !r.isFixed) {
					namespace.Labels["used"] = "yes"
					_, _ = client.Update(ctx, namespace, metav1.UpdateOptions{})
				}
			}},
		{rule: "no-side-effects", name: "adds a key to an object that it has written at its start",
			key: "validate.example.com PUT/configmaps", want: "during a dry run",
			serve: func(s *server) {
				ctx, client := context.Background(), s.client.CoreV1().ConfigMaps("default")
				registry := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "leases"}}
				_, _ = client.Create(ctx, registry, metav1.CreateOptions{})
				_, _ = client.Update(ctx, registry, metav1.UpdateOptions{})
			},
			validate: func(r *review) {
				ctx, client := r.http.Context(), r.client.CoreV1().ConfigMaps("default")
				registry, err := client.Get(ctx, "leases", metav1.GetOptions{})
				if err == nil && registry.Data == nil && (!*r.DryRun || !r.isFixed) {
					registry.Data = map[string]string{"used": "yes"}
					_, _ = client.Update(ctx, registry, metav1.UpdateOptions{})
				}
			}},
		{rule: "no-side-effects", name: "writes only in the first dry run of all", level: reports.LevelNote,
			key: "check.example.com POST/configmaps unconfirmed", want: "does not do so each time",
			validate: func(r *review) {
				_, hasWritten := r.shared.LoadOrStore("written", true)
				r.writeIf(!hasWritten && !r.isFixed)
			}},
		{rule: "no-side-effects.declared", name: "writes with sideEffects None",
			key: "validate.example.com POST/configmaps", want: "although sideEffects is None",
			fix:      []string{"sideEffects: None", "sideEffects: NoneOnDryRun"},
			validate: func(r *review) { r.writeIf(!*r.DryRun) }},
		{rule: "no-side-effects", name: "writes in dry runs, or has a busy controller",
			key: "validate.example.com POST/configmaps", want: "during a dry run",
			validate: func(r *review) { r.writeIf(!r.isFixed) },
			serve: func(s *server) {
				go func() { // ends with the process
					for s.isFixed {
						s.writeIf(true)
					}
				}()
			}},
		{rule: "no-side-effects", name: "writes in dry runs, or is slower than the retries of its controller",
			key: "validate.example.com POST/configmaps", want: "during a dry run",
			validate: func(r *review) {
				r.writeIf(!r.isFixed)
				if r.isFixed {
					time.Sleep(250 * time.Millisecond)
				}
			},
			serve: func(s *server) {
				go func() { // ends with the process
					for range time.Tick(200 * time.Millisecond) {
						s.writeIf(s.isFixed)
					}
				}()
			}},
		{rule: "no-side-effects", name: "writes after its answer, or has a controller with a period",
			key: "validate.example.com POST/configmaps later", want: "shortly after each dry run",
			level:    reports.LevelWarning,
			validate: func(r *review) { time.AfterFunc(100*time.Millisecond, func() { r.writeIf(!r.isFixed) }) },
			serve: func(s *server) {
				go func() { // ends with the process
					for range time.Tick(2 * undertest.DefaultWaits().Idle) {
						s.writeIf(s.isFixed)
					}
				}()
			}},
	}
}

func (s *server) writeIf(writes bool) {
	if writes {
		record := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{GenerateName: "record-"}}
		_, _ = s.client.CoreV1().ConfigMaps("default").Create(context.Background(), record, metav1.CreateOptions{})
	}
}
