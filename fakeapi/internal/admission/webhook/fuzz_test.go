package webhook

import (
	"net/http"
	"sync/atomic"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/gatehouse-dev/gatehouse/fakeapi/internal/services"
)

// FuzzResponse lets a webhook answer with any body. The call must end with a response that has the
// uid of the review, or with an error.
func FuzzResponse(f *testing.F) {
	var body atomic.Pointer[[]byte]
	server, caBundle := serve(f, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(*body.Load()) }, nil)
	options := newOptions(f, NewClients(services.Resolver{}, nil))
	for _, seed := range []string{
		`{"apiVersion":"admission.k8s.io/v1","kind":"AdmissionReview","response":{"uid":"u","allowed":true}}`,
		`{"apiVersion":"admission.k8s.io/v1","kind":"AdmissionReview","response":{"uid":"u","allowed":false,` +
			`"status":{"code":403,"message":"no"},"warnings":["w"],"auditAnnotations":{"a":"b"}}}`,
		`{"apiVersion":"admission.k8s.io/v1","kind":"AdmissionReview","response":{"uid":"u","allowed":true,` +
			`"patchType":"JSONPatch","patch":"W3sib3AiOiJhZGQiLCJwYXRoIjoiL2RhdGEiLCJ2YWx1ZSI6e319XQ=="}}`,
		"apiVersion: admission.k8s.io/v1\nkind: AdmissionReview\nresponse: {uid: u, allowed: true}\n",
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		body.Store(&data)
		response, call, err := options.send(t.Context(), webhookAt(server.URL, caBundle), testReview("v1"), true)
		if (response == nil) == (err == nil) || call.Error != errorText(err) {
			t.Errorf("response %+v, call %+v, error %v", response, call, err)
		}
	})
}

// FuzzPatch applies any patch to an object. The object must not change, and the result must have its kind.
func FuzzPatch(f *testing.F) {
	for _, seed := range []string{
		`[{"op":"add","path":"/data/c","value":"3"},{"op":"remove","path":"/data/a"}]`,
		`[{"op":"copy","from":"/data","path":"/metadata/annotations"},{"op":"test","path":"/data/a","value":"1"}]`,
		`[{"op":"move","from":"/metadata/finalizers/0","path":"/metadata/finalizers/-"}]`,
		`[{"op":"replace","path":"","value":null}]`,
	} {
		f.Add(seed)
	}
	newObject := func() *corev1.ConfigMap {
		return &corev1.ConfigMap{
			TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMap"},
			ObjectMeta: metav1.ObjectMeta{Name: "probe", Finalizers: []string{"example.com/a", "example.com/b"}},
			Data:       map[string]string{"a": "1", "b": "2"},
		}
	}
	f.Fuzz(func(t *testing.T, patch string) {
		object := newObject()
		patched, _, err := applyTestPatch(t, object, patch, admissionv1.PatchTypeJSONPatch)
		if !equality.Semantic.DeepEqual(object, newObject()) {
			t.Errorf("the original object was changed: %+v", object)
		}
		if _, ok := patched.(*corev1.ConfigMap); err == nil && !ok {
			t.Errorf("got a %T", patched)
		}
	})
}
