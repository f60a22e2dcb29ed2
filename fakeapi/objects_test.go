package fakeapi_test

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/gatehouse-dev/gatehouse/fakeapi"
	netv1 "github.com/gatehouse-dev/gatehouse/fakeapi/internal/testproject/api/v1"
)

const relayCRDs = "internal/testproject/config/crd/bases"

func relay(namespace, name string) *netv1.Relay {
	return &netv1.Relay{Namespace: namespace, Name: name, Spec: netv1.RelaySpec{Target: "mail:25"}}
}

func podIn(phase corev1.PodPhase, metadata metav1.ObjectMeta) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metadata, Status: corev1.PodStatus{Phase: phase},
		Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "a", Image: "a"}}},
	}
}

func TestObjectsUseWhatIsLoaded(t *testing.T) {
	t.Parallel()
	types := runtime.NewScheme()
	if err := netv1.AddToScheme(types); err != nil {
		t.Fatal(err)
	}
	both := &corev1.Namespace{Name: "both", Labels: map[string]string{"from": "objects"}}
	s := script{t, start(t, fakeapi.Options{
		Scheme:  types,
		Objects: []runtime.Object{relay("named", "a"), relay("missing", "a"), both, configMap("early")},
		Load: []string{relayCRDs, manifestFile(t, fmt.Sprintf(configMapPolicy, "Deny")+`---
{apiVersion: v1, kind: Namespace, metadata: {name: named}}
---
{apiVersion: v1, kind: Namespace, metadata: {name: both, labels: {from: load}}}
---
{apiVersion: v1, kind: Secret, metadata: {name: a, namespace: missing}}
`)},
	})}
	s.get("/apis/net.example.com/v1/namespaces/named/relays/a", "^200")
	s.get("/apis/net.example.com/v1/namespaces/missing/relays/a", "^200")
	s.get("/api/v1/namespaces/both", `"from":"load"`)
	s.get(configMapsPath+"/early", "^200") // the policy came later
}

func TestErrorsOfObjects(t *testing.T) {
	t.Parallel()
	homeless := configMap("a")
	homeless.Namespace = "nowhere"
	invalidCRD := manifestFile(t, "{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, "+
		"metadata: {name: widgets.example.com}}")
	for want, options := range map[string]fakeapi.Options{
		"add its type to Options.Scheme":    {Objects: []runtime.Object{relay("default", "a")}},
		`namespaces "nowhere" not found`:    {Objects: []runtime.Object{homeless}},
		"has no CustomResourceDefinition":   {Objects: []runtime.Object{widget("a", 1)}},
		":1: document 1: CustomResourceDef": {Objects: []runtime.Object{widget("a", 1)}, Load: []string{invalidCRD}},
		"Objects[0]: Namespace a: write the status: ": {Objects: []runtime.Object{
			&corev1.Namespace{Name: "a", Status: corev1.NamespaceStatus{Phase: "Asleep"}},
		}},
	} {
		server, err := fakeapi.Start(t.Context(), options)
		if err == nil {
			server.Stop()
		}
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got the error %v, want one with %q", err, want)
		}
	}
}

func TestObjectsKeepTheirStatus(t *testing.T) {
	t.Parallel()
	crd := widgets()
	crd.Status = apiextensionsv1.CustomResourceDefinitionStatus{StoredVersions: []string{}} // as generators write it
	unready := widget("a", 1)
	unready.Object["status"] = map[string]any{"ready": false}
	withoutSubresource := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "example.com/v1", "kind": "A", "metadata": map[string]any{"name": "a"},
		"status": map[string]any{"ready": true},
	}}
	var decisions strings.Builder
	options := fakeapi.Options{
		Storage: fakeapi.Storage{Dir: t.TempDir()}, Explain: &decisions,
		Load: []string{manifestFile(t, "{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, "+
			strings.TrimPrefix(crdOf("as", "kind: A", ""), "{"))},
		Objects: []runtime.Object{
			crd, unready, withoutSubresource, &corev1.Node{Name: "blank"},
			podIn(corev1.PodRunning, metav1.ObjectMeta{Name: "running"}),
			podIn(corev1.PodFailed, metav1.ObjectMeta{GenerateName: "generated-"}),
		},
	}
	s := script{t, start(t, options)}
	s.get("/apis/example.com/v1/namespaces/default/widgets/a", `"status":{"ready":false}`)
	s.get("/apis/example.com/v1/as/a", `"status":{"ready":true}`)
	s.get(podsPath, `"phase":"Running"`, `"phase":"Failed"`, `"qosClass":"BestEffort"`, "!Pending")
	s.must("PATCH "+podsPath+"/running/status", "status: {phase: Succeeded}")
	s.server.Stop()
	if strings.Contains(decisions.String(), "nodes/status") {
		t.Errorf("the zero status of a typed object was written:\n%s", &decisions)
	}

	script{t, start(t, options)}.get(podsPath+"/running", `"phase":"Succeeded"`) // a stored object stays as it is
}

// Users write numbers as int, for which the DeepCopy of an Unstructured panics.
func TestUnstructuredObjectMayHaveAnInt(t *testing.T) {
	t.Parallel()
	service := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1", "kind": "Service", "metadata": map[string]any{"name": "a"},
		"spec": map[string]any{"ports": []any{map[string]any{"port": 80}}},
	}}
	s := script{t, start(t, fakeapi.Options{Objects: []runtime.Object{service}})}
	s.get("/api/v1/namespaces/default/services/a", "^200")
}
