package fakeapi_test

import (
	"strings"
	"testing"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
)

// The server joins a list from encoded objects. A list in JSON must always have the same content as one in
// protobuf.
func TestLists(t *testing.T) {
	server := start(t, fakeapi.Options{Objects: []runtime.Object{
		&corev1.Service{
			ObjectMeta: metav1.ObjectMeta{Name: "a"},
			Spec:       corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 80}}},
		},
		&autoscalingv2.HorizontalPodAutoscaler{
			ObjectMeta: metav1.ObjectMeta{Name: "a"},
			Spec: autoscalingv2.HorizontalPodAutoscalerSpec{
				ScaleTargetRef: autoscalingv2.CrossVersionObjectReference{
					APIVersion: "apps/v1", Kind: "Deployment", Name: "a",
				},
				MaxReplicas: 2,
				Metrics: []autoscalingv2.MetricSpec{{
					Type: autoscalingv2.ResourceMetricSourceType,
					Resource: &autoscalingv2.ResourceMetricSource{Name: "memory", Target: autoscalingv2.MetricTarget{
						Type: autoscalingv2.UtilizationMetricType, AverageUtilization: new(int32(50)),
					}},
				}},
			},
		},
	}})
	const configMaps = "/api/v1/namespaces/default/configmaps"
	created := ""
	for _, name := range []string{"a", "b", "c"} {
		got := do(t, server, "POST", configMaps, `{"metadata":{"name":"`+name+`","labels":{"name":"`+name+`"}}}`,
			"Content-Type", "application/json", "User-Agent", "manager-"+name)
		if got.code != 201 {
			t.Fatalf("%d %s", got.code, got.body)
		}
		created = resourceVersion(t, server)
	}
	compare := func() {
		t.Helper()
		for _, query := range []string{
			"", "?limit=2", "?labelSelector=name=b", "?fieldSelector=metadata.name=c",
			"?resourceVersion=0", "?resourceVersionMatch=Exact&resourceVersion=" + created,
		} {
			compareList(t, server, corev1.SchemeGroupVersion, configMaps+query)
		}
	}
	compare()
	if got := do(t, server, "PATCH", configMaps+"/b", `{"data":{"k":"<new>"}}`, "Content-Type",
		"application/merge-patch+json"); got.code != 200 {
		t.Fatalf("%d %s", got.code, got.body)
	}
	compare()
	if got := do(t, server, "DELETE", configMaps+"/a", ""); got.code != 200 {
		t.Fatalf("%d %s", got.code, got.body)
	}
	compare()
	for _, version := range []string{"v1", "v2", "v1"} {
		gv := schema.GroupVersion{Group: "autoscaling", Version: version}
		compareList(t, server, gv, "/apis/autoscaling/"+version+"/horizontalpodautoscalers")
	}
	compareList(t, server, corev1.SchemeGroupVersion, "/api/v1/services")
}

func resourceVersion(t *testing.T, server *fakeapi.Server) string {
	t.Helper()
	list, err := clientFor(t, server.RESTConfig()).CoreV1().ConfigMaps("default").List(t.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return list.ResourceVersion
}

// compareList compares the JSON of a list, also when it is requested again, with its protobuf.
func compareList(t *testing.T, server *fakeapi.Server, version schema.GroupVersion, path string) {
	t.Helper()
	binary := do(t, server, "GET", path, "", "Accept", protobuf)
	list, err := runtime.Decode(scheme.Codecs.UniversalDeserializer(), []byte(binary.body))
	if err != nil {
		t.Fatalf("GET %s: %v: %s", path, err, binary.body)
	}
	info, _ := runtime.SerializerInfoForMediaType(scheme.Codecs.SupportedMediaTypes(), runtime.ContentTypeJSON)
	want, err := runtime.Encode(scheme.Codecs.EncoderForVersion(info.Serializer, version), list)
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if got := do(t, server, "GET", path, ""); got.body != string(want) {
			t.Errorf("GET %s: got %s, want %s", path, got.body, want)
		}
	}
}

// The objects of a list in an audit event have no managed fields if the policy omits them.
func TestAuditOfLists(t *testing.T) {
	server := start(t, fakeapi.Options{Audit: fakeapi.Audit{Policy: &auditv1.Policy{
		OmitManagedFields: true, Rules: []auditv1.PolicyRule{{Level: auditv1.LevelRequestResponse}},
	}}})
	const configMaps = "/api/v1/namespaces/default/configmaps"
	do(t, server, "POST", configMaps, `{"metadata":{"name":"probe"},"data":{"k":"v"}}`, "Content-Type", "application/json")
	do(t, server, "GET", configMaps, "", "Audit-ID", "list")
	response := string(auditEvent(t, server, "list").ResponseObject.Raw)
	if !strings.Contains(response, "probe") || strings.Contains(response, "managedFields") {
		t.Errorf("response in the audit event: %s", response)
	}
}
