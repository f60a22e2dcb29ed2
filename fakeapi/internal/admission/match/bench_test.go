package match

import (
	"slices"
	"strconv"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func BenchmarkNoMatch(b *testing.B) {
	equivalent := admissionregistrationv1.Equivalent
	criteria := ForWebhook(rules(newRule("CREATE,UPDATE", "apps", "v1", "deployments", "statefulsets")), &equivalent,
		&metav1.LabelSelector{}, &metav1.LabelSelector{})
	a, o := testRequest{resource: "v1/configmaps", namespace: "a"}.attributes(), served()
	b.ReportAllocs()
	for b.Loop() {
		if outcome, err := criteria.Match(b.Context(), a, o, namespaces{}); err != nil || outcome.Matched {
			b.Fatal(outcome, err)
		}
	}
}

// BenchmarkIndex must take the same time for any number of webhooks that do not match.
func BenchmarkIndex(b *testing.B) {
	for _, count := range []int{10, 10_000} {
		b.Run(strconv.Itoa(count), func(b *testing.B) {
			index := indexOf(slices.Repeat([]*Criteria{selecting("prod", "v1", "deployments")}, count)...)
			a, o := testRequest{resource: "apps/v1/deployments", namespace: "a"}.attributes(), served()
			stored := labeled("test")
			for b.Loop() {
				for range index.Candidates(b.Context(), a, o, stored) {
					b.Fatal("got a candidate")
				}
			}
		})
	}
}
