package sender_test

import (
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/checktest"
)

// TestFinalizersOfTheWholeRunCount has a controller that is silent whenever the sender offers it an object.
func TestFinalizersOfTheWholeRunCount(t *testing.T) {
	t.Parallel()
	p := checktest.NewProject(t, checktest.ConfigMaps+checktest.Administrator)
	p.Written = []*check.Sample{{Object: checktest.Object(t,
		"{apiVersion: v1, kind: ConfigMap, metadata: {name: b, finalizers: [example.com/user]}}")}}
	w := checktest.Start(t, p)
	sample, controller := &check.Sample{Object: checktest.ConfigMap("a")}, checktest.Client(w.Program.Proxy().RESTConfig())
	var want []string
	for _, write := range []struct {
		kind        types.PatchType
		patch, adds string
	}{
		{types.MergePatchType, `{"metadata": {"finalizers": ["example.com/user", "` + check.MadeUpFinalizer + `"]}}`, ""},
		{types.JSONPatchType, `[{"op": "test", "path": "/metadata/finalizers/0", "value": "example.com/other"}]`, ""},
		{types.MergePatchType, `{"metadata": {"finalizers": ["example.com/a"]}}`, "example.com/a"},
		{types.JSONPatchType, `[{"op": "add", "path": "/metadata/finalizers/-", "value": "example.com/b"}]`, "example.com/b"},
		{types.JSONPatchType, `[{"op": "add", "path": "/metadata/finalizers", "value": ["example.com/c"]}]`, "example.com/c"},
	} {
		_, err := controller.Patch(t.Context(), "gone", write.kind, []byte(write.patch), metav1.PatchOptions{})
		if err == nil {
			t.Fatal("the object exists")
		}
		if write.adds != "" {
			want = append(want, write.adds)
		}
		if got := w.Sender.AddedFinalizers(t.Context(), sample); !slices.Equal(got, want) {
			t.Errorf("after %s: got %q, want %q", write.patch, got, want)
		}
	}
}
