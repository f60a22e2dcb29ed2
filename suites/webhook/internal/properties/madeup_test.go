package properties

import (
	"net/http"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/utils/clock"

	"github.com/gatehouse-dev/gatehouse/suites/internal/object/edit"
	"github.com/gatehouse-dev/gatehouse/suites/target"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/apiclient"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/check"
	"github.com/gatehouse-dev/gatehouse/suites/webhook/internal/generate"
)

// TestCopiedValuesAreExplained stands for a correct injector whose CRD embeds the spec of a pod
// without its validation. Each error for a generated value must be blamed on that value.
func TestCopiedValuesAreExplained(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: it sends thousands of pods")
	}
	t.Parallel()
	server, err := target.Open(t.Context(), target.Options{Name: target.FakeAPI, NoHistory: true})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Stop()
	api, err := apiclient.New(server, check.Administrator(), clock.RealClock{})
	if err == nil {
		err = api.Discover(t.Context(), nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	container := object{
		"name": "web", "image": "web:v1", "volumeMounts": []any{object{"name": "data", "mountPath": "/data"}},
		"resources": object{"requests": object{"cpu": "2"}}, "ports": []any{object{"containerPort": int64(80)}},
	}
	pod := object{"apiVersion": "v1", "kind": "Pod", "metadata": object{"name": "app"}, "spec": object{
		"containers": []any{container}, "volumes": []any{object{"name": "data", "emptyDir": object{}}},
	}}
	schema := api.SchemaOf(pod)
	all := generate.Variations(pod, schema)
	for _, batch := range append(generate.Additions(pod, schema), generate.DottedNames(pod, schema)) {
		var together edit.Edits
		for _, added := range batch {
			if !isImplausible(added.Edit) {
				all, together = append(all, edit.Edits{added.Edit}), append(together, added.Edit)
			}
		}
		all = append(all, together)
	}
	count := 0
	for _, edits := range all {
		v := newVariation(check.Input{Edits: edits}, edits.Apply(pod), schema)
		if edit.Get(v.stored, "spec", "containers") == nil || !edits.Touch("spec") || v.hasImplausibleValue() {
			continue
		}
		status := api.Do(t.Context(), http.MethodPost, "/api/v1/namespaces/default/pods?dryRun=All", v.stored).Status()
		if status.Details == nil {
			continue
		}
		count += len(status.Details.Causes)
		for _, cause := range v.unexplained(status.Details.Causes, v.stored) {
			t.Errorf("%.150s: the webhook is blamed for %s: %.150s", edits, cause.Field, cause.Message)
		}
	}
	if count < 500 {
		t.Errorf("got only %d errors", count)
	}
}

// TestNearestBugIsNotExplained has the bugs that look most like a copied value.
func TestNearestBugIsNotExplained(t *testing.T) {
	const image = "registry.example/gatehouse/other:v1"
	container := field.NewPath("spec", "containers").Index(0)
	patched := object{"spec": object{"containers": []any{object{"volumeMounts": []any{object{"name": "cache"}}}}}}
	for name, test := range map[string]struct {
		spec object
		err  *field.Error
	}{
		"the patch forgets a field": {
			object{"debug": object{"image": image}}, field.Required(container.Child("image"), ""),
		},
		"it has its own invalid value": {
			object{"env": []any{object{"name": "gatehouse"}}}, field.Invalid(container.Child("env", "name"), "A=B", ""),
		},
		"the CRD lists the value": {
			object{"pull": "never"}, field.NotSupported(container.Child("imagePullPolicy"), "never", []string{"Never"}),
		},
		"an image becomes a label": {
			object{"image": image}, field.Invalid(field.NewPath("metadata", "labels"), image, ""),
		},
		"it has no default": {object{"image": nil}, field.Required(container.Child("image"), "")},
		"a zero is not the reason": {
			object{"size": int64(0)}, field.NotFound(container.Child("volumeMounts").Index(0).Child("name"), "cache"),
		},
	} {
		schema := &edit.Schema{Properties: map[string]edit.Schema{"spec": {Properties: map[string]edit.Schema{
			"pull": {Enum: []apiextensionsv1.JSON{{Raw: []byte(`"never"`)}}},
		}}}}
		sample := object{"spec": object{"image": "web:v1"}}
		stored := edit.Merged(sample, object{"spec": test.spec})
		v := newVariation(check.Input{Edits: edit.Between(sample, stored)}, stored, schema)
		cause := metav1.StatusCause{
			Type: metav1.CauseType(test.err.Type), Field: test.err.Field, Message: test.err.ErrorBody(),
		}
		if v.explains(cause, patched) {
			t.Errorf("%s: the error is waived: %v", name, test.err)
		}
	}
}
