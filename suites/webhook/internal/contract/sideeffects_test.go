package contract

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func sideEffectFaults() []fault {
	return []fault{
		{rule: "no-side-effects", name: "writes in dry runs",
			key: "validate.example.com POST/configmaps", want: "POST /api/v1/namespaces/default/configmaps",
			validate: func(r *review) { r.writeIf(!*r.DryRun || !r.isFixed) }},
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
	}
}

func (s *server) writeIf(writes bool) {
	if writes {
		record := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{GenerateName: "record-"}}
		_, _ = s.client.CoreV1().ConfigMaps("default").Create(context.Background(), record, metav1.CreateOptions{})
	}
}
