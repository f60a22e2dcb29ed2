package fakeapi_test

import (
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	admissionv1 "k8s.io/api/admission/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
)

// A create that has passed admission when a deletion begins leaves no object behind.
func TestNothingOutlivesADeletion(t *testing.T) {
	t.Parallel()
	slow := func() *admissionv1.AdmissionResponse {
		time.Sleep(3 * time.Second)
		return &admissionv1.AdmissionResponse{Allowed: true}
	}
	for _, test := range []struct{ holders, holder, name, objects, object string }{
		{"/api/v1/namespaces", "metadata: {name: a}", "a", "/api/v1/namespaces/a/secrets", "metadata: {name: late}"},
		{crdsPath, crdOf("as", "kind: A", ""), "as.example.com", "/apis/example.com/v1/as",
			"{apiVersion: example.com/v1, kind: A, metadata: {name: late}}"},
	} {
		withWebhook(t, slow, func(s script, clientConfig string) {
			s.must("POST "+test.holders, test.holder)
			s.must("POST "+webhooksPath, `{metadata: {name: a}, webhooks: [{name: a.example.com, sideEffects: None,
  admissionReviewVersions: [v1], clientConfig: `+clientConfig+`,
  rules: [{apiGroups: ["*"], apiVersions: [v1], operations: [CREATE], resources: [secrets, as]}]}]}`)
			time.Sleep(time.Minute) // the first creates for a new CRD are delayed
			var creating sync.WaitGroup
			creating.Go(func() { s.must("POST "+test.objects, test.object) })
			time.Sleep(time.Second)
			s.must("DELETE "+test.holders+"/"+test.name, "")
			creating.Wait()
			synctest.Wait()
			s.must("POST "+test.holders, test.holder)
			s.get(test.objects, "^200", "!late")
		})
	}
}

func TestBrokenConverterKeepsNamespaces(t *testing.T) {
	t.Parallel()
	inBubble(t, fakeapi.Options{}, func(s script) {
		const crd, namespace = crdsPath + "/things.example.com", "/api/v1/namespaces/unrelated"
		s.must("POST "+crdsPath, strings.Replace(thingCRD(`{"service": {"namespace": "a", "name": "a"}}`),
			"Cluster", "Namespaced", 1))
		s.must("POST /apis/example.com/v1/namespaces/default/things",
			"{apiVersion: example.com/v1, kind: Thing, metadata: {name: a}}")
		s.must("POST /api/v1/namespaces", "metadata: {name: unrelated}")
		s.must("DELETE "+namespace, "")
		time.Sleep(time.Minute)
		s.get(namespace, "Terminating", `"ContentDeletionFailed","message":"[^"]*conversion webhook`)
		s.must("PATCH "+crd, "spec: {conversion: {strategy: None, webhook: null}}")
		synctest.Wait()
		s.get(namespace, "^404")
	})
}

func TestNamespaceEndsWhenItsObjectsAreNoLongerServed(t *testing.T) {
	t.Parallel()
	inBubble(t, fakeapi.Options{}, func(s script) {
		const crd, namespace = crdsPath + "/as.example.com", "/api/v1/namespaces/yard"
		s.must("POST "+crdsPath, strings.Replace(crdOf("as", "kind: A", ""), "Cluster", "Namespaced", 1))
		s.must("POST /api/v1/namespaces", "metadata: {name: yard}")
		s.must("POST /apis/example.com/v1/namespaces/yard/as",
			"{apiVersion: example.com/v1, kind: A, metadata: {name: a, finalizers: [example.com/a]}}")
		s.must("DELETE "+namespace, "")
		s.must("DELETE "+crd, "")
		time.Sleep(time.Minute)
		s.get(namespace, "Terminating")
		s.must("PATCH "+crd, "metadata: {finalizers: []}")
		synctest.Wait()
		s.get(namespace, "^404")
	})
}
